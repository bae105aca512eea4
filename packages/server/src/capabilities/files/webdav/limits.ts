/** The limits of WebDAV requests. */

/** A longer document gets 413. */
export const DOCUMENT_BYTES_MAX = 128 * 1024;
/** A request that names more properties gets 400. Each is repeated for every entry of a listing. */
export const PROPERTIES_MAX = 256;
/** An If header with more lists gets 400. */
export const IF_LISTS_MAX = 256;
/** A lock lasts at most this long without a refresh, so that a client that has died does not block a file for good. */
export const LOCK_SECONDS_MAX = 60 * 60;
