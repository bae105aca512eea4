/** Messages of streams take turns, and standing watches have a share of the memory. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { tableDecode } from '@synod/client/test/wire/table-codec.ts';
import { key, NO_LEASE, revision } from '@synod/coordination';
import { STALL_MS_MAX, WATCHES_ENDED_A_JOB } from '../../src/base/admission/limits.ts';
import { MESSAGES_UNREAD_MAX } from '../../src/capabilities/keys/calls/limits.ts';
import { WATCH, WatchTable } from '../../src/capabilities/zookeeper/watches/watch-table.ts';
import { open, setUp } from '../capabilities/keys/fake-calls.ts';
import { MIB, SteppedAdmission } from './stepped-admission.ts';

const create = (key: string) =>
  ['etcdserverpb.WatchRequest', { create_request: { key: Buffer.from(key) } }] as const;
const reasonOf = ([hex]: string[]) =>
  tableDecode('etcdserverpb.WatchResponse', Buffer.from(hex!, 'hex'))['cancel_reason'];

function openWatch(memoryBytes?: number) {
  const world = new SteppedAdmission(memoryBytes);
  const setup = setUp({ admission: world.admission });
  const stream = open(setup, 'Watch/Watch');
  return { world, admission: world.admission, stream, hub: setup.service.streams[0]! };
}

function spendTurn(world: SteppedAdmission): void {
  world.begin('other').run(() => {
    world.nowMs += 20;
  });
}

test('AD11 messages of a stream wait for their turn in order, and their client is held back meanwhile', () => {
  const { world, admission, stream, hub } = openWatch();
  let isPaused = false;
  Object.assign(stream.call, { pause: () => (isPaused = true), resume: () => (isPaused = false) });
  spendTurn(world);
  const keys = Array.from({ length: 300 }, (_, number) => `k${number}`);
  for (const key of keys) assert.deepEqual(stream.say(create(key)), []);
  assert.ok(isPaused);
  world.turns(3);
  assert.deepEqual(
    hub.specs.map(({ span }) => span.from),
    keys,
  );
  assert.ok(!isPaused);
  assert.equal(admission.figures.heldBytes, 0);
  assert.equal(admission.load().kinds.find(({ name }) => name === 'etcd Watch')?.requestsPerSecond, 300);
});

test('AD11 the messages of a client that does not read wait until it does', () => {
  const { world, stream, hub } = openWatch();
  Object.assign(stream.call, { isFull: true });
  for (let count = 0; count <= MESSAGES_UNREAD_MAX; count++) stream.say(create('k'));
  world.turns(3);
  assert.equal(hub.specs.length, MESSAGES_UNREAD_MAX);
  stream.listener.onDrain();
  world.turns();
  assert.equal(hub.specs.length, MESSAGES_UNREAD_MAX + 1);
});

test('AD11 waiting messages are dropped with their call, and above their share they end it', () => {
  const { world, admission, stream, hub } = openWatch(MIB);
  spendTurn(world);
  for (let count = 0; count < 20; count++) stream.say(create('k'.repeat(10_000)));
  assert.match(stream.call.status ?? '', /^14 .*more slowly/);
  world.turns(3);
  assert.equal(hub.specs.length, 0);
  assert.equal(admission.clientBytes, 0);
});

test('AD12 a watch above the share is refused, and neither requests nor a newcomer lose their room', () => {
  const { admission, stream } = openWatch(MIB);
  const big = create('k'.repeat(12_000));
  for (let count = 0; count < 10; count++) assert.equal(reasonOf(stream.say(big)), undefined);
  assert.match(String(reasonOf(stream.say(big))), /Cancel some/);
  assert.ok(admission.clientBytes > 120_000);
  assert.equal(admission.figures.heldBytes, 0);
  stream.say(['etcdserverpb.WatchRequest', { cancel_request: { watch_id: 1n } }]);
  assert.equal(reasonOf(stream.say(big)), undefined);
  assert.ok(admission.standing('10.0.0.2', 'newcomer').take(50_000));
});

test('AD11 the watches of a client that has left end over several turns', () => {
  const { world, admission, stream } = openWatch();
  for (let count = 0; count < 2 * WATCHES_ENDED_A_JOB; count++) stream.say(create('k'));
  stream.listener.onCancel();
  assert.ok(admission.clientBytes > 0);
  world.turns(3);
  assert.equal(admission.clientBytes, 0);
});

test('AD12 ZooKeeper’s watches have the same share, and end in turns too', () => {
  const world = new SteppedAdmission(8 * MIB);
  const watcher = { watchMemory: world.admission.standing('10.0.0.1') };
  const table = new WatchTable<typeof watcher>();
  for (let count = 0; count < 5_000; count++) table.add(`/${count}`, watcher, WATCH.persistent);
  assert.equal(table.add('/one-more', watcher, WATCH.data), false);
  assert.equal(table.add('/0', watcher, WATCH.data), true);
  table.removeAllOf(watcher);
  assert.ok(table.count > 0);
  world.turns(3);
  assert.equal(table.count + world.admission.clientBytes, 0);
});

function watchersOfLargeValue(count: number, memoryBytes?: number) {
  const world = new SteppedAdmission(memoryBytes);
  const setup = setUp({ admission: world.admission });
  const at = revision(2);
  const record = {
    key: key('k'),
    value: new Uint8Array(MIB),
    createRevision: at,
    modRevision: at,
    version: 1,
    lease: NO_LEASE,
  };
  const events = [{ kind: 'put', record }] as const;
  const watchers = Array.from({ length: count }, () => {
    const stream = open(setup, 'Watch/Watch');
    stream.say(create('k'));
    const { sink, calls } = setup.service.streams.at(-1)!;
    const offer = (): boolean => {
      const takes = sink.takes!(events);
      if (takes) sink.events(0, at, events);
      return takes;
    };
    return { ...stream, offer, isResumed: () => calls.includes('resume') };
  });
  return { world, watchers };
}

test('AD14 a large event goes to a few streams at once, and to the others in later turns', async () => {
  const { world, watchers } = watchersOfLargeValue(10);
  const late = watchers.filter(({ offer }) => !offer());
  assert.equal(late.length, 8);
  await Promise.resolve();
  for (let resumed = 2; resumed <= late.length; resumed += 2) {
    world.turns();
    assert.equal(late.filter(({ isResumed }) => isResumed()).length, resumed);
    for (const watcher of late.slice(resumed - 2, resumed)) assert.ok(watcher.offer());
  }
  assert.equal(world.admission.figures.heldBytes, 0);
});

test('AD14 unread events count as memory, and cost their stream when others wait for it', () => {
  const { world, watchers } = watchersOfLargeValue(20, 32 * MIB);
  let broken = 0;
  const served = watchers.filter(({ call, listener, offer }) => {
    const breakOff = (): void => {
      broken++;
      listener.onCancel();
    };
    Object.assign(call, { unsentBytes: MIB, breakOff });
    world.turns();
    return offer();
  });
  assert.equal(served.length, 5, 'half of the budget, and one holding beyond it');
  const request = world.admission.begin({ name: 'put' }, undefined);
  assert.ok(request.hold(MIB), 'the same client can still write');
  request.end();
  world.pass(STALL_MS_MAX + 500);
  assert.ok(broken > 0);
  for (const { listener } of watchers) listener.onCancel();
  assert.equal(world.admission.figures.heldBytes, 0);
});

test('AD14 a stream that is read slowly is not reset', (t) => {
  const { world, watchers } = watchersOfLargeValue(20, 32 * MIB);
  const breakOff = t.mock.fn();
  for (const { call, offer } of watchers) {
    Object.assign(call, { unsentBytes: MIB, breakOff });
    world.turns();
    offer();
  }
  for (const { call } of watchers) Object.assign(call, { unsentBytes: MIB - 1 });
  world.pass(STALL_MS_MAX + 500);
  assert.equal(breakOff.mock.callCount(), 0);
  world.pass(STALL_MS_MAX);
  assert.ok(breakOff.mock.callCount() > 0, 'it has stopped reading');
});
