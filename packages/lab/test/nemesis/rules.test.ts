/** Each rule of the nemesis accepts a good history and rejects bad ones (docs/internals/spec/nemesis.md). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Call, checkHistory, type HistoryOperation, type Return } from '@synod/simulator';
import { SeededRandom } from '../../harness/seeded-random.ts';
import {
  BATCH_KEYS,
  judgeBalances,
  judgeBatches,
  judgeLeaseKeys,
} from '../../nemesis/verdict/atomic-rule.ts';
import { Attendance, SUCCESSES_MIN } from '../../nemesis/verdict/attendance.ts';
import { ChangeLog, type KeyChange } from '../../nemesis/verdict/change-log.ts';
import { Findings, type Rule } from '../../nemesis/verdict/findings.ts';
import { LifetimeRule } from '../../nemesis/verdict/lifetime-rule.ts';
import { judgePipeline, type Pipeline, ROLLED_BACK } from '../../nemesis/verdict/pipeline-rule.ts';
import { judgeRegister } from '../../nemesis/verdict/register-rule.ts';
import { RisingRule } from '../../nemesis/verdict/rising-rule.ts';
import { type WatchEvent, type WatchedKeys, WatchRule } from '../../nemesis/verdict/watch-rule.ts';

/** Returns the first rule that was broken. */
function broken(act: (findings: Findings) => void): Rule | undefined {
  const findings = new Findings();
  act(findings);
  assert.equal(findings.shortfalls.size, 0);
  return findings.violations[0]?.rule;
}

type Step = readonly [Call, Return?];
const write = (value: string): Step => [{ kind: 'write', value }, { kind: 'done' }];
const read = (value: string | null): Step => [{ kind: 'read' }, { kind: 'value', value }];
const swap = (expected: string, value: string, succeeded = true): Step => [
  { kind: 'compareAndSet', expected, value },
  { kind: 'swapped', succeeded },
];
const unanswered = ([call]: Step): Step => [call];
const inTurn = (steps: readonly Step[]): HistoryOperation[] =>
  steps.map(([call, result], at) => ({
    client: at,
    key: 'k',
    call,
    result,
    calledAt: at,
    returnedAt: at + 0.5,
  }));
const register = (...steps: Step[]) => broken((findings) => judgeRegister(findings, inTurn(steps)));

test('a register rejects stale reads, lost writes, invented values and two winners of a swap', () => {
  assert.equal(register(write('a'), swap('a', 'b'), read('b')), undefined);
  assert.equal(register(write('a'), write('b'), read('a')), 'linearizable');
  assert.equal(register(write('a'), read(null)), 'linearizable');
  assert.equal(register(read('a')), 'linearizable');
  assert.equal(register(write('a'), swap('a', 'b'), swap('a', 'c')), 'linearizable');
});

test('an unanswered write takes effect late or never, but not twice', () => {
  const outage = Array.from({ length: 100 }, (_, i) => unanswered(write(`${i}`)));
  assert.equal(register(...outage, write('b'), read('7')), undefined);
  assert.equal(register(...outage, read('7'), write('b'), read('7')), 'linearizable');
});

test('leaving out unseen writes never changes the verdict', () => {
  const random = new SeededRandom(1);
  const verdicts = new Set<string>();
  for (let round = 0; round < 2_000; round++) {
    const steps = Array.from({ length: 6 }, (_, i) => {
      const other = `${random.below(i + 1)}`;
      const step = random.pick([write(`${i}`), read(other), swap(other, `${i}`, random.chance(0.7))]);
      return random.chance(0.5) ? unanswered(step) : step;
    });
    const { kind } = checkHistory(inTurn(steps));
    verdicts.add(kind);
    assert.equal(register(...steps) === undefined, kind === 'linearizable', JSON.stringify(steps));
  }
  assert.equal(verdicts.size, 2);
});

test('an undecided search is not a pass', () => {
  const findings = new Findings();
  judgeRegister(findings, inTurn([write('a'), write('b'), write('c'), read('c')]), 1);
  assert.match([...findings.shortfalls].join(), /gave up/);
  assert.equal(findings.judged, 0);
});

const A2: KeyChange = { key: 'a', revision: 2, value: 'x', version: 1 };
const A3: KeyChange = { key: 'a', revision: 3, value: 'y', version: 2 };
const B3: KeyChange = { key: 'b', revision: 3, value: 'y', version: 1 };
const A4: KeyChange = { key: 'a', revision: 4, value: null, version: 0 };

/** Acts before or after the log gets the revisions 2 to 4. */
function withLog(
  act: (log: ChangeLog, findings: Findings) => void,
  when: 'before' | 'after' = 'after',
): Rule | undefined {
  return broken((findings) => {
    const log = new ChangeLog(findings);
    log.reset(1, []);
    if (when === 'before') act(log, findings);
    for (const changes of [[A2], [A3, B3], [A4]]) log.append(changes[0]!.revision, changes);
    if (when === 'after') act(log, findings);
  });
}

test('the history has no gaps, repetitions, wrong versions or steps back', () => {
  assert.equal(
    withLog((log) => log.append(6, [{ ...A2, revision: 6 }])),
    'watch',
  );
  assert.equal(
    withLog((log) => log.append(4, [A4])),
    'watch',
  );
  assert.equal(
    withLog((log) => log.append(5, [{ ...A3, revision: 5 }])),
    'one-history',
  );
  assert.equal(
    withLog((log) => log.reset(3, [])),
    'revision-order',
  );
  assert.equal(
    withLog((log) => log.expectFirstUse(A3)),
    undefined,
  );
  assert.equal(
    withLog((log) => log.expectFirstUse({ ...A3, revision: 5 })),
    'applied-once',
  );
});

