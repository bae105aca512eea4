/** A busy cluster reaches the log index 2^32 within days. Its journals, stores, snapshots and messages must hold the larger numbers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { beginEmptyAt } from '@synod/coordination/state/meta-row.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { createDataDirectory, fillStore } from '../../src/member/restore-backup.ts';
import { TEST_TUNING, TestCluster, type TestMember } from './test-cluster.ts';

const FIRST = 2 ** 32 - 40;

/** As a restore of an empty backup whose last entry is FIRST. */
async function beginHigh({ config }: TestMember): Promise<void> {
  const { clusterId, founders, memberId, dataDirectory, journalDirectory, protocol } = config;
  const restored = {
    dataDirectory,
    journalDirectory,
    protocol,
    cluster: { clusterId, founders, self: founders.find(({ id }) => id === memberId)! },
    change: { bump: 0, marksCompacted: false },
    progress: () => {},
    interrupted: new AbortController().signal,
    ...TEST_TUNING,
  };
  await createDataDirectory(restored, 'nothing', (_, { backend }) =>
    fillStore(backend, (async function* () {})(), (store) => ({
      write: () => {},
      end() {
        beginEmptyAt(store, FIRST);
        return { appliedIndex: FIRST, revision: 1, rows: 1 };
      },
    })),
  );
}

for (const protocol of PROTOCOLS)
  test(`${protocol}: log indexes pass 2^32, also in a snapshot and a restart`, {
    timeout: 120_000,
  }, async (t) => {
    const cluster = await TestCluster.create(t, { protocol });
    const [first, second, late] = cluster.members as [TestMember, TestMember, TestMember];
    for (const member of [first, second]) await beginHigh(member);
    await Promise.all([first, second].map(async (member) => (await cluster.start(member)).ready));
    const indexAt = async ({ client }: TestMember) => Number((await client.status())['raftAppliedIndex']);
    assert.ok((await indexAt(first)) < 2 ** 32);
    // One of the two forwards its writes.
    for (let at = 0; at < 50; at++) await cluster.members[at % 2]!.client.put(`k${at}`, `${at}`);
    await (await cluster.start(late)).ready;
    await late.client.put('last', '1');
    assert.ok(late.lines.all.includes('received a snapshot'));

    await Promise.all(cluster.members.map((member) => cluster.stop(member)));
    await cluster.startAll();
    await late.client.put('last', '2');
    for (const member of cluster.members) {
      for (let at = 0; at < 50; at++) assert.equal(await member.client.get(`k${at}`), `${at}`);
      assert.equal(await member.client.get('last'), '2');
      assert.ok((await indexAt(member)) > 2 ** 32);
    }
  });
