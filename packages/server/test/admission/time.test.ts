/** How the turns of the event loop are shared among clients. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { TURN_MS } from '@synod/runtime/time/spare-time.ts';
import { Admission } from '../../src/base/admission/admission.ts';
import {
  ACCEPTING_TURNS_MAX,
  LANES_MAX,
  LONG_WAIT_MS,
  NEWEST_FIRST_MS,
  PERIOD_MS,
  TRANSFER_BYTES_A_MS,
} from '../../src/base/admission/limits.ts';
import { longRead } from '../../src/host/long-read.ts';
import { KINDS, SteppedAdmission } from './stepped-admission.ts';

const total = (tallies: readonly { jobs: number }[]): number =>
  tallies.reduce((sum, { jobs }) => sum + jobs, 0);
const times = <Item>(length: number, make: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => make(at));

function assertEven(...counts: number[]): void {
  assert.ok(Math.min(...counts) > 50 && Math.max(...counts) - Math.min(...counts) <= 12, `${counts}`);
}

test('AD1 a turn has the same budget with one client and with several', () => {
  const world = new SteppedAdmission();
  const floods = times(100, () => world.flood(world.begin('a')));
  world.turns();
  assert.equal(total(floods), TURN_MS);
  world.begin('b').run(() => {});
  world.turns(2);
  assert.equal(total(floods), 3 * TURN_MS);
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
  accept(ACCEPTING_TURNS_MAX);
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
