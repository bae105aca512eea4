/**
 * For errors that clients get as answers. Many of them are constants. A stack keeps the objects of its callers alive, so a
 * constant with a stack could keep a stopped member in memory.
 */
export class StacklessError extends Error {
  constructor(message: string) {
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    super(message);
    Error.stackTraceLimit = stackTraceLimit;
  }
}
