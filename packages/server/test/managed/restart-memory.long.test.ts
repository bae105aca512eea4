/** A change of settings restarts a member within its process. */
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { ManagedMachine } from './machines.ts';

test('a restart keeps no earlier member in memory', async (t) => {
  const [first, second] = [await ManagedMachine.create(t, 'm1'), await ManagedMachine.create(t, 'm2')];
  for (const machine of [first, second]) machine.mainFile = join(import.meta.dirname, 'counting-main.ts');
  await first.start('init', '--with=queues,files,zookeeper,consul');
  await second.start('join', await first.synod('token create'));
  await first.synod('health --wait');
  await first.synod('queue create mail');
  for (const count of [100, 101]) await first.synod(`config set max-txn-ops=${count}`);
  for (const { process } of [first, second])
    await until(() => process.child.kill('SIGUSR2') && process.said.includes('members in memory: 1\n'), {
      everyMs: 1_000,
    });
});
