/** A member that has received a snapshot reads it in steps. Its thread serves other groups between them. */
import assert from 'node:assert/strict';
import { GROWING_STATES, GrowingMachine } from '../../../coordination/test/machine/growing-states.ts';
import type { CostRow } from '../row.ts';

/** Enough to fill a step. Queues and topics have no row, because their number has a limit. */
const SIZES = {
  keys: 5_000,
  znodes: 1_000,
  messages: 8_000,
  'Consul services': 1_000,
  users: 2_000,
} as const;

export const ROWS: readonly CostRow[] = Object.entries(SIZES).map(([of, n]) => ({
  name: 'snapshot: the longest turn of its load',
  of,
  n,
  async run(count, meter) {
    const state = GROWING_STATES[of as keyof typeof SIZES];
    const sender = new GrowingMachine(state).add({ lot: 1, count });
    const receiver = new GrowingMachine(state);
    const restore = receiver.receive(sender);
    await meter.longestTurn(() => {
      if (restore.prepare?.()) return true;
      restore.finish(() => {});
      return false;
    });
    assert.deepEqual(receiver.seen, sender.seen);
  },
}));
