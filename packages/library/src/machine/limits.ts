/** The limits of a replicated machine. */

const MIB = 1024 * 1024;

export const TICKS_PER_ELECTION = 10;
/** The ticks of members differ in length by up to this share. Two Raft voters that tick in step split every tenth vote. */
export const TICK_SPREAD = 0.1;
/** A command without a result fails after so many election timeouts, and is sent again after fewer. */
export const TIMEOUT_ELECTIONS = 7;
export const RETRY_ELECTIONS = 2;
/** A machine that has finished nothing for so long is reported, and its member gives up the leadership. */
export const STALLED_TICKS = 4 * TICKS_PER_ELECTION;

/** A member records its count of an upgrade's trial so many times. A restart loses what came after the last record. */
export const TRIAL_RECORDS = 100;

/** The longest encoded command. All members have to receive it within an election timeout. */
export const COMMAND_BYTES_MAX = 8 * MIB;
/** Commands that wait to be sent, and answers that wait for a comparison. */
export const WAITING_CALLS_MAX = 100_000;

export const ID_LENGTH_MAX = 256;
export const REMEMBERED_IDS_DEFAULT = 100_000;
/** Beyond this, the oldest results are forgotten. Their ids stay. */
export const REMEMBERED_RESULT_BYTES_MAX = 64 * MIB;

/** Bytes of a state that one turn of the event loop encodes, decodes or reads. */
export const PIECE_BYTES = 256 * 1024;
/** A state up to this size is saved whenever the replica asks. A larger state waits until the log has grown by its size. */
export const SMALL_STATE_BYTES = 256 * 1024;
/** A save has two syncs. More saves of a small state would slow down the journal. */
export const SAVE_PAUSE_MS = 250;
/** No state waits for more log than this. */
export const UNSAVED_LOG_BYTES_MAX = 128 * MIB;
/** About what an entry takes in memory beside its payload. */
export const ENTRY_OVERHEAD_BYTES = 150;
/** A leader keeps this much log for a member that is getting a large state. */
export const LAGGARD_LOG_BYTES_MAX = 256 * MIB;

/** The entries that one check covers. Only a cluster that reaches no verdict for long has more. */
export const CHECKED_ENTRIES_MAX = 250_000;
/** The pause between two digests of the state, in multiples of the time that a digest takes. */
export const DIGEST_PAUSE_FACTOR = 100;
export const REPLAY_DIGEST_PAUSE_FACTOR = 10;
/** A digest is stable if it is the same after these waits. A time stamp may count whole seconds. */
export const STABILITY_WAITS_MS = [2, 1_100];
/** The size of a state up to which every `load` is tested for keeping its digest. The test doubles the time of a start. */
export const LOAD_TEST_PIECES_MAX = 16;
/** If digests differ, the verdict waits so long for the reports of the other voters. */
export const SPLIT_TICKS = TICKS_PER_ELECTION / 2;
/** Up to this index, what `save` returns is searched for losses even if the machine has its own digest. */
export const YOUNG_STATE_ENTRIES = 10_000;
/** After a state could not be saved, the next attempt waits for this much log. */
export const UNSAVABLE_RETRY_BYTES = 16 * MIB;
/** A state whose private fields may be only a cache is saved without them, once the log has this size or this share of the free disk. */
export const DOUBTFUL_STATE_LOG_BYTES = 64 * MIB;
export const DOUBTFUL_STATE_DISK_SHARE = 1 / 4;

/** What waits for one reader of the feed. Beyond this, it is dropped and the reader is told. */
export const FEED_BYTES_MAX = 32 * MIB;
/** About what an event of the feed takes in memory beside its command and result. */
export const FEED_EVENT_BYTES = 650;
/** The warnings about a machine that a member logs and lists. */
export const WARNINGS_MAX = 100;
