/** The form of a story, and the words in which stories act and check. Loads no core. */
import { bothWays, type HandAction, type HandScript } from '../engine/action.ts';
import type { HandCluster } from '../engine/hand-cluster.ts';

export interface Story {
  /** Part of its link. */
  readonly name: string;
  readonly title: string;
  readonly question: string;
  /** The seed must make m0 the first leader. */
  readonly setup: Omit<HandScript, 'actions'>;
  /** Done before the first step. */
  readonly prelude?: readonly HandAction[];
  /** For a story with long waits: the speed while only heartbeats are under way. */
  readonly idleSpeed?: number;
  readonly steps: readonly StoryStep[];
  readonly lesson: string;
  readonly sources?: readonly { readonly title: string; readonly url: string }[];
}

export interface StoryStep {
  /** Shown before the step runs. */
  readonly text: string;
  readonly actions?: readonly HandAction[];
  /** The step lasts at least so long. */
  readonly leastMs?: number;
  /** The step ends when this is true of all clusters. It checks what `outcome` says. */
  readonly until: (cluster: HandCluster, startMs: number) => boolean;
  readonly outcome: string;
}

/** `pair` is `key=value`. */
export function put(place: number, pair: string): HandAction {
  const [key = '', value = ''] = pair.split('=');
  return { kind: 'put', place, key, value };
}

export function cutBetween(some: readonly number[], others: readonly number[]): HandAction[] {
  return some.flatMap((one) => others.flatMap((other) => bothWays('cut', [one, other])));
}

/** The answer to the newest request, or to the one so many before it. */
export function answer(cluster: HandCluster, before = 0): string | undefined {
  return cluster.client.requests.at(-1 - before)?.answer;
}

/** The number of logs with this entry, committed or not. */
export function copies(cluster: HandCluster, text: string): number {
  return cluster.members.filter(({ place, lastIndex }) =>
    Array.from({ length: lastIndex }, (_, i) => cluster.cell(place, i + 1)?.text).includes(text),
  ).length;
}

/** The number of running members whose keys are exactly these. */
export function applied(cluster: HandCluster, keys: string): number {
  return cluster.members.filter(({ place }) => cluster.stateOf(place) === keys).length;
}

export function hasNewLeader({ leader }: HandCluster): boolean {
  return leader !== undefined && leader.place !== 0;
}
