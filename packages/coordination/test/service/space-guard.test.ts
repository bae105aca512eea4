/** The quota of a member's store: which commands are refused, and when the alarm is raised and cleared. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Alarm, type AlarmCommand, type Command, key, putCommand, revision } from '@synod/coordination';
import { MEMORY_PEAK_TICKS } from '../../src/limits.ts';
import { SHIPPED_MODULES } from '../../src/machine/registry.ts';
import { lastDeletionFreer } from '../../src/member/space-work.ts';
import { HistoryShedding } from '../../src/service/history-shedding.ts';
import { SpaceGuard, type SpaceGuardParts } from '../../src/service/space-guard.ts';
import { MachineUnderTest } from '../machine/machine-under-test.ts';

const SELF = '00000000000000aa';
const MEMBERSHIP = { voters: [SELF], outgoingVoters: [], learners: ['00000000000000bb'], learnersNext: [] };
const MAX = 10_000;

function put(valueBytes: number): Command {
  return putCommand(key('k'), new Uint8Array(valueBytes));
}

const DELETE: Command = {
  module: 'keyspace',
  kind: 'deleteRange',
  span: { from: key('k'), to: undefined },
  previous: false,
};

function subject(storeBytesMax = MAX, more: Partial<SpaceGuardParts> = {}) {
  const world = { stored: 0, alarms: [] as Alarm[], notices: [] as number[], role: 'follower' };
  const asked: { readonly command: AlarmCommand; readonly done: () => void }[] = [];
  const guard = new SpaceGuard({
    peers: () => [],
    staysFull: () => {},
    ...more,
    self: SELF,
    machine: {
      modules: SHIPPED_MODULES,
      alarms: () => world.alarms,
      hasAlarm: () => world.alarms.length > 0,
    },
    replica: { status: () => ({ role: world.role, membership: MEMBERSHIP }) as never },
    storedBytes: () => world.stored,
    storeBytesMax,
    submit: (command, done) => void asked.push({ command, done }),
    raised: (bytes) => void world.notices.push(bytes),
  });
  const tickAt = (stored: number): void => {
    world.stored = stored;
    guard.tick();
  };
  /** Applies the last submitted change. */
  const applied = (): void => {
    const { command, done } = asked.at(-1)!;
    world.alarms = command.kind === 'raise' ? [command.alarm] : [];
    done();
  };
  return { guard, world, asked, tickAt, applied, kinds: () => asked.map(({ command }) => command.kind) };
}

test('a command that would not fit is refused and raises the alarm once; one that stores nothing always fits', () => {
  const { guard, world, tickAt, applied, kinds, asked } = subject();
  tickAt(9_000);
  assert.equal(guard.admits(put(500)), true);
  assert.equal(guard.admits(put(500)), false, 'with the one before it would be too much');
  assert.equal(guard.admits(put(500)), false);
  assert.equal(guard.admits(DELETE), true);
  assert.deepEqual(kinds(), ['raise']);
  assert.deepEqual(asked[0]!.command.alarm, { member: SELF, kind: 'noSpace', isAutomatic: true });
  assert.equal(world.notices.length, 1);
  applied();
  assert.equal(guard.admits(put(5_000)), false);
  tickAt(9_500);
  assert.deepEqual(kinds(), ['raise'], 'it is raised already');
  // Admitted commands that stored nothing no longer count.
  assert.equal(guard.admits(put(100)), true);
});

test('a refusal waits until the alarm is active, if one is being raised', () => {
  const { guard, tickAt, applied, asked } = subject();
  const told: string[] = [];
  guard.afterAlarm(() => void told.push('none on its way'));
  tickAt(MAX);
  guard.afterAlarm(() => void told.push('raised'));
  assert.deepEqual(told, ['none on its way']);
  applied();
  assert.deepEqual(told, ['none on its way', 'raised']);
  tickAt(0);
  assert.equal(asked.at(-1)!.command.kind, 'clear');
  guard.afterAlarm(() => void told.push('being cleared'));
  assert.equal(told.at(-1), 'being cleared');
});

