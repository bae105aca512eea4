/** Reading messages from DATA frames, however they are split, and every kind of invalid message. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { gzipSync } from 'node:zlib';
import fc from 'fast-check';
import { MessageReader, type MessageSink, partialMessagesUpTo } from '../../src/grpc/message-reader.ts';
import type { GrpcStatus } from '../../src/grpc/status.ts';

const LIMITS = { messageBytesMax: 1000, partialMessageBytesMax: 5000 };

function framed(message: Uint8Array, flag: number = 0): Buffer {
  const prefix = Buffer.from([flag, 0, 0, 0, 0]);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

class Collector implements MessageSink {
  readonly messages: Uint8Array[] = [];
  readonly refusals: GrpcStatus[] = [];
  messageReceived(bytes: Uint8Array): void {
    this.messages.push(bytes);
  }
  messageRefused(status: GrpcStatus): void {
    this.refusals.push(status);
  }
}

function read(bytes: Buffer, encoding?: string): Collector {
  const sink = new Collector();
  new MessageReader(LIMITS, partialMessagesUpTo(LIMITS.partialMessageBytesMax), encoding).push(
    bytes,
    0,
    bytes.length,
    sink,
  );
  return sink;
}

describe('gRPC messages', () => {
  it('property: messages arrive unchanged, however the bytes are split', () => {
    const messages = fc.array(fc.uint8Array({ maxLength: 200 }), { maxLength: 8 });
    fc.assert(
      fc.property(messages, fc.array(fc.integer({ min: 1, max: 50 }), { minLength: 1 }), (sent, sizes) => {
        const bytes = Buffer.concat(sent.map((message) => framed(message)));
        const partial = partialMessagesUpTo(LIMITS.partialMessageBytesMax);
        const reader = new MessageReader(LIMITS, partial, undefined);
        const sink = new Collector();
        for (let at = 0, i = 0; at < bytes.length; i++) {
          const end = Math.min(at + sizes[i % sizes.length]!, bytes.length);
          reader.push(bytes, at, end, sink);
          at = end;
        }
        assert.deepEqual(
          sink.messages.map((message) => [...message]),
          sent.map((message) => [...message]),
        );
        assert.equal(partial.bytes, 0);
        assert.equal(reader.isInMessage, false);
      }),
      { seed: 1, numRuns: 300 },
    );
  });

  it('passes on a complete message without a copy', () => {
    const bytes = framed(Buffer.from('hello'));
    const [message] = read(bytes).messages;
    assert.equal(message?.buffer, bytes.buffer);
  });

  it('limit messageBytesMax: refuses a message by its length alone, with the text of grpc-go', () => {
    const expected = [{ code: 8, text: 'grpc: received message larger than max (1001 vs. 1000)' }];
    assert.deepEqual(read(framed(new Uint8Array(1001)).subarray(0, 5)).refusals, expected);
    assert.equal(read(framed(new Uint8Array(1000))).messages.length, 1);
  });

  it('limit partialMessageBytesMax: limits incomplete messages over all calls', () => {
    const partial = partialMessagesUpTo(LIMITS.partialMessageBytesMax);
    const half = framed(new Uint8Array(1000)).subarray(0, 900);
    const sinks: Collector[] = [];
    const readers = Array.from({ length: 6 }, () => {
      const reader = new MessageReader(LIMITS, partial, undefined);
      const sink = new Collector();
      sinks.push(sink);
      reader.push(half, 0, half.length, sink);
      return reader;
    });
    assert.deepEqual(
      sinks.map((sink) => sink.refusals[0]?.code),
      [undefined, undefined, undefined, undefined, undefined, 8],
    );
    assert.equal(partial.bytes, 4500);
    for (const reader of readers) reader.stop();
    assert.equal(partial.bytes, 0);
  });

  it('a message that arrives byte by byte uses no more memory than its length', {
    timeout: 300_000,
  }, async (t) => {
    const CHUNK_BYTES = 65_536;
    setFlagsFromString('--expose-gc');
    const collectGarbage = runInNewContext('gc') as (options: { execution: 'async' }) => Promise<void>;
    const bytes = framed(new Uint8Array(1000));
    const reader = new MessageReader(LIMITS, partialMessagesUpTo(LIMITS.partialMessageBytesMax), undefined);
    const sink = new Collector();
    await collectGarbage({ execution: 'async' });
    const before = process.memoryUsage().arrayBuffers;
    for (const byte of bytes.subarray(0, 1004)) reader.push(Buffer.alloc(CHUNK_BYTES, byte), 0, 1, sink);
    // Buffers are freed some time after they become garbage.
    while (!t.signal.aborted && process.memoryUsage().arrayBuffers - before > 50 * CHUNK_BYTES)
      await collectGarbage({ execution: 'async' });
    reader.push(Buffer.alloc(CHUNK_BYTES), 0, 1, sink);
    assert.deepEqual(sink.messages, [Buffer.alloc(1000)]);
  });

  it('decompresses gzip up to the limit', () => {
    const packed = framed(gzipSync(Buffer.from('hello')), 1);
    assert.equal(Buffer.from(read(packed, 'gzip').messages[0]!).toString(), 'hello');
    const bomb = framed(gzipSync(Buffer.alloc(100_000)), 1);
    assert.deepEqual(read(bomb, 'gzip').refusals, [
      { code: 8, text: 'grpc: received message after decompression larger than max 1000' },
    ]);
  });

  it('refuses messages that it cannot decompress', () => {
    const packed = framed(Buffer.from('x'), 1);
    assert.deepEqual(read(packed, 'snappy').refusals, [
      { code: 12, text: 'grpc: Decompressor is not installed for grpc-encoding "snappy"' },
    ]);
    assert.deepEqual(read(packed).refusals, [
      { code: 13, text: 'grpc: compressed flag set with identity or empty encoding' },
    ]);
    assert.equal(read(packed, 'gzip').refusals[0]?.code, 13);
    assert.deepEqual(read(framed(Buffer.from('x'), 2)).refusals, [
      { code: 13, text: 'grpc: received unexpected payload format 2' },
    ]);
  });

  it('reads nothing after a refusal', () => {
    const sink = read(Buffer.concat([framed(Buffer.from('x'), 2), framed(Buffer.from('y'))]));
    assert.equal(sink.messages.length, 0);
    assert.equal(sink.refusals.length, 1);
  });
});
