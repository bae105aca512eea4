/** What the last release without rotations of secrets has written: a managed member's directory, and an encrypted backup. */
import assert from 'node:assert/strict';
import { copyFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { persistently, until } from '@synod/network/test/until.ts';
import { SynodProcess } from '../../../server/test/cli/synod-process.ts';
import { ManagedMachine } from '../../../server/test/managed/machines.ts';
import { EARLIER_RELEASES, earlierRelease } from '../../harness/earlier-release.ts';
import { target } from '../../harness/target.ts';

const options = { skip: target.name === 'etcd', timeout: 300_000 };

test(
  'a directory and a backup of cluster version 8 open, and their secrets can be rotated',
  options,
  async (t) => {
    const release = earlierRelease(EARLIER_RELEASES[8]);
    t.after(() => rmSync(release.directory, { recursive: true }));
    const m1 = await ManagedMachine.create(t, 'm1');
    m1.mainFile = release.target.leadingArguments[0];
    await m1.start('init', '--with=queues,zookeeper');
    await m1.synod('put colour green');
    const [backups, oldKey, newKey] = [
      join(m1.root, 'backups'),
      join(m1.root, 'old.key'),
      join(m1.directory, 'cluster.key'),
    ];
    copyFileSync(newKey, oldKey);
    const taken = await new SynodProcess(
      t,
      ['backup', 'create', backups, `--backup-key-file=${oldKey}`],
      m1.admin,
      m1.mainFile,
    ).ended;
    assert.equal(taken.code, 0, taken.stderr);
    assert.match(await m1.refusal('secrets rotate'), /with this release at every member/);
    const { ETCDCTL_USER = '' } = m1.admin;

    const rotate = async (machine: ManagedMachine): Promise<void> => {
      const old = { ...machine.admin, ETCDCTL_USER };
      assert.equal(await machine.synod('get colour --print-value-only', old), 'green');
      // The cluster version rises soon after the start.
      await persistently(() => machine.synod(`secrets rotate --now --file=${machine.root}/root.env`));
      assert.match(await machine.refusal('get colour', old), /authentication failed/);
      assert.equal(await machine.synod('get colour --print-value-only'), 'green');
      assert.doesNotMatch((await machine.attempt('health')).stdout, /secrets/);
      await machine.kill();
    };
    await m1.kill();
    m1.mainFile = undefined;
    await rotate(await m1.start('init'));
    for (const key of [oldKey, newKey]) {
      const restored = await ManagedMachine.create(t, 'm1');
      await restored.start('init', `--restore=${backups}`, `--cluster-key=${key}`);
      if (key === newKey)
        await until(async () => /secrets are older/.test((await restored.attempt('health')).stdout));
      await rotate(restored);
    }
  },
);