test('the alarm is raised when commands of other members fill the store, and repeated if it was lost', () => {
  const { tickAt, kinds, asked } = subject();
  tickAt(MAX);
  tickAt(MAX);
  assert.deepEqual(kinds(), ['raise']);
  asked[0]!.done();
  tickAt(MAX);
  assert.deepEqual(kinds(), ['raise', 'raise']);
});

test('a member clears its automatic alarm well below the quota, and never one raised by a client', () => {
  const { world, tickAt, applied, kinds } = subject();
  tickAt(MAX);
  applied();
  tickAt(8_000);
  assert.deepEqual(kinds(), ['raise']);
  tickAt(7_999);
  assert.deepEqual(kinds(), ['raise', 'clear']);
  applied();
  tickAt(7_000);
  assert.deepEqual(kinds(), ['raise', 'clear']);
  for (const alarm of [
    { member: SELF, kind: 'noSpace', isAutomatic: false },
    { member: '00000000000000bb', kind: 'noSpace', isAutomatic: true },
    { member: SELF, kind: 'corrupt', isAutomatic: true },
  ] as const) {
    world.alarms = [alarm];
    tickAt(0);
  }
  assert.deepEqual(kinds(), ['raise', 'clear']);
});

test('a command that is too large for the remaining space is refused without an alarm', () => {
  const { guard, tickAt, kinds } = subject();
  tickAt(7_999);
  assert.equal(guard.admits(put(5_000)), false);
  assert.deepEqual(kinds(), []);
  tickAt(8_000);
  assert.equal(guard.admits(put(5_000)), false);
  assert.deepEqual(kinds(), ['raise']);
});

test('the leader clears the automatic alarm of a former host, and no other', () => {
  const { world, tickAt, asked } = subject();
  const alarm = (member: string, isAutomatic = true): Alarm => ({
    member: member.padStart(16, '0'),
    kind: 'noSpace',
    isAutomatic,
  });
  world.alarms = [alarm('bb'), alarm('cc', false), alarm('dd')];
  tickAt(0);
  assert.equal(asked.length, 0);
  world.role = 'leader';
  tickAt(0);
  assert.deepEqual(
    asked.map(({ command }) => [command.kind, command.alarm]),
    [['clear', alarm('dd')]],
  );
});

test('the leader clears the automatic alarm of a host that is down', () => {
  const link = { peer: '00000000000000bb', connectedSinceMs: 1 as number | undefined };
  const { world, tickAt, kinds } = subject(MAX, { peers: () => [link] });
  Object.assign(world, {
    role: 'leader',
    alarms: [{ member: link.peer, kind: 'noSpace', isAutomatic: true }],
  });
  tickAt(0);
  assert.deepEqual(kinds(), []);
  link.connectedSinceMs = undefined;
  tickAt(0);
  assert.deepEqual(kinds(), ['clear']);
});

test('a full member frees a large deletion that is the last revision, once a client has compacted to there', () => {
  const state = new MachineUnderTest();
  const { machine } = state;
  state.run({ module: 'versions', kind: 'raise', version: SHIPPED_MODULES.version } as Command);
  const free = lastDeletionFreer({
    machine,
    submit: (command, done) => done(state.run(command)[0]!),
    observe() {},
  });
  const rowsAfter = (command: Command): number => {
    state.run(command);
    free();
    while (machine.sweep(10_000));
    return state.revisionRows();
  };
  state.run(...Array.from({ length: 1_500 }, (_, at) => putCommand(key(`k${at}`), new Uint8Array(1))));
  assert.equal(rowsAfter({ ...DELETE, span: { from: key('k'), to: key('l') } }), 3_000);
  assert.equal(rowsAfter({ module: 'keyspace', kind: 'compact', revision: machine.revision }), 0);
});

test('a member that restarts without a quota clears its alarm', () => {
  const { world, tickAt, kinds } = subject(Number.POSITIVE_INFINITY);
  world.alarms = [{ member: SELF, kind: 'noSpace', isAutomatic: true }];
  tickAt(MAX);
  assert.deepEqual(kinds(), ['clear']);
});

