/** A data directory belongs to no member until its member took part in a cluster, and from then on to that member for good (M8). */

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { RecordedEvents } from '@synod/network/test/recorded-events.ts';
import { foundedClusterId, founderId } from '@synod/runtime/start/founding-ids.ts';
import { StartFailure } from '@synod/runtime/start/start-failure.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import type { MemberConfig } from '../../src/host/member-config.ts';
import { startMember } from '../../src/member/start-member.ts';
import { EtcdClient } from './etcd-client.ts';
import { type Ending, logInto, TEST_TUNING, TestCluster } from './test-cluster.ts';

const LIMIT = { timeout: 300_000 };

/** The flags of a member that founds a cluster alone. Its own address gives it other ids. */
function alone(config: MemberConfig, url: string): MemberConfig {
  const id = founderId([url], 'other');
  return {
    ...config,
    memberId: id,
    clusterId: foundedClusterId([id]),
    founders: [{ id, name: config.name, peerUrls: [url] }],
    advertisePeerUrls: [url],
  };
}

/** Starts a member until it serves, asks for a key and for the members' ids, and stops it. */
async function told(ending: Ending, config: MemberConfig, lines = new RecordedEvents<string>()) {
  const running = await startMember(CAPABILITIES, config, logInto(lines), TEST_TUNING);
  // Even if it never serves.
  ending.after(() => running.stop());
  await running.ready;
  const client = new EtcdClient(running.clientPorts[0]!);
  const { members } = (await client.call('Cluster', 'MemberList', {})) as { members: { ID: bigint }[] };
  const value = await client.get('k');
  client.close();
  await running.stop();
  return { value, ids: members.map(({ ID }) => ID.toString(16).padStart(16, '0')) };
}

for (const protocol of PROTOCOLS) {
  test(
    `M8 a start that fails because of a taken port writes nothing, so the next may be another member, on ${protocol}`,
    LIMIT,
    async (t) => {
      const { members } = await TestCluster.create(t, { size: 1, protocol });
      const { config } = members[0]!;
      const other = createServer();
      await new Promise<void>((resolve) => other.listen(0, '127.0.0.1', resolve));
      t.after(() => other.close());
      const { port } = other.address() as { port: number };
      const taken = `http://127.0.0.1:${port}`;
      for (const wrong of [
        { listenPeerUrls: [taken] },
        { listenClientUrls: ['http://127.0.0.1:0', taken] },
        { listenMetricsUrls: [taken] },
        { listenClientHttpUrls: [taken] },
        { listenMetricsUrls: [taken], journalDirectory: `${config.dataDirectory}-wal` },
      ]) {
        const attempt = startMember(
          CAPABILITIES,
          { ...config, ...wrong },
          logInto(new RecordedEvents()),
          TEST_TUNING,
        );
        await assert.rejects(attempt, StartFailure);
        assert.deepEqual(readdirSync(config.dataDirectory), []);
      }
      const chosen = alone(config, 'http://127.0.0.1:7');
      assert.deepEqual((await told(t, chosen)).ids, [chosen.memberId]);
    },
  );

  test(
    `M8 a founder that never met the others may found another cluster, on ${protocol}`,
    LIMIT,
    async (t) => {
      const cluster = await TestCluster.create(t, { protocol });
      const [member] = cluster.members;
      await cluster.start(member!);
      await cluster.stop(member!);
      assert.ok(readdirSync(join(member!.config.dataDirectory, 'journal')).length > 0);
      const chosen = alone(member!.config, 'http://127.0.0.1:7');
      const lines = new RecordedEvents<string>();
      assert.deepEqual((await told(t, chosen, lines)).ids, [chosen.memberId]);
      assert.equal(
        lines.count((line) => /never took part in its cluster: beginning anew/.test(line)),
        1,
      );
    },
  );

  test(
    `M8 with data, the flags are ignored: a single member continues at a new address, on ${protocol}`,
    LIMIT,
    async (t) => {
      const cluster = await TestCluster.create(t, { size: 1, protocol });
      const [member] = cluster.members;
      await (await cluster.start(member!)).ready;
      await member!.client.put('k', 'v');
      await cluster.stop(member!);
      const moved = alone(member!.config, 'http://127.0.0.1:7');
      const joining: MemberConfig = { ...moved, initialClusterState: 'existing' };
      // As `readConfig` returns it for contradictory flags.
      const senseless: MemberConfig = { ...moved, memberId: '', clusterId: '', founders: [] };
      for (const config of [moved, joining, senseless])
        assert.deepEqual(await told(t, config), { value: 'v', ids: [member!.config.memberId] });
    },
  );
}
