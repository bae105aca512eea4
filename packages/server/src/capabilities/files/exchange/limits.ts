/** The limits that both doors share. */

/** A longer document is refused as too large. The longest useful one lists 10,000 parts with their checksums. */
export const XML_BYTES_MAX = 4 * 1024 * 1024;
/** A document with more elements or levels is refused as malformed. */
export const XML_ELEMENTS_MAX = 60_000;
export const XML_DEPTH_MAX = 32;
/** The bytes of all documents that are still arriving. Further ones get 503. */
export const ARRIVING_XML_BYTES_MAX = 64 * 1024 * 1024;

/** How often a request is tried whose file changes between looking at it and changing it. */
export const RACE_ATTEMPTS_MAX = 8;

/** Before a larger body is read, the store is asked whether it would take it. That costs a quorum round. */
export const UNASKED_BODY_BYTES_MAX = 1024 * 1024;
