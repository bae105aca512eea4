/** The core of observer 9: its log, its reads, and what it tells its parent and its owner. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Effect } from '../../src/core/effects.ts';
import type { Input } from '../../src/core/inputs.ts';
import { encodeMembership } from '../../src/core/membership-codec.ts';
import { MESSAGE_BYTES } from '../../src/observer/limits.ts';
import type { FeedMessage, FeedMessageOf, Word } from '../../src/observer/messages.ts';
import { createObserverCore, type ObserverCore } from '../../src/observer/observer-core.ts';
import type { Entry } from '../../src/vocabulary/entry.ts';
import { simpleMembership } from '../../src/vocabulary/membership.ts';
import { epoch, logIndex, ticket } from '../../src/vocabulary/numbers.ts';
import { idOf } from '../harness/member-names.ts';
import {
  entryAt,
  MEMBERS,
  metaAt,
  numberOf,
  offerOf,
  range,
  TICK_MS,
  TIMEOUT_TICKS,
  TIMING,
  wordOf,
} from './made-messages.ts';

function started(snapshotIndex = 0, entries: Entry[] = []): ObserverCore {
  return createObserverCore({
    ...TIMING,
    id: idOf(9),
    protocol: 'raft',
    protocolRecovered: { hardState: undefined, snapshot: metaAt(snapshotIndex), entries },
    random: () => 0.5,
    generation: 5,
    tickMs: TICK_MS,
    zone: 'east',
    address: 'a',
    members: () => [2, 3, 1].map(idOf),
  });
}

function give(core: ObserverCore, input: Input): Effect[] {
  core.step(input);
  return core.drain();
}

const hear = (core: ObserverCore, from: number, message: FeedMessage) =>
  give(core, { kind: 'message', from: idOf(from), message });
const feed = (core: ObserverCore, indexes: number[], from = 2) =>
  hear(core, from, { kind: 'entries', entries: indexes.map((index) => entryAt(index)) });
const tell = (core: ObserverCore, changes: Partial<Word> = {}, from = 2) =>
  hear(core, from, { kind: 'word', word: wordOf([from], changes) });
const sync = (core: ObserverCore, number: number) => give(core, { kind: 'durable', ticket: ticket(number) });
const apply = (core: ObserverCore, index: number) => give(core, { kind: 'applied', index: logIndex(index) });
const read = (core: ObserverCore, token: number) => give(core, { kind: 'read', token });

/** A child of member 2. */
function child(): ObserverCore {
  const core = started();
  give(core, { kind: 'tick' });
  hear(core, 2, offerOf(wordOf([2])));
  return core;
}

/** With `word`, the parent speaks before each tick. */
function pass(core: ObserverCore, ticks: number, word?: Partial<Word>, backlogged: number[] = []): Effect[] {
  const patience = {
    electionTimeoutTicks: TIMEOUT_TICKS,
    roundTripTicks: 0,
    backlogged: backlogged.map(idOf),
  };
  return range(1, ticks).flatMap(() => [
    ...(word ? tell(core, word) : []),
    ...give(core, { kind: 'tick', patience }),
  ]);
}

const only = <Kind extends Effect['kind']>(effects: Effect[], kind: Kind) =>
  effects.filter((effect): effect is Extract<Effect, { kind: Kind }> => effect.kind === kind);
const sent = <Kind extends FeedMessage['kind']>(effects: Effect[], kind: Kind) =>
  only(effects, 'send').flatMap(({ message }) =>
    message.kind === kind ? [message as FeedMessageOf<Kind>] : [],
  );
const brief = (effects: Effect[]): string[] =>
  effects.map((effect) =>
    effect.kind === 'send' ? `${effect.message.kind} to ${numberOf(effect.to)}` : effect.kind,
  );
const applied = (effects: Effect[]) =>
  only(effects, 'apply').map(({ entries }) => entries.map(({ index }) => index));

test('a new observer asks a member, follows it, and tells its owner of each change of its peers', () => {
  const core = started();
  assert.deepEqual(brief(give(core, { kind: 'tick' })), ['seek to 2', 'parents']);
  assert.deepEqual(brief(give(core, { kind: 'tick' })), ['seek to 2']);
  assert.deepEqual(brief(hear(core, 2, { kind: 'refusal', isOutdated: false })), ['seek to 3', 'parents']);
  assert.deepEqual(brief(hear(core, 3, offerOf(wordOf([3])))), ['follow to 3', 'parents', 'role']);
  assert.deepEqual([core.status().leader, core.status().source?.parent], [MEMBERS[0], idOf(3)]);
});

test('an observer leaves its parent when that one refuses it, and not for the refusal of another', () => {
  const core = child();
  assert.deepEqual(hear(core, 3, { kind: 'refusal', isOutdated: false }), []);
  assert.deepEqual(brief(hear(core, 2, { kind: 'refusal', isOutdated: false })), ['leave to 2', 'parents']);
});

test('O6 an observer of an earlier generation tells its owner', () => {
  assert.deepEqual(brief(hear(child(), 3, { kind: 'refusal', isOutdated: true })), ['outdated']);
});

test('only the word and the link of the parent count, and the epoch never falls', () => {
  const core = child();
  tell(core, { epoch: epoch(7) }, 3);
  tell(core, { epoch: epoch(1) });
  assert.equal(core.status().epoch, 2);
  const isSilentWithout = (name: number) => {
    give(core, { kind: 'unreachable', peer: idOf(name) });
    return core.status().source?.isSilent;
  };
  assert.deepEqual([3, 2].map(isSilentWithout), [false, true]);
});

