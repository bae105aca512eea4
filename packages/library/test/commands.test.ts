/** What a command brings along: its id, its bytes and its context. And machines that keep their state on disk. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { eventually, until } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { PeerTalk } from '../src/machine/peer-talk.ts';
import type { ApplyContext } from '../src/replicate.ts';
import { encodeValue } from '../src/values/encoding.ts';
import { clusterOf, sums, sumsOnDisk } from './machines.ts';

/** Keeps every command with its context. */
function recorder() {
  let seen: { command: unknown; index: number; time: number; drawn: number[] }[] = [];
  return {
    apply: (command: unknown, { index, time, random }: ApplyContext) =>
      seen.push({ command, index, time, drawn: [random(), random()] }),
    read: () => seen,
    save: () => seen,
    load: (saved: typeof seen) => {
      seen = saved;
    },
  };
}

describe('commands', { concurrency: true }, () => {
  for (const protocol of PROTOCOLS) {
    test(`${protocol}: RM5 a repeated id gets the first result at any member, also if the machine does not replay it`, async (context) => {
      const machines = [sumsOnDisk(), sumsOnDisk(), sumsOnDisk()];
      const { members, reopen } = await clusterOf(context, protocol, machines);
      const payEverywhere = () => Promise.all(members.map((member) => member.submit(5, { id: 'payment' })));
      assert.deepEqual(await payEverywhere(), [5, 5, 5]);
      await members[2]!.close();
      await members[0]!.submit(2);
      const restarted = sumsOnDisk(machines[2]!.store);
      await reopen(2, restarted);
      assert.deepEqual(await payEverywhere(), [5, 5, 5]);
      assert.deepEqual(restarted.applied, [2], 'only what it missed');
    });

    test(`${protocol}: RM6 a machine that lost its store gets state and ids from members that are never idle`, async (context) => {
      const { members, reopen } = await clusterOf(context, protocol, [
        sumsOnDisk(),
        sumsOnDisk(),
        sumsOnDisk(),
      ]);
      await members[2]!.submit(1, { id: 1 });
      for (let round = 0; round < 11; round++)
        await Promise.all(Array.from({ length: 1_000 }, () => members[2]!.submit(1)));
      const emptied = await reopen(2, sumsOnDisk());
      let [sum, isBack] = [11_001, false];
      const load = Array.from({ length: 8 }, async () => {
        for (; !isBack; sum++)
          assert.ok(Number(await members[0]!.submit(1)) <= (await members[1]!.ask(null)));
      });
      const first = await eventually('an answer', () => emptied.submit(1, { id: 1 })).finally(
        () => (isBack = true),
      );
      await Promise.all(load);
      assert.deepEqual([first, await emptied.ask(null)], [1, sum]);
    });

    test(`${protocol}: bytes, index, time and random numbers are the same at every member and in a replay`, async (context) => {
      const { members, reopen } = await clusterOf(context, protocol, [recorder(), recorder(), recorder()]);
      const commands = [Buffer.from([0, 255]), { at: new Date(7), amount: 5n }];
      const before = Date.now();
      for (const [at, command] of commands.entries()) await members[at]!.submit(command);
      const seen = await members[0]!.ask(null);
      assert.deepEqual(
        seen.map(({ command }) => command),
        commands,
      );
      assert.ok(before <= seen[0]!.time && seen[1]!.time <= Date.now() && seen[0]!.index < seen[1]!.index);
      assert.equal(new Set(seen.flatMap(({ drawn }) => drawn)).size, 4);
      assert.deepEqual(await (await reopen(2, recorder())).ask(null), seen);
    });
  }

  test('RM5 errors are remembered too, and ids within `rememberedIds`', async (context) => {
    const [member] = (await clusterOf(context, 'raft', [sums()], { rememberedIds: 2 })).members;
    for (const command of ['unknown', 1])
      await assert.rejects(member!.submit(command, { id: 'x' }), RangeError);
    const results = await Promise.all([...'abacba'].map((id) => member!.submit(1, { id })));
    assert.deepEqual(results, [1, 2, 1, 3, 2, 4]);
    await assert.rejects(member!.submit(1, { id: '' }), /`id` has 0 characters/);
  });

  test('a codec encodes the commands, and may reuse its buffer', async (context) => {
    const buffer = Buffer.alloc(1);
    const commandCodec = {
      encode: (amount: number) => buffer.fill(amount),
      decode: ([amount]: Uint8Array) => 10 * amount!,
    };
    const { members, reopen } = await clusterOf(context, 'raft', [{ ...sums(), commandCodec }, sums()]);
    await members[1]!.submit(0);
    await members[0]!.ask(null);
    const waiting = Promise.all([members[0]!.submit(1), members[0]!.submit(2)]);
    assert.equal(await members[1]!.submit(0), 0, 'the commands wait for the codec');
    await reopen(1, { ...sums(), commandCodec });
    assert.deepEqual(await waiting, [10, 30]);
    assert.match(await (await reopen(0, sums())).failed, /needs a `commandCodec`/);
  });

  test('a leader whose machine hangs says so, and hands over', async (context) => {
    const machines = [sumsOnDisk(), sumsOnDisk(), sumsOnDisk()];
    const hung = Promise.withResolvers<void>();
    context.after(() => hung.resolve());
    const { members } = await clusterOf(context, 'paxos', machines);
    const leader = await until(() => members.find(({ isLeader }) => isLeader));
    machines[members.indexOf(leader)]!.commit = () => hung.promise;
    await leader.submit(1);
    await until(() => leader.status().doubt?.includes('has been busy') && !leader.isLeader);
    hung.resolve();
    assert.equal(await leader.submit(1), 2);
  });

  test('RM6 a batch that fails is not committed, and is applied again at the next start', async (context) => {
    const machine = sumsOnDisk();
    const { members, reopen } = await clusterOf(context, 'raft', [machine]);
    await members[0]!.submit(1);
    const { applyBatch } = machine;
    machine.applyBatch = async (batch) => {
      await applyBatch(batch);
      throw new Error('disk full');
    };
    await assert.rejects(members[0]!.submit(10), { code: 'OUTCOME_UNKNOWN' });
    assert.match(await members[0]!.failed, /`applyBatch` failed from index \d+ on: disk full/);
    await assert.rejects(reopen(0, sums()), /belongs to a DiskMachine/);
    assert.equal(await (await reopen(0, sumsOnDisk(machine.store))).ask(null), 11);
    await assert.rejects(reopen(0, sumsOnDisk({ index: 0, sum: 11 })), /`open` returned index 0, although/);
  });
});

test('RM8 a single clock that is ahead does not set the time of commands', () => {
  const talk = new PeerTalk({
    self: 'a',
    replica: { status: () => ({ membership: { voters: ['a', 'b', 'c'] } }) },
    transport: { send() {} },
    nowMs: () => 0,
    wallClockMs: () => 9e12,
  } as never);
  talk.askClocks();
  talk.receive('b' as never, encodeValue({ kind: 'clock', wallClockMs: 1e12 }));
  assert.equal(talk.time, 1e12);
});
