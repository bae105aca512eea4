/** Frames are found whatever pieces the network delivers, and wrong lengths end the reading. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FrameSplitter } from '../../../src/capabilities/zookeeper/connection/frame-splitter.ts';

const FRAME_BYTES_MAX = 100;

function framed(text: string): Buffer {
  const frame = Buffer.alloc(4 + text.length);
  frame.writeInt32BE(text.length);
  frame.write(text, 4, 'latin1');
  return frame;
}

/** What comes of the pieces: frames as text, and lengths that are refused. */
function split(pieces: readonly Buffer[]): (string | number)[] {
  const found: (string | number)[] = [];
  const splitter = new FrameSplitter(FRAME_BYTES_MAX, {
    onFrame: (frame) => found.push(frame.toString('latin1')),
    onBadLength: (length) => found.push(length),
  });
  for (const piece of pieces) splitter.push(piece);
  return found;
}

test('frames arrive in pieces of any size', () => {
  const texts = ['', 'a', 'bc'.repeat(50), 'def', ''];
  const bytes = Buffer.concat(texts.map(framed));
  for (let size = 1; size <= bytes.length; size++) {
    const pieces: Buffer[] = [];
    for (let at = 0; at < bytes.length; at += size) pieces.push(Buffer.from(bytes.subarray(at, at + size)));
    assert.deepEqual(split(pieces), texts, `pieces of ${size}`);
  }
});

test('a length that is negative or too large ends the reading', () => {
  const tooLong = framed('x'.repeat(FRAME_BYTES_MAX + 1));
  assert.deepEqual(split([framed('a'), tooLong, framed('b')]), ['a', FRAME_BYTES_MAX + 1]);
  assert.deepEqual(split([Buffer.alloc(8, 0xff), framed('b')]), [-1]);
});

test('nothing is reported after stop, not even the rest of the same bytes', () => {
  const found: string[] = [];
  const splitter = new FrameSplitter(FRAME_BYTES_MAX, {
    onFrame(frame) {
      found.push(frame.toString());
      splitter.stop();
    },
    onBadLength: () => assert.fail('no length is wrong'),
  });
  splitter.push(Buffer.concat([framed('a'), framed('b')]));
  splitter.push(framed('c'));
  assert.deepEqual(found, ['a']);
});
