/** Which link a message takes, how it is handed to the transport, and the estimate of a round trip. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DATA_LINKS, isUrgentCall, linkKindOf, sendMessage, withRoundTrip } from '../../src/core/links.ts';
import type { MessageCodec } from '../../src/core/messages.ts';
import type { Transport } from '../../src/core/ports.ts';
import { GROUP_ZERO, groupNumber } from '../../src/vocabulary/numbers.ts';
import { idOf } from '../harness/member-names.ts';

test('urgent messages, snapshots, group 0 and the other groups take different links', () => {
  assert.equal(linkKindOf('snapshot', groupNumber(3), true), 'beat');
  assert.equal(linkKindOf('snapshot', groupNumber(3), false), 'bulk');
  assert.equal(linkKindOf('consensus', GROUP_ZERO, false), 'prompt');
  assert.equal(linkKindOf('consensus', groupNumber(DATA_LINKS + 3), false), 'data3');
});

test('only a small call is urgent', () => {
  assert.deepEqual(
    [100, 100_000].map((size) => isUrgentCall(new Uint8Array(size))),
    [true, false],
  );
});

test('a message goes in pieces only if it is not urgent, and both the codec and the transport can do that', () => {
  const pieces = [Uint8Array.of(1), Uint8Array.of(2)];
  const plain: MessageCodec = { encode: () => Uint8Array.of(1, 2), decode: () => ({ kind: 'any' }) };
  const piecewise = { ...plain, encodePieces: () => pieces };
  function sent(codec: MessageCodec, takesPieces: boolean): string[] {
    const calls: string[] = [];
    const transport: Transport = {
      send: (_to, _lane, bytes, _group, isUrgent) => calls.push(`${isUrgent ? 'urgent' : 'whole'} ${bytes}`),
      ...(takesPieces && { sendPieces: (_to, _lane, all) => calls.push(`pieces ${all}`) }),
      queuedBytes: () => 0,
    };
    sendMessage(transport, idOf(2), 'consensus', GROUP_ZERO, codec, { kind: 'any' });
    return calls;
  }
  assert.deepEqual(sent(piecewise, true), ['pieces 1,2']);
  assert.deepEqual(sent(piecewise, false), ['whole 1,2']);
  assert.deepEqual(sent(plain, true), ['whole 1,2']);
  assert.deepEqual(sent({ ...piecewise, isUrgent: () => true }, true), ['urgent 1,2']);
});

test('a slow round trip raises the estimate slowly, and a quick one lowers it fast and adds no variation', () => {
  const estimate = withRoundTrip(undefined, 100);
  assert.deepEqual(withRoundTrip(estimate, 180), { smoothedMs: 110, latestMs: 180, variationMs: 20 });
  assert.deepEqual(withRoundTrip(estimate, 20), { smoothedMs: 60, latestMs: 20, variationMs: 0 });
});
