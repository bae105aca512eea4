/** From a cluster through a backup to a new cluster, between both consensus protocols in every direction. */

import assert from 'node:assert/strict';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { TableMessage } from '@synod/client/test/wire/table-codec.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { restoreBackup } from '../../src/member/restore-backup.ts';
import { BackupFile } from '../../src/services/backup/backup-file.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { type Ending, TEST_TUNING, TestCluster, TestMember } from '../member/test-cluster.ts';

const LIMIT = { timeout: 300_000 };
const NEVER = new AbortController().signal;
const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');

function temporaryFile(ending: Ending): string {
  const directory = mkdtempSync(join(tmpdir(), 'synod-backup-'));
  ending.after(() => rmSync(directory, { recursive: true }));
  return join(directory, 'backup.db');
}

async function save(member: TestMember, path: string): Promise<void> {
  const endpoint = `127.0.0.1:${member.running!.clientPorts[0]}`;
  const { code, stderr } = await run(['--endpoints', endpoint, 'snapshot', 'save', path]);
  assert.deepEqual({ code, stderr }, { code: 0, stderr: '' });
}

async function restore(path: string, member: TestMember, bump = 0): Promise<number> {
  const file = await BackupFile.open(path);
  try {
    const { clusterId, founders, memberId, dataDirectory, protocol } = member.config;
    const self = founders.find(({ id }) => id === memberId)!;
    const { revision } = await restoreBackup({
      file,
      dataDirectory,
      journalDirectory: member.config.journalDirectory,
      protocol,
      cluster: { clusterId, founders, self },
      change: { bump, marksCompacted: bump > 0 },
      progress: () => {},
      interrupted: NEVER,
      ...TEST_TUNING,
    });
    return revision;
  } finally {
    await file.close();
  }
}

/** Writes some of everything: history, a deleted key, a lease with a key, a user. @returns the revision */
async function fill({ client }: TestMember): Promise<bigint> {
  await client.put('k', 'old');
  await client.put('k', 'new');
  await client.put('gone', '1');
  await client.call('KV', 'DeleteRange', { key: bytes('gone') });
  await client.call('Lease', 'LeaseGrant', { ID: 7n, TTL: 600n });
  await client.call('KV', 'Put', { key: bytes('leased'), value: bytes('1'), lease: 7n });
  await client.call('Auth', 'RoleAdd', { name: 'reader' });
  await Promise.all(Array.from({ length: 200 }, (_, i) => client.put(`many/${i}`, 'x'.repeat(1000))));
  const { header } = await client.put('last', '1');
  return (header as TableMessage)['revision'] as bigint;
}

const revisionOf = ({ header }: TableMessage): bigint => (header as TableMessage)['revision'] as bigint;

for (const from of PROTOCOLS) {
  const to = from === 'raft' ? 'paxos' : 'raft';
  const at = from === 'raft' ? 0 : 1;
  test(`${from} to ${to}: a new cluster continues from the backup`, LIMIT, async (t) => {
    const path = temporaryFile(t);
    const old = await TestCluster.started(t, { protocol: from });
    const revision = await fill(old.members[at]!);
    await save(old.members[at]!, path);
    await Promise.all(old.members.map((member) => old.stop(member)));

    const cluster = await TestCluster.create(t, { protocol: to });
    // The last member is not restored; the others bring it up to date.
    for (const member of cluster.members.slice(0, 2))
      assert.equal(BigInt(await restore(path, member)), revision);
    await cluster.startAll();
    for (const { client } of cluster.members) {
      assert.equal(await client.get('k'), 'new');
      assert.equal(await client.get('gone'), undefined);
      assert.equal(await client.get('many/199'), 'x'.repeat(1000));
      const before = await client.call('KV', 'Range', { key: bytes('k'), revision: 2n });
      assert.equal((before['kvs'] as { value: Buffer }[])[0]!.value.toString(), 'old');
      const lease = await client.call('Lease', 'LeaseTimeToLive', { ID: 7n, keys: true });
      assert.deepEqual((lease['keys'] as Buffer[]).map(String), ['leased']);
      assert.deepEqual((await client.call('Auth', 'RoleList', {}))['roles'], ['reader']);
      const { members } = await client.call('Cluster', 'MemberList', {});
      assert.equal((members as unknown[]).length, 3);
    }
    assert.equal(revisionOf(await cluster.members[2]!.client.put('after', '1')), revision + 1n);
    await cluster.members[0]!.client.call('Lease', 'LeaseRevoke', { ID: 7n });
    // A linearizable read at each member waits until it has caught up.
    for (const { client } of cluster.members) assert.equal(await client.get('leased'), undefined);
    const hashes = await Promise.all(
      cluster.members.map(({ client }) => client.call('Maintenance', 'HashKV', { revision: revision + 2n })),
    );
    assert.equal(new Set(hashes.map(({ hash }) => hash)).size, 1);
    // Restored data survives a restart like all other data.
    await Promise.all(cluster.members.map((member) => cluster.stop(member)));
    await cluster.startAll();
    assert.equal(await cluster.members[2]!.client.get('after'), '1');
  });
}

