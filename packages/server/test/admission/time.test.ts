/** How the turns of the event loop and the log are shared among clients. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Admission } from '../../src/base/admission/admission.ts';
import {
  ACCEPTING_TURNS_A_MS,
  LANES_MAX,
  LONG_WAIT_MS,
  NEWEST_FIRST_MS,
  OPERATION_WEIGHT,
  OVERRUN_AFTER_MS,
  OVERRUN_WAITING_MIN,
  PERIOD_MS,
  SHARED_TURN_MS,
  SLOW_WRITE_MS,
  SLOW_WRITES_SHARE,
  TRANSFER_BYTES_A_MS,
  TURN_MS,
  WINDOW_WEIGHT_MAX,
  WINDOW_WEIGHT_MIN,
  WRITE_DELAY_MS,
} from '../../src/base/admission/limits.ts';
import type { Work } from '../../src/base/admission/work.ts';
import { longRead } from '../../src/host/long-read.ts';
import { KINDS, SteppedAdmission } from './stepped-admission.ts';

const total = (tallies: readonly { jobs: number }[]): number =>
  tallies.reduce((sum, { jobs }) => sum + jobs, 0);
const times = <Item>(length: number, make: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => make(at));

function assertEven(...counts: number[]): void {
  assert.ok(Math.min(...counts) > 50 && Math.max(...counts) - Math.min(...counts) <= 12, `${counts}`);
}

test('AD1 a turn has a budget, which is shorter while several clients are active', () => {
  const world = new SteppedAdmission();
  const floods = times(100, () => world.flood(world.begin('a')));
  world.turns();
  assert.equal(total(floods), TURN_MS);
  world.begin('b').run(() => {});
  world.turns(2);
  const before = total(floods);
  world.turns();
  assert.equal(total(floods) - before, SHARED_TURN_MS);
});

for (const [rival, everyMs, operations, isShort] of [
  ['as busy', 1, 4, false],
  ['busy, but far less', 1, 1, true],
  ['modest', 20, 4, true],
] as const)
  test(`AD1 beside a busy client, one that is ${rival} gets ${isShort ? 'short' : 'long'} turns`, () => {
    const world = new SteppedAdmission();
    const write = (user: string, address: string, count: number): void => {
      const work = world.begin('', 'write', address);
      work.run(() => {});
      work.identify(user);
      work.run(() => work.mayWrite(0, count, assert.fail));
      work.end();
    };
    for (; world.nowMs < 3_000; world.nowMs++, world.turns()) {
      write('a', '10.0.0.1', 4);
      if (world.nowMs % everyMs === 0) write('b', '10.0.0.2', operations);
    }
    const flood = times(100, () => world.flood(world.begin('a')));
    world.turns();
    assert.equal(total(flood), isShort ? SHARED_TURN_MS : TURN_MS);
    // A newcomer counts from its first job.
    world.begin('c').run(() => {});
    world.turns(2);
    const before = total(flood);
    world.turns();
    assert.equal(total(flood) - before, SHARED_TURN_MS);
  });

test('a job can close its turn', () => {
  const world = new SteppedAdmission();
  const work = world.begin('a');
  let jobs = 0;
  times(3, () => work.later(() => [jobs++, work.closeTurn()]));
  world.turns(2);
  assert.equal(jobs, 2);
});

test('AD2 users get equal time, however many addresses and requests each has', () => {
  const world = new SteppedAdmission();
  const many = times(200, (at) => world.flood(world.begin('a', 'read', `10.0.1.${at % 50}`)));
  const one = world.flood(world.begin('b'));
  world.turns(400);
  assertEven(total(many), one.jobs);
});

test('AD2 without users, addresses get equal time, and so do the kinds of one client', () => {
  const world = new SteppedAdmission();
  const lists = times(100, () => world.flood(world.begin('', 'list')));
  const reads = world.flood(world.begin('', 'read'));
  const other = world.flood(world.begin('', 'list', '10.0.0.2'));
  world.turns(400);
  assertEven(total(lists) + reads.jobs, other.jobs);
  assertEven(total(lists), reads.jobs);
});

test('AD2 a namespace gains nothing by having many users, nor an IPv6 network by many addresses', () => {
  const world = new SteppedAdmission();
  const tenant = world.admission.within('team');
  const users = times(30, (at) => world.flood(tenant.begin(KINDS('read'), '10.0.0.1', `u${at}`)));
  const network = times(30, (at) => world.flood(world.begin('', 'read', `2001:db8::${at + 1}`)));
  const other = world.flood(world.begin(''));
  world.turns(600);
  assertEven(total(users), total(network) + other.jobs);
  assertEven(total(network), other.jobs);
});

test('AD2 a quiet client is served in the next turn, and a renewal also if its user floods among many', () => {
  const world = new SteppedAdmission();
  for (let at = 0; at < 300; at++) world.flood(world.begin(`user ${at}`));
  world.turns(450);
  const served: string[] = [];
  world.begin('user 0', 'renew').later(() => served.push('renewal'));
  world.turns();
  assert.deepEqual(served, ['renewal']);
  const calm = new SteppedAdmission();
  times(300, () => calm.flood(calm.begin('a')));
  calm.turns(20);
  calm.begin('b').later(() => served.push('quiet'));
  calm.turns();
  assert.deepEqual(served, ['renewal', 'quiet']);
});

test('AD3 jobs of one kind keep their order, and those of a client that has left are dropped', () => {
  const world = new SteppedAdmission();
  const ran: number[] = [];
  const works = times(40, (at) => {
    const work = world.begin('a');
    work.run(() => {
      world.nowMs++;
      ran.push(at);
    });
    return work;
  });
  assert.equal(ran.length, TURN_MS);
  works[20]!.end();
  world.turns();
  world.begin('a').run(() => ran.push(40));
  world.turns(10);
  assert.deepEqual(ran, times(41, (at) => at).toSpliced(20, 1));
});

test('what a turn continues through promises counts as its time', async () => {
  const admission = new Admission();
  let turns = 0;
  const counting = setInterval(() => turns++);
  const seen = new Set<number>();
  const hold = async (): Promise<void> => {
    await admission.begin(KINDS('read'), undefined).turn();
    await undefined;
    seen.add(turns);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, TURN_MS + 1);
  };
  await Promise.all(times(5, hold));
  clearInterval(counting);
  assert.equal(seen.size, 5);
});

test("AD4 a client's writes under way are limited, but only while another client is active", () => {
  const world = new SteppedAdmission();
  const submitted: Work[] = [];
  const write = (user: string): void => {
    const work = world.begin(user, 'write');
    work.run(
      () => work.mayWrite(WINDOW_WEIGHT_MIN / 4, 0, () => submitted.push(work)) && submitted.push(work),
    );
  };
  // Until its signature is checked, a request has no user.
  times(10, () => [world.begin('').run(() => {}), write('a')]);
  assert.equal(submitted.splice(0).length, 10);
  write('b');
  times(10, () => write('a'));
  write('b');
  assert.equal(submitted.length, 1 + 4 + 1);
  assert.ok(world.begin('a', 'renew').mayWrite(WINDOW_WEIGHT_MIN, 1, assert.fail), 'a renewal passes');
  submitted[1]!.end();
  world.turns();
  assert.equal(submitted.length, 1 + 4 + 1 + 1);
});

for (const [baseMs, writesAMs] of [
  [2, 5],
  [2, 100],
  [80, 20],
] as const)
  test(`AD4 a log that takes ${baseMs} ms and ${writesAMs} writes a millisecond stays busy, and nearly as fast`, () => {
    const world = new SteppedAdmission();
    const log: { readonly doneMs: number; readonly done: () => void }[] = [];
    let freeMs = 0;
    const write = (user: string, done: () => void): void => {
      const work = world.begin(user, 'write');
      const submit = (): void => {
        freeMs = Math.max(freeMs, world.nowMs) + 1 / writesAMs;
        log.push({ doneMs: freeMs + baseMs, done: () => [work.end(), done()] });
      };
      work.run(() => work.mayWrite(0, 1, submit) && submit());
    };
    let [flooded, slowestMs] = [0, 0];
    const flood = (): void => write('flooder', () => [flooded++, flood()]);
    const run = (milliseconds: number): void => {
      for (const endMs = world.nowMs + milliseconds; world.nowMs < endMs; world.nowMs++) {
        const sinceMs = world.nowMs;
        if (sinceMs % 20 === 0)
          write('quiet', () => (slowestMs = Math.max(slowestMs, world.nowMs - sinceMs)));
        while (log[0] !== undefined && log[0].doneMs <= world.nowMs) log.shift()!.done();
        world.turns();
      }
    };
    run(100);
    times(WINDOW_WEIGHT_MAX / OPERATION_WEIGHT, flood);
    run(50 * (baseMs + WRITE_DELAY_MS));
    [flooded, slowestMs] = [0, 0];
    run(500);
    assert.ok(flooded > 0.9 * 500 * writesAMs, `${flooded} writes`);
    assert.ok(slowestMs <= 1.3 * baseMs + 2 * WRITE_DELAY_MS, `${slowestMs} ms`);
  });

test("AD4 a full window rests while a modest client's writes are slow, and not for long after", () => {
  const world = new SteppedAdmission();
  const underWay: Work[] = [];
  const write = (user: string, into: Work[]): void => {
    const work = world.begin(user, 'write');
    work.run(
      () =>
        work.mayWrite(WINDOW_WEIGHT_MAX * Number(user === 'flooder'), 1, () => into.push(work)) &&
        into.push(work),
    );
  };
  const quietWrite = (tookMs: number): void => {
    const own: Work[] = [];
    write('quiet', own);
    world.nowMs += tookMs;
    own[0]!.end();
    world.turns();
  };
  const goesOnAtOnce = (): boolean => {
    world.nowMs += 10;
    underWay.pop()!.end();
    world.turns();
    return underWay.length > 0;
  };
  world.begin('flooder').run(() => {});
  times(2, () => quietWrite(1));
  times(5, () => write('flooder', underWay));
  assert.equal(goesOnAtOnce(), true);
  quietWrite(2 * SLOW_WRITE_MS + 1);
  assert.equal(goesOnAtOnce(), false);
  world.pass(4 * SLOW_WRITE_MS);
  times(1 / SLOW_WRITES_SHARE, () => quietWrite(1));
  assert.equal(goesOnAtOnce(), true);
});

test('AD3 the newest job of a lane goes first while its requests give up after long waits', () => {
  const world = new SteppedAdmission();
  const order: number[] = [];
  const served = (waitMs: number): number[] => {
    const works = times(4, () => world.begin('a'));
    for (const [at, work] of works.entries()) work.later(() => order.push(at));
    world.nowMs += waitMs;
    works[0]!.end();
    world.turns();
    assert.equal(world.admission.figures.waiting.time, 0);
    return order.splice(0);
  };
  assert.deepEqual(served(0), [1, 2, 3]);
  assert.deepEqual(served(LONG_WAIT_MS), [3, 2, 1]);
  world.nowMs += NEWEST_FIRST_MS;
  assert.deepEqual(served(0), [1, 2, 3]);
});

test('AD3 after requests have kept giving up, only a few of its lane wait, and work that has begun is not refused', async () => {
  const world = new SteppedAdmission();
  const [begun, ...impatient] = times(3, () => world.begin('a'));
  begun!.later(() => {});
  world.turns();
  for (const work of impatient) work.later(() => {});
  for (const work of impatient) {
    world.nowMs += OVERRUN_AFTER_MS;
    work.end();
  }
  const served: string[] = [];
  const ask = (work: Work, name: string) =>
    work.turn().then(
      () => served.push(name),
      ({ kind }) => served.push(kind),
    );
  const asked = [...times(OVERRUN_WAITING_MIN + 1, () => ask(world.begin('a'), 'new')), ask(begun!, 'begun')];
  world.turns();
  await Promise.all(asked);
  assert.deepEqual(served, ['busy', ...times(OVERRUN_WAITING_MIN, () => 'new'), 'begun']);
});

test('a request may take its first turn inside a long read', async () => {
  const world = new SteppedAdmission();
  const work = world.begin('a');
  const reading = longRead(work, () => work.turn().then(() => 'read'));
  world.turns();
  await nextTurn();
  world.turns(2);
  assert.equal(await Promise.race([reading, nextTurn('it hangs')]), 'read');
});

test('new connections are accepted before waiting jobs run, but do not starve them', () => {
  const world = new SteppedAdmission();
  const tally = world.flood(world.begin('a'));
  const accept = (turns: number) => times(turns, () => [world.accepted++, world.turns()]);
  accept(ACCEPTING_TURNS_A_MS * TURN_MS);
  assert.equal(tally.jobs, 0);
  accept(1);
  assert.equal(tally.jobs, 1);
  world.turns();
  assert.equal(tally.jobs, 2);
});

test('a turn reads only as many bytes as its time allows', () => {
  const world = new SteppedAdmission();
  let resumed = 0;
  const readers = times(3 * TURN_MS, () => world.begin('a').mayReadOn(TRANSFER_BYTES_A_MS, () => resumed++));
  assert.equal(readers.filter((mayRead) => mayRead).length, TURN_MS);
  world.turns();
  assert.equal(resumed, TURN_MS);
});

test('the tables show the heaviest, and forget those that have gone', () => {
  const world = new SteppedAdmission();
  const work = world.begin('heavy', 'list', '::ffff:10.0.0.9');
  world.flood(work);
  for (let at = 0; at < 2 * LANES_MAX; at++)
    world.begin('', 'read', `10.1.${at >> 8}.${at & 255}`).run(() => {});
  world.turns(100);
  const { users, addresses, kinds } = world.admission.load();
  assert.deepEqual([users[0]!.name, addresses[0]!.name, kinds[0]!.name], ['heavy', '10.0.0.9', 'test list']);
  work.end();
  world.pass(PERIOD_MS);
  world.admission.load();
  world.pass(PERIOD_MS);
  assert.deepEqual(world.admission.load(), { users: [], addresses: [], kinds: [] });
});
