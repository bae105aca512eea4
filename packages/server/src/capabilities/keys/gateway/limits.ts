/** The limits of the JSON gateway, each with what happens there. */

/** Translating a message of this size or more takes long enough to wait for a later turn. */
export const LONG_MESSAGE_BYTES = 64 * 1024;

/** Nesting of messages; deeper JSON is refused. No transaction that passes the checks is nested as deeply. */
export const JSON_DEPTH_MAX = 400;

/**
 * Objects, lists and members of one request, counted before it is parsed; more are refused. A transaction with 5,000 operations has
 * about as many. Parsing that many takes at most 100 ms, in which the member serves no one else.
 */
export const JSON_VALUES_MAX = 20_000;

/** How much longer a message is in JSON: base64 makes bytes a third longer, and names are added. */
export const BODY_OVERHEAD_FACTOR = 4 / 3;
export const BODY_OVERHEAD_BYTES = 64 * 1024;

/** The longest delay of a timer. A longer deadline is ignored. */
export const DEADLINE_MS_MAX = 2 ** 31 - 1;
