/** `synod health` and its relatives on real members, and the changes of members that it guards. */

import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { persistently, until } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { BLOBS } from '../../src/capabilities/files/backup/blob-record.ts';
import type { MemberConfig } from '../../src/host/member-config.ts';
import { temporaryDirectory } from '../backup/test-backups.ts';
import { SETTINGS } from '../capabilities/files/served-doors.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { CAPABILITY_CLIENTS } from '../contract/capability-clients.ts';
import { TestCluster, type TestMember } from '../member/test-cluster.ts';

const LIMIT = { timeout: 180_000 };
const files = CAPABILITY_CLIENTS['files']!;
const queues = CAPABILITY_CLIENTS['queues']!;

const address = ({ running }: TestMember): string => `127.0.0.1:${running!.clientPorts[0]}`;
const synod = (member: TestMember, line: string) =>
  run([`--endpoints=${address(member)}`, ...line.split(' ')]);
const route = (member: TestMember, query = '') => fetch(`http://${address(member)}/health/cluster${query}`);

async function says(member: TestMember, line: string, code: number, text: RegExp): Promise<void> {
  await persistently(async () => {
    const ran = await synod(member, line);
    assert.match(ran.stdout + ran.stderr, text);
    assert.equal(ran.code, code);
  });
}

/** For its next start. */
function giveFiles({ config }: TestMember, settings: object | undefined): void {
  Object.assign((config as MemberConfig).capabilities, { files: settings });
}

for (const protocol of PROTOCOLS)
  describe(protocol, { concurrency: true }, () => {
    test('every check gives one verdict, over all groups', LIMIT, async (t) => {
      const options = { ...files.options, ...queues.options, metricsUrls: ['http://127.0.0.1:0'] };
      const cluster = await TestCluster.started(t, { ...options, protocol, electionTimeoutMs: 1_000 });
      const [m1, m2, m3] = cluster.members as [TestMember, TestMember, TestMember];
      const metric = async (severity: string) => {
        const page = await (await fetch(`http://${address(m1)}/metrics`)).text();
        return Number(
          new RegExp(`^synod_health_findings{severity="${severity}"} (\\d+)`, 'm').exec(page)?.[1],
        );
      };
      for (const { write } of [files, queues]) await persistently(() => write(m1, 'thing'));

      await says(m1, 'health --wait', 0, /^Healthy.*loss of 1 member[\s\S]*^files +m\d +3 of 3: m1 m2 m3/m);
      await says(m1, `backup create ${temporaryDirectory(t)}`, 0, /./);
      await says(m3, 'health', 0, /^The last backup is \d+ s old/m);
      await says(m1, 'health --without m2', 0, /^Yes/);
      await says(m1, 'health --without m2,m3', 1, /^No[\s\S]*groups 0, .*no majority/);
      await says(m1, 'health --without m9', 1, /no member "m9". The members are m1, m2 and m3/);
      assert.equal(
        (await fetch(`http://127.0.0.1:${m1.running!.metricsPorts[0]}/health/cluster`)).status,
        200,
      );
      assert.equal((await route(m1, '?without=m9')).status, 400);
      assert.equal((await route(m1, '?witout=m2')).status, 400);
      await until(async () => (await metric('degraded')) === 0);

      await cluster.stop(m3);
      giveFiles(m3, undefined);
      await (await cluster.start(m3)).ready;
      for (const asked of [m1, m3])
        await says(asked, 'health', 1, /^Degraded[\s\S]*m3 does not host group files/);
      await says(m3, 'health --without m2 -w json', 1, /"isOk":false.*In group files, no majority/);
      await says(m1, 'health --wait --wait-timeout 1s', 1, /Waiting: m3 does not host/);
      await says(m1, 'top --once --interval 100ms', 0, /^m3 does not host group files/);
      await until(async () => (await metric('degraded')) > 0);
      const statuses = [
        route(m1),
        route(m1, '?without-self'),
        route(m3, '?without-self'),
        fetch(`http://${address(m3)}/readyz`),
      ];
      assert.deepEqual(
        (await Promise.all(statuses)).map(({ status }) => status),
        [503, 503, 200, 200],
      );

      await says(
        m1,
        `member remove ${m2.config.memberId}`,
        1,
        /unhealthy cluster: without m2, group files would have no majority. First m3/,
      );
      // The group now has no quorum, and keeps the member for good.
      await cluster.stop(m2);
      await says(m1, 'health', 1, /^Failing[\s\S]*In group files, there is no leader/);
      await says(m1, 'top --once --interval 100ms', 1, /^In group files, there is no leader/);
      await says(m1, `member remove ${m2.config.memberId}`, 0, /removed/);
    });

    test('a member stays while it has the only copy of a file', LIMIT, async (t) => {
      const cluster = await TestCluster.started(t, {
        ...files.options,
        size: 1,
        protocol,
        electionTimeoutMs: 1_000,
      });
      const old = cluster.members[0]!;
      await persistently(() => files.write(old, 'thing'));
      const added = await cluster.add(old);
      giveFiles(added, { ...SETTINGS, reserveBytes: 2 ** 52 });
      await (await cluster.start(added)).ready;
      await says(added, `member remove ${old.config.memberId}`, 1, /m1 has the only copy/);
      await says(added, 'health --without m1', 1, /1 blob would have no copy/);

      await cluster.stop(added);
      giveFiles(added, SETTINGS);
      await (await cluster.start(added)).ready;
      await says(added, 'health --wait', 0, /^Healthy/);
      await says(added, `member remove ${old.config.memberId}`, 0, /removed/);
      await cluster.stop(old);
      await persistently(() => files.read(added, 'thing'));
    });

    test('GR4 a capability may come with a member that replaces one without it', LIMIT, async (t) => {
      const cluster = await TestCluster.started(t, { size: 1, protocol, electionTimeoutMs: 1_000 });
      const old = cluster.members[0]!;
      const added = await cluster.add(old);
      giveFiles(added, SETTINGS);
      await (await cluster.start(added)).ready;
      await says(old, 'health', 1, /In group files, there is no leader.*m1 is missing/);
      await says(added, `member remove ${old.config.memberId}`, 0, /removed/);
      await cluster.stop(old);
      await persistently(() => files.write(added, 'thing'));
    });
  });

