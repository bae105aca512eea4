/** Limits and intervals of the floor of free disk (docs/operate/disk.md). */
import { MIB } from '@synod/runtime/volume/limits.ts';

/** A volume is near its floor with less than this many times the floor free. */
export const NEAR_FACTOR = 2;

/** Writes up to this size go on below the floor, until half of it is left. */
export const SMALL_WRITE_BYTES = 4096;
/** Writes up to this size go on until almost nothing is left. Leases, locks and sessions are that small. */
export const TINY_WRITE_BYTES = 1024;
/** What a byte of a command may take on a disk: the journal, its next segment, and the store. */
export const WRITE_AMPLIFICATION = 3;

/** A start has the disk to itself for this long, before the reserve is written. */
export const RESERVE_DELAY_MS = 5_000;

/** With more room than this above every floor, a member measures at the idle interval. With less, at every tick. */
export const AMPLE_BYTES = 4096 * MIB;
export const IDLE_MEASURE_MS = 1_000;
/** A member tells the others its figures from this far above "near" on. */
export const TELL_MARGIN_BYTES = 256 * MIB;
/** A member's figures count for this long. One that is down stores nothing, so it stops no write. */
export const TOLD_LIFE_MS = 3_000;

/** The pause after a store was defragmented to give room back, or could not be. */
export const SHRINK_PAUSE_MS = 3_000;
