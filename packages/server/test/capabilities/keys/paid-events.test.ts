/** A write of keys counts its events and reads in its client's window. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { key } from '@synod/coordination';
import { Work } from '../../../src/base/admission/work.ts';
import { EVENTS_AN_OPERATION } from '../../../src/capabilities/keys/calls/limits.ts';
import { queueMember } from '../queues/queue-member.ts';

test('a put, a deletion and a transaction pay for the events of their keys', async (t) => {
  const { host, synod } = await queueMember(t);
  const stream = host.service.openWatchStream({ events() {}, compacted() {}, progress() {} });
  const span = { from: key('a'), to: key('b') };
  for (let count = 0; count < 10 * EVENTS_AN_OPERATION; count++)
    stream.create({ id: undefined, span, startRevision: 0, puts: true, deletes: true, previous: false });
  const { mock } = t.mock.method(Work.prototype, 'mayWrite');
  for (const line of ['put b 1', 'put a 1', 'del a']) await synod(line);
  await synod('txn', '\nput a1 1\nput a2 1\n\n\n');
  assert.deepEqual(
    mock.calls.map((call) => call.arguments[1]),
    [1, 11, 11, 22],
  );
});

test('a writing transaction pays for the values that it reads', async (t) => {
  const { synod } = await queueMember(t);
  await synod(`put large ${'x'.repeat(100_000)}`);
  const { mock } = t.mock.method(Work.prototype, 'mayWrite');
  await synod('txn', '\nput a 1\nget large\nget large\nget none\n\n\n');
  assert.equal(Math.floor(mock.calls[0]!.arguments[0] / 1_000), 200);
});
