/** What every capability does alike. One cluster goes through all cases in turn, with all the given capabilities on. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import type { TestContext } from 'node:test';
import { persistently } from '@synod/network/test/until.ts';
import { backUp, restoredCluster, temporaryDirectory } from '../backup/test-backups.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { type ClusterOptions, TestCluster, type TestMember } from '../member/test-cluster.ts';
import type { CapabilityClient } from './capability-clients.ts';

const ALARM = { raise: 1n, clear: 2n, corrupt: 2n };
/** More than the entries that a leader keeps for members that lag. */
const ENTRIES_FOR_A_SNAPSHOT = 6_000;

export async function checkContract(
  t: TestContext,
  protocol: ClusterOptions['protocol'] & {},
  clients: Readonly<Record<string, CapabilityClient>>,
): Promise<void> {
  const options = Object.assign({}, ...Object.values(clients).map((client) => client.options));
  const cluster = await TestCluster.started(t, {
    ...options,
    protocol,
    snapshotCount: 200,
    electionTimeoutMs: 1_000,
  });
  const [first, second, third] = cluster.members as [TestMember, TestMember, TestMember];
  const forEach = (check: (client: CapabilityClient, name: string) => Promise<unknown>) =>
    Promise.all(
      Object.entries(clients).map(([name, client]) =>
        check(client, name).catch((cause) => Promise.reject(new Error(`${name}: ${cause}`, { cause }))),
      ),
    );
  const serves = (member: TestMember, thing: string) =>
    forEach(async ({ write, read }) => {
      await persistently(() => write(member, thing));
      await persistently(() => read(member, thing));
    });
  const health = (member: TestMember, ...flags: string[]) =>
    run([`--endpoints=127.0.0.1:${member.running!.clientPorts[0]}`, 'health', ...flags]);
  const reports = async (member: TestMember, problem: RegExp, ...flags: string[]) => {
    const { code, stdout } = await health(member, ...flags);
    assert.match(stdout.match(/^failure: .*/gm)?.join('\n') ?? stdout, problem);
    assert.equal(code, 1);
  };
  const isHealthy = (member: TestMember, ...flags: string[]) =>
    persistently(async () => {
      const { code, stdout } = await health(member, ...flags);
      assert.equal(code, 0, stdout);
    });

  await t.test('the first request to a new cluster waits for its version', async () => {
    await forEach(async ({ write, startsLate }) => startsLate || write(first, 'first'));
    await serves(first, 'first');
  });

  await t.test('health can do without any one member, and not without two', async () => {
    await isHealthy(first);
    for (const name of ['m1', 'm2', 'm3']) await isHealthy(first, `--without=${name}`);
    await reports(first, /no majority would be left without m2 and m3/, '--without=m2,m3');
  });

  const target = temporaryDirectory(t);
  await t.test('a backup is taken with a quorum', async () => {
    assert.deepEqual((await backUp(second, target)).withoutQuorum, []);
  });

  await t.test(
    'a member that starts under the alarm CORRUPT says so, and serves once it is cleared',
    async () => {
      const alarm = { memberID: BigInt(`0x${third.config.memberId}`), alarm: ALARM.corrupt };
      const set = (action: bigint) =>
        persistently(() => first.client.call('Maintenance', 'Alarm', { ...alarm, action }));
      await set(ALARM.raise);
      await persistently(() => reports(third, /CORRUPT/));
      await cluster.stop(third);
      await (await cluster.start(third)).ready;
      await reports(third, /CORRUPT/);
      await set(ALARM.clear);
      await serves(third, 'cleared');
      await isHealthy(third);
    },
  );

  await t.test('a member that gets a snapshot has what it missed, and goes on', async () => {
    await cluster.stop(third);
    await serves(first, 'missed');
    let next = 0;
    const fill = async (): Promise<void> => {
      while (next++ < ENTRIES_FOR_A_SNAPSHOT) await persistently(() => first.client.put('filler', ''));
    };
    await Promise.all(Array.from({ length: 200 }, fill));
    await (await cluster.start(third)).ready;
    await third.lines.until((line) => line === 'received a snapshot');
    await forEach(({ read }) => persistently(() => read(third, 'missed')));
    await serves(third, 'later');
  });

  await t.test(
    'without a leader a write is refused, health says why, and a backup is given; with one, it serves again',
    async () => {
      await Promise.all([cluster.stop(second), cluster.stop(third)]);
      await persistently(() => reports(first, /no leader/));
      const [{ withoutQuorum }] = await Promise.all([
        backUp(first, target),
        forEach(({ write }) => assert.rejects(write(first, 'refused'))),
      ]);
      assert.ok(withoutQuorum.includes('group 0'));
      await Promise.all([second, third].map(async (member) => (await cluster.start(member)).ready));
      await serves(first, 'again');
    },
  );

  await t.test('a stop closes every port', async () => {
    const ports = Object.values(first.running!.protocolPorts).flat();
    assert.ok(ports.length >= Object.keys(clients).length);
    await cluster.stop(first);
    for (const port of ports)
      await assert.rejects(once(connect(port, '127.0.0.1'), 'connect'), { code: 'ECONNREFUSED' });
  });

  await t.test("the survivor's backup gives a healthy cluster of the other protocol", async () => {
    await Promise.all([cluster.stop(second), cluster.stop(third)]);
    const other = protocol === 'raft' ? 'paxos' : 'raft';
    const { members } = await restoredCluster(t, { target }, { ...options, protocol: other });
    const last = members.at(-1)!;
    await forEach(({ read, readRestored = read }) => persistently(() => readRestored(last, 'missed')));
    await serves(last, 'restored');
    await isHealthy(last);
  });
}
