/**
 * The requests of the bench to its load process, and the replies. Plain data, because it is sent between processes.
 */

export const OPERATIONS = ['put', 'range-linearizable', 'range-serializable'] as const;
export type Operation = (typeof OPERATIONS)[number];

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

export type LoadRequest =
  | {
      /** Connects, and writes every key once. Comes first. */
      readonly kind: 'prepare';
      readonly endpoints: readonly Endpoint[];
      readonly serverProcessIds: readonly number[];
      readonly valueBytes: number;
    }
  | {
      readonly kind: 'measure';
      readonly operation: Operation;
      /** The number of clients. Each keeps one request in flight. */
      readonly clients: number;
      /** Time before the measurement. Answers in it do not count. */
      readonly warmUpMs: number;
      readonly durationMs: number;
    };

export type LoadReply =
  | { readonly kind: 'prepared' }
  | { readonly kind: 'measured'; readonly measurement: Measurement }
  | { readonly kind: 'failed'; readonly reason: string };

export interface Measurement {
  readonly operation: Operation;
  readonly clients: number;
  readonly seconds: number;
  /** Requests answered without error in the measured time. */
  readonly completed: number;
  readonly errors: number;
  /** Some of the error texts. */
  readonly errorTexts: readonly string[];
  /** The buckets of a LatencyHistogram. */
  readonly latencyPairs: readonly (readonly [bucket: number, count: number])[];
  /** Used by all members together in the measured time. */
  readonly serverCpuSeconds: number;
  readonly serverResidentBytes: number;
  /** Used by the load process itself in the measured time. */
  readonly loadCpuSeconds: number;
}
