/** Autopilot with real members: spares, zones, a dead voter, and its return. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { ManagedMachine } from './machines.ts';

test('O10: a spare serves, evens out the zones, and replaces a dead voter', async (context) => {
  const m1 = await (await ManagedMachine.create(context, 'm1')).start(
    'init',
    '--zone=a',
    '--with=queues,files',
    '--files-reserve-bytes=0',
    '--autopilot=false',
  );
  const token = /synod1\.\S+/.exec(m1.process.said)![0];
  const join = async (name: string, zone: string) =>
    (await ManagedMachine.create(context, name)).start('join', token, `--zone=${zone}`);
  const healthSays = (words: RegExp) =>
    until(async () => words.test((await m1.attempt('health')).stdout), { withinMs: 60_000, everyMs: 300 });
  const m2 = await join('m2', 'a');
  await m1.synod('config set voters=3 autopilot-dead-after=5s');
  const m3 = await join('m3', 'b');
  const m4 = await join('m4', 'c');
  const untilLogged = (words: RegExp) =>
    until(() => [m1, m2, m3, m4].some(({ process }) => words.test(process.said)), { withinMs: 60_000 });
  for (const voter of [m2, m3]) await voter.says(/It is a voter/);
  await m4.says(/It is a spare/);
  await m4.synod('put key value', { ...m4.admin, ETCDCTL_ENDPOINTS: `https://${m4.address}:${m4.port}` });
  await healthSays(/Autopilot is off/);
  await healthSays(/Zone a has 2 of 3/);

  await m1.synod('config unset autopilot');
  await untilLogged(/autopilot moves the vote of m[12] to m4/);
  assert.doesNotMatch(await m1.synod('health --wait'), /Zone a has/);

  await m3.kill();
  await healthSays(/Autopilot holds still: m3 may come back/);
  await untilLogged(/autopilot removes m3, .* gives its vote to m[12]/);
  assert.match(await m1.synod('health --wait'), /No spare is left/);
  assert.doesNotMatch(m1.process.said, /restarting with/);

  await m3.spawn('join').ended;
  assert.match(m3.process.said, /by autopilot.*run `synod join`/);
  await (await join('m3', 'b')).says(/It is a spare/);
  await untilLogged(/autopilot moves the vote of m[12] to m3/);
});
