/** Ends a wait when a signal fires. */

export interface Cancellable {
  /** Cancels the call, which then rejects with the signal's reason. A cancelled write may still take effect. */
  readonly signal?: AbortSignal | undefined;
}

/** Adding a listener to a signal takes time for each listener that it has. So all waits for one signal share one. */
const WAITS = new WeakMap<
  AbortSignal,
  { readonly rejects: Set<(reason: unknown) => void>; readonly forget: () => void }
>();

/** Rejects with the signal's reason as soon as it fires. */
export function orAborted<Result>(work: Promise<Result>, signal: AbortSignal | undefined): Promise<Result> {
  if (signal === undefined) return work;
  return new Promise((resolve, reject) => {
    const { rejects, forget } = WAITS.get(signal) ?? beginWaits(signal);
    rejects.add(reject);
    if (signal.aborted) reject(signal.reason);
    work.then(resolve, reject).finally(() => {
      rejects.delete(reject);
      if (rejects.size > 0) return;
      forget();
      WAITS.delete(signal);
    });
  });
}

function beginWaits(signal: AbortSignal) {
  const rejects = new Set<(reason: unknown) => void>();
  const forget = atAbort([signal], () => {
    for (const reject of rejects) reject(signal.reason);
  });
  WAITS.set(signal, { rejects, forget });
  return { rejects, forget };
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