test('the log forgets old revisions and keeps the state', () => {
  const rule = withLog((log) => {
    const change = (revision: number): KeyChange => ({
      key: 'c',
      revision,
      value: '',
      version: revision - 4,
    });
    for (let revision = 5; revision <= 20_010; revision++) log.append(revision, [change(revision)]);
    assert.deepEqual(log.changesAt(3), []);
    log.expectValue('client', A2);
    log.expectState('m1', log.base, [B3, change(log.base)]);
  });
  assert.equal(rule, undefined);
});

for (const when of ['before', 'after'] as const) {
  test(`answers that come ${when} their revision must agree with the history`, () => {
    const told = (value: string | null) =>
      withLog((log) => log.expectValue('client', { ...A3, value }), when);
    assert.deepEqual(['y', 'x', null].map(told), [undefined, 'one-history', 'one-history']);
    const listed = (state: KeyChange[]) => withLog((log) => log.expectState('m1', 4, state), when);
    assert.deepEqual([[B3], [], [A3, B3]].map(listed), [undefined, 'read-back', 'read-back']);
  });

  test(`C7 to C16 for events that come ${when} their revision`, () => {
    /** A number stands for progress. */
    const watched = (keys: Partial<WatchedKeys>, ...responses: (WatchEvent[] | number)[]) =>
      withLog((log, findings) => {
        const rule = new WatchRule({ log, findings }, 'm1', { prefix: '', from: 2, ...keys });
        for (const response of responses)
          if (typeof response === 'number') rule.progressed(response);
          else rule.received(response);
      }, when);
    assert.equal(watched({}, 1, [A2], [{ ...A3, previous: A2 }, B3, A4], 4), undefined);
    assert.equal(watched({ prefix: 'a', without: 'deletes' }, [A2, A3], 4), undefined);
    const bad = {
      C7: watched({}, [A3, A2, B3]),
      C8: watched({}, [A2], [A2]),
      C9: watched({}, [A2], [A4]),
      C10: watched({}, [A2, A3]),
      C12: watched({}, [A2], 3),
      C13: watched({ from: 4, without: 'deletes' }, [A4]),
      C14: watched({}, [{ ...A2, previous: A2 }]),
      C15: watched({}, [{ ...A2, version: 2 }]),
      C16: watched({ from: 4 }, 2),
    };
    for (const [name, rule] of Object.entries(bad)) assert.equal(rule, 'watch', name);
  });
}

test('C19 a lease may end early only if it was released or a clock was wrong', () => {
  const lease = (
    endedAtMs: number,
    { clocksWrongUntilMs = -1, isReleased = false, isPromiseLate = false } = {},
  ) =>
    broken((findings) => {
      const rule = new LifetimeRule({ findings, clocksWrongUntilMs }, 'lease', 0);
      if (!isPromiseLate) rule.promised(2_000);
      if (isReleased) rule.release();
      rule.ended(endedAtMs);
      if (isPromiseLate) rule.promised(2_000);
    });
  assert.equal(lease(2_000), undefined);
  assert.equal(lease(1_900), 'lease');
  assert.equal(lease(1_900, { isPromiseLate: true }), 'lease');
  assert.equal(lease(1_900, { isReleased: true }), undefined);
  assert.equal(lease(1_900, { clocksWrongUntilMs: 5 }), undefined);
});

test('C21 an old fence may succeed only in a request that began before the new one was known', () => {
  const findings = new Findings();
  const fences = new RisingRule(findings, 'fence', 'the fence');
  const overlapping = fences.begin('old');
  fences.begin('new')(9);
  overlapping(5);
  assert.equal(findings.violations.length, 0);
  fences.begin('old')(5);
  assert.equal(findings.violations[0]?.rule, 'fence');
});

test('S3 C3 C20 half a batch, half a transfer and half a lease are rejected', () => {
  const counted = (count: number) => broken((findings) => judgeBatches(findings, 'client', count));
  assert.deepEqual([BATCH_KEYS, 1].map(counted), [undefined, 'atomic']);
  const balances = (amounts: number[]) => broken((findings) => judgeBalances(findings, 'client', amounts));
  assert.deepEqual([[5, -5], [5]].map(balances), [undefined, 'atomic']);
  const keys = (changes: KeyChange[]) => broken((findings) => judgeLeaseKeys(findings, changes));
  assert.deepEqual([[A3, B3], [A4]].map(keys), [undefined, 'atomic']);
});

test('Z2 Z4 Z5 Z6 a session sees its own requests in order', () => {
  const good: Pipeline = { versions: [1, 2, 3], read: { value: 'c', version: 3 }, isWatchLate: false };
  const pipeline = (change: Partial<Pipeline>) =>
    broken((findings) => judgePipeline(findings, 'client', { ...good, ...change }));
  assert.equal(pipeline({}), undefined);
  assert.equal(pipeline({ read: { value: ROLLED_BACK, version: 4 } }), 'atomic');
  assert.equal(pipeline({ versions: [2, 1, 3] }), 'session-order');
  assert.equal(pipeline({ read: { value: 'b', version: 2 } }), 'session-order');
  assert.equal(pipeline({ isWatchLate: true }), 'watch');
});

test('a phase counts only if every library and every activity succeeded in it', () => {
  const attendance = new Attendance();
  const worked = attendance.expect('locks');
  for (const library of ['sdk', 'consul'] as const) attendance.enrol(library).before = SUCCESSES_MIN;
  assert.match(attendance.shortfalls('before').join(), /locks never worked/);
  worked();
  assert.deepEqual(attendance.shortfalls('before'), []);
  attendance.enrol('consul').before--;
  assert.match(attendance.shortfalls('before').join(), /consul/);
  assert.equal(attendance.shortfalls('after').length, 3);
});
