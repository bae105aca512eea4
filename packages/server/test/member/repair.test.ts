/** Members with damaged files repair themselves, or refuse (docs/internals/spec/repair.md). */

import assert from 'node:assert/strict';
import fs, { existsSync, mkdirSync, readFileSync, rmSync, truncateSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { describe, type TestContext, test } from 'node:test';
import { replacementId } from '@synod/coordination';
import { CertificateFolder, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import { persistently } from '@synod/network/test/until.ts';
import { readIdentityFile } from '@synod/runtime/start/identity-file.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { AuthClient } from './auth-client.ts';
import { editFile, flipText, keepCopy, pathIn, segmentOf } from './damaged-files.ts';
import { type ClusterOptions, PATIENT, TestCluster, TestMember } from './test-cluster.ts';

const LIMIT = { timeout: 300_000 };
const VALUE = 'an acknowledged value';

const idOf = ({ config }: TestMember): string => readIdentityFile(config.dataDirectory)!.memberId;

async function started(t: TestContext, options: ClusterOptions) {
  const cluster = await TestCluster.started(t, options);
  const [a, b, c] = cluster.members as [TestMember, TestMember, TestMember];
  await cluster.upgraded();
  await put(c, 'key', VALUE);
  for (const member of [a, b]) await get(member, 'key');
  return { cluster, a, b, c };
}

/** Tries again if the leader changes. */
async function put(member: TestMember, key: string, value: string): Promise<void> {
  await persistently(() => member.client.put(key, value));
}

const get = (member: TestMember, key: string) => persistently(() => member.client.get(key));

const zeroLastFrame = (member: TestMember) =>
  editFile(segmentOf(member), (bytes) => bytes.fill(0, bytes.lastIndexOf('SYNJ')));

/** Each runs while the member is stopped, and returns the harm for its next stop. */
const HARMS: Record<'journal' | 'state', Record<string, (member: TestMember) => () => void>> = {
  journal: {
    flipped: (member) => () => flipText(segmentOf(member), VALUE),
    cut: (member) => () => truncateSync(segmentOf(member), 300),
    deleted: (member) => () => rmSync(segmentOf(member)),
    'an old copy': (member) => keepCopy(member, 'journal'),
    'an old copy, with all other files': (member) => keepCopy(member, '.'),
  },
  state: {
    flipped: (member) => () => flipText(pathIn(member, 'state.lmdb'), VALUE),
    cut: (member) => () => truncateSync(pathIn(member, 'state.lmdb'), 9_000),
  },
};

describe('repair', { concurrency: 9 }, () => {
  for (const protocol of PROTOCOLS) {
    for (const [part, harms] of Object.entries(HARMS))
      for (const [name, prepare] of Object.entries(harms))
        test(`RP1 ${protocol}: a member whose ${part} is ${name} returns and votes`, LIMIT, async (t) => {
          const { cluster, a, c } = await started(t, { protocol });
          await cluster.stop(c);
          const harm = prepare(c);
          await (await cluster.start(c)).ready;
          await put(c, 'later', 'yes');
          await cluster.stop(c);
          harm();
          await cluster.startRepaired(c);
          assert.equal(idOf(c), part === 'state' ? c.config.memberId : replacementId(c.config.memberId));
          assert.ok(existsSync(pathIn(c, part === 'state' ? 'state.replaced.lmdb' : 'damaged/state.lmdb')));
          await cluster.stop(a);
          await put(c, 'with two of three', 'yes');
          assert.deepEqual([await get(c, 'key'), await get(c, 'later')], [VALUE, 'yes']);
        });

    test(`RP2 ${protocol}: two of three are not repaired, and keep their files`, LIMIT, async (t) => {
      const { cluster, b, c } = await started(t, { protocol });
      await Promise.all([b, c].map((member) => cluster.stop(member)));
      const putBack = keepCopy(b, 'state.lmdb');
      flipText(pathIn(b, 'state.lmdb'), VALUE);
      zeroLastFrame(c);
      const files = () =>
        [pathIn(b, 'state.lmdb'), segmentOf(c), pathIn(c, 'member.json')].map((path) => readFileSync(path));
      const before = files();
      await Promise.all(
        [b, c].map((member) => assert.rejects(cluster.start(member), /is damaged.*cannot repair itself/)),
      );
      assert.deepEqual(files(), before);
      putBack();
      await (await cluster.start(b)).ready;
      await cluster.startRepaired(c);
    });

    for (const isPlanted of [false, true])
      test(
        `RP1 ${protocol}: ${isPlanted ? 'planted bug: a member that votes after forgetting loses a write' : 'a write survives on its last good copy'}`,
        LIMIT,
        async (t) => {
          const { cluster, a, b, c } = await started(t, { protocol });
          await cluster.stop(b);
          await cluster.stop(c);
          const putBack = [keepCopy(c, 'journal'), keepCopy(c, 'state.lmdb')];
          await (await cluster.start(c)).ready;
          await put(c, 'only at a and c', 'yes');
          await Promise.all([a, c].map((member) => cluster.stop(member)));
          for (const one of putBack) one();
          await cluster.start(b);
          if (isPlanted) {
            rmSync(pathIn(c, 'journal.end'));
            await (await cluster.start(c)).ready;
          } else {
            await assert.rejects(cluster.start(c), /was durable.*cannot repair itself/);
            await (await cluster.start(a)).ready;
            await cluster.startRepaired(c);
          }
          assert.equal(await get(c, 'only at a and c'), isPlanted ? undefined : 'yes');
        },
      );
  }

  test(
    'RP5 a copy from before a repair is repaired; an empty directory or removed member is not',
    LIMIT,
    async (t) => {
      const { cluster, a, c } = await started(t, { strictReconfiguration: false });
      await cluster.stop(c);
      const putBack = keepCopy(c, '.');
      zeroLastFrame(c);
      await cluster.startRepaired(c);
      await cluster.stop(c);
      rmSync(c.config.dataDirectory, { recursive: true });
      assert.match(await (await cluster.start(c)).failed, /already been bootstrapped/);
      await cluster.stop(c);
      putBack();
      await cluster.startRepaired(c);
      assert.equal(idOf(c), replacementId(replacementId(c.config.memberId)));
      await cluster.stop(c);
      await put(a, 'has a leader', 'yes');
      await a.client.call('Cluster', 'MemberRemove', { ID: BigInt(`0x${idOf(c)}`) });
      zeroLastFrame(c);
      await assert.rejects(cluster.start(c, PATIENT), /cannot repair itself: this member has been removed/);
    },
  );

  test(
    'RP5 an unreadable file is no damage, and --auto-repair=false leaves damage alone',
    LIMIT,
    async (t) => {
      const { cluster, c } = await started(t, {});
      await cluster.stop(c);
      const putBack = keepCopy(c, 'journal');
      const segment = segmentOf(c);
      rmSync(segment);
      mkdirSync(segment);
      await assert.rejects(cluster.start(c), /the disk failed/);
      putBack();
      zeroLastFrame(c);
      Object.assign(c.config, { autoRepair: false });
      await assert.rejects(cluster.start(c), /the journal is damaged/);
      assert.ok(!c.lines.all.some((line) => line.startsWith('found damage')));
    },
  );

  test('an old copy is found although it was started often where no peer saw it', LIMIT, async (t) => {
    const { cluster, c } = await started(t, {});
    await cluster.stop(c);
    const putBack = keepCopy(c, '.');
    await (await cluster.start(c)).ready;
    await cluster.stop(c);
    putBack();
    for (const { relay } of cluster.members) relay.isHidden = true;
    for (let start = 0; start < 3; start++) {
      await cluster.start(c);
      await cluster.stop(c);
    }
    for (const { relay } of cluster.members) relay.isHidden = false;
    await cluster.startRepaired(c);
  });

  test('an old copy is found by peers that have restarted since', LIMIT, async (t) => {
    const { cluster, a, b, c } = await started(t, {});
    await cluster.stop(c);
    const putBack = keepCopy(c, '.');
    await (await cluster.start(c)).ready;
    await Promise.all(cluster.members.map((member) => cluster.stop(member)));
    putBack();
    await Promise.all([a, b].map(async (member) => (await cluster.start(member)).ready));
    await cluster.startRepaired(c);
  });

  test('a second process with a damaged copy does not replace a member that runs', LIMIT, async (t) => {
    const { cluster, c } = await started(t, {});
    await cluster.stop(c);
    const dataDirectory = `${c.config.dataDirectory}.twin`;
    fs.cpSync(c.config.dataDirectory, dataDirectory, { recursive: true });
    const isLink = (line: string): boolean => line === 'connected to a peer';
    const linked = c.lines.until(isLink, c.lines.count(isLink) + 2);
    await Promise.all([(await cluster.start(c)).ready, linked]);
    const twin = new TestMember({ ...c.config, dataDirectory }, c.relay);
    zeroLastFrame(twin);
    await assert.rejects(cluster.start(twin), /no other member agreed/);
  });

  test('the only member refuses wrong rows until it is forced to accept them', LIMIT, async (t) => {
    const cluster = await TestCluster.started(t, { size: 1, electionTimeoutMs: 500 });
    const member = cluster.members[0]!;
    await cluster.upgraded();
    await put(member, 'harmed', VALUE);
    await put(member, 'other', 'kept');
    await cluster.stop(member);
    flipText(pathIn(member, 'state.lmdb'), VALUE);
    await assert.rejects(cluster.start(member), /their checksum.*it knows no other member/);
    for (const forceNewCluster of [true, false]) {
      Object.assign(member.config, { forceNewCluster });
      await (await cluster.start(member)).ready;
      assert.equal(await get(member, 'other'), 'kept');
      await cluster.stop(member);
    }
  });

  test('a member is repaired with authentication and peer certificates', LIMIT, async (t) => {
    const authority = new TestAuthority();
    const folder = new CertificateFolder(t);
    const peerTls = {
      own: folder.issued('member', authority.issue()),
      authoritiesFile: folder.write('ca.pem', authority.certificate),
      requiresCertificate: true,
      commonNameIsUser: false,
      checksAddress: true,
      versionMin: 'TLSv1.2',
    } as const;
    const { cluster, c } = await started(t, { tlsOf: () => ({ peerTls }) });
    const admin = new AuthClient(c);
    await admin.texts(
      ['Auth/UserAdd', { name: 'root', password: 'secret' }],
      ['Auth/UserGrantRole', { user: 'root', role: 'root' }],
      ['Auth/AuthEnable', {}],
    );
    admin.close();
    await cluster.stop(c);
    zeroLastFrame(c);
    await cluster.startRepaired(c);
    await assert.rejects(c.client.get('key'), /user name is empty/);
  });
});

test(
  'RP4 a replacement that is interrupted before each rename goes on at the next start',
  LIMIT,
  async (t) => {
    const cluster = await TestCluster.create(t);
    const c = cluster.members[2]!;
    Object.assign(c.config, { journalDirectory: `${c.config.dataDirectory}.wal` });
    await cluster.startAll();
    await cluster.upgraded();
    await put(c, 'key', VALUE);
    await cluster.stop(c);
    zeroLastFrame(c);
    const interrupted = new Set<string>();
    const { renameSync } = fs;
    const rename = t.mock.method(fs, 'renameSync', (from: string, to: string) => {
      if (interrupted.has(to) || !/damaged|member\./.test(to)) return renameSync(from, to);
      interrupted.add(to);
      throw new Error('interrupted');
    });
    syncBuiltinESMExports();
    t.after(() => {
      rename.mock.restore();
      syncBuiltinESMExports();
    });
    while (!interrupted.has(pathIn(c, 'member.json')))
      await assert.rejects(cluster.start(c, PATIENT), /interrupted/);
    await (await cluster.start(c)).ready;
    assert.ok(interrupted.size >= 6);
    assert.equal(idOf(c), replacementId(c.config.memberId));
    assert.equal(await get(c, 'key'), VALUE);
  },
);
