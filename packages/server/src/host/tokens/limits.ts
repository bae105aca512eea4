/** Limits of tokens. */

/** The number of letters in a simple token, as in etcd. */
export const SIMPLE_TOKEN_LETTERS = 16;

/** Verified JSON web tokens that are remembered, so that not every request needs a signature check. */
export const VERIFIED_TOKENS_MAX = 10_000;

/** Longer tokens are rejected: no user name makes one that long. */
export const TOKEN_CHARACTERS_MAX = 64 * 1024;

/** Tokens that a member without a leader remembers, and for how long. Clients then sign in again. */
export const LOCAL_TOKENS_MAX = 10_000;
export const LOCAL_TOKEN_TTL_MS = 300_000;
