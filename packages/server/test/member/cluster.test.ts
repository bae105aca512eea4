/** Three members in one process, used by clients through each of them (M3, M6, M7; V1, V3, V5 end to end). */

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import type { TableMessage } from '@synod/client/test/wire/table-codec.ts';
import { RecordedEvents } from '@synod/network/test/recorded-events.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { TestCluster } from './test-cluster.ts';

const LIMIT = { timeout: 300_000 };
const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');

for (const protocol of PROTOCOLS) {
  test(
    `${protocol}: a cluster of three is used through the leader and through a follower`,
    LIMIT,
    async (t) => {
      const cluster = await TestCluster.started(t, { protocol });
      const { leader, followers } = await cluster.roles(cluster.members[0]!);
      const [follower, other] = followers;

      await t.test('V1 a write that one member acknowledged can be read at every member', async () => {
        for (const [writer, value] of [
          [leader, 'at the leader'],
          [follower!, 'at a follower'],
        ] as const) {
          await writer.client.put('key', value);
          for (const reader of cluster.members) assert.equal(await reader.client.get('key'), value);
        }
      });

      await t.test('V2 many puts through a follower take effect once each', async () => {
        const before = (await leader.client.status())['header'] as TableMessage;
        await Promise.all(
          Array.from({ length: 300 }, (_, i) => follower!.client.put(`many/${i % 7}`, `${i}`)),
        );
        const after = (await leader.client.status())['header'] as TableMessage;
        assert.equal((after['revision'] as bigint) - (before['revision'] as bigint), 300n);
      });

      await t.test('a transaction through a follower compares with the newest state', async () => {
        await leader.client.put('lock', 'free');
        const request = {
          compare: [{ result: 0n, target: 3n, key: bytes('lock'), value: bytes('free') }],
          success: [{ request_put: { key: bytes('lock'), value: bytes('taken') } }],
        };
        const [first, second] = await Promise.all([
          follower!.client.call('KV', 'Txn', request),
          other!.client.call('KV', 'Txn', request),
        ]);
        assert.equal([first, second].filter((answer) => answer!['succeeded'] === true).length, 1);
      });

      await t.test('a watch at a follower gets the writes made through other members, in order', async () => {
        const values = new RecordedEvents<string>();
        const watch = follower!.client.stream('Watch', 'Watch', (message) => {
          if (message['created'] === true) values.push('created');
          for (const event of (message['events'] ?? []) as readonly TableMessage[])
            values.push(Buffer.from((event['kv'] as TableMessage)['value'] as Uint8Array).toString());
        });
        watch.send({ create_request: { key: bytes('seen') } });
        await values.until((value) => value === 'created');
        for (let i = 1; i <= 3; i++) await (i === 2 ? other! : leader).client.put('seen', `${i}`);
        await values.until((value) => value === '3');
        assert.deepEqual(values.all, ['created', '1', '2', '3']);
        watch.cancel();
      });

      await t.test(
        'V3 keep-alives at a follower keep a lease alive, and its key is deleted when it ends',
        async () => {
          const { ID } = await other!.client.call('Lease', 'LeaseGrant', { TTL: 60n });
          await other!.client.call('KV', 'Put', { key: bytes('leased'), value: bytes('v'), lease: ID! });
          const renewals = new RecordedEvents<TableMessage>();
          const keepAlive = follower!.client.stream('Lease', 'LeaseKeepAlive', (message) =>
            renewals.push(message),
          );
          keepAlive.send({ ID: ID! });
          assert.equal((await renewals.until(() => true))['TTL'], 60n);
          keepAlive.send({ ID: 12345n });
          assert.equal(
            (await renewals.until(() => true, 2))['TTL'],
            undefined,
            'a lease that is not has no TTL',
          );
          keepAlive.cancel();
          const left = await follower!.client.call('Lease', 'LeaseTimeToLive', { ID: ID!, keys: true });
          assert.ok((left['TTL'] as bigint) >= 58n);
          assert.deepEqual(left['keys'], [bytes('leased')]);
          await follower!.client.call('Lease', 'LeaseRevoke', { ID: ID! });
          assert.equal(await leader.client.get('leased'), undefined);
        },
      );
    },
  );

  test(
    `${protocol}: M3 a stopping leader hands leadership over and answers its open requests, and writes go on`,
    LIMIT,
    async (t) => {
      // Without a handover, the election would take a hundred ticks or more.
      const cluster = await TestCluster.started(t, { protocol, electionTimeoutMs: 10_000, heartbeatMs: 100 });
      const { leader, followers } = await cluster.roles(cluster.members[0]!);
      const elsewhere = followers[0]!;
      let writing = true;
      let ticksMax = 0;
      const writer = (async () => {
        while (writing)
          ticksMax = Math.max(ticksMax, await cluster.ticksDuring(elsewhere.client.put('elsewhere', 'v')));
      })();
      const inFlight = Promise.allSettled(
        Array.from({ length: 100 }, (_, i) => leader.client.put(`in flight ${i}`, 'v')),
      );
      // When this response has arrived, all of the puts have reached the leader.
      await leader.client.status();
      await cluster.stop(leader);
      const outcomes = await inFlight;
      assert.equal(outcomes.filter(({ status }) => status === 'fulfilled').length, 100);
      const { leader: next } = await cluster.roles(elsewhere);
      assert.notEqual(next, leader);
      await elsewhere.client.put('after', 'v');
      writing = false;
      await writer;
      assert.ok(ticksMax < 80, `a put took ${ticksMax} ticks`);
      assert.equal(await elsewhere.client.get('in flight 99'), 'v');
    },
  );

  test(`${protocol}: M3 a stopping follower answers the requests that it has forwarded`, LIMIT, async (t) => {
    const cluster = await TestCluster.started(t, { protocol });
    const { followers } = await cluster.roles(cluster.members[0]!);
    const inFlight = Array.from({ length: 100 }, (_, i) => followers[0]!.client.put(`in flight ${i}`, 'v'));
    // The puts arrived before it, and cannot be answered in the same turn.
    await followers[0]!.client.status();
    await Promise.all([cluster.stop(followers[0]!), ...inFlight]);
    assert.equal(await followers[1]!.client.get('in flight 99'), 'v');
  });

  test(
    `${protocol}: M6 one member, and then all, restart with everything that was acknowledged`,
    LIMIT,
    async (t) => {
      const cluster = await TestCluster.started(t, { protocol });
      const [m1, m2, m3] = cluster.members;
      await m1!.client.put('first', '1');
      await cluster.stop(m2!);
      await m1!.client.put('without m2', '2');
      await (await cluster.start(m2!)).ready;
      assert.equal(await m2!.client.get('without m2'), '2');
      await Promise.all(cluster.members.map((member) => cluster.stop(member)));
      await cluster.startAll();
      for (const member of cluster.members) {
        assert.equal(await member.client.get('first'), '1');
        assert.equal(await member.client.get('without m2', { serializable: true }), '2');
      }
      await m3!.client.put('and on', '3');
      const { members } = await m1!.client.call('Cluster', 'MemberList', {});
      assert.deepEqual((members as readonly TableMessage[]).map(({ name }) => name).sort(), [
        'm1',
        'm2',
        'm3',
      ]);
    },
  );

  test(
    `${protocol}: M7 a member that lags far behind catches up by a snapshot, without an election`,
    LIMIT,
    async (t) => {
      const cluster = await TestCluster.started(t, {
        protocol,
        electionTimeoutMs: 1_000,
        heartbeatMs: 100,
        snapshotCount: 200,
      });
      const { leader, followers } = await cluster.roles(cluster.members[0]!);
      const [behind, other] = followers;
      await cluster.stop(behind!);
      const linesBefore = leader.lines.all.length;
      // More than the 5,000 entries that are kept for members that lag a little.
      let next = 0;
      const value = 'v'.repeat(512);
      const writeAll = async (): Promise<void> => {
        while (next < 6_000) await leader.client.put(`key/${next++ % 1_500}`, value);
      };
      await Promise.all(Array.from({ length: 200 }, writeAll));
      await leader.client.put('last', 'word');
      await (await cluster.start(behind!)).ready;
      assert.ok(behind!.lines.all.includes('received a snapshot'));
      assert.equal(await behind!.client.get('last', { serializable: true }), 'word');
      assert.equal(await behind!.client.get('key/0', { serializable: true }), value);
      assert.equal((await cluster.roles(other!)).leader, leader);
      assert.deepEqual(
        leader.lines.all.slice(linesBefore).filter((line) => line.startsWith('is now')),
        [],
        'the leader led all the time',
      );
      const names = readdirSync(behind!.config.dataDirectory, { recursive: true, encoding: 'utf8' });
      const leftover = names.filter((name) => /arriving|received/.test(name));
      assert.deepEqual(leftover, [], 'no partial files are left');
    },
  );
}
