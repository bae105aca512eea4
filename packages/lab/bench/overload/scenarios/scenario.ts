/** What `--overload` needs to know of a protocol. */
import type { Client } from '../client.ts';
import type { Door } from '../site.ts';

/** `turn` counts the steps of all loops, so that requests can differ. `loop` is from 0. */
export type Step = (client: Client, turn: number, loop: number) => Promise<unknown>;

export interface Flood {
  /** Each repeats the step as soon as it has an answer. */
  readonly loops: number;
  /** Default: one for each loop. With HTTP/1.1, each request has its own in any case. */
  readonly connections?: number;
  /** The flooder does not read its answers. */
  readonly stalls?: true;
  readonly step: Step;
}

/** Rejects if the lock is lost. */
export type Renewal = () => Promise<unknown>;

export interface Scenario {
  /** What the members hold. */
  readonly contents: string;
  readonly doors: readonly Door[];
  readonly peer?: 'etcd' | 'ZooKeeper';
  /** Also makes what the quiet user reads. */
  fill(client: Client): Promise<unknown>;
  read(client: Client): Promise<unknown>;
  write(client: Client): Promise<unknown>;
  /** Takes a new lock that ends after LOCK_SECONDS without a renewal. */
  lock(client: Client, name: string): Promise<Renewal>;
  /** It must cost the member several times what it costs the flooder, which has to offer four times too many. */
  readonly typical: { readonly title: string; readonly step: Step };
  /** Further requests that `--calm` measures. */
  readonly everyday?: Readonly<Record<string, Step>>;
  /** Those that write come last, because they change the contents. */
  readonly floods: Readonly<Record<string, Flood>>;
}

export const LOCK_SECONDS = 2;
export const SMALL_VALUE = 'x'.repeat(64);

/** Rounds to a multiple of `unit`. */
export const scaled = (count: number, scale: number, unit: number): number =>
  unit * Math.max(1, Math.round((count * scale) / unit));

export const countText = (count: number): string => Math.round(count).toLocaleString('en-US');

export const times = <Item>(length: number, of: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => of(at));

export async function inParallel(
  count: number,
  atOnce: number,
  work: (at: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  await Promise.all(
    times(atOnce, async () => {
      while (next < count) await work(next++);
    }),
  );
}