test('O1 entries are written once, from any parent, and applied when they are durable', () => {
  const core = child();
  assert.deepEqual(brief([...feed(core, [1, 2]), ...feed(core, [2, 3], 3), ...feed(core, [3])]), [
    'write',
    'write',
  ]);
  assert.deepEqual([applied(sync(core, 1)), applied(sync(core, 2))], [[[1, 2]], [[3]]]);
  assert.equal(core.status().commitIndex, 3);
});

test('O1 entries after a gap are dropped, and the parent hears of its gap once', () => {
  const core = child();
  const reports = (effects: Effect[]) =>
    sent(effects, 'follow').map(({ lastIndex, hasGap }) => [lastIndex, hasGap]);
  assert.deepEqual(feed(core, [3], 3), []);
  assert.deepEqual(reports(feed(core, [3])), [[0, true]]);
  assert.deepEqual(feed(core, [4]), []);
  feed(core, [1]);
  assert.deepEqual(reports(feed(core, [4])), [[1, true]]);
});

test('a restarted observer applies what its log has after the snapshot', () => {
  assert.deepEqual(
    applied(
      pass(
        started(
          2,
          range(1, 4).map((index) => entryAt(index)),
        ),
        1,
      ),
    ),
    [[3, 4]],
  );
  assert.deepEqual(applied(pass(started(2), 1)), []);
});

test('a snapshot replaces the log and its waiting entries, unless the log reaches as far', () => {
  const core = child();
  feed(core, [1, 2]);
  const install = (index: number) => brief(hear(core, 2, { kind: 'snapshot', meta: metaAt(index) }));
  assert.deepEqual(install(2), ['follow to 2']);
  assert.deepEqual(install(9), ['write', 'restore', 'follow to 2']);
  assert.deepEqual([applied(sync(core, 2)), core.status().lastIndex], [[], 9]);
});

test('a trim keeps the epoch and the membership at its index, and a lower one changes nothing', () => {
  const core = child();
  const membership = simpleMembership({ voters: [idOf(4)], learners: [] });
  const change: Entry = { ...entryAt(2, encodeMembership(membership)), kind: 'membership' };
  hear(core, 2, { kind: 'entries', entries: [entryAt(1), change, entryAt(3)] });
  sync(core, 1);
  apply(core, 3);
  for (const index of [3, 1]) give(core, { kind: 'trim', index: logIndex(index) });
  assert.deepEqual(
    [core.snapshotMeta(logIndex(3)), core.logBytes()],
    [{ index: 3, epoch: 2, membership }, 0],
  );
});

test('O3 applied entries are acknowledged at once only when they are large', () => {
  const core = child();
  const acknowledged = (index: number, size: number) => {
    hear(core, 2, { kind: 'entries', entries: [entryAt(index, new Uint8Array(size))] });
    sync(core, index);
    return sent(apply(core, index), 'follow').map(({ appliedIndex }) => appliedIndex);
  };
  assert.deepEqual([acknowledged(1, 10), acknowledged(2, MESSAGE_BYTES), acknowledged(3, 10)], [[], [2], []]);
});

test('an observer reports once in a timeout, and more often while it lacks entries or word', () => {
  const reports = (word?: Partial<Word>) => sent(pass(child(), TIMEOUT_TICKS, word), 'follow').length;
  assert.deepEqual([reports({}), reports({ commitIndex: logIndex(5) }), reports()], [1, 3, 2]);
});

test('O5 an observer whose log stands still reports no leader, unless entries are arriving', () => {
  const core = child();
  const hasLeaderAfter = (timeouts: number, commitIndex: number, backlogged?: number[]) => {
    pass(core, timeouts * TIMEOUT_TICKS, { commitIndex: logIndex(commitIndex) }, backlogged);
    return core.status().leader !== undefined;
  };
  assert.deepEqual([hasLeaderAfter(4, 0), hasLeaderAfter(4, 5, [2])], [true, true]);
  assert.deepEqual([hasLeaderAfter(2, 5), hasLeaderAfter(2, 5)], [true, false]);
  feed(core, [1]);
  sync(core, 1);
  assert.deepEqual(brief(apply(core, 1)), ['role']);
});

test('O2 each read has a question of its own, which is repeated until it is answered', () => {
  const core = child();
  const [first] = sent([...read(core, 1), ...read(core, 2)], 'read');
  const answer = (question = first!) => hear(core, 2, { ...question, kind: 'readable', index: logIndex(4) });
  assert.deepEqual(answer(), [{ kind: 'readable', tokens: [1], index: 4 }]);
  const repeated = sent(pass(core, TIMEOUT_TICKS - 2, {}), 'read');
  assert.deepEqual(repeated.flatMap(answer), [{ kind: 'readable', tokens: [2], index: 4 }]);
  assert.deepEqual(sent(pass(core, TIMEOUT_TICKS, {}), 'read'), []);
});

test('reads fail when the leader or the parent changes, and without a leader', () => {
  const failed = (effects: Effect[]) => only(effects, 'readFailed').map(({ tokens }) => tokens);
  const core = child();
  read(core, 1);
  assert.deepEqual(failed(tell(core, { leader: undefined })), [[1]]);
  assert.deepEqual(failed(read(core, 2)), [[2]]);
  tell(core);
  read(core, 3);
  assert.deepEqual(failed(hear(core, 2, { kind: 'refusal', isOutdated: false })), [[3]]);
});

test('a proposal is sent on to the parent, if that one has a leader', () => {
  const core = child();
  const way = () =>
    only(give(core, { kind: 'propose', payloads: [] }), 'rejected').map(({ leader }) => leader);
  assert.deepEqual(way(), [idOf(2)]);
  tell(core, { leader: undefined });
  assert.deepEqual(way(), [undefined]);
});
