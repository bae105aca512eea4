/** Groups beside group 0 in real members: founding, restarts, changes of members, lost files, and streams. */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, type Mock, type TestContext, test } from 'node:test';
import { memberId } from '@synod/consensus';
import { MembershipKeeper } from '@synod/coordination/service/membership-keeper.ts';
import { until } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { counterModule } from '../../../simulator/test/toy-module/counter-module.ts';
import { rebuild } from '../../src/cli/rebuild.ts';
import type { GroupState } from '../../src/engine/groups/groups-api.ts';
import type { Host } from '../../src/host/host.ts';
import { segmentOf } from '../member/damaged-files.ts';
import { type ClusterOptions, TestCluster, type TestMember } from '../member/test-cluster.ts';

const LIMIT = { timeout: 300_000 };

async function started(t: TestContext, options: ClusterOptions) {
  const hosts = new Map<string, Host>();
  const counter = { name: 'counter', modules: [{ ...counterModule, since: 3 }] };
  let opened: Promise<GroupState | undefined>[] | undefined;
  /** From now on starting members open the group by themselves. */
  const opensAtStart = () => (opened = [] as NonNullable<typeof opened>);
  const onHost = (host: Host): void => {
    hosts.set(host.service.memberId, host);
    opened?.push(host.groups.openState(counter));
  };
  const cluster = await TestCluster.started(t, { ...options, onHost });
  const hostOf = (member: TestMember) => hosts.get(member.config.memberId)!;
  const open = async (member: TestMember) => (await hostOf(member).groups.openState(counter))!;
  const votersAt = (member: TestMember) => hostOf(member).groups.list()[0]!.status!.membership.voters;
  return { cluster, hostOf, open, opensAtStart, votersAt };
}

function add({ service }: GroupState, amount: number): Promise<unknown> {
  return new Promise((resolve) =>
    service.submitTo(
      counterModule,
      { module: 'counter', kind: 'add', amount },
      {
        complete: (result) => resolve(result.kind === 'counted' ? result.value : result),
      },
    ),
  );
}

function journalFiles({ config }: TestMember): string[] {
  const directory = join(config.dataDirectory, 'journal');
  return readdirSync(directory)
    .filter((name) => name.startsWith('0001-'))
    .map((name) => join(directory, name));
}

for (const protocol of PROTOCOLS)
  describe(protocol, { concurrency: true }, () => {
    test(
      'a group works with a majority, leaves group 0 alone, and survives a restart of all',
      LIMIT,
      async (t) => {
        const { cluster, hostOf, open } = await started(t, { protocol });
        const [a, b, c] = cluster.members as [TestMember, TestMember, TestMember];
        const [atA, atB] = await Promise.all([open(a), open(b)]);
        const before = hostOf(a).service.status().commitIndex;
        for (let sum = 1; sum <= 15; sum++) assert.equal(await add(sum % 2 ? atA : atB, 1), sum);
        assert.ok(hostOf(a).service.status().commitIndex < before + 15);
        const { findings } = await hostOf(a).health.judge({ without: [] });
        assert.match(findings[0]!.problem, new RegExp(`^${c.config.name} does not host group counter`));
        await Promise.all(cluster.members.map((member) => cluster.stop(member)));
        await cluster.startAll();
        for (const { machine } of await Promise.all(cluster.members.map(open)))
          assert.equal(machine.state(counterModule).value, 15);
      },
    );

    test('GR1, GR3: a group follows the cluster from one member to another', LIMIT, async (t) => {
      const { cluster, open, votersAt } = await started(t, {
        protocol,
        size: 1,
        electionTimeoutMs: 500,
        strictReconfiguration: false,
      });
      const first = cluster.members[0]!;
      assert.equal(await add(await open(first), 7), 7);
      const second = await cluster.add(first);
      await (await cluster.start(second)).ready;
      await cluster.removeMember(first, first);
      // The group has its only copy at the first member, so that member must stay until the second one has it.
      const retire = t.mock.method(MembershipKeeper.prototype as never, 'retire' as never) as Mock<
        () => void
      >;
      await until('the leader has considered the retirement', () => retire.mock.callCount() > 2);
      // This write follows whatever the leader has decided.
      await second.client.put('later', '');
      const { directory } = Reflect.get(retire.mock.calls[0]!.this as object, 'parts').machine;
      assert.equal(directory.standing(first.config.memberId), 'leaving');
      const atSecond = await open(second);
      await first.running!.removed;
      await cluster.stop(first);
      assert.deepEqual(votersAt(second), [second.config.memberId]);
      assert.equal(await add(atSecond, 1), 8);
    });

    test('a member repairs the store of a group, and then its journal', LIMIT, async (t) => {
      const { cluster, open, opensAtStart } = await started(t, { protocol });
      const [a, , c] = cluster.members as [TestMember, TestMember, TestMember];
      const [, atB] = await Promise.all(cluster.members.map(open));
      assert.equal(await add(atB!, 7), 7);
      const opened = opensAtStart();
      for (const path of [join(c.config.dataDirectory, 'groups/counter/state.lmdb'), journalFiles(c)[0]!]) {
        await cluster.stop(c);
        truncateSync(path, 100);
        await cluster.startRepaired(c);
      }
      await cluster.stop(a);
      const atC = (await opened.at(-1))!;
      assert.equal(atC.machine.state(counterModule).value, 7);
      await until(async () => typeof (await add(atC, 0)) === 'number');
    });

    test('RP2 a member is not replaced while a group needs its copy', LIMIT, async (t) => {
      const { cluster, open } = await started(t, { protocol });
      const [a, , c] = cluster.members as [TestMember, TestMember, TestMember];
      await Promise.all([open(a), open(c)]);
      await cluster.stop(c);
      truncateSync(segmentOf(c), 100);
      await assert.rejects(cluster.start(c), /cannot repair itself: no other member agreed/);
      assert.notDeepEqual(journalFiles(c), []);
    });

    test('D14 a group that cannot make a snapshot goes on, and sends it later', LIMIT, async (t) => {
      const { cluster, hostOf, open } = await started(t, { protocol });
      const [a, , c] = cluster.members as [TestMember, TestMember, TestMember];
      const [atA, atB] = await Promise.all(cluster.members.map(open));
      assert.equal(await add(atA!, 7), 7);
      await cluster.stop(c);
      assert.equal(await rebuild({ dataDir: c.config.dataDirectory, group: 'counter', yes: true }), 0);
      const captures = [atA!, atB!].map(({ machine }) =>
        t.mock.method(machine, 'capture', () => ({
          next: () => {
            throw new Error('unreadable');
          },
          close() {},
        })),
      );
      await cluster.start(c);
      const atC = open(c);
      await until(async () => {
        const { findings } = await hostOf(a).health.judge({ without: [] });
        return findings.some(({ problem }) =>
          /cannot make a snapshot of group counter.*unreadable/.test(problem),
        );
      });
      assert.deepEqual([await add(atA!, 1), await add(atB!, 1)], [8, 9]);
      for (const { mock } of captures) mock.restore();
      const { machine } = await atC;
      await until(() => machine.state(counterModule).value === 9);
    });

    test('a group is rebuilt from the others, and forced to go on alone', LIMIT, async (t) => {
      const { cluster, open } = await started(t, { protocol });
      const [group] = await Promise.all(cluster.members.map(open));
      assert.equal(await add(group!, 7), 7);
      const member = cluster.members[0]!;
      await cluster.stop(member);
      assert.equal(await rebuild({ dataDir: member.config.dataDirectory, group: 'counter', yes: true }), 0);
      await cluster.start(member);
      assert.equal(await add(await open(member), 1), 8);
      assert.ok(member.lines.all.some((line) => line.startsWith('took the state of another member')));
      await Promise.all(cluster.members.map((each) => cluster.stop(each)));
      Object.assign(member.config, { forceNewCluster: true });
      await cluster.start(member);
      assert.equal(await add(await open(member), 1), 9);
    });
  });

