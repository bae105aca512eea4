/** Which survivor's copy goes on after a quorum is lost (RC2). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeHardState as paxosState } from '../src/paxos/state.ts';
import { PAXOS_SURVIVORS } from '../src/paxos/survivors.ts';
import { encodeHardState as raftState } from '../src/raft/state.ts';
import { RAFT_SURVIVORS } from '../src/raft/survivors.ts';
import type { Entry } from '../src/vocabulary/entry.ts';
import { simpleMembership } from '../src/vocabulary/membership.ts';
import { epoch, logIndex, memberId } from '../src/vocabulary/numbers.ts';

const A = memberId('000000000000000a');
const snapshot = {
  index: logIndex(0),
  epoch: epoch(0),
  membership: simpleMembership({ voters: [A], learners: [] }),
};

/** An entry for each epoch but 0, with the epoch as its payload. */
const entriesOf = (epochs: readonly number[]): Entry[] =>
  epochs.flatMap((one, at) =>
    one === 0
      ? []
      : { index: logIndex(at + 1), epoch: epoch(one), kind: 'command', payload: Uint8Array.of(one) },
  );

function raft(term: number, terms: readonly number[], commitIndex?: number) {
  const hardState = raftState({ term: epoch(term), vote: undefined });
  return RAFT_SURVIVORS.position({ hardState, snapshot, entries: entriesOf(terms) }, commitIndex);
}

function paxos(promised: number, chosen: number, ballots: readonly number[]) {
  const hardState = paxosState({ promised: epoch(promised), owner: A, chosenUpTo: logIndex(chosen) });
  return { hardState, snapshot, entries: entriesOf(ballots) };
}

test('RC2 Raft takes the highest last term, and then the longest log', () => {
  assert.deepEqual(RAFT_SURVIVORS.best([raft(1, [1, 1, 1, 1]), raft(2, [1, 2])]), { at: 1, isCertain: true });
  assert.deepEqual(RAFT_SURVIVORS.best([raft(9, [1, 2]), raft(2, [1, 2, 2])]), { at: 1, isCertain: true });
});

test('RC2 Raft keeps an older entry that a lost leader has committed, and does not guess', () => {
  assert.deepEqual(RAFT_SURVIVORS.best([raft(3, [1, 3], 1), raft(4, [1, 2], 2)]), { at: 1, isCertain: true });
  assert.deepEqual(RAFT_SURVIVORS.best([raft(3, [1, 3], 1), raft(4, [1, 2], 1)]), { at: 0, isCertain: true });
  assert.equal(RAFT_SURVIVORS.best([raft(3, [1, 3]), raft(4, [1, 2])]).isCertain, false);
});

test('RC2 Raft is certain of the freshest copy if no survivor has seen a later term', () => {
  assert.deepEqual(RAFT_SURVIVORS.best([raft(2, [1, 1, 1]), raft(2, [1, 2])]), { at: 1, isCertain: true });
});

test("RC2 a position names only the first entry of each of Raft's terms", () => {
  assert.deepEqual(
    raft(2, [1, 1, 1, 2, 2]).epochStarts.map(({ index }) => index),
    [0, 1, 4],
  );
});

test('R2 a log that begins anew keeps its term and vote, unless it begins in a later term', () => {
  const hardStateAt = (hardState: Uint8Array | undefined, term: number) =>
    RAFT_SURVIVORS.hardStateAt({ hardState, snapshot, entries: [] }, { ...snapshot, epoch: epoch(term) });
  const voted = raftState({ term: epoch(5), vote: A });
  const later = raftState({ term: epoch(6), vote: undefined });
  assert.deepEqual([hardStateAt(voted, 4), hardStateAt(voted, 5)], [voted, voted]);
  assert.deepEqual([hardStateAt(voted, 6), hardStateAt(undefined, 6)], [later, later]);
});

test('RC2 Multi-Paxos takes the longest chosen prefix, and in each later slot the highest ballot', () => {
  const [longer, chosen] = [paxos(7, 1, [1, 1, 7, 1, 1]), paxos(5, 2, [1, 5, 5, 5])];
  assert.equal(
    PAXOS_SURVIVORS.best([longer, chosen].map((log) => PAXOS_SURVIVORS.position(log, undefined))).at,
    1,
  );
  const records = PAXOS_SURVIVORS.forced(chosen, A, {
    epoch: 7,
    entries: PAXOS_SURVIVORS.contribution(longer, 2),
  });
  const written = records.flatMap((record) => (record.kind === 'entry' ? record.entry : []));
  assert.deepEqual(
    written.map(({ index, epoch: ballot, kind, payload }) => [
      index,
      ballot,
      kind === 'command' ? payload[0] : kind,
    ]),
    [
      [3, 8, 7],
      [5, 8, 1],
      [6, 8, 'membership'],
    ],
  );
});

test('RC2 Multi-Paxos goes on above every ballot, also that of a value which was learned and never promised', () => {
  const log = paxos(5, 0, [9]);
  assert.equal(PAXOS_SURVIVORS.position(log, undefined).epoch, 9);
  const forced = PAXOS_SURVIVORS.forced(log, A, { epoch: 0, entries: [] });
  assert.partialDeepStrictEqual(forced, [{ kind: 'entry', entry: { epoch: 10 } }]);
});

test('P4 a log that begins anew keeps its promise, unless it begins at a higher ballot', () => {
  const hardStateAt = (hardState: Uint8Array | undefined, ballot: number) =>
    PAXOS_SURVIVORS.hardStateAt({ hardState, snapshot, entries: [] }, { ...snapshot, epoch: epoch(ballot) });
  const promised = paxos(5, 0, []).hardState;
  const higher = paxosState({ promised: epoch(6), owner: undefined, chosenUpTo: logIndex(0) });
  assert.deepEqual([hardStateAt(promised, 4), hardStateAt(promised, 5)], [promised, promised]);
  assert.deepEqual([hardStateAt(promised, 6), hardStateAt(undefined, 6)], [higher, higher]);
});
