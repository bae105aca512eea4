/** `synod recover` on whole clusters. */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { describe, test } from 'node:test';
import { allMembers } from '@synod/consensus';
import { SURVIVOR } from '@synod/coordination/control/recovery/survivor.ts';
import { persistently, until } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { DoorClient } from '../capabilities/files/door-client.ts';
import { SETTINGS, untilOutcome } from '../capabilities/files/served-doors.ts';
import type { TestMember } from '../member/test-cluster.ts';
import { countingCluster, LIMIT, namesAt, synod } from './counting-cluster.ts';

type Five = [TestMember, TestMember, TestMember, TestMember, TestMember];

const s3 = ({ running }: TestMember) => new DoorClient(running!.protocolPorts['s3']![0]!);

/** Waits until one blob has so many copies on members that answer. A write is acknowledged before its third. */
const untilCopies = ({ running }: TestMember, copies: number) =>
  until(async () =>
    (await (await fetch(`http://127.0.0.1:${running!.clientPorts[0]}/metrics`)).text()).includes(
      `synod_files_blobs{copies="${copies}"} 1\n`,
    ),
  );

for (const protocol of PROTOCOLS)
  describe(protocol, () => {
    test(
      'RC2 RC3 RC5 two of five go on with the best of both, grow again, and refuse the lost',
      LIMIT,
      async (t) => {
        const all = ['m1', 'm2', 'm3', 'm4', 'm5', 'm6'];
        const { cluster, flags, add, stop, restart, hostOf } = await countingCluster(
          t,
          { protocol, size: 5, files: SETTINGS },
          all,
        );
        const [m1, m2, m3, m4, m5] = cluster.members as Five;
        for (const member of cluster.members) await untilOutcome(s3(member), 'GET /', '200');
        await s3(m3).ok('PUT /bucket');
        await add(m1, 1);
        // Only m2 gets the first file and the last sum, and only m1 the second file and the last key.
        const [first, second] = [randomBytes(20_000).toString('hex'), randomBytes(20_000).toString('hex')];
        await stop(m1, m5);
        // A third copy that is meant for a stopped member would wait ten minutes for its return.
        for (const member of [m2, m3, m4])
          await until(async () => {
            const { stdout } = await synod([member], 'files', 'health', '-w', 'json');
            return (
              stdout
                .match(/m\d(?=: down)/g)
                ?.sort()
                .join() === 'm1,m5'
            );
          });
        await persistently(() => s3(m2).ok('PUT /bucket/first', {}, first));
        await untilCopies(m2, 3);
        flags.delete('m1');
        await restart(m1);
        assert.equal(await add(m2, 10), 11);
        await stop(m2);
        await untilCopies(m1, 2);
        await persistently(() => s3(m1).ok('PUT /bucket/second', {}, second));
        await untilCopies(m1, 3);
        await persistently(() => m1.client.put('last', 'key'));
        await stop(m3, m4, m1);
        flags.add('m1');
        await Promise.all([cluster.start(m1), cluster.start(m2)]);
        await until(() => hostOf(m2).reaches(m1.config.memberId) && hostOf(m1).reaches(m2.config.memberId));

        const unconfirmed = await synod([m2], 'recover');
        // Group 0 runs without a quorum too, so its copies may have become equal.
        assert.match(unconfirmed.stdout, /^files .* go on from m1$/m);
        assert.match(unconfirmed.stdout, /^counter .* go on from m2$/m);
        assert.match(unconfirmed.stdout, /What may be lost:[\s\S]*removed for good: m\d, m\d, m\d\./);
        assert.match(unconfirmed.stderr, /nothing was changed\. Add --yes/);
        const recovered = await synod([m2], 'recover', '--yes');
        assert.deepEqual([recovered.code, recovered.stderr], [0, '']);
        const again = await synod([m1], 'recover', '--yes');
        assert.deepEqual([again.code, again.stdout.includes('Nothing to recover')], [0, true]);

        for (const member of [m1, m2]) member.reconnect();
        assert.deepEqual(await persistently(() => namesAt(m2)), ['m1', 'm2']);
        assert.equal(await persistently(() => m2.client.get('last')), 'key');
        assert.equal(await add(m1, 1), 12);
        for (const member of [m1, m2])
          assert.deepEqual(
            await persistently(() =>
              Promise.all(['first', 'second'].map((name) => s3(member).text(`/bucket/${name}`))),
            ),
            [first, second],
          );

        for (const lost of [m3, m4])
          assert.match(await (await cluster.start(lost)).removed, /has been removed/);
        await stop(m3, m4);
        const added = await cluster.add(m1);
        await (await cluster.start(added)).ready;
        assert.equal(await add(added, 1), 13);
        await until(() =>
          hostOf(added)
            .groups.list()
            .every(({ status }) => status?.membership.voters.length === 3),
        );
      },
    );

    test(
      'RC1 RC6 a group that no survivor has is given up only on request, while group 0 works',
      LIMIT,
      async (t) => {
        const { cluster, flags, add, stop, restart, hostOf } = await countingCluster(t, { protocol }, [
          'm2',
          'm3',
        ]);
        const [m1, m2, m3] = cluster.members as Five;
        assert.equal(await add(m2, 7), 7);
        await m1.client.put('kept', 'yes');
        const hidden = [m1, m2, m3].map(({ relay }) => Object.assign(relay, { isHidden: true }));
        for (const relay of hidden) relay.disconnect();
        await until(() => ![m2, m3].some(({ config }) => hostOf(m1).reaches(config.memberId)));
        const cutOff = await synod([m1, m2], 'recover', '--yes', '--give-up-groups=counter');
        assert.match(
          cutOff.stderr,
          /nothing was changed\. The member at .* runs, but the survivors do not reach it/,
        );
        for (const relay of hidden) relay.isHidden = false;

        // As an earlier release has let it happen: the list loses the hosts, and the group cannot follow.
        await stop(m3);
        for (const { config } of [m3, m2])
          await persistently(async () => {
            const command = { module: 'members', kind: 'remove', id: config.memberId } as const;
            await new Promise((complete) => hostOf(m1).service.submit(command, { complete }));
            assert.ok(!(await namesAt(m1)).includes(config.name));
          });
        await until(async () => {
          const { groups } = await hostOf(m1).members.ask(m1.config.memberId, SURVIVOR.report, null);
          return groups[0]!.copy.position!.memberships.flatMap(allMembers).length === 1;
        });
        await stop(m2);
        flags.add('m1');
        await restart(m1);
        const refused = await synod([m1], 'recover', '--yes');
        assert.match(refused.stdout, /^0 .* has a quorum$/m);
        assert.match(
          refused.stderr,
          /No survivor has any data of the group counter.*--give-up-groups=counter/,
        );
        assert.match(
          (await synod([m1], 'recover', '--yes', '--give-up-groups=other')).stderr,
          /has no group other/,
        );
        const givenUp = await synod([m1], 'recover', '--yes', '--give-up-groups=counter');
        assert.deepEqual(
          [givenUp.code, givenUp.stdout.includes('- everything in the group counter')],
          [0, true],
        );
        assert.equal(await add(m1, 1), 1);
        m1.reconnect();
        assert.equal(await m1.client.get('kept'), 'yes');
      },
    );
  });
