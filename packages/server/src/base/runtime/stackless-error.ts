/**
 * For errors that are answers, and often constants. A stack keeps the objects of all callers alive. In a constant, those can be a
 * member that has since stopped.
 */
export class StacklessError extends Error {
  constructor(message: string) {
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    super(message);
    Error.stackTraceLimit = stackTraceLimit;
  }
}