for (const protocol of PROTOCOLS)
  test(
    `${protocol}: with a bump revisions never go back, and earlier watchers learn of the gap`,
    LIMIT,
    async (t) => {
      const path = temporaryFile(t);
      const old = await TestCluster.started(t, { protocol, size: 1 });
      await fill(old.members[0]!);
      await save(old.members[0]!, path);
      const seen = revisionOf(await old.members[0]!.client.put('behind the backup', '1'));
      await old.stop(old.members[0]!);

      const cluster = await TestCluster.create(t, { protocol, size: 1 });
      const [member] = cluster.members;
      const revision = BigInt(await restore(path, member!, 1_000));
      assert.ok(revision > seen);
      await cluster.startAll();
      const { client } = member!;
      assert.equal(await client.get('k'), 'new');
      assert.equal(await client.get('behind the backup'), undefined);
      await assert.rejects(client.call('KV', 'Range', { key: bytes('k'), revision: seen }), /compacted/);
      const told = await new Promise<TableMessage>((resolve) => {
        const watch = client.stream('Watch', 'Watch', (message) => {
          if (message['canceled'] === true) resolve(message);
        });
        watch.send({ create_request: { key: bytes('k'), start_revision: seen + 1n } });
      });
      assert.equal(told['compact_revision'], revision);
      assert.equal(revisionOf(await client.put('k', 'newer')), revision + 1n);
    },
  );

/** Starts a single member, writes a key, makes a backup in `path` and stops the member. */
async function stoppedAfterBackup(t: TestContext) {
  const path = temporaryFile(t);
  const cluster = await TestCluster.started(t, { size: 1 });
  const old = cluster.members[0]!;
  await old.client.put('k', 'v');
  await save(old, path);
  await cluster.stop(old);
  return { path, cluster, old };
}

/** Checks that the restored member starts and has the key. */
async function expectRestored(t: TestContext, cluster: TestCluster, member: TestMember): Promise<void> {
  t.after(() => cluster.stop(member));
  await (await cluster.start(member)).ready;
  assert.equal(await member.client.get('k'), 'v');
}

test(
  '--wal-dir: the journal is created there, a member with the flag finds it, and a failure leaves nothing behind',
  LIMIT,
  async (t) => {
    const { path, cluster, old } = await stoppedAfterBackup(t);
    const { config } = old;
    const dataDirectory = `${config.dataDirectory}-new`;
    const journalDirectory = `${config.dataDirectory}-wal`;
    const member = new TestMember({ ...config, dataDirectory, journalDirectory }, old.relay);

    const damaged = `${path}-cut`;
    writeFileSync(damaged, readFileSync(path).subarray(0, 200));
    await assert.rejects(restore(damaged, member));
    assert.deepEqual(existsSync(journalDirectory) ? readdirSync(journalDirectory) : [], []);
    await restore(path, member);
    await assert.rejects(
      restore(path, {
        ...member,
        config: { ...member.config, dataDirectory: `${dataDirectory}-2` },
      } as TestMember),
      /^Error: wal-dir .* not empty .*--wal-dir\.$/,
    );
    assert.ok(!existsSync(join(dataDirectory, 'journal')));
    await expectRestored(t, cluster, member);
  },
);

test(
  'of two restorations into one directory one is refused, and remains of a killed one do no harm',
  LIMIT,
  async (t) => {
    const { path, cluster, old } = await stoppedAfterBackup(t);
    const dataDirectory = `${old.config.dataDirectory}-new`;
    const member = new TestMember({ ...old.config, dataDirectory }, old.relay);
    mkdirSync(`${dataDirectory}.part/journal`, { recursive: true });
    writeFileSync(`${dataDirectory}.part/journal/0000000000000001.log`, 'half a journal');
    writeFileSync(`${dataDirectory}.part/state.lmdb`, 'half a state');
    mkdirSync(dataDirectory);
    const ends = await Promise.allSettled([restore(path, member), restore(path, member)]);
    const refused = ends.filter((end) => end.status === 'rejected');
    assert.equal(refused.length, 1);
    assert.match(String(refused[0]!.reason), /\.part is in use by process/);
    assert.deepEqual(
      readdirSync(dataDirectory).filter((name) => name.startsWith('synod.')),
      [],
    );
    await expectRestored(t, cluster, member);
  },
);

test('a restored member starts without flags about its cluster', LIMIT, async (t) => {
  const { path, cluster, old } = await stoppedAfterBackup(t);
  const config = { ...old.config, dataDirectory: `${old.config.dataDirectory}-new` };
  await restore(path, new TestMember(config, old.relay));
  // The result of `readConfig` if the flags name other members.
  const member = new TestMember({ ...config, memberId: '', clusterId: '', founders: [] }, old.relay);
  await expectRestored(t, cluster, member);
});
