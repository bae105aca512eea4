/** The sizes of the floor of free disk, of the reserve file and of a journal (docs/operate/disk.md). */

export const MIB = 1024 * 1024;

/** The default floor is this share of a volume, up to the maximum. */
export const FLOOR_SHARE = 1 / 5;
export const FLOOR_BYTES_MAX = 1024 * MIB;

/** The reserve file has half the size of the floor, up to this. */
export const RESERVE_BYTES_MAX = 64 * MIB;
/** The reserve grows by this much between two measurements. */
export const RESERVE_STEP_BYTES = 16 * MIB;

/** A segment of a journal takes at most this share of the free space, or of the default floor. */
export const SEGMENT_SHARE = 1 / 16;
export const SEGMENT_BYTES_MIN = MIB / 4;
/** The untrimmed log of one group takes at most this share of a volume. */
export const LOG_SHARE = 1 / 32;
