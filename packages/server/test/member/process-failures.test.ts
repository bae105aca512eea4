/** Members in their own processes, which are killed and frozen (M4, M5; C1, C4). */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { TestCluster } from './test-cluster.ts';

const LIMIT = { timeout: 300_000 };
/** Much longer than members need to notice a broken connection, even on a busy machine. */
const ELECTION_TICKS = 50;

for (const protocol of PROTOCOLS)
  test(`M4 M5 a cluster on ${protocol} whose leaders are killed and frozen`, LIMIT, async (t) => {
    const cluster = await TestCluster.create(t, {
      protocol,
      heartbeatMs: 100,
      electionTimeoutMs: 100 * ELECTION_TICKS,
    });
    await cluster.startProcesses();

    await t.test(
      'M5 C4 after a kill, writes go on within an election timeout, and no acknowledged write is lost',
      async () => {
        const { leader, followers } = await cluster.roles(cluster.members[0]!);
        const survivor = followers[0]!;
        let acknowledged = 0;
        while (acknowledged < 50) await leader.client.put('count', `${++acknowledged}`);
        leader.process!.kill('SIGKILL');
        const ticks = await cluster.ticksDuring(survivor.client.put('after', 'the kill'));
        assert.ok(ticks < ELECTION_TICKS, `writes stood still for ${ticks} ticks`);
        assert.equal(await survivor.client.get('count'), '50');
        await cluster.kill(leader);
        await cluster.startProcess(leader);
        assert.equal(await leader.client.get('after'), 'the kill');
      },
    );

    await t.test('M4 a leader that was frozen serves no stale read when it continues', async () => {
      const { leader, followers } = await cluster.roles(cluster.members[0]!);
      const other = followers[0]!;
      await other.client.put('frozen', 'old');
      assert.equal(await leader.client.get('frozen'), 'old');
      leader.process!.kill('SIGSTOP');
      // This request waits in the frozen leader's socket. The leader finds it first when it continues, and still believes that it leads.
      const read = leader.client.get('frozen');
      // Forwarded to the frozen leader at first. Takes effect once the others have a new one.
      await other.client.put('frozen', 'new');
      leader.process!.kill('SIGCONT');
      assert.equal(await read, 'new');
      assert.notEqual((await cluster.roles(other)).leader, leader);
      await leader.lines.until((line) => line === 'is now follower');
    });
  });
