/** Limits and intervals of the checks of the user's databases. */

/** How often a member lists the databases, and looks at ages, subscriptions and settings. */
export const LOOK_MS = 5_000;
/** How often a member that lacks something compares itself with the other voters. Without a lack, it does so at each look. */
export const COMPARE_MS = 1_000;
/** A database's needs are listed at most this often. The primary can hardly get a need that it lacks, and standbys tell it theirs. */
export const LIST_AGAIN_MS = { standby: 10_000, primary: 60_000 } as const;
/** After an ordinary visit to a database, a member rests this many times as long, up to `msMax`. */
export const VISIT_REST = { factor: 30, msMax: 2_000 } as const;
/** A need is tried again after `ms`, or after `factor` times the length of its trial's session if that is more. */
export const TRY_AGAIN = { passed: { ms: 15_000, factor: 100 }, open: { ms: 2_000, factor: 20 } } as const;
/** A need is not tried again after this many trials in a row have ended the server. */
export const CRASHES_MAX = 2;
/** Lacks in a member's report, and in its findings. */
export const LACKS_MAX = { reported: 50, shown: 3 } as const;
/** DROP DATABASE waits 5 s for other sessions. So a check's session ends sooner, even if its member stalls. */
export const SESSION_MS = { trials: 500, statement: 3_000, idle: 2_000, lock: 20 } as const;

/** A subscription counts as failing if this many looks in a row show no progress, or several errors. */
export const SUBSCRIPTION_LOOKS = 3;
/** Health warns when an id is this much older than the age at which autovacuum must freeze it, and at `ageMax` in any case. */
export const ID_WARNING = { beyondFreezeAge: 300_000_000, ageMax: 2_000_000_000 } as const;
/** At this age PostgreSQL gives out no more ids. */
export const ID_STOP_AGE = 2 ** 31 - 1 - 3_000_000;

export const RECOUNT = {
  /** A new primary first serves the sessions that return. A database with locked tables waits as long, and longer each time. */
  delayMs: 5_000,
  /** A session begins no further table after this time. */
  sessionMs: 500,
  /** The rest after a session, as a multiple of its length, and its limit. */
  restFactor: 4,
  restMsMax: 60_000,
  /** How often the member looks whether a long statement is in a client's way. */
  yieldMs: 100,
  /** An owner cannot end the recount's session. After such an attempt the work pauses this long, so that the next attempt works. */
  refusedEndMs: 60_000,
  /** Every database has some sixty small catalogues, which cannot waste much. */
  catalogueBytesMin: 2 ** 20,
  /** Near the wraparound stop, every transaction id costs a warning or an error. */
  idAgeMax: 2_000_000_000,
} as const;
