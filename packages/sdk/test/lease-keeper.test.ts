/** The stream that renews all leases of a client. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { SYSTEM_CLOCK } from '@synod/network/timers/timer-clock.ts';
import { LeaseKeeper } from '../src/lease.ts';
import { type Requests, untilKnown } from '../src/requests.ts';

const LEASES = 3_000;
/** A server ends the stream above 4,096. */
const UNDER_WAY_MAX = 1_000;

interface Listener {
  onMessage(answer: { readonly ID: string; readonly TTL: number }): void;
  onEnd(): void;
}

/** Stands in for the cluster: counts streams, and answers renewals when the test says so. */
class Renewals {
  readonly streams: Listener[] = [];
  readonly waiting: string[] = [];
  readonly renewed = new Set<string>();
  private granted = 0;

  get requests(): Requests {
    const client = {
      probe: () => undefined,
      stream: async (_rpc: unknown, listener: Listener) => {
        this.streams.push(listener);
        return {
          send: ({ ID }: { ID: string }) => this.waiting.push(ID),
          cancel: () => undefined,
          leaveMember: () => undefined,
        };
      },
    };
    const call = async () => ({ ID: (++this.granted).toString(16).padStart(16, '0'), TTL: 60 });
    return { client, call, untilKnownInTime: untilKnown, clock: SYSTEM_CLOCK } as unknown as Requests;
  }

  answerAll(): void {
    for (const ID of this.waiting.splice(0)) {
      this.renewed.add(ID);
      this.streams.at(-1)!.onMessage({ ID, TTL: 60 });
    }
  }
}

test('leases: all are renewed on one stream, and never too many at once', async (context) => {
  context.mock.timers.enable({ apis: ['setTimeout'] });
  const cluster = new Renewals();
  const keeper = new LeaseKeeper(cluster.requests);
  const leases = await Promise.all(Array.from({ length: LEASES }, () => keeper.grant({})));
  context.after(() => keeper.close());
  // The first renewal opens the stream.
  keeper.renew(leases[0]!);
  await nextTurn();
  while (cluster.waiting.length > 0) {
    assert.ok(cluster.waiting.length <= UNDER_WAY_MAX, `${cluster.waiting.length} renewals wait`);
    cluster.answerAll();
  }
  assert.equal(cluster.renewed.size, LEASES);

  cluster.streams[0]!.onEnd();
  // A lease that is due opens a new stream before the keeper tries again by itself.
  keeper.renew(leases[0]!);
  await nextTurn();
  context.mock.timers.tick(200);
  await nextTurn();
  assert.equal(cluster.streams.length, 2);
});
