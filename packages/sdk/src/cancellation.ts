/** Ends a wait when a signal fires. */

export interface Cancellable {
  /** Cancels the call, which then rejects with the signal's reason. A cancelled write may still take effect. */
  readonly signal?: AbortSignal | undefined;
}

/** Rejects with the signal's reason as soon as it fires. */
export function orAborted<Result>(work: Promise<Result>, signal: AbortSignal | undefined): Promise<Result> {
  if (signal === undefined) return work;
  return new Promise((resolve, reject) => {
    const forget = atAbort([signal], () => reject(signal.reason));
    work.then(resolve, reject).finally(forget);
  });
}

/** Calls the listener once, when the first of the signals fires, or now if one has fired. @returns a function that removes it */
export function atAbort(signals: readonly (AbortSignal | undefined)[], listener: () => void): () => void {
  const given = signals.filter((signal) => signal !== undefined);
  const forget = (): void => {
    for (const signal of given) signal.removeEventListener('abort', once);
  };
  const once = (): void => {
    forget();
    listener();
  };
  for (const signal of given) signal.addEventListener('abort', once);
  if (given.some(({ aborted }) => aborted)) once();
  return forget;
}

/** Fires with the first of two signals, and then leaves no listener on the other. One of them must fire in the end. */
export function firstOf(one: AbortSignal, other: AbortSignal): AbortSignal {
  const first = new AbortController();
  atAbort([one, other], () => first.abort(one.aborted ? one.reason : other.reason));
  return first.signal;
}
