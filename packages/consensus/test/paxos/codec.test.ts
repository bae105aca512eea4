/** The encoding of messages, hard states and memberships with quorums. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MalformedBytes } from '../../src/bytes/malformed.ts';
import { ByteReader } from '../../src/bytes/reader.ts';
import { ByteWriter } from '../../src/bytes/writer.ts';
import { decodeMembership, encodeMembership } from '../../src/core/membership-codec.ts';
import { readMembership, writeMembership } from '../../src/journal/snapshot-meta.ts';
import { createPaxosCodec } from '../../src/paxos/codec.ts';
import type { PaxosMessage } from '../../src/paxos/messages.ts';
import { decodeHardState, encodeHardState } from '../../src/paxos/state.ts';
import { epoch, logIndex } from '../../src/vocabulary/numbers.ts';
import { testCodec } from '../harness/codec-suite.ts';
import { idOf } from '../harness/member-names.ts';
import { ballot, big, change, MESSAGES, membership } from './sample-messages.ts';
import { value } from './single-core.ts';

const codec = createPaxosCodec();

testCodec(codec, Object.values(MESSAGES), '0c06a540947e52ca');

test('P12 a membership whose quorums might not intersect is malformed, in an entry and in a snapshot', () => {
  const unsafe = { ...membership, quorum: { phase1: 2, phase2: 1 } };
  const entries = [{ ...change, payload: encodeMembership(unsafe) }];
  const accept: PaxosMessage = { ...MESSAGES.accept, entries };
  assert.throws(() => codec.decode(codec.encode(accept).slice()), MalformedBytes);
  const install: PaxosMessage = {
    kind: 'installSnapshot',
    meta: { ...MESSAGES.installSnapshot.meta, membership: unsafe },
  };
  assert.throws(() => codec.decode(codec.encode(install).slice()), MalformedBytes);
});

test('slots out of order and an Accept without entries are malformed', () => {
  const backwards: PaxosMessage = { ...MESSAGES.learnResponse, entries: [value(8, 3), value(7, 3)] };
  assert.throws(() => codec.decode(codec.encode(backwards).slice()), MalformedBytes);
  const bytes = codec.encode({ ...MESSAGES.accept, entries: [value(1, ballot, '')] } as PaxosMessage).slice();
  // The number of entries is the third byte from the end. A command with an empty payload follows it.
  bytes[bytes.length - 3] = 0;
  assert.throws(() => codec.decode(bytes.subarray(0, bytes.length - 2)), MalformedBytes);
});

test('a slot that occurs twice, a slot past 2^53 and a backward range are malformed', () => {
  const messages: PaxosMessage[] = [
    { ...MESSAGES.learnResponse, entries: [value(7, 3), value(7, 3)] },
    { ...MESSAGES.accept, entries: [value(Number.MAX_SAFE_INTEGER, ballot), value(1, ballot)] },
    { ...MESSAGES.accepted, first: logIndex(5), last: logIndex(4) },
  ];
  for (const message of messages)
    assert.throws(() => codec.decode(codec.encode(message).slice()), MalformedBytes);
});

test('hard states and memberships with quorums survive the journal', () => {
  for (const state of [
    { promised: epoch(0), owner: undefined, chosenUpTo: logIndex(0) },
    { promised: ballot, owner: idOf('abc'), chosenUpTo: big },
  ])
    assert.deepEqual(decodeHardState(encodeHardState(state)), state);
  assert.throws(() => decodeHardState(new Uint8Array([9, 0, 0, 0])), MalformedBytes);
  assert.deepEqual(decodeMembership(encodeMembership(membership)), membership);
  const writer = new ByteWriter();
  writeMembership(writer, membership);
  assert.deepEqual(readMembership(new ByteReader(writer.finish())), membership);
});

test('a membership with default quorums has the same bytes as before', () => {
  const { quorum: _, ...plain } = membership;
  assert.equal(encodeMembership(plain)[0], 1);
  const writer = new ByteWriter();
  writeMembership(writer, plain);
  assert.equal(writer.finish()[0], 3, 'the number of voters comes first');
});
