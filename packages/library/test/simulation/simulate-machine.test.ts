/** `simulateMachine`: its options, its errors, and the faults that show at once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { differenceBetween, keep } from '../../src/simulation/kept-values.ts';
import { MachineSimulationError, simulateMachine } from '../../src/simulation/testing.ts';
import { Bank, move } from './banks.ts';
import { EARLY_FAULTS, testFaults } from './faulty-machines.ts';

testFaults(EARLY_FAULTS);

test('a failure is the same with the options that it names, and the real globals come back', async () => {
  const globals = () => [Date, Date.now, new Date().constructor, Math.random, performance.now];
  const before = globals();
  const options = {
    machine: () => Object.assign(new Bank(), { apply: () => Date.now() + Math.random() }),
    command: move,
  };
  const [first, again] = await Promise.all(
    [options, { ...options, seed: 1, protocol: 'raft' as const }].map((given) =>
      simulateMachine(given).catch((error) => error),
    ),
  );
  assert.ok(first instanceof MachineSimulationError);
  assert.match(first.message, new RegExp(`at index ${first.index}:.*\\{ seed: 1, protocol: 'raft' \\}`, 's'));
  assert.deepEqual(
    [again.message, again.command, again.history],
    [first.message, first.command, first.history],
  );
  assert.deepEqual(globals(), before);
});

test('wrong options are refused with a remedy', async () => {
  for (const [wrong, message] of [
    [{ machine: new Bank() }, /machine of its own/],
    [{ machine: () => ({}) }, /`apply` is missing/],
    [{ machine: [() => new Bank(2), () => new Bank(1)] }, /oldest first/],
    [{ command: () => undefined }, /return the command/],
    [{ invariant: async () => false }, /Remove `async`/],
    [{ queries: 'all' }, /not a list/],
    [{ seeds: 0 }, /whole number/],
    [{ invariants: [] }, /invariants/],
  ] as const)
    await assert.rejects(
      simulateMachine({ machine: () => new Bank(), command: move, ...(wrong as object) }),
      { code: 'INVALID', message },
    );
});

test('values differ by their content, not by the order of their keys', () => {
  const where = (one: unknown, other: unknown) => differenceBetween(keep(one), keep(other))?.where;
  const cyclic = (value: object) => Object.assign(value, { self: value });
  assert.equal(
    where(
      cyclic({ a: Number.NaN, b: new Set([1, 2]), c: undefined }),
      cyclic({ b: new Set([2, 1]), a: Number.NaN }),
    ),
    undefined,
  );
  assert.equal(where({ a: new Map([['k', [1, 2]]]) }, { a: new Map([['k', [1, 3]]]) }), " at .a.get('k')[1]");
  assert.equal(where([new Date(0)], [new Date(0).toJSON()]), ' at [0]');
  assert.equal(where([], [undefined]), ' at .length');
});
