/** Each way in which the target of a schedule can fail. */
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { until } from '@synod/network/test/until.ts';
import { DirectoryTarget } from '../../src/services/backup/targets/directory-target.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { TestCluster } from '../member/test-cluster.ts';
import { isolatedTest } from './isolated-test.ts';
import { backUp, endpointOf, PLAN } from './test-backups.ts';

const target = '/mnt/backups';
const FAILURES = {
  gone: [`mv ${target} /mnt/away`, /is empty or gone/, `mv /mnt/away ${target}`],
  empty: [`mount -t tmpfs none ${target}`, /is empty or gone/, `umount -l ${target}`],
  full: ['cat /dev/zero >/mnt/filler; true', /ENOSPC.*Enlarge the target/, 'rm /mnt/filler'],
  'read-only': [`mount -o bind,ro ${target} ${target}`, /EROFS.*for writing/, `umount -l ${target}`],
} as const;
const HARMS = {
  damaged: `for pack in ${target}/packs/*; do echo rot | dd of=$pack conv=notrunc; done`,
  missing: `rm ${target}/packs/*`,
};

isolatedTest(import.meta, 'B7 while the target fails, the member serves and health says why', async (t) => {
  const sh = (line: string) => execSync(line, { stdio: 'pipe' });
  sh('mount -t tmpfs -o size=4m none /mnt');
  const cluster = await TestCluster.started(t, {
    size: 1,
    backups: { schedule: { ...PLAN, target, intervalMs: 1_000, retention: '100' } },
  });
  const member = cluster.members[0]!;
  const synod = (line: string) => run([endpointOf(member), ...line.split(' ')]);
  const says = (pattern: RegExp) =>
    until(`${pattern}`, async () => pattern.test((await synod('health')).stdout), { everyMs: 100 });
  const recovers = () => says(/^(?!.*warning[^\n]*backup).*The last verified backup is/s);
  // A pruning that is cut off leaves its lock for ten minutes. The member runs in this thread, so it starts no backup meanwhile.
  const betweenBackups = (line: string) =>
    until(() => !process.getActiveResourcesInfo().includes('ProcessWrap') && sh(line));
  await recovers();
  for (const [name, [fail, finding, repair]] of Object.entries(FAILURES))
    await t.test(name, async () => {
      await betweenBackups(fail);
      await says(finding);
      assert.equal((await synod('put k v')).code, 0);
      if (name === 'empty') assert.deepEqual(readdirSync(target), []);
      await betweenBackups(repair);
      await recovers();
    });

  for (const [name, harm] of Object.entries(HARMS))
    await t.test(`packs are ${name}`, async () => {
      await betweenBackups(harm);
      await says(new RegExp(`cannot be restored.*is ${name}`));
      await until(async () => (await synod(`backup verify ${target}`)).code === 0);
      await synod(`backup prune ${target} --keep 1`);
      await recovers();
    });

  await t.test('unmounted during a backup', async () => {
    sh('mkdir /mnt/share && mount -t tmpfs none /mnt/share');
    const share = new DirectoryTarget('/mnt/share');
    await share.write('packs/a', Buffer.of(1));
    sh('umount /mnt/share');
    await assert.rejects(share.write('packs/b', Buffer.of(1)), /mount has changed/);
  });

  await t.test('without its backups', async () => {
    await cluster.stop(member);
    sh(`rm ${target}/backups/*`);
    await (await cluster.start(member)).ready;
    await says(/The backup \S+ is not in/);
    await backUp(member, target);
    await recovers();
  });

  await t.test('hanging', async () => {
    sh(`mkfifo /mnt/pipe && mv /mnt/pipe ${target}/repository.json`);
    await says(/backup has waited .* for an answer/);
    assert.equal((await synod('put k v')).code, 0);
    await cluster.stop(member);
  });
});
