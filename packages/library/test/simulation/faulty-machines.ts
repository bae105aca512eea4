/** Machines with one planted fault each, and what `simulateMachine` must say about it. */

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { test } from 'node:test';
import type { ApplyContext } from '../../src/machine/state-machines.ts';
import { type MachineSimulation, simulateMachine } from '../../src/simulation/testing.ts';
import { Bank, DiskBank, keepsMoney, move, moveOrSwap, type Order } from './banks.ts';

type Factory = () => Bank | DiskBank;
type Options = MachineSimulation<Factory | Factory[]>;
type Fault = Pick<Options, 'machine'> & Partial<Options> & { readonly says: RegExp };

export function testFaults(faults: Readonly<Record<string, Fault>>): void {
  for (const [at, [fault, { says, ...options }]] of Object.entries(faults).entries())
    test(`one run finds ${fault}`, () =>
      assert.rejects(
        simulateMachine({
          command: move,
          queries: ['all'],
          ...options,
          seed: 1,
          protocol: at % 2 ? 'paxos' : 'raft',
        }),
        { name: 'MachineSimulationError', message: says },
      ));
}

const bank =
  (changes: Partial<Bank & Pick<DiskBank, 'stateDigest'>> & ThisType<Bank>, version = 1) =>
  () =>
    Object.assign(new Bank(version), changes);
const diskBank = (changes: Partial<DiskBank> & ThisType<DiskBank>) => () =>
  Object.assign(new DiskBank(), changes);
const { apply } = Bank.prototype;
const { applyBatch, open } = DiskBank.prototype;

function stamping(stamp: () => number): Factory {
  return bank({
    apply() {
      this.state.stamp = stamp();
    },
  });
}

function swapping(version: number, swap: (balances: number[]) => void): Factory {
  function applyOrSwap(this: Bank, order: Order, context: ApplyContext): unknown {
    return order.kind === 'swap' ? void swap(this.state.balances) : apply.call(this, order, context);
  }
  return bank({ apply: applyOrSwap, versionNeeded: () => 1 }, version);
}

const onlyBank = new Bank();

/** These show before the first crash. */
export const EARLY_FAULTS: Readonly<Record<string, Fault>> = {
  'Date.now() in apply': {
    machine: stamping(() => Date.now()),
    says: /state after a command, at \.stamp.*index \d+: \{ kind: 'move'.*Likely cause: `apply` calls Date\.now\(\)/s,
  },
  'the day of new Date() in apply': {
    machine: stamping(() => new Date().setUTCHours(0, 0, 0, 0)),
    says: /Likely cause: `apply` calls new Date\(\)/,
  },
  'Math.random() in apply': {
    machine: stamping(() => Math.random()),
    says: /Likely cause: `apply` calls Math\.random\(\)/,
  },
  'a UUID as a result': {
    machine: bank({ apply: () => randomUUID() }),
    says: /the result of a command.*Likely cause: [^\n]*node:crypto/s,
  },
  'Date.now() after an await in applyBatch': {
    machine: diskBank({
      async applyBatch(batch) {
        await new Promise(setImmediate);
        return batch.map(() => Date.now());
      },
    }),
    says: /Likely cause: `applyBatch` calls Date\.now\(\)/,
  },
  'one machine for all members': {
    machine: () => onlyBank,
    says: /same machine twice.\nLikely cause: The factory shares state/,
  },
  'one state for all machines': {
    machine: bank({
      state: new Bank().state,
      apply() {
        this.state.receipts++;
      },
    }),
    says: /Likely cause: The factory shares state/,
  },
  'a read that changes the state': {
    machine: bank({
      read() {
        this.state.stamp++;
        return this.state;
      },
    }),
    says: /Likely cause: `read` changes/,
  },
  'a broken invariant': {
    machine: bank({
      apply({ amount }) {
        if (amount > 30) this.state.balances[0]!--;
      },
    }),
    invariant: keepsMoney,
    says: /invariant does not hold.*amount: [345]\d/s,
  },
  'a broken asynchronous invariant': {
    machine: diskBank({}),
    invariant: async ({ state }) => state.receipts < 3 || Promise.reject(new Error('three receipts')),
    says: /invariant does not hold at m\d: three receipts/,
  },
  'a digest that only the members compare': {
    machine: bank({ stateDigest: async () => Math.random() }),
    says: /own comparison found that m\d differs in the state at index/,
  },
  'an applyBatch that throws': {
    machine: diskBank({ applyBatch: () => Promise.reject(new Error('no')) }),
    says: /`applyBatch` failed at m\d: no\n {2}command at index/,
  },
  'a setup that fails': {
    machine: bank({}),
    setup: [{ kind: 'move', from: 0, to: 1, amount: 101 }],
    says: /`setup` failed: not enough money/,
  },
};

const forgetful = bank({
  save() {
    return { balances: this.state.balances, stamp: this.state.stamp };
  },
});

/** These need a restart, a snapshot or an upgrade. */
export const LATE_FAULTS: Readonly<Record<string, Fault>> = {
  'a field that save forgot, by a query': {
    machine: forgetful,
    says: /answer to 'all'.* at \.receipts.*Likely cause: `save` leaves out/s,
  },
  'a field that save forgot, by a result': {
    machine: forgetful,
    queries: [],
    says: /result of a command, at \.receipt.*Likely cause: `save` leaves out/s,
  },
  'a new command without versionNeeded': {
    machine: [bank({}), bank({ versionNeeded: () => 1 }, 2)],
    command: moveOrSwap,
    says: /kind: 'swap'.*Likely cause: The releases/s,
  },
  'a new command that the old release ignores': {
    machine: [swapping(1, () => undefined), swapping(2, (balances) => balances.reverse())],
    command: moveOrSwap,
    says: /kind: 'swap'.*Likely cause: The releases/s,
  },
  'a new form of the state that the old release cannot load': {
    machine: [
      bank({}),
      bank(
        {
          save() {
            return { inner: this.state } as object;
          },
          load(saved) {
            Object.assign(this.state, 'inner' in saved ? saved.inner : saved);
          },
        },
        2,
      ),
    ],
    says: /Likely cause: m\d has version 1, and cannot read the state that version 2 wrote/,
  },
  'an index that is not stored': {
    machine: diskBank({
      commit() {
        writeFileSync(this['file'], JSON.stringify([0, this.state]));
      },
    }),
    says: /`open` returned index 0.*Likely cause: `commit` does not store its index/s,
  },
  'changes that are stored before their index': {
    machine: diskBank({
      applyBatch(batch) {
        const results = applyBatch.call(this, batch);
        this.commit(this['index']);
        return results;
      },
    }),
    says: /after `open`.*Likely cause: `commit` does not store its index atomically/s,
  },
  'a snapshot that shows later changes': {
    machine: diskBank({
      *snapshot() {
        yield new Uint8Array();
        yield Buffer.from(JSON.stringify(this.state));
      },
    }),
    says: /after `restore`.*Likely cause: The stream of `snapshot` shows changes/s,
  },
  'a state that depends on the batches': {
    machine: diskBank({
      applyBatch(batch) {
        this.state.receipts++;
        return batch.map(() => 0);
      },
    }),
    says: /depends on where a batch ends/,
  },
  'one file for all members': {
    machine: diskBank({
      open(directory) {
        return open.call(this, dirname(directory));
      },
    }),
    says: /factory shares state/,
  },
};