test('without a quota nothing is measured', () => {
  const guard = new SpaceGuard({
    peers: () => [],
    staysFull: () => {},
    self: SELF,
    machine: { modules: SHIPPED_MODULES, alarms: () => assert.fail(), hasAlarm: () => false },
    replica: { status: () => assert.fail() },
    storedBytes: () => assert.fail(),
    storeBytesMax: Number.POSITIVE_INFINITY,
    submit: () => assert.fail(),
    raised: () => assert.fail(),
  });
  guard.tick();
  assert.equal(guard.admits(put(2 ** 20)), true);
});

/** Each revision has 100 bytes of history. */
function withHistory(currentBytes: number, revisions: number) {
  const facts = { revision: revision(revisions), compactRevision: revision(0) };
  const rounds: (() => void)[] = [];
  const history = new HistoryShedding({
    revisions: () => facts,
    compact(upTo, done) {
      facts.compactRevision = upTo;
      done(true);
    },
    reclaim: (done) => rounds.push(done),
  });
  const guarded = subject(MAX, { history });
  const stored = (): number => currentBytes + 100 * (facts.revision - facts.compactRevision);
  const endRounds = (): void => {
    for (const end of rounds) {
      guarded.world.stored = stored();
      end();
    }
    rounds.length = 0;
  };
  guarded.tickAt(stored());
  return { ...guarded, facts, endRounds };
}

test('V12 near the quota the older half of the history goes, and not before', () => {
  assert.equal(withHistory(1_000, 70).facts.compactRevision, 0);
  const { facts, endRounds, tickAt, world, kinds } = withHistory(1_000, 100);
  endRounds();
  tickAt(world.stored);
  assert.deepEqual([facts.compactRevision, kinds()], [50, []]);
});

test('V12 a write waits while history goes, and is refused only when none is left', () => {
  for (const [bytes, expected] of [
    [1_500, true],
    [2_500, false],
  ] as const) {
    const { guard, facts, endRounds, kinds } = withHistory(8_000, 8);
    let answer: boolean | 'later' = 'later';
    const submit = (): void => {
      answer = guard.admits(put(bytes), submit);
    };
    submit();
    assert.deepEqual([answer, kinds()], ['later', []]);
    endRounds();
    assert.deepEqual(
      [answer, facts.compactRevision, kinds()],
      expected ? [true, 6, []] : [false, 8, ['raise']],
    );
  }
});

test('a full memory raises the alarm, also without a quota, until there is room', () => {
  let isFull = true;
  const { tickAt, applied, kinds } = subject(Number.POSITIVE_INFINITY, { isMemoryFull: () => isFull });
  tickAt(0);
  applied();
  tickAt(0);
  isFull = false;
  tickAt(0);
  assert.deepEqual(kinds(), ['raise', 'clear']);
});

test('AD8 a peak of memory costs no history, and a memory that stays full does', () => {
  let [isFull, rounds] = [true, 0];
  const history = { isUnderWay: false, shed: () => ++rounds > 0 };
  const { tickAt, applied } = subject(MAX, { history, isMemoryFull: () => isFull });
  const roundsAfter = (ticks: number, isFullNow: boolean): number => {
    isFull = isFullNow;
    for (let left = ticks; left > 0; left--) tickAt(0);
    return rounds;
  };
  tickAt(0);
  applied();
  assert.equal(roundsAfter(MEMORY_PEAK_TICKS - 1, true), 0);
  assert.equal(roundsAfter(1, false), 0);
  assert.equal(roundsAfter(MEMORY_PEAK_TICKS, true), 0);
  assert.equal(roundsAfter(1, true), 1);
});

test('a full memory keeps writes out of the log, and at an observer raises no alarm', () => {
  const { guard, world, tickAt, kinds } = subject(Number.POSITIVE_INFINITY, { isMemoryFull: () => true });
  world.role = 'observer';
  tickAt(0);
  assert.deepEqual([guard.admits(put(1)), guard.admits(DELETE), kinds()], [false, true, []]);
  world.role = 'follower';
  assert.deepEqual([guard.admits(put(1)), kinds()], [false, ['raise']]);
});
