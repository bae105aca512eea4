/** What a later release has stored is called that, and stays as it is. */
import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { logIndex } from '@synod/consensus';
import { SHIPPED_MODULES, TABLE } from '@synod/coordination';
import { ViewImage } from '@synod/coordination/machine/image.ts';
import { encodeMeta, META_KEY, readMeta } from '@synod/coordination/state/meta-row.ts';
import { readIdentityFile } from '@synod/runtime/start/identity-file.ts';
import { releaseVersion } from '../../src/base/release/release-version.ts';
import { AgentDirectory } from '../../src/capabilities/consul/agent/agent-directory.ts';
import { openBackend } from '../../src/member/storage.ts';
import { BackupWriter } from '../../src/services/backup/backup-format.ts';
import { checkTarget } from '../../src/services/backup/repository/check-target.ts';
import { newBackupId } from '../../src/services/backup/repository/manifest.ts';
import { BackupRepository } from '../../src/services/backup/repository/repository.ts';
import { DirectoryTarget } from '../../src/services/backup/targets/directory-target.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { SynodProcess } from '../cli/synod-process.ts';
import { ManagedMachine } from '../managed/machines.ts';
import { temporaryDirectory } from './test-backups.ts';

const OWN = SHIPPED_MODULES.version;
const LATER = OWN + 1;

function assertNamesRelease(said: string): void {
  assert.match(said, RegExp(`is from a later release of Synod. Use release 0.${LATER} or later`));
  assert.doesNotMatch(said, /damaged/);
}

async function assertRefused(...words: string[]): Promise<void> {
  const { code, stderr } = await run(words);
  assert.equal(code, 1, words.join(' '));
  assertNamesRelease(stderr);
}

test('a later cluster version', async (t) => {
  const machine = await (await ManagedMachine.create(t, 'm1')).start('init');
  const [target, restored] = [join(machine.root, 'backups'), join(machine.root, 'restored')];
  await machine.synod(`backup create ${target}`);
  await machine.kill();

  await t.test('in a backup', async () => {
    const repository = await BackupRepository.open(new DirectoryTarget(target), []);
    const own = await repository.manifest(await repository.find(''));
    const later = { ...own, id: newBackupId(own.takenAtMs), release: `0.${LATER}.0`, clusterVersion: LATER };
    await repository.add(later, 2);
    await repository.add(
      { ...own, id: newBackupId(own.takenAtMs), release: undefined, clusterVersion: undefined } as never,
      3,
    );
    const listed = await run(['backup', 'list', target]);
    assert.equal(listed.code, 0);
    assert.match(
      listed.stdout,
      RegExp(`${releaseVersion()} +0.${OWN} or later\n.*0.${LATER}.0 +0.${LATER} or later\n.*- +-`),
    );
    await assertRefused('backup', 'verify', target, '--all');
    for (const words of [['verify'], ['prune'], ['restore', '--data-dir', restored]])
      await assertRefused('backup', ...words, target, '--backup', later.id);
    const check = await checkTarget(repository, { id: own.id, share: 1, last: { damaged: [] } });
    assert.equal(check.unrestorable, undefined);
    const pruned = await run(['backup', 'prune', target, '--keep=1', '-w', 'json']);
    assert.deepEqual(JSON.parse(pruned.stdout).removed, [own.id]);
    assertNamesRelease(pruned.stdout);
  });

  const backend = openBackend({ directory: machine.directory }, () => {});
  const meta = { appliedIndex: 1, revision: 1, compactedTo: -1, ...readMeta(backend), clusterVersion: LATER };
  backend.put(TABLE.meta, META_KEY, encodeMeta(meta));
  await promisify(backend.commit.bind(backend))();
  const image = new ViewImage(logIndex(meta.appliedIndex), backend.view(), SHIPPED_MODULES);
  const writer = new BackupWriter();
  const pieces = [
    writer.begin({ index: 1, revision: 1, clusterId: '1'.repeat(16), memberId: '2'.repeat(16) }),
  ];
  for (let piece = image.next(); piece !== undefined; piece = image.next()) pieces.push(writer.add(piece));
  image.close();
  await backend.close();

  await t.test('in a snapshot file', async () => {
    const file = join(machine.root, 'snapshot.db');
    writeFileSync(file, Buffer.concat([...pieces, writer.end()]));
    await assertRefused('snapshot', 'status', file);
    await assertRefused('snapshot', 'restore', file, '--data-dir', restored);
    assert.ok(!existsSync(restored));
  });

  await t.test('in a data directory', async (t) => {
    assertNamesRelease(await machine.refusedStart('join'));
    const rebuild = new SynodProcess(t, [
      'rebuild',
      '--data-dir',
      machine.directory,
      '--from-journal',
      '--yes',
    ]);
    assert.equal((await rebuild.ended).code, 1);
    assertNamesRelease(rebuild.said);
    const kept = openBackend({ directory: machine.directory }, () => {});
    assert.deepEqual(readMeta(kept), meta);
    await kept.close();
  });
});

test('a later format of an identity is no reason to delete it', (t) => {
  const directory = temporaryDirectory(t);
  writeFileSync(join(directory, 'member.json'), '{"version":3}');
  assert.throws(() => readIdentityFile(directory), /is from a later release of Synod, and has format 3/);
  writeFileSync(join(directory, 'agent.json'), '{"format":2}');
  assert.throws(
    () => new AgentDirectory(directory).read('agent'),
    /is from a later release of Synod, and has format 2/,
  );
});
