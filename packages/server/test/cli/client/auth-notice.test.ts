/** Commands that give out rights say so while these limit nobody. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TestCluster } from '../../member/test-cluster.ts';
import { run } from './recorded-terminal.ts';

test('granting warns until authentication is enabled', async (context) => {
  const [member] = (await TestCluster.started(context, { size: 1 })).members;
  const synod = async (line: string) => {
    const ending = await run([
      `--endpoints=127.0.0.1:${member!.running!.clientPorts[0]}`,
      ...line.split(' '),
    ]);
    assert.equal(ending.code, 0, ending.stderr);
    return ending.stderr;
  };
  const grants = ['role grant-permission readers read a', 'user grant-role ann readers'];
  for (const line of ['user add root:r', 'user add ann:a', 'role add readers'])
    assert.equal(await synod(line), '');
  for (const line of grants) assert.match(await synod(line), /^Warning: authentication is off.*auth enable/);
  await synod('auth enable');
  for (const line of grants) assert.equal(await synod(`--user root:r ${line}`), '');
});
