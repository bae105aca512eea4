/** Removed members that are still needed: as the last survivor of a recovery, or for a group's quorum. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { submit } from '@synod/coordination/control/ports.ts';
import { persistently, until } from '@synod/network/test/until.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import type { TestMember } from '../member/test-cluster.ts';
import { countingCluster, LIMIT, namesAt, synod } from './counting-cluster.ts';

for (const protocol of PROTOCOLS)
  test(`${protocol}: RC9 the last survivor takes its own removal back`, LIMIT, async (t) => {
    const names = ['m1', 'm3'];
    const { cluster, add, stop, restart, hostOf } = await countingCluster(t, { protocol, size: 3 }, names);
    const [m1, m2, m3] = cluster.members as [TestMember, TestMember, TestMember];
    for (const member of [m1, m3]) await add(member, 1);
    // Without m3 the counter's group cannot let m1 go, so the removal does not end (GR3).
    await stop(m3);
    await persistently(() => m1.client.put('kept', 'value'));
    const id = m1.config.memberId;
    const removal = await submit(hostOf(m1), { module: 'members', kind: 'remove', id });
    assert.equal(removal.kind, 'membersChanged');
    await stop(m2);

    const recovered = await synod([m1], 'recover', '--yes');
    assert.equal(recovered.code, 0, recovered.stderr);
    assert.match(recovered.stdout, /m1 was being removed\. It stays a member/);
    m1.reconnect();
    assert.deepEqual(await persistently(() => namesAt(m1)), ['m1']);
    await restart(m1);
    assert.deepEqual(await namesAt(m1), ['m1']);
    assert.equal((await synod([m1], 'get', 'kept')).stdout, 'kept\nvalue\n');
    assert.equal(await add(m1, 10), 12);
    const health = await synod([m1], 'health');
    assert.equal(health.code, 0, health.stdout);
  });

test('GR3 a member that was removed while it was down gives its group the quorum back', LIMIT, async (t) => {
  const { cluster, add, stop, hostOf, controlOf } = await countingCluster(t, { size: 3 }, ['m1', 'm3']);
  const [m1, m2, m3] = cluster.members as [TestMember, TestMember, TestMember];
  for (const member of [m1, m3]) await add(member, 1);
  await stop(m3);
  await persistently(() => m1.client.put('has', 'a leader'));
  const removal = await submit(hostOf(m1), { module: 'members', kind: 'remove', id: m3.config.memberId });
  assert.equal(removal.kind, 'membersChanged');
  await until(() =>
    [m1, m2].every((member) => {
      const { membership, changingMembership } = controlOf(member).ports.cluster.replica.status();
      return membership.voters.length === 2 && !changingMembership;
    }),
  );
  await cluster.start(m3);
  assert.equal(await add(m1, 10), 12);
});
