/** Sizes and times of the repository of backups. None is part of its format. */

/** A pack is written when it has this many bytes. A reader holds about twice as much. */
export const PACK_BYTES = 8 * 1024 * 1024;
/** A reader decrypts and checks about this much at a time. */
export const OPENED_BYTES = 512 * 1024;
/** A page of a recipe lists this many chunks on average, and at most four times as many. */
export const RECIPE_PAGE_CHUNKS = 1024;
/** A new backup takes no chunk from a pack of which the last one used less than this, so that the pack can expire. */
export const PACK_USE_MIN = 0.25;

/** After a scheduled backup, at least this much older data is read again, and the files of this many backups are looked for. */
export const REREAD_BYTES_MIN = 64 * 1024 * 1024;
export const CHECKED_BACKUPS_MAX = 100;

export const LOCK_RENEWAL_MS = 60_000;
/** A lock that was not renewed for this long is of a process that has ended. */
export const LOCK_STALE_MS = 10 * 60_000;
export const LOCK_POLL_MS = 500;

/** After a scheduled backup, so many of the packs that have been written twice are read again. */
export const REREAD_OVERWRITTEN_MAX = 4;

/** The manifest is written after the packs' Object Lock is extended. Their lock allows this much time for that. */
export const RETENTION_LEAD_MS = 3_600_000;
/** An extension adds a quarter of the bucket's period, but at most this much. */
export const RETENTION_SPARE_MS_MAX = 7 * 24 * 3_600_000;
export const EXTENSIONS_AT_ONCE = 16;
