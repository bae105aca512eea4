/** Which answers of the queues make a member give up the events of a bucket. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STATUS, type StatusCode } from '@synod/network/grpc/status.ts';
import { until } from '@synod/network/test/until.ts';
import { EventDelivery } from '../../../src/capabilities/files/core/event-delivery.ts';
import { OwnCallError } from '../../../src/host/own-calls.ts';

/** How many of two old events count as dropped after one attempt that fails with this status. */
async function droppedAfter(status: StatusCode): Promise<number> {
  const counters = new Map<string, () => number>();
  let hasTried = false;
  const host = {
    members: { serve() {} },
    log: { warn() {} },
    time: { passedMs: Date.now },
    metrics: {
      gauge() {},
      counter: (name: string, _help: string, read: () => number) => counters.set(name, read),
    },
    calls: {
      async call() {
        hasTried = true;
        throw new OwnCallError(status, 'refused');
      },
    },
  };
  const events = [1, 2].map((sequence) => ({ sequence, timeMs: 0, key: 'a' }));
  const state = { peek: async () => [{ target: 'mail', waiting: 2 }], change: async () => ({ events }) };
  new EventDelivery({ host, state, isLeader: () => !hasTried } as never).wake();
  await until(() => hasTried);
  assert.equal(counters.get('synod_files_events_delivered_total')!(), 0);
  return counters.get('synod_files_events_dropped_total')!();
}

test('old events are dropped and counted only if their target does not exist', async () => {
  const statuses = [STATUS.notFound, STATUS.unavailable, STATUS.unimplemented];
  assert.deepEqual(await Promise.all(statuses.map(droppedAfter)), [2, 0, 0]);
});
