/** After a kill and a restart, clients see no state older than what the member acknowledged (C1, C9). */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TableMessage } from '@synod/client/test/wire/table-codec.ts';
import { RecordedEvents } from '@synod/network/test/recorded-events.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { TestCluster } from './test-cluster.ts';

/** The store is committed ten times a second, so the latest writes are only in the journal when the members are killed. */
const WRITES = 500;

for (const protocol of PROTOCOLS)
  test(`C9 ${protocol}: after a kill, reads and watches wait until the journal is replayed`, {
    timeout: 300_000,
  }, async (t) => {
    // Long enough that the first member has no leader until the second has started.
    const cluster = await TestCluster.create(t, { protocol, size: 2, electionTimeoutMs: 10_000 });
    const [first, second] = cluster.members as [(typeof cluster.members)[0], (typeof cluster.members)[0]];
    await cluster.startProcesses();
    const writes = Array.from({ length: WRITES }, (_, i) => first.client.put('count', `${i + 1}`));
    const header = (await Promise.all(writes)).at(-1)!['header'] as TableMessage;
    await Promise.all([cluster.kill(first), cluster.kill(second)]);

    await cluster.start(first);
    const read = first.client.get('count', { serializable: true });
    const heard = new RecordedEvents<TableMessage>();
    const watch = first.client.stream('Watch', 'Watch', (message) => heard.push(message));
    watch.send({ create_request: { key: Buffer.from('count') } });
    await cluster.start(second);

    assert.equal(await read, `${WRITES}`);
    const created = await heard.until(({ created: isCreated }) => isCreated === true);
    assert.deepEqual((created['header'] as TableMessage)['revision'], header['revision']);
    await first.client.put('count', 'new');
    const told = await heard.until(({ events }) => ((events ?? []) as readonly unknown[]).length > 0);
    const [event] = told['events'] as readonly TableMessage[];
    assert.equal(
      String((event!['kv'] as TableMessage)['value']),
      'new',
      'old changes are not reported as new',
    );
    watch.cancel();
  });

for (const protocol of PROTOCOLS)
  test(`${protocol}: the only member of a cluster leads at once after a restart`, {
    timeout: 300_000,
  }, async (t) => {
    // An election timeout far beyond the limit of this test.
    const cluster = await TestCluster.create(t, { protocol, size: 1, electionTimeoutMs: 100_000_000 });
    const member = cluster.members[0]!;
    for (const life of ['first', 'second']) {
      await (await cluster.start(member)).ready;
      await member.client.put('life', life);
      await cluster.stop(member);
    }
  });
