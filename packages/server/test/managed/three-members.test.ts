/** Settings, rotations and replacements at a managed cluster of three. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { NEEDS_LOOPBACKS } from '@synod/network/test/system-needs.ts';
import { until } from '@synod/network/test/until.ts';
import { parseJoinToken } from '../../src/services/joining/join-token.ts';
import { loopbackAddress, ManagedMachine } from './machines.ts';

type Machines = [ManagedMachine, ManagedMachine, ManagedMachine];

test('a managed cluster of three', async (t) => {
  const machines = (await Promise.all(
    ['m1', 'm2', 'm3'].map((name) => ManagedMachine.create(t, name)),
  )) as Machines;
  const [first, second, third] = machines;
  await first.start('init', '--consensus=paxos');
  const [, token] = /synod join (\S+)/.exec(first.process.said)!;
  await Promise.all([second.start('join', token!), third.start('join', token!, '--max-txn-ops=7')]);
  await first.synod('health --wait');
  await first.synod('put kept yes');
  await t.test('MC5: members take a setting one at a time, and a flag wins and is told', () =>
    settings(machines),
  );
  await t.test('MC3, MC4, MC7: a member that was away finds its way back', () => absence(machines));
  await t.test('MC6: a machine takes the place of the dead founder', async () =>
    replacement(machines, await ManagedMachine.create(t, 'm3')),
  );
  await t.test('a setting that fails at the first member is taken back', () => takenBack(machines));
  await t.test('a member moves to another address', NEEDS_LOOPBACKS, () => move(machines));
  await t.test('all members move at once', NEEDS_LOOPBACKS, () => moveAll(machines));
  await t.test('a member that missed the move returns with a token', NEEDS_LOOPBACKS, () =>
    lateMove(machines),
  );
  await t.test('HE3: health names a cloned machine', async () =>
    clone(machines, await ManagedMachine.create(t, 'm3')),
  );
  await t.test('MC3: a member renews its certificates without a quorum', () => renewalAlone(machines));
});

async function settings(machines: Machines): Promise<void> {
  const [first] = machines;
  for (const [line, refusal] of [
    ['config set election-timeout 1', /nothing was changed.*election-timeout/],
    ['config set backup-interval 6', /"6"/],
    ['config set quota-backend-byte 1', /Did you mean quota-backend-bytes/],
    ['config set zone a', /belongs to one member/],
    ['config set backup-target here', /must be absolute/],
    ['enable kafka', /no capability "kafka"/],
  ] as const)
    assert.match(await first.refusal(line), refusal);
  const { code, stderr } = await first.attempt('config set quota-backend-bytes=123456789 max-txn-ops=9');
  assert.equal(code, 0, stderr);
  assert.match(stderr, /m3: It runs with --max-txn-ops=7, which conflicts/);
  assert.match(await first.synod('health'), /`--max-txn-ops` is .*7 at m3/);
  assert.equal((await first.synod('endpoint status --cluster -w json')).match(/123456789/g)?.length, 3);
  const events = machines.flatMap(({ process }) =>
    process.said.match(/"ts".*"(restarting|ready to serve)/g)!.slice(1),
  );
  assert.deepEqual(
    events.sort().map((line) => line.endsWith('restarting')),
    [true, false, true, false, true, false],
  );
}

async function absence([first, second, third]: Machines): Promise<void> {
  const squatter = createServer().unref();
  await once(squatter.listen(third.port + 7, third.address), 'listening');
  assert.match(await first.refusal('enable queues'), /nothing was changed, because m3 refuses.*is taken/);
  await third.kill();
  rmSync(join(third.directory, 'tls'), { recursive: true });
  await until(async () => (await first.attempt('put awake yes')).code === 0);
  await first.synod('authority rotate');
  assert.match(await first.refusal('authority retire'), /m3 may still use an old authority/);
  const enabled = first.attempt('enable queues');
  await until(async () =>
    /m2: It has not taken the new settings/.test((await first.attempt('health')).stdout),
  );
  for (const { process } of [first, second]) assert.equal(process.said.match(/restarting/g)?.length, 1);
  third.spawn('join');
  await third.says(/keeps its former settings/);
  await enabled;
  await until(async () => /m3: It cannot start with .*is taken/.test((await first.attempt('health')).stdout));
  squatter.close();
  await third.kill();
  await third.start('join');
  await first.synod('health --wait');
  await first.synod('authority retire');
  await third.certificate(readFileSync(first.admin['SYNOD_CACERT']!), 7);
}

async function replacement([first, second]: Machines, stranger: ManagedMachine): Promise<void> {
  const token = await second.synod('token create');
  assert.match(await stranger.refusedStart('join', token), /m3 still runs/);
  const before = await idOf(first, second);
  await first.kill();
  rmSync(first.directory, { recursive: true });
  assert.match(await first.refusedStart('join', token, '--name=m4'), /join with --name m1/);
  await first.start('join', token);
  assert.match(await first.synod('health --wait'), /3 of 3: m1 m2 m3/);
  assert.notEqual(await idOf(first, second), before);
  assert.equal(await first.synod('get kept --print-value-only'), 'yes');
}

async function takenBack(machines: Machines): Promise<void> {
  const [first] = machines;
  const { code, stdout, stderr } = await first.attempt(`config set audit-log ${first.root}/no/audit`);
  assert.notEqual(code, 0);
  assert.match(stderr, /taken back.*cannot open/);
  assert.doesNotMatch(stdout + stderr, /has taken/);
  await first.synod('health --wait');
  assert.doesNotMatch(await first.synod('config list'), /audit-log/);
  assert.equal(machines.filter(({ process }) => /cannot open/.test(process.said)).length, 1);
}

async function clone([first, , third]: Machines, copy: ManagedMachine): Promise<void> {
  await third.kill();
  cpSync(third.directory, copy.directory, { recursive: true });
  await third.start('join');
  copy.spawn('join', '--update-peer-urls');
  await until(async () => /[Tt]wo processes/.test((await first.attempt('health')).stdout), { everyMs: 200 });
  await copy.kill();
}

async function move([first, second]: Machines): Promise<void> {
  const revoked = await first.synod('token create');
  await first.synod(`token revoke ${parseJoinToken(revoked, 'voter').id}`);
  second.address = loopbackAddress();
  await first.synod(
    `member update ${await idOf(second, first)} --peer-urls=https://${second.address}:${second.port + 1}`,
  );
  await second.kill();
  await second.start('join', revoked, '--update-peer-urls');
  await second.says(/starts without the token/);
  await first.synod('health --wait');
  await until(() => first.admin['SYNOD_ENDPOINTS']!.includes(second.address));
}

async function moveAll(machines: Machines): Promise<void> {
  await stopAndMove(machines);
  await Promise.all(machines.map((one) => one.start('join', '--update-peer-urls', initialCluster(machines))));
  const [first] = machines;
  await until(() => machines.every(({ address }) => first.admin['SYNOD_ENDPOINTS']!.includes(address)));
  const token = await first.synod('token create');
  await first.kill();
  await first.start('join', token);
  assert.match(await first.synod('health --wait'), /3 of 3/);
}

async function lateMove(machines: Machines): Promise<void> {
  const [first, second, late] = machines;
  const before = await idOf(late, first);
  await stopAndMove(machines);
  const all = initialCluster(machines);
  await Promise.all([first, second].map((one) => one.start('join', '--update-peer-urls', all)));
  late.address = loopbackAddress();
  await until(() => first.admin['SYNOD_ENDPOINTS']!.includes(second.address));
  await late.start('join', await first.synod('token create'), '--update-peer-urls');
  assert.match(await late.synod('health --wait'), /3 of 3/);
  assert.equal(await idOf(late, first), before);
}

async function stopAndMove(machines: Machines): Promise<void> {
  for (const machine of machines) {
    await machine.kill();
    machine.address = loopbackAddress();
  }
}

function initialCluster(machines: Machines): string {
  return `--initial-cluster=${machines.map(({ name, address, port }) => `${name}=https://${address}:${port + 1}`)}`;
}

async function renewalAlone([first, ...others]: Machines): Promise<void> {
  await first.synod('config set certificate-lifetime=10s');
  for (const other of others) await other.kill();
  const lostMs = Date.now();
  await until(
    async () =>
      (await first.certificate(readFileSync(first.admin['SYNOD_CACERT']!))).validToDate.getTime() >
      lostMs + 13_000,
    { everyMs: 200 },
  );
}

async function idOf({ name }: ManagedMachine, asked: ManagedMachine): Promise<string> {
  return new RegExp(`^(\\w+), started, ${name},`, 'm').exec(await asked.synod('member list'))![1]!;
}
