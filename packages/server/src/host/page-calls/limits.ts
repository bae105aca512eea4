/** The limits of the dashboard, each with what happens there. */

/** A longer request is refused with 413. One that carries a value may be as much longer as the value needs. */
export const REQUEST_BYTES_MAX = 64 * 1024;
/** JSON writes a control character as six. */
export const JSON_BYTES_PER_BYTE = 6;

/** A level of a tree continues on another page. */
export const BRANCHES_MAX = 200;
/** A key's history continues on another page. */
export const CHANGES_MAX = 20;
/** A list shows this many rows, and says how many there are. A filter finds the others. */
export const ROWS_MAX = 50;
/** The same for a list within a row. */
export const INNER_ROWS_MAX = 20;
/** Lists cut values here. */
export const PREVIEW_BYTES_MAX = 200;
/** The body of a message and the output of a check are cut here. */
export const TEXT_CHARACTERS_MAX = 1_000;

/** A watch sends at most one line in this time, with the latest changes and the number of the others. */
export const WATCH_LINE_INTERVAL_MS = 250;
/** A quiet watch sends an empty line, so that proxies keep it open. */
export const WATCH_SILENCE_MS_MAX = 10_000;

/** A sign-in ends when it was not used for the first time, and after the second in any case. */
export const SIGN_IN_IDLE_MS = 30 * 60_000;
export const SIGN_IN_LIFE_MS = 12 * 3_600_000;
/** A user's oldest sign-in ends. */
export const SIGN_INS_PER_USER_MAX = 64;

/** A member that does not report in this time counts as unreachable. */
export const REPORT_TIMEOUT_MS = 1_500;
/** A longer report is dropped. */
export const REPORT_BYTES_MAX = 4 * 1024 * 1024;
/** Beyond this many moments, the times of old revisions become coarser. */
export const MOMENTS_MAX = 2_048;

/** The overview names so many troubles of queues, and as many of schedules. */
export const TROUBLES_MAX = 5;
/** The overview warns of a queue with ready messages whose oldest one is older. */
export const OLD_MESSAGE_MS = 15 * 60_000;
/** A schedule counts as run by no process when a due time has not been taken for so long. */
export const UNATTENDED_MS = 60_000;

/** A ticket for a download or an upload expires. */
export const TICKET_LIFE_MS = 30_000;
