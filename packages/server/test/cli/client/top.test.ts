/** `synod top` without a terminal, against members that have no dashboard. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import { MEMBER_COMMANDS } from '../../../src/cli/command-list.ts';
import { glanceLines } from '../../../src/cli/top/glance-lines.ts';
import { TestCluster } from '../../member/test-cluster.ts';
import { run } from './recorded-terminal.ts';

test('top shows the leader with its load, and fails during an alarm', async (t) => {
  const [member] = (await TestCluster.started(t, { size: 1 })).members;
  const line = [
    'top',
    '--interval=100ms',
    '--dial-timeout=10m',
    `--endpoints=127.0.0.1:${member!.running!.clientPorts[0]}`,
  ];
  await member!.client.put('a', '1');
  const healthy = await run(line);
  assert.equal(healthy.code, 0, healthy.stderr);
  assert.match(healthy.stdout, /Leader: m1 {2}Members: 1 of 1 .* Keys: 1 /);
  assert.match(healthy.stdout, /m1 +leader .* \d+ MiB/);

  await member!.client.call('Maintenance', 'Alarm', {
    action: 1n,
    alarm: 1n,
    memberID: BigInt(`0x${member!.config.memberId}`),
  });
  const alarmed = await run([...line, '-w', 'json']);
  assert.equal(alarmed.code, 1);
  assert.match(JSON.parse(alarmed.stdout).findings[0].fact, /NOSPACE: the store of group 0 is full at m1/);
});

test('top refuses what it cannot do, and leaves the abbreviation t to txn', async () => {
  assert.match((await run(['top', 'm1'])).stderr, /--endpoints/);
  assert.match((await run(['top', '--interval=0s'])).stderr, /between 100ms and 1h/);
  assert.equal(MEMBER_COMMANDS.clientWord('t'), 'txn');
});

test('the lines of top fit the terminal, and a name cannot control it', () => {
  const member = {
    id: '1',
    name: 'a\x1b[2J',
    isLearner: false,
    peerUrls: [],
    isReachable: false,
    vitals: undefined,
  };
  const lines = glanceLines({ members: [member], alarms: [] }, 40);
  assert.ok(
    lines.every((line) => stripVTControlCharacters(line).length <= 40 && !line.includes(member.name)),
  );
  assert.match(lines.at(-1)!, /a\?\[2J +unreachable/);
});
