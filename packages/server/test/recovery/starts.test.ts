/** What a start does for a recovery: `--force-new-cluster`, orders that a crash has left, and `--update-peer-urls`. */

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { RecoveryRecord } from '@synod/coordination/control/recovery/recovery-record.ts';
import { Relay } from '@synod/network/test/relay.ts';
import { persistently, until } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { recoveryFile } from '../../src/services/control/recovery-file.ts';
import type { TestMember } from '../member/test-cluster.ts';
import { countingCluster, LIMIT, listed, namesAt, synod } from './counting-cluster.ts';

type Three = [TestMember, TestMember, TestMember];

for (const protocol of PROTOCOLS)
  describe(protocol, { concurrency: true }, () => {
    test(
      'RC6 a forced start refuses to begin a group empty, and forces one whose flag is off',
      LIMIT,
      async (t) => {
        const { cluster, flags, add, stop, restart, startWith } = await countingCluster(t, { protocol }, [
          'm2',
          'm3',
        ]);
        const [m1, m2, m3] = cluster.members as Three;
        assert.equal(await add(m2, 7), 7);
        await m1.client.put('after', 'the group');
        await stop(m1, m2, m3);
        await assert.rejects(
          startWith(m1, { forceNewCluster: true }),
          /No survivor has any data of the group counter.*--give-up-groups=counter/,
        );
        assert.ok(!existsSync(join(m1.config.dataDirectory, 'recovery.json')));
        flags.add('m1');
        await (await startWith(m1, { forceNewCluster: true, givenUpGroups: ['counter'] })).ready;
        assert.equal(await add(m1, 1), 1);
        await stop(m1);

        flags.delete('m2');
        await (await startWith(m2, { forceNewCluster: true })).ready;
        assert.ok(m2.lines.all.some((line) => line.includes('is lost with the other members')));
        flags.add('m2');
        await restart(m2);
        assert.equal(await add(m2, 1), 8);
      },
    );

    test(
      'RC3 RC5 a recovery that has stopped after any step goes on, and the lost change nothing meanwhile',
      LIMIT,
      async (t) => {
        const { cluster, add, stop } = await countingCluster(t, { protocol }, ['m1', 'm2', 'm3']);
        const [m1, m2, m3] = cluster.members as Three;
        assert.equal(await add(m1, 7), 7);
        await stop(m1);
        await persistently(() => m2.client.put('lost', 'yes'));
        await stop(m2, m3);
        const file = () => new RecoveryRecord(recoveryFile(m1.config.dataDirectory));
        file().update({ lost: [m2, m3].map(({ config }) => config.memberId) });
        await cluster.start(m1);
        assert.match(await (await cluster.start(m2)).removed, /has been removed/);
        await stop(m1, m2);
        // Only group 0 is forced, and twice.
        const order = { group: { name: '', number: 0, founders: [] }, epoch: 0, entries: [] };
        file().update({ orders: [order, order], survivors: [m1.config.memberId] });
        await (await cluster.start(m1)).ready;
        assert.deepEqual([await namesAt(m1), await m1.client.get('lost')], [['m1'], undefined]);
        const { code, stdout } = await synod([m1], 'recover', '--yes');
        assert.match(stdout, /^0 .* has a quorum\ncounter .* go on from m1$/m);
        assert.deepEqual([code, await add(m1, 1)], [0, 8]);
      },
    );

    test(
      'all members move to other peer addresses while they are stopped, and two of them swap',
      LIMIT,
      async (t) => {
        const { cluster, add, stop, startWith } = await countingCluster(t, { protocol }, ['m1', 'm2', 'm3']);
        const members = cluster.members as Three;
        assert.equal(await add(members[0], 7), 7);
        await stop(...members);
        const relays = [members[1].relay, members[0].relay, await new Relay().listen()];
        members[2].relay.close();
        const founders = members.map(({ config }, at) => ({
          id: `${at}`.repeat(16),
          name: config.name,
          peerUrls: [relays[at]!.url],
        }));
        for (const [at, member] of members.entries()) {
          Object.assign(member, { relay: relays[at] });
          Object.assign(member.config, {
            founders,
            memberId: founders[at]!.id,
            advertisePeerUrls: founders[at]!.peerUrls,
          });
        }
        const started = await Promise.all(
          members.map((member) => startWith(member, { updatesPeerUrls: true })),
        );
        await Promise.all(started.map(({ ready }) => ready));
        const urls = relays.map(({ url }) => url).join();
        for (const member of members)
          await until(
            async () =>
              (await persistently(() => listed(member))).map(({ peerURLs }) => peerURLs).join() === urls,
          );
        await stop(...members);
        await cluster.startAll();
        assert.equal(await add(members[2], 1), 8);
      },
    );
  });
