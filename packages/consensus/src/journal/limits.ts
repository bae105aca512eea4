/** Limits of the journal and of snapshot files. */

/** Preallocated size of a segment. The next one is prepared when half of it is used. */
export const SEGMENT_BYTES_DEFAULT = 64 * 1024 * 1024;

/** The largest first segment of a journal. Writing more zeros would take most of a new member's start. */
export const FIRST_SEGMENT_BYTES_MAX = 4 * 1024 * 1024;

/** Each segment is at most this many times as long as the previous one. */
export const SEGMENT_GROWTH_MAX = 4;

/** Zeros would double the writes of frames that are this large on average, and save little of their syncs. */
export const SPARSE_FRAME_BYTES_MIN = 64 * 1024;

/** A smaller segment has no room for a preamble and a useful frame. */
export const SEGMENT_BYTES_MIN = 4096;

/** Recovery reads a segment whole. It takes a longer file for damage of the file system, and does not try. */
export const SEGMENT_BYTES_MAX = 4 * 1024 * 1024 * 1024;

/** A frame of this size takes no further append. A single append may be larger. */
export const FRAME_BYTES_SOFT_MAX = 8 * 1024 * 1024;

/** The largest valid payload length of a frame. Recovery treats a larger one as damage. */
export const FRAME_PAYLOAD_BYTES_MAX = 1024 * 1024 * 1024;

/** An encoding buffer that grew beyond this is released after its frame. */
export const FRAME_BUFFER_KEPT_BYTES_MAX = 4 * 1024 * 1024;

/** The largest chunk in a snapshot file. Larger pieces of an image are split. */
export const SNAPSHOT_CHUNK_BYTES_MAX = 1024 * 1024;

/** The largest valid meta length in the header of a snapshot file. */
export const SNAPSHOT_META_BYTES_MAX = 1024 * 1024;
