/** Tries the hall in simulated clusters, under crashes, partitions and snapshots: node --test hall.test.ts */
import { test } from 'node:test';
import { simulateMachine } from 'synod-consensus/testing';
import { hallMachine } from './hall.ts';

test('all members have the same bookings', async () => {
  await simulateMachine({
    machine: hallMachine,
    command: (random) =>
      random.pick([
        { type: 'hold', guest: 'Ada', holdMs: random.below(5_000) },
        { type: 'confirm', id: random.below(200) },
        { type: 'expire' },
      ]),
    queries: [{ type: 'bookings' }],
    seeds: 2,
  });
});
