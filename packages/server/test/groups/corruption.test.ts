/** K12: the stores of groups are compared at one entry, and a member whose store differs gets another's. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { persistently, until } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { counterModule } from '../../../simulator/test/toy-module/counter-module.ts';
import type { GroupState } from '../../src/engine/groups/groups-api.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { CAPABILITY_CLIENTS } from '../contract/capability-clients.ts';
import { type ClusterOptions, TestCluster, type TestMember } from '../member/test-cluster.ts';

const LIMIT = { timeout: 120_000 };
const CHECKED = { corruptionChecks: { periodMs: 300 }, electionTimeoutMs: 1_000 };
const EQUAL = '3 of 3 stores have the same hash';

async function withCounters(t: Parameters<typeof TestCluster.started>[0], options: ClusterOptions) {
  const opened = new Map<string, Promise<GroupState | undefined>>();
  const cluster = await TestCluster.started(t, {
    ...options,
    onHost: ({ config, groups }) =>
      opened.set(
        config.name,
        groups.openState({ name: 'counter', modules: [{ ...counterModule, since: 3 }] }),
      ),
  });
  const counterAt = async ({ config }: TestMember) =>
    (await opened.get(config.name))?.machine.state(counterModule);
  /** The next addition writes the wrong value to the store. */
  const damage = async (member: TestMember): Promise<void> => {
    Object.assign((await counterAt(member))!, { value: 100 });
    const { service } = (await opened.get(member.config.name))!;
    service.submitTo(counterModule, { module: 'counter', kind: 'add', amount: 1 }, { complete() {} });
  };
  await Promise.all(opened.values());
  return { cluster, counterAt, damage };
}

for (const protocol of PROTOCOLS) {
  test(
    `${protocol}: sound stores of queues and files are equal, under load and after a restart`,
    LIMIT,
    async (t) => {
      const clients = [CAPABILITY_CLIENTS['queues']!, CAPABILITY_CLIENTS['files']!];
      const options = Object.assign({ protocol }, CHECKED, ...clients.map((client) => client.options));
      const cluster = await TestCluster.started(t, options);
      const [m1, , m3] = cluster.members as [TestMember, TestMember, TestMember];
      let written = 0;
      const loadFor = async (checks: number): Promise<void> => {
        const wanted = m3.lines.count((line) => line === EQUAL) + checks;
        while (m3.lines.count((line) => line === EQUAL) < wanted) {
          const name = `thing${written++ % 5}`;
          await Promise.all(
            clients.map(({ write, read }) => persistently(() => write(m1, name).then(() => read(m1, name)))),
          );
          for (const { lines } of cluster.members)
            assert.equal(
              lines.count((line) => /stores of a group differ/.test(line)),
              0,
            );
        }
      };
      await loadFor(10);
      await cluster.stop(m3);
      await (await cluster.start(m3)).ready;
      await loadFor(10);
    },
  );

  test(`${protocol}: a member whose store differs repairs it, and the others do not`, LIMIT, async (t) => {
    const { cluster, counterAt, damage } = await withCounters(t, { ...CHECKED, protocol });
    const [m1, m2, m3] = cluster.members as [TestMember, TestMember, TestMember];
    await damage(m2);
    await m2.lines.until((line) => line.startsWith('repaired:'));
    await until(async () => (await counterAt(m2))?.value === 1);
    for (const { lines } of [m1, m3])
      assert.equal(
        lines.count((line) => line.startsWith('found damage')),
        0,
      );
  });
}

test('without a majority for one hash, nobody repairs, and health fails', LIMIT, async (t) => {
  const { cluster, damage } = await withCounters(t, { ...CHECKED, size: 2 });
  const [m1, m2] = cluster.members as [TestMember, TestMember];
  await damage(m2);
  await m1.lines.until((line) => line === 'the stores of a group differ');
  const { stdout } = await run([`--endpoints=127.0.0.1:${m1.running!.clientPorts[0]}`, 'health']);
  assert.match(stdout, /failure: The stores of group counter differ/);
  for (const { lines } of [m1, m2])
    assert.equal(
      lines.count((line) => line.startsWith('found damage')),
      0,
    );
});
