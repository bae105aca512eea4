/** RM10: what begins and ends the trial of an upgrade. The way back to earlier releases is tested in the lab. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { until } from '@synod/network/test/until.ts';
import { recover, replicate } from '../src/replicate.ts';
import { optionsOf } from './counter.ts';
import { clusterOf, sums } from './machines.ts';

function program(machineVersion: number) {
  const versionNeeded = (command: unknown) => (command === 'scale' ? 2 : 1);
  return Object.assign(sums(machineVersion), { machineVersion, versionNeeded });
}

/** All members have just been upgraded from version 1 to 2. */
async function inTrial(context: TestContext, protocol: 'raft' | 'paxos', upgradeTrialMs = Infinity) {
  const more = { upgradeTrialMs, electionTimeoutMs: 300 };
  const cluster = await clusterOf(context, protocol, [1, 1, 1].map(program), more);
  const { members, reopen } = cluster;
  for (const member of members) await member.submit(1);
  for (const at of members.keys()) await reopen(at, program(2));
  const leftMs = (at: number) => members[at]!.status().upgrade.trialLeftMs;
  await until('the trial begins', () => members.every((_, at) => leftMs(at) !== undefined));
  return { ...cluster, leftMs, agreed: () => members[0]!.status().agreedVersion };
}

for (const protocol of ['raft', 'paxos'] as const) {
  test(`${protocol}: a new cluster begins at its program's version, also with a late founder`, async (context) => {
    const options = await optionsOf(context, protocol);
    const open = async (at: number) => {
      const member = await replicate(program(2), { ...options[at]!, upgradeTrialMs: Infinity });
      context.after(() => member.close());
      return member;
    };
    const [first, second] = await Promise.all([open(0), open(1)]);
    await first.submit(1);
    await second.submit(1);
    await first.close();
    await (await open(0)).submit(1);
    assert.equal(await (await open(2)).submit('scale'), 300);
  });

  test(`${protocol}: finishUpgrade names who is missing, and a failed call ends no trial`, async (context) => {
    const { members, reopen, agreed } = await inTrial(context, protocol);
    await assert.rejects(members[0]!.submit('scale'), /needs `machineVersion` 2.* Call `finishUpgrade\(\)`/);
    await members[2]!.close();
    await assert.rejects(members[0]!.finishUpgrade(), { code: 'OUTCOME_UNKNOWN', message: /waits for m2\)/ });
    await reopen(2, program(1));
    await Promise.all([
      assert.rejects(members[0]!.finishUpgrade(), { code: 'INVALID', message: /missing at m2\./ }),
      assert.rejects(members[2]!.finishUpgrade(), /missing at m2\./),
      assert.rejects(members[1]!.submit('scale'), /missing at m2\./),
    ]);
    const upgrade = { canGoBack: true, waiting: ['machineVersion'], lacking: ['m2'], trialLeftMs: undefined };
    assert.deepEqual(members[0]!.status().upgrade, upgrade);
    await (await reopen(2, program(2))).submit(1);
    await assert.rejects(members[0]!.submit('scale'), /finishUpgrade/);
    await members[1]!.finishUpgrade();
    assert.equal(await members[0]!.submit('scale'), 400);
    await members[0]!.finishUpgrade();
    assert.deepEqual([agreed(), members[0]!.status().upgrade.canGoBack], [2, false]);
    for (const at of members.keys()) await (await reopen(at, program(3))).submit(1);
    await members[0]!.ask(null);
    assert.deepEqual([agreed(), members[0]!.status().upgrade.canGoBack], [2, true]);
  });

  test(`${protocol}: a trial outlasts wrong clocks and restarts, and begins anew after a rollback`, async (context) => {
    const trialMs = 8_000;
    const { members, reopen, leftMs, agreed } = await inTrial(context, protocol, trialMs);
    const { now } = Date;
    context.mock.method(Date, 'now', () => now() + 1e10);
    await until('a third is over', () => leftMs(1)! < (trialMs * 2) / 3);
    await (await reopen(1, program(2))).submit(1);
    assert.ok(leftMs(1)! < trialMs * 0.8, 'the count goes on');
    await (await reopen(2, program(1))).submit(1);
    await until('the trial is off', () => leftMs(1) === undefined);
    await (await reopen(2, program(2))).submit(1);
    await members[1]!.ask(null);
    assert.ok(leftMs(1)! > trialMs * 0.8 && leftMs(2)! > trialMs * 0.8, 'the count begins anew');
    assert.equal(agreed(), 1);
    await until('the trial is over', () => agreed() === 2);
  });

  test(`${protocol}: neither a replaced member nor a recovery ends the trial`, async (context) => {
    const { members, options } = await inTrial(context, protocol);
    await members[2]!.close();
    await members[0]!.removeMember('m2');
    const address = `http://127.0.0.1:${(await freePorts(1))[0]}`;
    await members[0]!.addMember(address);
    const { dataDirectory, peers } = options[2]!;
    const joining = { name: 'm3', peers: { m0: peers['m0']!, m3: address }, joins: true };
    const joiner = { ...options[2]!, ...joining, dataDirectory: `${dataDirectory}-new` };
    members[2] = await replicate(program(2), joiner);
    await members[2].submit(1);
    await until('it votes', () => members[2]!.members.every(({ votes }) => votes));
    await Promise.all(members.map((member) => member.close()));
    await recover(program(2), joiner);
    members[2] = await replicate(program(1), joiner);
    assert.equal(await members[2].submit(1), 5);
  });

  test(`${protocol}: a first commandCodec waits for the end of the trial`, async (context) => {
    const more = { upgradeTrialMs: Infinity, electionTimeoutMs: 300 };
    const { members, reopen } = await clusterOf(context, protocol, [sums()], more);
    await members[0]!.submit(1);
    const commandCodec = {
      encode: (n: unknown) => Uint8Array.of(n as number),
      decode: ([n]: Uint8Array) => n,
    };
    const member = await reopen(0, Object.assign(sums(), { commandCodec }));
    await assert.rejects(member.submit(1), /needs a `commandCodec`.*finishUpgrade/);
    assert.deepEqual(member.status().upgrade.waiting, ['commandCodec']);
    await member.finishUpgrade();
    assert.equal(await member.submit(1), 2);
  });
}
