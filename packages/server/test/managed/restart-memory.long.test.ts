/** A change of settings restarts a member within its process. */
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { ManagedMachine } from './machines.ts';

test('a restart keeps no earlier member in memory', async (t) => {
  const machine = await ManagedMachine.create(t, 'm1');
  machine.mainFile = join(import.meta.dirname, 'counting-main.ts');
  await machine.start('init', '--with=queues,files,zookeeper,consul');
  await machine.synod('queue create mail');
  for (const count of [100, 101, 102]) await machine.synod(`config set max-txn-ops=${count}`);
  const { process } = machine;
  await until(() => process.child.kill('SIGUSR2') && process.said.includes('members in memory: 1\n'), {
    everyMs: 1_000,
    withinMs: 30_000,
  });
});
