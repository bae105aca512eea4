/** The errors that the server answers by itself. Those of the replicated state are in `TREE_ERROR`. */

export const ERROR = {
  ok: 0,
  system: -1,
  /** The request cannot be decoded, or a number in it means nothing. */
  marshalling: -5,
  unimplemented: -6,
  badArguments: -8,
  authFailed: -115,
  notReadOnly: -119,
  noWatcher: -121,
  reconfigDisabled: -123,
  authRequired: -124,
  quotaExceeded: -125,
  /** Not carried out, because the server is too busy. */
  throttled: -127,
} as const;
