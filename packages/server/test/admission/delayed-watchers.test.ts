/** A compaction beside watchers that are behind. */
import assert from 'node:assert/strict';
import { after, type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { type KeySpan, key, MEMBER_CALLER, putCommand, revision } from '@synod/coordination';
import { keyspaceModule } from '@synod/coordination/keyspace/keyspace-module.ts';
import { until } from '@synod/network/test/until.ts';
import { submit } from '../../src/host/service-calls.ts';
import { queueMember } from '../capabilities/queues/queue-member.ts';

const [WATCHERS, PUTS, DELETED] = [200, 500, 10_000];
const { service } = (await queueMember({ after })).host;
const put = (name: string) =>
  submit(service, keyspaceModule, putCommand(key(name), Uint8Array.of(1)), MEMBER_CALLER);
const compact = (to: number) =>
  submit(
    service,
    keyspaceModule,
    { module: 'keyspace', kind: 'compact', revision: revision(to) },
    MEMBER_CALLER,
  );

function watchers(t: TestContext, count: number, span: KeySpan) {
  const seen = { events: 0, previous: 0, ended: 0 };
  const stream = service.openWatchStream({
    events(_id, _revision, events) {
      seen.events += events.length;
      for (const { previous } of events) if (previous !== undefined) seen.previous++;
    },
    compacted: () => void seen.ended++,
    progress() {},
  });
  t.after(() => stream.close());
  for (let left = count; left > 0; left--)
    stream.create({ id: undefined, span, startRevision: 0, puts: true, deletes: true, previous: true });
  return { seen, stream };
}

test('C17 a compaction behind a burst ends no watcher of a crowd', async (t) => {
  const { seen } = watchers(t, WATCHERS, { from: key('a'), to: undefined });
  const last = service.revision + PUTS;
  await Promise.all([...Array.from({ length: PUTS }, () => put('a')), compact(last)]);
  await until(() => seen.ended > 0 || seen.events === WATCHERS * PUTS);
  assert.deepEqual([service.compactRevision, seen.ended], [last, 0]);
});

test('C11 a compaction just after a large deletion takes nothing from its watcher', async (t) => {
  const span = { from: key('d/'), to: key('d0') };
  for (let from = 0; from < DELETED; from += 1_000)
    await Promise.all(Array.from({ length: 1_000 }, (_, at) => put(`d/${from + at}`)));
  const { seen, stream } = watchers(t, 1, span);
  stream.pause();
  const last = service.revision + 3;
  const deletion = { module: 'keyspace', kind: 'deleteRange', span, previous: false } as const;
  await Promise.all([
    submit(service, keyspaceModule, deletion, MEMBER_CALLER),
    put('a'),
    put('a'),
    compact(last),
  ]);
  await sleep(300);
  stream.resume();
  await until(() => seen.ended > 0 || seen.events === DELETED);
  assert.deepEqual(seen, { events: DELETED, previous: DELETED, ended: 0 });
});

test('C18 a watcher that does not read keeps nobody from the space', async (t) => {
  const { seen, stream } = watchers(t, 1, { from: key('a'), to: undefined });
  stream.pause();
  await Promise.all([put('a'), put('a')]);
  await compact(service.revision);
  await new Promise<void>((resolve) => service.reclaim(resolve, true));
  stream.resume();
  await until(() => seen.ended === 1);
  assert.equal(seen.events, 0);
});
