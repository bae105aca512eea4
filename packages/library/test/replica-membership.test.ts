/** Members of a replicated state come and go while it changes, on both protocols. The rules are those of docs/internals/spec/membership.md. */

import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { until } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { OutcomeUnknownError } from '@synod/sdk/errors.ts';
import { type ReplicatedState, type ReplicationOptions, replicate } from '../src/replicate.ts';
import { type Change, counter, optionsOf } from './counter.ts';

type Counter = ReplicatedState<Change, number, 'value' | 'changes', number>;

/** Without a pause the writer keeps a processor busy for the seconds that changes of members have to wait. */
const WRITE_PAUSE_MS = 10;

/** Opens members, and closes them at the end of the test. */
function opener(context: TestContext): (options: ReplicationOptions) => Promise<Counter> {
  const members: Counter[] = [];
  context.after(() => Promise.all(members.map((member) => member.close())));
  return async (options) => {
    const member = await replicate(counter(), options);
    members.push(member);
    return member;
  };
}

/** Adds 1 again and again, at one member after the other, and counts what was acknowledged. */
class SteadyWriter {
  acknowledged = 0;
  /** Changes whose outcome is unknown. Each may have taken effect. */
  unknown = 0;
  members: Counter[];
  private isStopped = false;
  private readonly running: Promise<void>;

  constructor(...members: Counter[]) {
    this.members = members;
    this.running = this.run();
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.running;
  }

  private async run(): Promise<void> {
    for (let i = 0; !this.isStopped; i++)
      try {
        await this.members[i % this.members.length]!.submit({ add: 1 });
        this.acknowledged++;
        await setTimeout(WRITE_PAUSE_MS);
      } catch (error) {
        if (!(error instanceof OutcomeUnknownError)) throw error;
        this.unknown++;
      }
  }
}

/** Options of a member that joins the one with `options`. */
async function joining(options: ReplicationOptions, name: string): Promise<ReplicationOptions> {
  const [port] = await freePorts(1);
  return {
    ...options,
    name,
    dataDirectory: join(dirname(options.dataDirectory), name),
    peers: { [options.name]: options.peers[options.name]!, [name]: `http://127.0.0.1:${port}` },
    joins: true,
  };
}

for (const protocol of PROTOCOLS) {
  test(`${protocol}: G1 G3 G5 one member grows to three, a lost one is replaced, and a running one is removed`, async (context) => {
    const open = opener(context);
    const [options] = await optionsOf(context, protocol, 1);
    const first = await open(options!);
    await first.submit({ add: 1 });
    const writer = new SteadyWriter(first);
    context.after(() => writer.stop());

    const grown: Counter[] = [];
    for (const name of ['x', 'y']) {
      const added = await joining(options!, name);
      await first.addMember(added.peers[name]!);
      grown.push(await open(added));
      await until(() => first.members.every(({ votes, name: known }) => votes && known !== undefined));
    }
    assert.deepEqual(first.members.map(({ name }) => name).sort(), ['m0', 'x', 'y']);
    const [x, y] = grown as [Counter, Counter];
    writer.members = [first, x, y];

    // y is lost with its data. Another member takes its place, and gets its name.
    writer.members = [first, x];
    await y.close();
    rmSync(join(dirname(options!.dataDirectory), 'y'), { recursive: true });
    await x.removeMember('y');
    const replacement = await joining(options!, 'y');
    await x.addMember(replacement.peers['y']!);
    const newY = await open(replacement);
    await until(() => x.members.length === 3 && x.members.every(({ votes }) => votes));

    // The first member runs and may lead. It is told that it was removed.
    writer.members = [x, newY];
    await newY.removeMember('m0');
    assert.match(
      await first.failed,
      /^this member was removed from the cluster\. To let it in again: delete/,
    );
    await assert.rejects(first.submit({ add: 1 }), /This member was removed from the cluster/);
    await writer.stop();
    const value = await newY.ask('value');
    const least = 1 + writer.acknowledged;
    assert.ok(value >= least && value <= least + writer.unknown, `${value}, not ${least}`);
    assert.ok(writer.acknowledged > 10);
    assert.equal(await x.ask('value'), value);

    // The members are part of the state, so they survive a restart with the options of the first start.
    await newY.close();
    const again = await open(replacement);
    assert.equal(await again.ask('value'), value);
    assert.deepEqual(again.members.map(({ name }) => name).sort(), ['x', 'y']);
    assert.equal(await again.submit({ add: 1 }), value + 1);
  });

  test(`${protocol}: a member whose log was trimmed before it joined gets state and members from another one`, async (context) => {
    const open = opener(context);
    const [options] = await optionsOf(context, protocol, 1);
    const first = await open(options!);
    for (let left = 16_000; left > 0; left -= 2_000)
      await Promise.all(Array.from({ length: 2_000 }, () => first.submit({ add: 1 })));
    const added = await joining(options!, 'x');
    await first.addMember(added.peers['x']!);
    const x = await open(added);
    assert.equal(await x.ask('value'), 16_000);
    await until(() => x.members.length === 2 && x.members.every(({ votes }) => votes));
    // Now every change needs both.
    assert.equal(await x.submit({ add: 1 }), 16_001);
  });
}

test('changes that would leave no majority, or name no member, are refused', async (context) => {
  const open = opener(context);
  const options = await optionsOf(context, 'raft', 3);
  const [a, b, c] = (await Promise.all(options.map(open))) as [Counter, Counter, Counter];
  await a.submit({ add: 1 });
  await assert.rejects(
    a.addMember('10.0.0.1:80'),
    /^InvalidError: No member can have this address: .* Write it/,
  );
  await assert.rejects(a.addMember(options[1]!.peers['m1']!), /A member has the address http.* already\./);
  await assert.rejects(a.removeMember('m7'), /There is no member 'm7'\. The members are m\d at http.*, m/);
  await c.close();
  // Two of three run. With a fourth, they would be no majority.
  await assert.rejects(
    a.addMember('http://127.0.0.1:1'),
    /It is not safe to add a member at http:\/\/127\.0\.0\.1:1: not all members .* are connected to this one\. Start/,
  );
  await assert.rejects(a.removeMember('m1'), /It is not safe to remove m1: /);
  await a.removeMember('m2');
  assert.equal(await b.submit({ add: 1 }), 2);
  assert.match(await (await open(options[2]!)).failed, /^this member was removed from the cluster/);
  await b.removeMember('m1');
  await until(() => a.members.length === 1);
  await assert.rejects(a.removeMember('m0'), /m0 is the last member\. Close it/);
  assert.equal(await a.submit({ add: 1 }), 3);
});

test('a member that was not added, or has the name of another one, cannot join', async (context) => {
  const open = opener(context);
  const [options] = await optionsOf(context, 'raft', 1);
  const first = await open(options!);
  const stranger = await joining(options!, 'x');
  await assert.rejects(
    open(stranger),
    /has no member at http:\/\/127\.0\.0\.1:\d+ \(it has m0 at .*\)\. Add it first: `addMember\('http:\/\/127\.0\.0\.1:\d+'\)`$/,
  );
  await first.addMember(stranger.peers['x']!);
  await assert.rejects(
    open({ ...stranger, protocol: 'paxos' }),
    /the cluster runs `protocol` raft, not paxos\. Start with/,
  );
  const { x, m0 } = stranger.peers;
  await assert.rejects(
    open({ ...stranger, name: 'm0', peers: { m0: x!, other: m0! } }),
    /The cluster has a member named 'm0' already\. Give this one another `name`\./,
  );
});
