/** The real cluster of `npm test`: three processes serve every capability that needs only Node, and lose their leader. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { persistently } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { connect } from '@synod/sdk';
import { run } from '../cli/client/recorded-terminal.ts';
import { TestCluster, type TestMember } from '../member/test-cluster.ts';
import { CAPABILITY_CLIENTS } from './capability-clients.ts';

const CLIENTS = Object.values(CAPABILITY_CLIENTS);

const endpointOf = ({ ports }: TestMember): string => `127.0.0.1:${ports['clients']![0]}`;
const writeAll = (member: TestMember, name: string) =>
  Promise.all(CLIENTS.map(({ write }) => persistently(() => write(member, name))));
const readAll = (member: TestMember, name: string) =>
  Promise.all(CLIENTS.map(({ read }) => persistently(() => read(member, name))));
const untilHealthSays = (member: TestMember, words: RegExp) =>
  persistently(
    async () => assert.match((await run([`--endpoints=${endpointOf(member)}`, 'health'])).stdout, words),
    { everyMs: 200 },
  );

for (const protocol of PROTOCOLS)
  test(`${protocol}: every capability keeps its writes and goes on when the leader is killed`, async (t) => {
    const options = Object.assign({}, ...CLIENTS.map((client) => client.options));
    const cluster = await TestCluster.create(t, {
      ...options,
      protocol,
      heartbeatMs: 100,
      electionTimeoutMs: 1_000,
    });
    await cluster.startProcesses();
    const { leader, followers } = await cluster.roles(cluster.members[0]!);
    const [writer, reader] = followers as [TestMember, TestMember];
    const synod = await connect({ endpoints: [leader, ...followers].map(endpointOf), timeoutMs: 60_000 });
    try {
      const lock = await synod.lock('held', { ttlSeconds: 600 });
      await writeAll(writer, 'before');
      await untilHealthSays(reader, /^Healthy/m);

      await cluster.kill(leader);
      await readAll(reader, 'before');
      await writeAll(writer, 'after');
      await untilHealthSays(reader, new RegExp(`^degraded: ${leader.config.name} cannot be reached`, 'm'));
      assert.equal((await synod.get('after'))?.value, 'after');
      assert.ok(await synod.get(lock.key));
      await lock.release();
      assert.ok((await synod.lock('held')).fence > lock.fence);
    } finally {
      await synod.close();
    }

    await cluster.startProcess(leader);
    for (const name of ['before', 'after']) await readAll(leader, name);
    await untilHealthSays(leader, /^Healthy/m);
  });
