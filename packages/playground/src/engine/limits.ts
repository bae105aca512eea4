/** The limits of the playground. Going back in time replays a run from its start, so runs must stay short. */

export const SANDBOX_MEMBERS_MIN = 3;
export const SANDBOX_MEMBERS_MAX = 7;
/** The picture has room for observers only below the fewest members. */
export const SANDBOX_OBSERVERS_MAX = 6;
/** So few that the observers form a tree. */
export const SANDBOX_CHILDREN_MAX = 2;
export const SANDBOX_MS_MAX = 600_000;
export const ACTIONS_MAX = 500;
/** Characters of a key or a value. */
export const TEXT_LENGTH_MAX = 64;
export const CLOCK_PERCENT_MIN = 10;
export const CLOCK_PERCENT_MAX = 3_000;
/** The delay that a slow link adds. */
export const SLOW_LINK_MS = 3_000;
/** The delay that each link of a far member adds. */
export const FAR_LINK_MS = 150;
/** The newest notices that a cluster keeps. */
export const NOTICES_MAX = 60;
/** The newest messages that a cluster shows. Some planted bugs flood the network. */
export const FLIGHTS_MAX = 300;
