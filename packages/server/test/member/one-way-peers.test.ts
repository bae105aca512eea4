/** A member whose peer address cannot be reached, as behind a firewall, in clusters over real sockets. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { TestCluster, type TestMember } from './test-cluster.ts';

const LIMIT = { timeout: 300_000 };

for (const protocol of PROTOCOLS)
  test(
    `${protocol}: N9 a member that others cannot connect to can follow, lead, forward and receive a snapshot`,
    LIMIT,
    async (t) => {
      const cluster = await TestCluster.create(t, {
        protocol,
        electionTimeoutMs: 1_000,
        heartbeatMs: 100,
        snapshotCount: 200,
      });
      const [hidden, m2, m3] = cluster.members;
      hidden!.relay.isHidden = true;
      await cluster.startAll();
      await hidden!.client.put('by', 'hidden');
      assert.equal(await hidden!.client.get('by'), 'hidden');

      // The others hear of the move a moment after the old leader, and a stall may start another election.
      const isLedByHidden = async (member: TestMember): Promise<boolean> => {
        const { leader } = await cluster.roles(member);
        if (leader === hidden) return true;
        await leader.client.call('Maintenance', 'MoveLeader', {
          targetID: BigInt(`0x${hidden!.config.memberId}`),
        });
        return false;
      };
      for (const member of [m2!, m3!]) {
        await eventually('the hidden member leads', () => isLedByHidden(member));
        await member.client.put('by', member.config.name);
        assert.equal(await member.client.get('by'), member.config.name);
      }

      await cluster.stop(hidden!);
      // More than the 5,000 entries that are kept for members that lag a little.
      let next = 0;
      const value = 'v'.repeat(512);
      const writeAll = async (): Promise<void> => {
        while (next < 6_000) await m2!.client.put(`key/${next++ % 1_500}`, value);
      };
      await Promise.all(Array.from({ length: 200 }, writeAll));
      await (await cluster.start(hidden!)).ready;
      assert.ok(hidden!.lines.all.includes('received a snapshot'));
      assert.equal(await hidden!.client.get('key/0', { serializable: true }), value);
    },
  );
