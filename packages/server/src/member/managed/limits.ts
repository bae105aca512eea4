/** The times and limits of a managed cluster. */

export const DAY_MS = 24 * 3_600_000;

/** How often a member looks at its certificates and at the cluster's setup. */
export const UPKEEP_MS = 500;
/** How often it looks whether the owner has renewed a certificate. */
export const OWNER_CERTIFICATES_MS = 2_000;
/** A new member says why it may still wait. */
export const SLOW_JOIN_MS = 20_000;

export const AUTHORITY_LIFETIME_MS = 3_650 * DAY_MS;
/** `synod health` asks for a rotation this early, because all applications need new files. */
export const AUTHORITY_WARNING_MS = 365 * DAY_MS;
/** Java refuses a chain of more than ten certificates. */
export const BRIDGES_MAX = 6;
export const CERTIFICATE_LIFETIME_MS_MIN = 10_000;
/** A certificate is valid from this long before it was made, so that a member with a wrong clock still has links. */
export const BACKDATING_MS_MAX = 30 * DAY_MS;

/** An observer that has stopped may count as present for this long, times the cluster's `distanceFactor`. */
export const OBSERVER_REPORT_MS = 12_000;

export const TOKEN_TTL_MS = DAY_MS;
/** An expired token without agents stays this long, so that its refusal can say that it expired. */
export const EXPIRED_TOKEN_KEPT_MS = 7 * DAY_MS;

/** A member uses this many ports, from its base port on. */
export const PORT_COUNT = 10;

/** How often the leader of a set reads its size, and a machine without data looks for the cluster. */
export const SET_LOOK_MS = 1_500;
/** How often the leader of a set compares the platform's secrets with the cluster's, unless the cluster's have changed. */
export const SET_SECRETS_MS = 10_000;
/** How often a pod checks whether an update of its StatefulSet is stuck. */
export const SET_UPDATE_MS = 3_000;
/** How often a member of a set notes what it does not serve. */
export const SET_LACKS_MS = 60_000;
export const SET_SIZE_MAX = 64;

/** Every further voter slows each write. */
export const VOTERS_MAX = 7;
/** An election and a restart must fit into the silence after which autopilot removes a member. */
export const DEAD_AFTER_MS_MIN = 5_000;
