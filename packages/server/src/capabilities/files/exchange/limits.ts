/** The limits that both doors share. */
import { BLOB_TUNING } from '@synod/coordination/files/model/limits.ts';

/** A longer document is refused as too large. The longest useful one lists 10,000 parts with their checksums. */
export const XML_BYTES_MAX = 4 * 1024 * 1024;
/** A document with more elements or levels is refused as malformed. */
export const XML_ELEMENTS_MAX = 60_000;
export const XML_DEPTH_MAX = 32;

/** An upload counts as one block that arrives and one that is stored. `bufferedBytesMax` bounds what all take beyond that. */
export const UPLOAD_BUFFER_BYTES = 2 * BLOB_TUNING.blockBytes;
/** A download takes a turn for this many bytes. A client that takes no such piece counts as stalled. */
export const PIECE_BYTES = 512 * 1024;
/** A listing takes a turn for this much text. */
export const LISTING_PIECE_CHARACTERS = 32 * 1024;
/** About what an entry of a listing takes, with its text. */
export const LISTED_ENTRY_BYTES = 1024;

/** How often a request is tried whose file changes between looking at it and changing it. */
export const RACE_ATTEMPTS_MAX = 8;

/** Before a larger body is read, the store is asked whether it would take it. That costs a quorum round. */
export const UNASKED_BODY_BYTES_MAX = 1024 * 1024;
