/** The encoding of messages, hard states and memberships. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MalformedBytes } from '../../src/bytes/malformed.ts';
import { decodeMembership, encodeMembership } from '../../src/core/membership-codec.ts';
import { createRaftCodec } from '../../src/raft/codec.ts';
import type { RaftMessage } from '../../src/raft/messages.ts';
import { decodeHardState, encodeHardState } from '../../src/raft/state.ts';
import { entryBytes } from '../../src/vocabulary/entry.ts';
import { epoch, logIndex } from '../../src/vocabulary/numbers.ts';
import { testCodec } from '../harness/codec-suite.ts';
import { idOf } from '../harness/member-names.ts';
import { MESSAGES, membership } from './sample-messages.ts';
import { entry } from './single-core.ts';

const codec = createRaftCodec();

testCodec(codec, Object.values(MESSAGES), '2fb123551bcd742d');

test('payloads of a decoded append are views of the received bytes', () => {
  const bytes = codec.encode(MESSAGES.append).slice();
  const decoded = codec.decode(bytes) as RaftMessage;
  assert.ok(decoded.kind === 'append');
  assert.equal(decoded.entries[0]!.payload.buffer, bytes.buffer);
  assert.equal(entryBytes(decoded.entries[0]!), entryBytes(entry(7, 3)));
});

test('entries whose terms fall are malformed', () => {
  const backwards: RaftMessage = { ...MESSAGES.append, entries: [entry(7, 5), entry(8, 4)] };
  assert.throws(() => codec.decode(codec.encode(backwards).slice()), MalformedBytes);
});

test('entries whose indexes pass 2^53 are malformed', () => {
  const beyond: RaftMessage = { ...MESSAGES.append, prevIndex: logIndex(Number.MAX_SAFE_INTEGER) };
  assert.throws(() => codec.decode(codec.encode(beyond).slice()), MalformedBytes);
});

test('hard states and memberships survive the journal', () => {
  for (const state of [
    { term: epoch(0), vote: undefined },
    { term: epoch(2 ** 50), vote: idOf('abc') },
  ])
    assert.deepEqual(decodeHardState(encodeHardState(state)), state);
  assert.deepEqual(decodeMembership(encodeMembership(membership)), membership);
  assert.throws(() => decodeHardState(new Uint8Array([9, 0, 0])), MalformedBytes);
  assert.throws(() => decodeMembership(encodeMembership({ ...membership, voters: [] })), MalformedBytes);
  const unsorted = { ...membership, voters: [2, 1].map(idOf) };
  assert.throws(() => decodeMembership(encodeMembership(unsorted)), MalformedBytes);
});
