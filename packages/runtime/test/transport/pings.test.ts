/** The sender tells a damaged length from a long frame that is under way (W1). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pings, signOfLife } from '../../src/transport/pings.ts';

test('W1 a reader may wait for a long frame only until a ping behind that frame is answered', (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs++);
  const sent: Uint8Array[] = [];
  const queue = { put: (_lane: string, bytes: Uint8Array) => sent.push(bytes), destroy: t.mock.fn() };
  const pings = new Pings(queue as never, { roundTrip() {}, lateAfterMs: () => 100, backlogChanged() {} });
  t.after(() => pings.stop());
  const endsLink = (awaitedBytes: number): boolean => {
    queue.destroy.mock.resetCalls();
    pings.answered(signOfLife({ awaitedBytes } as never));
    return queue.destroy.mock.callCount() > 0;
  };
  pings.sent(50_000);
  pings.ping();
  pings.sent(30_000);
  assert.deepEqual([50_000, 50_001].map(endsLink), [false, true]);
  pings.answered(sent[0]!);
  assert.deepEqual([30_000, 30_001].map(endsLink), [false, true]);
  pings.ping();
  pings.answered(sent[0]!);
  assert.equal(endsLink(30_000), false);
  pings.answered(sent.at(-1)!);
  assert.deepEqual([0, 100, 30_000].map(endsLink), [false, false, true]);
});
