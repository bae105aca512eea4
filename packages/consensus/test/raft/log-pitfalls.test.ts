/**
 * Pitfalls of replication and commitment, one test each: what an append verifies and what an answer means. See
 * docs/internals/spec/raft.md for the list.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RaftHeartbeat } from '../../src/raft/messages.ts';
import { idOf } from '../harness/member-names.ts';
import { acknowledge, append, at, kinds, row, term } from './made-messages.ts';
import { coreWith, give, hear, makeDurable, makeLeader, messagesOf } from './single-core.ts';

test('pitfall 11 R8 an entry of an earlier term is not committed by counting', () => {
  const core = coreWith({ log: [1, 1] });
  makeLeader(core);
  makeDurable(core);
  hear(core, 2, acknowledge(2, 2));
  hear(core, 3, acknowledge(2, 2));
  assert.equal(core.status().commitIndex, 0);
  hear(core, 3, acknowledge(2, 3));
  assert.equal(core.status().commitIndex, 3);
});

test('pitfall 12 a follower commits no further than the append verified', () => {
  const core = coreWith({ log: [1, 1, 1, 1], term: 2 });
  hear(core, 2, append({ term: 2, prev: [1, 1], entries: [[2, 1]], commit: 4 }));
  assert.equal(core.status().commitIndex, 2);
});

test('pitfall 13 a heartbeat carries no commit index above what the follower is known to hold', () => {
  const core = coreWith({ log: [1, 1] });
  makeLeader(core);
  makeDurable(core);
  hear(core, 2, acknowledge(2, 3));
  const beats = give(core, { kind: 'tick' }).flatMap((effect) =>
    effect.kind === 'send' ? [[effect.to, (effect.message as RaftHeartbeat).commitIndex]] : [],
  );
  assert.deepEqual(beats, [
    [idOf(2), 3],
    [idOf(3), 0],
  ]);
});

test('pitfall 14 R11 a late append with known entries cuts nothing', () => {
  const core = coreWith({ log: [1] });
  hear(
    core,
    2,
    append({
      term: 1,
      prev: [1, 1],
      entries: row(1, 2, 4),
    }),
  );
  const late = hear(core, 2, append({ term: 1, prev: [1, 1], entries: [[2, 1]] }));
  assert.equal(core.status().lastIndex, 4);
  assert.deepEqual(kinds(late), ['send']);
});

test('pitfall 14 R11 a late append that begins below the trim still adds its new entries', () => {
  const core = coreWith({ log: [1, 1, 1, 1], voters: [1, 2] });
  hear(core, 2, append({ term: 1, prev: [4, 1], commit: 4 }));
  give(core, { kind: 'applied', index: at(4) });
  give(core, { kind: 'trim', index: at(3) });
  const effects = hear(
    core,
    2,
    append({
      term: 1,
      prev: [1, 1],
      entries: row(1, 2, 5),
    }),
  );
  assert.deepEqual(messagesOf(effects), [acknowledge(1, 5)]);
  assert.equal(core.status().lastIndex, 5);
  const older = hear(
    core,
    2,
    append({
      term: 1,
      prev: [0, 0],
      entries: row(1, 1, 2),
    }),
  );
  assert.deepEqual(messagesOf(older), [acknowledge(1, 4)], 'the leader has every entry committed here');
});

test('pitfall 15 R10 an acknowledgement covers what was verified, not the whole log', () => {
  const core = coreWith({ log: [1, 1, 1], term: 2 });
  const effects = hear(core, 2, append({ term: 2, prev: [1, 1], entries: [[2, 1]] }));
  assert.deepEqual(messagesOf(effects), [acknowledge(2, 2)]);
});

test('pitfall 16 R10 a rejection raises no match and commits nothing', () => {
  const core = coreWith({ log: [1, 1] });
  makeLeader(core);
  makeDurable(core);
  hear(core, 2, {
    kind: 'appendRejected',
    term: term(2),
    rejectedIndex: at(2),
    hintIndex: at(1),
    hintEpoch: term(1),
  });
  assert.equal(core.status().progress[0]!.matchIndex, 0);
  assert.equal(core.status().commitIndex, 0);
});
