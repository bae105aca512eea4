/** The commands of `synod` with a user, when the server forgets tokens or has no leader. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Cluster } from '../../harness/cluster.ts';
import { SYNOD } from '../../harness/paths.ts';
import { sharedCluster } from '../../harness/shared-cluster.ts';
import { etcdctl, etcdctlAnyExit, RunningEtcdctl } from './etcdctl/etcdctl.ts';

const PATIENT = ['--command-timeout=25s', '--dial-timeout=25s'];
const AS_ROOT = ['--user=root:secret', ...PATIENT];

const cluster = sharedCluster(
  { memberCount: 1, extraFlags: ['--bcrypt-cost=4'] },
  {
    async started({ members }) {
      for (const line of ['user add root:secret', 'user grant-role root root', 'auth enable'])
        await etcdctl(members, [...PATIENT, ...line.split(' ')]);
    },
  },
);

test('watches, locks, elections and renewals continue after their tokens have ended', async (t) => {
  const member = cluster().members[0]!;
  const run = (line: string, stdin?: string) => etcdctl(member, [...AS_ROOT, ...line.split(' ')], stdin);
  const begin = async (line: string, firstOutput = ''): Promise<RunningEtcdctl> => {
    const running = new RunningEtcdctl(member, [...AS_ROOT, ...line.split(' ')], SYNOD);
    t.after(() => running.child.kill('SIGKILL'));
    await running.untilStdout((text) => text.includes(firstOutput));
    return running;
  };
  const watch = await begin('watch --prefix job/ --rev=1');
  const holder = await begin('lock --ttl=120 job/lock', 'job/lock/');
  const leader = await begin('elect job/election first', 'first');
  const observer = await begin('elect -l job/election', 'first');
  const waiter = await begin('lock --ttl=120 job/lock');
  const candidate = await begin('elect job/election second');
  await watch.untilStdout((text) => text.match(/^PUT$/gm)?.length === 4);
  const lease = (await run('lease grant 30')).stdout.split(' ')[1];
  const renewer = await begin(`lease keep-alive ${lease}`, 'keepalived');

  // Setting a password ends the user's tokens. The restart ends the streams that were opened with them.
  await run('user passwd root --interactive=false', 'secret\n');
  await member.kill();
  const renewedBefore = renewer.stdout.length;
  await member.start();

  assert.deepEqual([waiter.stdout, candidate.stdout], ['', '']);
  for (const owner of [holder, leader]) assert.equal((await owner.interrupt()).code, 0, owner.stderr);
  await waiter.untilStdout((text) => text.includes('job/lock/'));
  for (const running of [candidate, observer]) await running.untilStdout((text) => text.includes('second'));
  await watch.untilStdout((text) => text.match(/^DELETE$/gm)?.length === 2);
  await renewer.untilStdout((text) => text.includes('keepalived', renewedBefore));
});

test('signs in at the next endpoint if the first has no leader', async (t) => {
  const broken = await Cluster.start({ memberCount: 2 });
  t.after(() => broken.destroy());
  const alone = await broken.follower();
  await (await broken.leader()).kill();
  while ((await broken.status())[0]!.leaderId !== '0');
  const put = await etcdctlAnyExit([alone, ...cluster().members], [...AS_ROOT, 'put', 'k', 'v'], '', SYNOD);
  assert.deepEqual(put, { code: 0, stdout: 'OK\n', stderr: '' });
});
