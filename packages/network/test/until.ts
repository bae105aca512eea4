/** Waits for what no event announces, by asking again. The tests of all packages use it. */
import { setTimeout as sleep } from 'node:timers/promises';

export interface Patience {
  /** Default: a minute. */
  readonly withinMs?: number;
  /** The pause between two attempts. Default: 20. */
  readonly everyMs?: number;
}

type Attempt<Result> = () => Result | PromiseLike<Result>;
type Truthy<Result> = Exclude<Result, false | null | undefined>;
/** Without `what`, the error quotes the attempt's source. */
type Wait<Result> =
  | [what: string, attempt: Attempt<Result>, patience?: Patience]
  | [attempt: Attempt<Result>, patience?: Patience];

/** Resolves with the first truthy result. An error of an attempt ends the wait. */
export async function until<Result>(...wait: Wait<Result>): Promise<Truthy<Result>> {
  const [what, attempt, { withinMs = 60_000, everyMs = 20 } = {}] = (
    typeof wait[0] === 'string' ? wait : [wait[0], ...wait]
  ) as [unknown, Attempt<Result>, Patience?];
  const deadline = performance.now() + withinMs;
  for (;;) {
    const result = await attempt();
    if (result) return result as Truthy<Result>;
    if (performance.now() > deadline) throw new Error(`not within ${withinMs} ms: ${what}`);
    await sleep(everyMs);
  }
}

/** As `until`, but an error counts as "not yet". The last one is the cause of a timeout. */
export async function eventually<Result>(
  what: string,
  attempt: Attempt<Result>,
  patience: Patience = {},
): Promise<Truthy<Result>> {
  let cause: unknown;
  const tolerant = async (): Promise<Result | undefined> => {
    try {
      return await attempt();
    } catch (error) {
      cause = error;
      return undefined;
    }
  };
  return until(what, tolerant, patience).catch((timeout: Error) => {
    throw new Error(timeout.message, { cause });
  });
}

/** Repeats a call until it does not throw, as applications do during an election. */
export async function persistently<Result>(call: Attempt<Result>, patience?: Patience): Promise<Result> {
  const { result } = await eventually(`${call} succeeds`, async () => ({ result: await call() }), patience);
  return result;
}

/** Resolves with the first reading that is as expected. */
export async function untilReading<Reading>(
  read: Attempt<Reading>,
  isExpected: (reading: Reading) => boolean,
): Promise<Reading> {
  const { reading } = await until(String(isExpected), async () => {
    const reading = await read();
    return isExpected(reading) && { reading };
  });
  return reading;
}
