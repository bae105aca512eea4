/** Whose orders a survivor takes, and whom it ignores afterwards. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemberRecovery } from '@synod/coordination/control/recovery/member-recovery.ts';
import { SURVIVOR } from '@synod/coordination/control/recovery/survivor.ts';
import { countingCluster, LIMIT } from './counting-cluster.ts';

test(
  'RC1 RC5 a member takes no order from a run that was overtaken, or for a group that has a quorum',
  LIMIT,
  async (t) => {
    const { cluster, hostOf } = await countingCluster(t, { size: 1 }, []);
    const {
      members,
      service: { memberId },
    } = hostOf(cluster.members[0]!);
    const fence = (run: number) => members.ask(memberId, SURVIVOR.fence, { run, lost: [] });
    const force = async (run: number) => {
      const orders = [{ group: { name: '', number: 0, founders: [] }, epoch: 0, after: 0, contributors: [] }];
      await members.ask(memberId, SURVIVOR.prepare, { run, survivors: [memberId], orders });
      await members.ask(memberId, SURVIVOR.force, { run });
    };
    await fence(1);
    await assert.rejects(fence(1), /another recovery has begun/);
    await fence(2);
    await assert.rejects(force(1), /another recovery has begun/);
    await assert.rejects(force(2), /group 0 has a leader again/);
  },
);

test('RC4 a survivor with a leader ignores members that are not in its list', () => {
  const machine = { directory: { standing: (id: string) => (id === 'listed' ? 'member' : undefined) } };
  const recovery = new MemberRecovery({
    store: { read() {}, write() {} },
    protocol: 'raft',
    machine,
  } as never);
  const cluster = { knownLeader: 'leader' as string | undefined };
  recovery.serve({ ports: { cluster, members: { serve() {} } } } as never);
  const ignored = () => ['lost', 'unknown', 'listed', 'leader'].filter((peer) => recovery.ignores(peer, 0));
  assert.deepEqual(ignored(), []);
  recovery.record.update({ lost: ['lost'] });
  assert.deepEqual(ignored(), ['lost', 'unknown']);
  // It may have been down while members were added.
  cluster.knownLeader = undefined;
  assert.deepEqual(ignored(), ['lost']);
});
