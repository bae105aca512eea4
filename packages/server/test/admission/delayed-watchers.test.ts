/** A compaction beside watchers that only lack their turn. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { key, MEMBER_CALLER, putCommand, revision, WatchHub } from '@synod/coordination';
import { keyspaceModule } from '@synod/coordination/keyspace/keyspace-module.ts';
import { until } from '@synod/network/test/until.ts';
import { submit } from '../../src/host/service-calls.ts';
import { queueMember } from '../capabilities/queues/queue-member.ts';

const [WATCHERS, PUTS] = [200, 500];
const { service } = (await queueMember({ after })).host;
const put = () => submit(service, keyspaceModule, putCommand(key('a'), Uint8Array.of(1)), MEMBER_CALLER);
const compact = (to: number) =>
  submit(
    service,
    keyspaceModule,
    { module: 'keyspace', kind: 'compact', revision: revision(to) },
    MEMBER_CALLER,
  );

test('C17 a compaction behind a burst ends no watcher of a crowd', async (t) => {
  const seen = { events: 0, ended: 0 };
  const stream = service.openWatchStream({
    events(_id, _revision, { length }) {
      seen.events += length;
    },
    compacted: () => void seen.ended++,
    progress() {},
  });
  t.after(() => stream.close());
  const span = { from: key('a'), to: undefined };
  for (let left = WATCHERS; left > 0; left--)
    stream.create({ id: undefined, span, startRevision: 0, puts: true, deletes: true, previous: false });
  const last = service.revision + PUTS;
  await Promise.all([...Array.from({ length: PUTS }, put), compact(last)]);
  await until(() => seen.ended > 0 || seen.events === WATCHERS * PUTS);
  assert.deepEqual([service.compactRevision, seen.ended], [last, 0]);
});

test('a compaction does not wait for watchers that never catch up', async (t) => {
  t.mock.method(WatchHub.prototype, 'owesEventsUpTo', () => true);
  await put();
  await compact(service.revision);
  assert.equal(service.compactRevision, service.revision);
});
