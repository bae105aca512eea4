/** A member reads a received snapshot in steps. Its clients still read the old state, or wait if the memory cannot hold both. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CoordinationMachine } from '../../src/machine/machine.ts';
import { MeasuredReads } from '../../src/service/measured-reads.ts';
import { NOTHING_MEASURED } from '../../src/service/member-measurements.ts';
import { PieceQueue } from '../../src/service/piece-queue.ts';
import { StateHashes } from '../../src/service/state-hashes.ts';
import { atOnce, eachRow } from '../../src/state/load-steps.ts';
import { revision } from '../../src/state/values.ts';
import type { WatchSink } from '../../src/watches/watch.ts';
import { WatchHub } from '../../src/watches/watch-hub.ts';
import { EVERYTHING } from '../keys/keyspace/everything.ts';
import { GROWING_STATES, GrowingMachine } from './growing-states.ts';
import { MachineUnderTest } from './machine-under-test.ts';

const count = 1_200;

for (const [name, state] of Object.entries(GROWING_STATES)) {
  /** Their logs have the same length, so either can go on from the state of the other. */
  const withLot = (lot: number) => new GrowingMachine(state).add({ lot, count });

  /** Both have the same state, and keep it under further commands. */
  const assertAlike = (one: GrowingMachine, other: GrowingMachine): void => {
    assert.deepEqual(one.seen, other.seen);
    for (const subject of [one, other]) subject.add({ lot: 3, count: 60 });
    assert.deepEqual(one.seen, other.seen);
    assert.equal(one.machine.stateHash(), other.machine.stateHash());
  };

  test(`${name}: readers see the old state until the switch, and then that of the sender`, () => {
    const [lagging, sender] = [withLot(1), withLot(2)];
    const before = lagging.seen;
    const restore = lagging.receive(sender);
    let steps = 0;
    for (; restore.prepare?.(); steps++) assert.deepEqual(lagging.seen, before);
    assert.ok(steps > 0, 'the rows are read in several steps');
    assert.deepEqual(lagging.seen, before);
    restore.finish(() => {});
    assertAlike(lagging, sender);
  });

  test(`${name}: when the memory runs short after any step, readers wait for the state of the sender`, () => {
    for (const shortFrom of [0, 2, 5, 9]) {
      const [lagging, sender] = [withLot(1), withLot(2)];
      const restore = lagging.receive(sender);
      for (let steps = 0; restore.prepare?.(steps >= shortFrom); ) steps++;
      let seen: unknown;
      lagging.machine.atRest(() => {
        seen = lagging.seen;
      });
      assert.equal(seen, undefined);
      restore.finish(() => {});
      assert.deepEqual(seen, sender.seen);
      assertAlike(lagging, sender);
    }
  });

  test(`${name}: a load without preparation gives the same state`, () => {
    const [lagging, sender] = [withLot(1), withLot(2)];
    lagging.receive(sender).finish(() => {});
    assertAlike(lagging, sender);
  });

  test(`${name}: a machine that opens in steps has the state of its store`, () => {
    const [stored, other] = [withLot(1), withLot(1)];
    stored.machine.capture().close();
    stored.reopen((options) => {
      const steps = CoordinationMachine.open(options);
      assert.equal(steps.next().done, false);
      return atOnce(steps);
    });
    assertAlike(stored, other);
  });

  test(`${name}: a preparation that is given up leaves nothing behind`, () => {
    const [lagging, sender] = [withLot(1), withLot(2)];
    for (const stepsMax of [1, Number.POSITIVE_INFINITY]) {
      const restore = lagging.receive(sender);
      for (let steps = 1; restore.prepare?.() && steps < stepsMax; ) steps++;
      restore.abort();
    }
    assertAlike(lagging, withLot(1));
  });
}

test('while the keys are dropped, ranges, watchers, hashes and commits wait, and the count of keys stands', () => {
  const withKeys = (lot: number) => new GrowingMachine(GROWING_STATES.keys).add({ lot, count });
  const [lagging, sender] = [withKeys(1), withKeys(1).add({ lot: 2, count })];
  const { machine } = lagging;
  const ended: Record<string, unknown> = {};
  const note = (name: string) => ({
    complete: (result: unknown) => Object.assign(ended, { [name]: result }),
  });
  const jobs: (() => void)[] = [];
  const runJobs = (): void => {
    while (jobs.length > 0) jobs.shift()!();
  };
  const parts = { machine, nowMs: () => 0, measurements: NOTHING_MEASURED };
  const hashes = new StateHashes({ ...parts, pieces: new PieceQueue((job) => jobs.push(job)) });
  const reads = new MeasuredReads({
    ...parts,
    replica: { read: () => assert.fail() },
    isCorrupt: () => false,
  });
  const hub = new WatchHub(machine.history);
  const events: unknown[] = [];
  const sink = {
    events: (_id, _at, some) => events.push(...some),
    compacted: () => assert.fail(),
    progress() {},
  } satisfies WatchSink;
  const { span } = EVERYTHING;
  hub
    .openStream(sink)
    .create({ id: 1, span, startRevision: revision(2), puts: true, deletes: true, previous: true });
  const hashed = machine.revision;

  const restore = lagging.receive(sender);
  while (restore.prepare?.(true));
  hashes.ofKeyspace(hashed, note('hash'));
  reads.range(false, note('range'), () => machine.range(EVERYTHING));
  machine.persist(note('commit').complete);
  hub.catchUp(10 * count);
  runJobs();
  assert.deepEqual([ended, events, machine.keyCount], [{}, [], count]);

  restore.finish(() => {});
  hub.restored();
  while (hub.hasWork) hub.catchUp(count);
  runJobs();
  assert.equal(events.length, 2 * count);
  assert.deepEqual(ended['range'], sender.machine.range(EVERYTHING));
  hashes.ofKeyspace(hashed, note('later hash'));
  runJobs();
  assert.deepEqual(ended['hash'], ended['later hash']);
});

test('a read that waits for the load fails when the machine stops, or at once if it has no quorum', () => {
  const [lagging, sender] = [
    new GrowingMachine(GROWING_STATES.keys),
    new GrowingMachine(GROWING_STATES.keys),
  ];
  const { machine } = lagging;
  const reads = new MeasuredReads({
    machine,
    nowMs: () => 0,
    measurements: NOTHING_MEASURED,
    replica: { read: (done) => done('noLeader') },
    isCorrupt: () => false,
  });
  const codes: unknown[] = [];
  const completion = { complete: (result: object) => codes.push('code' in result && result.code) };
  const ask = (): void => {
    reads.range<never>(false, completion, assert.fail);
    reads.ofModule<never>(false, completion, assert.fail);
    machine.whenSettled((failure) => codes.push(failure));
    machine.persist(() => assert.fail());
  };
  lagging.receive(sender.add({ lot: 1, count })).prepare?.(true);
  ask();
  reads.ofModule<never>(true, completion, assert.fail);
  assert.deepEqual(codes.splice(0), ['noLeader']);
  machine.stop();
  ask();
  assert.deepEqual(codes, Array(6).fill('stopped'));
});

test('large rows take a step each', () => {
  const { backend } = new MachineUnderTest();
  for (const key of [1, 2, 3]) backend.put(200, Uint8Array.of(key), new Uint8Array(1_000_000));
  assert.equal([...eachRow(backend, 200, () => {})].length, 3);
});
