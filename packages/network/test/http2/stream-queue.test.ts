/** The queue of a stream whose peer reads slowly. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Http2Stream } from '../../src/http2/stream.ts';

test('small messages leave a long queue in order, and the others are not moved for each', (t) => {
  let room = 0;
  const sent: number[] = [];
  const sender = {
    limits: { streamWindowBytes: 1, streamQueueBytes: 1_000, connectionQueueBytesMax: 1_000 },
    queuedBytes: 0,
    dataRoom: () => room,
    queuedMore() {},
    queuedLess() {},
    writeData: (_: unknown, bytes: Uint8Array) => sent.push(bytes[0]!),
  };
  const stream = new Http2Stream({ id: 1, sender, owner: {} } as never);
  const numbers = Array.from({ length: 200 }, (_, number) => number);
  for (const number of numbers) stream.write(Uint8Array.of(number));
  room = 1;
  const shift = t.mock.fn(Array.prototype.shift);
  Object.assign(Reflect.get(stream, 'queue'), { shift });
  while (stream.queuedBytes > 0) stream.sendQueued();
  assert.deepEqual(sent, numbers);
  assert.equal(shift.mock.callCount(), 0);
});
