/** `simulateMachine` through its crashes, snapshots and upgrades. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { RememberedIds } from '../../src/machine/remembered-ids.ts';
import { MachineMember } from '../../src/machine-member.ts';
import { simulateMachine } from '../../src/simulation/testing.ts';
import { Bank, DiskBank, keepsMoney, move, moveOrSwap } from './banks.ts';
import { LATE_FAULTS, testFaults } from './faulty-machines.ts';

testFaults(LATE_FAULTS);

test('a seed gives the same run however long the real I/O takes, and leaves no directory', async () => {
  const directories = new Set<string>();
  const run = (turns: number) => {
    class SlowBank extends DiskBank {
      override async applyBatch(batch: Parameters<DiskBank['applyBatch']>[0]) {
        directories.add(this.file);
        for (let turn = 0; turn < turns; turn++) await new Promise(setImmediate);
        return await super.applyBatch(batch);
      }
    }
    const machine = [() => new SlowBank(1), () => new SlowBank(2)];
    return simulateMachine({
      machine,
      command: moveOrSwap,
      invariant: keepsMoney,
      seed: 6,
      protocol: 'paxos',
    });
  };
  const [[first], [second]] = await Promise.all([run(0), run(3)]);
  assert.deepEqual(second, first);
  const { commands, failedCommands, retries, crashes, snapshots, history } = first!;
  assert.ok(commands > 100 && Math.min(failedCommands, retries, crashes, snapshots) > 1);
  assert.match(history.join('\n'), /m4 starts with release 2/);
  assert.deepEqual([...directories].filter(existsSync), []);
});

const { ask, tick } = MachineMember.prototype;
const correct = () => simulateMachine({ machine: () => new Bank(), command: move });

test('it finds a library that forgets ids', async ({ mock }) => {
  mock.method(RememberedIds.prototype, 'add', () => undefined);
  await assert.rejects(correct(), /applied a command a second time/);
});

test('it finds a library that gives a repeated id another result', async ({ mock }) => {
  mock.method(RememberedIds.prototype, 'outcomeOf', () => ({ kind: 'done', value: 0 }));
  await assert.rejects(correct(), /did not get the first result/);
});

test('it finds a library that answers from a stale state', async ({ mock }) => {
  mock.method(MachineMember.prototype, 'ask', function (this: MachineMember, query: unknown) {
    return ask.call(this, query, { stale: true });
  });
  await assert.rejects(correct(), /without an acknowledged command/);
});

test('it finds a cluster that does not work again', async (context) => {
  context.after(() => Object.assign(MachineMember.prototype, { tick }));
  MachineMember.prototype.tick = function (this: MachineMember) {
    if (this.replica!.status().incarnation === 1) tick.call(this);
  };
  await assert.rejects(correct(), /The cluster did not/);
});
