/** What a row of the table of costs is. See docs/internals/costs.md. */

export interface CostRow {
  /** The operation, such as `keys: a page of a list`. Unique together with `of`. */
  readonly name: string;
  /** What N counts, such as `deleted keys`. */
  readonly of: string;
  /** The row runs at this N and at ten times this N. */
  readonly n: number;
  /** The counts that may grow in proportion to N. All others must stay about the same. */
  readonly grows?: readonly string[];
  /** Sets up a state of size `n`, and counts the operation. It asserts that the operation has done its work. */
  run(n: number, meter: Meter): Promise<void> | void;
}

/** Counts what does not depend on the machine's speed or load. */
export interface Meter {
  /**
   * Counts `steps`: the functions and blocks of Synod's source that run on this thread until the work ends. Timers of 50 ms and more
   * wait meanwhile, so ticks add nothing. Native code, such as a copy of an array, takes no steps.
   * @param operations the count is divided by this number
   */
  steps(work: () => unknown, operations?: number): Promise<void>;
  /** Counts `steps` of the longest call. @param turn returns whether to call it again */
  longestTurn(turn: () => boolean): Promise<void>;
  /** Counts `kept KiB`: the memory that the work leaves behind after a full collection. */
  kept(work: () => unknown): Promise<void>;
  /** Any other count, such as syncs or bytes written. Less must be better. */
  note(count: string, value: number): void;
  /** Runs the job when the run at this N ends. */
  after(job: () => unknown): void;
}

export type Counts = Readonly<Record<string, number>>;

/** The counts at N and at 10 N. */
export type RowCounts = readonly [small: Counts, large: Counts];

export const titleOf = ({ name, of }: Pick<CostRow, 'name' | 'of'>): string => `${name}, by ${of}`;
