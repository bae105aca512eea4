/** Real members move the leadership of all groups by rank, and `synod health`, the log and the metrics say why. */

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { persistently } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import type { Host } from '../../src/host/host.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { CAPABILITY_CLIENTS } from '../contract/capability-clients.ts';
import { TestCluster, type TestMember } from '../member/test-cluster.ts';

const address = ({ running }: TestMember): string => `127.0.0.1:${running!.clientPorts[0]}`;
const page = async (member: TestMember, path: string) =>
  await (await fetch(`http://${address(member)}${path}`)).text();

async function says(member: TestMember, line: string, text: RegExp): Promise<void> {
  await persistently(async () => {
    const { stdout, stderr } = await run([`--endpoints=${address(member)}`, ...line.split(' ')]);
    assert.match(stdout + stderr, text);
  });
}

describe('W5', { concurrency: true, timeout: 180_000 }, () => {
  for (const protocol of PROTOCOLS)
    test(`all groups go to the highest rank, on ${protocol}`, async (t) => {
      const options = { ...CAPABILITY_CLIENTS['files']!.options, protocol, electionTimeoutMs: 1_000 };
      const cluster = await TestCluster.create(t, options);
      const [m1, m2, m3] = cluster.members as [TestMember, TestMember, TestMember];
      Object.assign(m2.config, { leaderRank: 0 });
      Object.assign(m3.config, { leaderRank: 0 });
      await cluster.startAll();
      await says(m3, 'health', /^0 +m1 [\s\S]*^files +m1 /m);
      await cluster.stop(m2);
      Object.assign(m2.config, { leaderRank: 2 });
      await (await cluster.start(m2)).ready;

      await says(m3, 'health', /^0 +m2 [\s\S]*^files +m2 /m);
      await says(
        m3,
        'health',
        /^Groups? 0.*: m2 took over .* ago, because it had a higher rank\. No member/m,
      );
      await says(
        m1,
        'health',
        /^MEMBER +RANK +TO M1 +TO M2 +TO M3.*\n.*\n.*\nm3 +0 +[\d.]+ m?s +[\d.]+ m?s +-/m,
      );
      assert.match(await page(m1, '/metrics'), /^synod_leader_moves_total{reason="rank"} 1$/m);

      await says(m2, `move-leader ${m3.config.memberId}`, /has --leader-rank 0/);
      await says(m2, `move-leader ${m1.config.memberId}`, /transferred/);
      await says(
        m3,
        'health -w json',
        /m1 was chosen by hand .* m2 has a higher rank, and takes over when the hold ends/,
      );
    });

  test('a member with a slow disk is not ready, and says why', async (t) => {
    let host: Host | undefined;
    const onHost = (given: Host): void => {
      host = given;
    };
    const [m1] = (await TestCluster.started(t, { size: 1, onHost })).members as [TestMember];
    assert.equal(await page(m1, '/readyz'), 'ok\n');
    host!.health.diskTrouble = () => 'a sync takes 400 ms';
    assert.match(await page(m1, '/readyz'), /^\[-\]disk_speed failed: a sync takes 400 ms$/m);
    assert.equal(await page(m1, '/livez'), 'ok\n');
    await says(m1, 'health', /^degraded: m1: Its disk is slow, .*400 ms/m);
  });
});
