/** Machines for tests, and a cluster whose members can be opened again with another machine. */
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  type DiskMachine,
  type ReplicatedMachine,
  type ReplicationOptions,
  replicate,
} from '../src/replicate.ts';
import { optionsOf } from './counter.ts';

type Machine<Answer> = ReplicatedMachine<unknown, unknown, unknown, Answer>;

export async function clusterOf<Answer>(
  context: TestContext,
  protocol: 'raft' | 'paxos',
  machines: Machine<Answer>[],
  more: Partial<ReplicationOptions> = {},
) {
  context.after(() => Promise.all(members.map((member) => member.close())));
  const options = (await optionsOf(context, protocol, machines.length)).map((one) => ({
    ...one,
    electionTimeoutMs: 1_000,
    ...more,
  }));
  const members = await Promise.all(machines.map((machine, at) => replicate(machine, options[at]!)));
  const reopen = async (at: number, machine: Machine<Answer>) => {
    await members[at]!.close();
    members[at] = await replicate(machine, options[at]!);
    return members[at];
  };
  return { members, options, reopen };
}

/** Adds numbers. The second edition also knows 'scale'. */
export function sums(edition = 1) {
  const machine = {
    sum: 0,
    apply(command: unknown, _context?: { index: number }): unknown {
      if (typeof command === 'number') machine.sum += command;
      else if (command === 'scale' && edition > 1) machine.sum *= 100;
      else throw new RangeError('unknown command');
      return machine.sum;
    },
    read: () => machine.sum,
    save: (): unknown => machine.sum,
    load(saved: number) {
      machine.sum = saved;
    },
  };
  return machine;
}

/** The same sums as a slow DiskMachine. `store` stands for its disk. */
export function sumsOnDisk(store = { index: 0, sum: 0 }) {
  let { sum } = store;
  const applied: number[] = [];
  const machine: DiskMachine<number, number, unknown, number> = {
    open: () => store.index,
    async applyBatch(batch) {
      let next = sum;
      // A read during a batch would see this.
      sum = Number.NaN;
      await nextTurn();
      applied.push(...batch.map(({ command }) => command));
      const results = batch.map(({ command }) => (next += command));
      sum = next;
      return results;
    },
    commit: (index) => void Object.assign(store, { index, sum }),
    read: async () => nextTurn().then(() => sum),
    async *snapshot() {
      await nextTurn();
      for (const digit of String(sum)) yield await nextTurn(Buffer.from(digit));
    },
    async restore(pieces) {
      sum = Number(await text(pieces));
    },
    stateDigest: () => sum,
  };
  return { ...machine, store, applied };
}
