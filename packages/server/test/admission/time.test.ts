/** How the turns of the event loop and the log are shared among clients. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Admission } from '../../src/base/admission/admission.ts';
import {
  LANES_MAX,
  PERIOD_MS,
  SHARED_TURN_MS,
  TURN_MS,
  WINDOW_WEIGHT,
} from '../../src/base/admission/limits.ts';
import type { Work } from '../../src/base/admission/work.ts';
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
    work.run(() => work.mayWrite(WINDOW_WEIGHT / 4, 0, () => submitted.push(work)) && submitted.push(work));
  };
  times(10, () => write('a'));
  assert.equal(submitted.splice(0).length, 10);
  write('b');
  times(10, () => write('a'));
  write('b');
  assert.equal(submitted.length, 1 + 4 + 1);
  submitted[1]!.end();
  world.turns();
  assert.equal(submitted.length, 1 + 4 + 1 + 1);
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
