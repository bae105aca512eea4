/** Copies of groups move between real members: when the cluster grows, for a drain, and after a removal or a loss. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { MEMBER_CALLER } from '@synod/coordination';
import { persistently, until, untilReading } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { LIMIT } from '../recovery/counting-cluster.ts';
import { hasStore, placedCounters } from './placed-counters.ts';

const NAMES = ['a', 'b', 'c', 'd'];

for (const protocol of PROTOCOLS)
  describe(protocol, { concurrency: true }, () => {
    test('a loaded cluster grows, is drained and shrinks, and no write fails', LIMIT, async (t) => {
      const { cluster, command, add, settled, grow } = await placedCounters(t, NAMES, { protocol });
      const [m1] = cluster.members;
      for (const name of NAMES) assert.equal(await add(name, 0), 0);
      assert.match((await command('member drain m1')).stderr, /fewer than 3 voters and spares.*Add a member/);
      assert.equal((await settled()).groups[1]!.reason, undefined);
      let isLoaded = true;
      const load = NAMES.map(async (name) => {
        for (let sum = 1; isLoaded; sum++, await delay(20)) assert.equal(await add(name, 1), sum % 256);
      });
      t.after(() => (isLoaded = false));

      const m4 = await grow();
      assert.deepEqual(
        (await settled()).members.map(({ copies }) => copies),
        [3, 3, 3, 3],
      );
      // A new leader names no successor while its followers lag, so the planner may rest between two hand-overs.
      await untilReading(settled, ({ members }) => members.every(({ leads }) => leads === 1));
      const drained = await command('member drain m1');
      assert.match(drained.stdout, /^m1 is drained/, drained.stderr);
      await until(() => !NAMES.some((name) => hasStore(m1!, name)));
      // H3
      assert.ok(
        readdirSync(join(m1!.config.dataDirectory, 'journal')).some((file) => file.startsWith('0001-')),
      );
      assert.match((await command('group list')).stdout, /^a +3 +m2 m3 m4 +m\d[\s\S]*^m1 +- +0 +0 +drained/m);
      assert.match((await command('health --wait')).stdout, /^Healthy[\s\S]*^a +m\d +3 of 3: m2 m3 m4/m);
      assert.match((await command('health --without m1,m2')).stdout, /In group 0, no majority/);

      await command('member drain m1 --undo');
      await cluster.removeMember(m1!, m4);
      await m4.running!.removed;
      for (const { hosts } of (await settled()).groups) assert.deepEqual(hosts, ['m1', 'm2', 'm3']);
      isLoaded = false;
      await Promise.all(load);
    });

    test('a recovery goes on from the last host of a group, or gives it up', LIMIT, async (t) => {
      const options = { protocol, size: 7, heartbeatMs: 100, electionTimeoutMs: 1_000, keepsPorts: true };
      const { cluster, command, add, settled, named } = await placedCounters(t, ['a'], options);
      assert.equal(await add('a', 7), 7);
      await command('group set a --copies 3');
      const [, first] = (await settled()).groups;
      assert.equal(first!.hosts.length, 3);
      for (const name of first!.hosts.slice(1)) await cluster.stop(named(name));
      await persistently(async () =>
        assert.match((await command('recover --yes')).stdout, /^a .*go on from/m),
      );
      assert.equal(await add('a', 1), 8);
      assert.equal((await settled()).groups[1]!.hosts.length, 3);

      // All others become former hosts, whose journals the new log must agree with.
      await command('group set a --copies 5');
      assert.equal((await settled()).groups[1]!.hosts.length, 5);
      await command('group set a --copies 3');
      for (const name of (await settled()).groups[1]!.hosts) await cluster.stop(named(name));
      await persistently(async () =>
        assert.match((await command('recover --yes')).stderr, /--give-up-groups/),
      );
      await persistently(async () =>
        assert.equal((await command('recover --yes --give-up-groups a')).code, 0),
      );
      assert.equal((await settled()).groups[1]!.hosts.length, 2);
      assert.equal(await add('a', 1), 1);
    });
  });

test('H5: the files of a dropped group go, also at a member that was down', LIMIT, async (t) => {
  const { cluster, add, hostOf, command } = await placedCounters(t, ['a', 'b'], {});
  const [m1, , m3] = cluster.members;
  for (const name of ['a', 'b']) assert.equal(await add(name, 1), 1);
  await until(() => hasStore(m3!, 'a'));
  await cluster.stop(m3!);
  await persistently(async () => {
    const result = await new Promise<{ kind: string }>((complete) =>
      hostOf(m1!).service.submit(
        { module: 'placements', kind: 'drop', name: 'a' },
        { complete },
        MEMBER_CALLER,
      ),
    );
    assert.equal(result.kind, 'placementChanged');
  });
  await cluster.start(m3!);
  for (const { config } of cluster.members) {
    await until(() => readdirSync(join(config.dataDirectory, 'groups')).join() === 'b');
    const prefixes = readdirSync(join(config.dataDirectory, 'journal')).flatMap(
      (file) => /^000\d-/.exec(file) ?? [],
    );
    assert.equal(new Set(prefixes).size, 1);
  }
  assert.equal(await add('b', 1), 2);
  assert.match((await command('group set a --copies 3')).stderr, /there is no group "a"/);
  assert.match((await command('group set 0 --copies 3')).stderr, /group 0 is on every member/);
  assert.match((await command('member drain m9')).stderr, /no member "m9". The members are m1, m2 and m3/);
});