test(
  'GR2: a member whose journal of a group is an old copy or missing does not take part',
  LIMIT,
  async (t) => {
    const { cluster, hostOf, open } = await started(t, { size: 1 });
    const member = cluster.members[0]!;
    await open(member);
    await cluster.stop(member);
    const copies = journalFiles(member).map((path) => [path, readFileSync(path)] as const);
    await cluster.start(member);
    await open(member);
    const refusal = async (harm: () => void): Promise<string> => {
      await cluster.stop(member);
      rmSync(join(member.config.dataDirectory, 'groups'), { recursive: true });
      harm();
      await cluster.start(member);
      assert.equal(await open(member), undefined);
      return hostOf(member).groups.faultOf('counter')!;
    };
    const putBack = (): void => {
      for (const [path, bytes] of copies) writeFileSync(path, bytes);
    };
    const remove = (): void => {
      for (const path of journalFiles(member)) rmSync(path);
    };
    assert.match(await refusal(putBack), /cannot be opened.* an old copy/);
    assert.match(await refusal(() => {}), /an old copy/, 'starting again does not make the copy current');
    assert.match(await refusal(remove), /cannot be opened.* is missing/);
  },
);

test('a member stops while it waits for a group', LIMIT, async (t) => {
  const { cluster, hostOf, open } = await started(t, {});
  const member = cluster.members[0]!;
  const opening = open(member);
  await until(() =>
    hostOf(cluster.members[1]!).members.ask(
      member.config.memberId,
      { name: 'hosts-group', timeoutMs: 5_000 },
      'counter',
    ),
  );
  await cluster.stop(member);
  assert.equal(await opening, undefined);
});

test('a stream carries bytes both ways, and ends with its peer', LIMIT, async (t) => {
  const { cluster, hostOf } = await started(t, { size: 2 });
  const [a, b] = cluster.members as [TestMember, TestMember];
  hostOf(b).streams.serve('echo', (stream, from) => {
    stream.write(from);
    stream.pipe(stream);
  });
  const open = (name: string) => hostOf(a).streams.open(memberId(b.config.memberId), name);
  await assert.rejects(open('other'), /does not serve other/);
  const stream = await open('echo');
  const sent = randomBytes(4 * 1024 * 1024);
  const expected = Buffer.concat([Buffer.from(a.config.memberId), sent]);
  stream.write(sent);
  let received = Buffer.alloc(0);
  stream.on('data', (chunk: Buffer) => (received = Buffer.concat([received, chunk]))).resume();
  while (received.length < expected.length) await once(stream, 'data');
  assert.ok(received.equals(expected));
  await Promise.all([new Promise((resolve) => stream.on('close', resolve)), cluster.stop(b)]);
});
