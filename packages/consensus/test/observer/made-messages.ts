/** Messages of the observers' tree, with members and observers named by numbers. Member 1 leads. */
import type { SnapshotMeta } from '../../src/core/effects.ts';
import type { FeedMessageOf, Word } from '../../src/observer/messages.ts';
import type { Entry } from '../../src/vocabulary/entry.ts';
import { simpleMembership } from '../../src/vocabulary/membership.ts';
import { epoch, logIndex, type MemberId } from '../../src/vocabulary/numbers.ts';
import { idOf, nameOf } from '../harness/member-names.ts';

export const TICK_MS = 100;
export const TIMEOUT_TICKS = 12;
export const TIMEOUT_MS = TIMEOUT_TICKS * TICK_MS;
export const TIMING = {
  electionTimeoutTicks: TIMEOUT_TICKS,
  heartbeatTicks: 1,
  diskTimeoutTicks: TIMEOUT_TICKS,
};
export const MEMBERS = [1, 2, 3].map(idOf);

export const numberOf = (id: MemberId): number => Number(nameOf(id));

export const range = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, at) => first + at);

export function entryAt(index: number, payload: Uint8Array = new Uint8Array(1)): Entry {
  return { index: logIndex(index), epoch: epoch(2), kind: 'command', payload };
}

export function metaAt(index: number): SnapshotMeta {
  const membership = simpleMembership({ voters: MEMBERS, learners: [] });
  return { index: logIndex(index), epoch: epoch(1), membership };
}

/** Of a parent without flaws for a child in the zone `east`. */
export function wordOf(path: readonly number[], changes: Partial<Word> = {}): Word {
  return {
    path: path.map(idOf),
    epoch: epoch(2),
    leader: idOf(1),
    commitIndex: logIndex(0),
    ageMs: 0,
    timeoutMs: TIMEOUT_MS,
    zone: 'east',
    isReluctant: false,
    ...changes,
  };
}

export function offerOf(
  word: Word,
  referrals: readonly number[] = [],
  hasRoom = true,
): FeedMessageOf<'offer'> {
  return {
    kind: 'offer',
    word,
    hasRoom,
    referrals: referrals.map((name) => ({ id: idOf(name), address: 'a' })),
  };
}

export type Said = Partial<Omit<FeedMessageOf<'follow'>, 'kind' | 'lastIndex' | 'appliedIndex'>> & {
  readonly lastIndex?: number;
  readonly appliedIndex?: number;
};

export function followOf({
  lastIndex = 0,
  appliedIndex = lastIndex,
  ...rest
}: Said = {}): FeedMessageOf<'follow'> {
  return {
    kind: 'follow',
    generation: 5,
    zone: 'east',
    address: 'a',
    lastIndex: logIndex(lastIndex),
    appliedIndex: logIndex(appliedIndex),
    hasGap: false,
    life: 7,
    timeoutMs: TIMEOUT_MS,
    ...rest,
  };
}
