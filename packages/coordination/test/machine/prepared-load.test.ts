/** A member reads a received snapshot in steps, while its clients still read the old state. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CoordinationMachine } from '../../src/machine/machine.ts';
import { atOnce, eachRow } from '../../src/state/load-steps.ts';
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

test('large rows take a step each', () => {
  const { backend } = new MachineUnderTest();
  for (const key of [1, 2, 3]) backend.put(200, Uint8Array.of(key), new Uint8Array(1_000_000));
  assert.equal([...eachRow(backend, 200, () => {})].length, 3);
});