test('HE1: health tries the disk of blobs of an idle member', LIMIT, async (t) => {
  const cluster = await TestCluster.started(t, { ...files.options, electionTimeoutMs: 1_000 });
  const [m1, m2] = cluster.members as [TestMember, TestMember];
  await says(m1, 'health --wait', 0, /^Healthy/);
  // Permissions would not stop root.
  const incoming = join(m2.config.dataDirectory, 'groups', BLOBS, 'incoming');
  rmSync(incoming, { recursive: true });
  writeFileSync(incoming, '');
  await says(m1, 'health', 1, /^Degraded[\s\S]*m2: It cannot write the blobs of files: .*incoming/);
  await says(m1, 'files health', 1, /m2: its disk is full, or takes no writes/);
  rmSync(incoming);
  await says(m1, 'health', 0, /^Healthy/);
});

test('`member remove` outlasts a check that takes longer than --command-timeout', LIMIT, async (t) => {
  let checkMs = 0;
  const cluster = await TestCluster.started(t, {
    ...queues.options,
    size: 1,
    onHost: (host) => void host.checks.ofMember.push(() => delay(checkMs, [])),
  });
  const [m1] = cluster.members as [TestMember];
  await persistently(() => queues.write(m1, 'thing'));
  const added = await synod(m1, 'member add m2 --learner --peer-urls=http://127.0.0.1:1');
  checkMs = 2_500;
  const removed = await synod(
    m1,
    `member remove ${/Member +(\w+)/.exec(added.stdout)![1]} --command-timeout=2s`,
  );
  assert.match(removed.stdout + removed.stderr, /removed/);
});

test('a task that fails is a warning until it succeeds', LIMIT, async (t) => {
  let isFailing = true;
  const { members } = await TestCluster.started(t, {
    size: 1,
    onHost: ({ tasks }) => void tasks.every('tidy up', 10, () => assert.ok(!isFailing, 'no broom')),
  });
  await says(members[0]!, 'health', 0, /m1: It cannot tidy up: no broom\./);
  isFailing = false;
  await until(async () => !(await synod(members[0]!, 'health')).stdout.includes('tidy up'));
});
