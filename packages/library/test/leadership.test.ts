/** Events, hand-over, members without a vote, and what a member tells about itself. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { persistently, until } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { counter } from './counter.ts';
import { addressIn, alone, counters } from './operated-counters.ts';

describe('leadership', { concurrency: true }, () => {
  for (const protocol of PROTOCOLS) {
    test(`${protocol}: jobs and events follow a hand-over, and close() makes one`, async (context) => {
      const { open, options, logged } = await counters(context, protocol, 3);
      const members = await Promise.all(options.map(open));
      const working = new Set<number>();
      const heard: (string | undefined)[] = [];
      for (const [at, member] of members.entries()) {
        member.on('leader', () => Promise.reject(new Error('a bad listener')));
        member.on('leader', (leader) => heard.push(leader));
        member.whileLeader((signal) => {
          working.add(at);
          signal.addEventListener('abort', () => working.delete(at));
        });
      }
      for (const at of [1, 2]) {
        await persistently(() => members.find(({ isLeader }) => isLeader)!.handOver(`m${at}`));
        await until(() => [...working].join() === String(at) && heard.at(-1) === `m${at}`);
      }
      await logged(/a listener of 'leader' threw.*a bad listener/);
      await members[0]!.submit({ add: 1 });
      await members[0]!.handOver();
      await members[2]!.handOver('m2');
      await assert.rejects(
        members[0]!.handOver('m1'),
        /Only the leader can hand over\. Call `handOver` at m2/,
      );
      const closing = members[2]!.close();
      assert.deepEqual([members[2]!.isLeader, working.has(2)], [false, false]);
      await closing;
      await logged(/^synod m2: handed over the leadership/);
    });

    test(`${protocol}: a member without a vote serves, and votes once it is promoted`, async (context) => {
      const { open, options } = await counters(context, protocol, 3);
      const [a, b, c] = options;
      const first = await open(alone(a));
      let voters = '';
      first.on('members', (members) => {
        voters = members
          .flatMap(({ name, votes }) => (votes ? name : []))
          .sort()
          .join();
      });
      await first.addMember(addressIn(b), { votes: false });
      await first.addMember(addressIn(c), { votes: false });
      const reader = await open({ ...b, joins: true });
      assert.equal(await reader.submit({ add: 1 }), 1);
      await assert.rejects(first.handOver('m1'), /m1 does not vote/);
      await assert.rejects(first.handOver(), /No other voter is connected/);
      await assert.rejects(first.removeMember('m0'), /last member that votes.*`promoteMember`/);
      await first.promoteMember(addressIn(c));
      await open({ ...c, joins: true });
      await until(() => voters.includes('m2'));
      assert.equal(voters, 'm0,m2');
      const seen = first.status().members.find(({ name }) => name === 'm1')!;
      assert.ok(seen.isConnected && seen.matchIndex! > 0);
      await first.removeMember('m1');
      assert.match(await reader.failed, /was removed/);
      assert.equal(reader.status().failure?.kind, 'removed');
    });
  }

  for (const whenDiffers of ['stop', 'fetch'] as const)
    test(`a leader that differs tells its listeners and ends its job: ${whenDiffers}`, async (context) => {
      const { open, openWith, options } = await counters(context, 'raft', 3);
      const odd = await openWith({ ...counter(), apply: () => -1 }, { ...options[0], whenDiffers });
      const members = [odd, await open(options[1]), await open(options[2])];
      const difference = new Promise<{ what: string }>((resolve) => odd.on('differs', resolve));
      await persistently(() => members.find(({ isLeader }) => isLeader)!.handOver('m0'));
      const signal = await new Promise<AbortSignal>((resolve) => odd.whileLeader(resolve));
      await members[1]!.submit({ add: 1 });
      assert.equal((await difference).what, 'result');
      await until(() => signal.aborted);
      assert.match(await odd.metrics(), /differences_total\{.*\} 1\n/);
      if (whenDiffers === 'stop') assert.equal(odd.status().failure?.kind, 'differs');
      else assert.equal(await persistently(() => odd.ask('value')), 1);
    });

  test('`rememberedIds` reaches the machine, and a logger that throws harms nothing', async (context) => {
    const { open, options } = await counters(context, 'paxos', 1);
    context.mock.method(process, 'emitWarning', () => {});
    const member = await open({ ...options[0], rememberedIds: 1, logger: { ...console, info: assert.fail } });
    for (const id of ['a', 'a', 'b', 'a']) await member.submit({ add: 1 }, { id });
    assert.equal(await member.ask('value'), 3);
  });
});

test('an unknown option of a method gets one warning, with or without a logger', async (context) => {
  const { open, options, lines } = await counters(context, 'raft', 1);
  const warnings = context.mock.method(process, 'emitWarning', () => {});
  const members = [await open(options[0]), await open({ ...options[0], group: 'quiet', logger: undefined })];
  for (const member of [...members, ...members]) await member.submit({ add: 1 }, { key: 'a' } as object);
  for (const said of [lines, warnings.mock.calls.map((call) => String(call.arguments[0]))])
    assert.equal(said.filter((line) => /submit\(\) has no option `key`/.test(line)).length, 1);
  assert.throws(() => members[0]!.on('lead' as 'leader', () => {}), /Give one of leader, members, differs/);
});
