/** The messages of the `snapshot` lane that a member cannot read. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MalformedBytes } from '../../src/bytes/malformed.ts';
import { decodeSnapshotMessage, encodeSnapshotMessage } from '../../src/replica/snapshot-messages.ts';

test('a message with an unknown version, code or receiver state is malformed', () => {
  const file = { incarnation: 1, number: 1 };
  const bytes = encodeSnapshotMessage({ kind: 'acknowledgement', file, state: 'refused', offset: 0 });
  for (const [field, at] of Object.entries({ version: 0, code: 1, state: 4 }))
    assert.throws(
      () => decodeSnapshotMessage(bytes.with(at, 99)),
      (error) => error instanceof MalformedBytes && error.message.includes(field),
    );
});
