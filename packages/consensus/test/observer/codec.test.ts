/** The encoding of the messages between an observer and its parent. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createFeedCodec } from '../../src/observer/messages.ts';
import { testCodec } from '../harness/codec-suite.ts';
import { MESSAGES } from './sample-messages.ts';

const codec = createFeedCodec();

testCodec(codec, Object.values(MESSAGES), '0c2ab6cad6eebaf7');

test('every message overtakes entries', () => {
  assert.deepEqual(
    Object.values(MESSAGES).filter((message) => !codec.isUrgent!(message)),
    [MESSAGES.entries],
  );
});
