/** What a starting member concludes from the reports of its peers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logIndex, memberId, type ReplicaStatus } from '@synod/consensus';
import { OldCopyCheck } from '../../src/member/old-copy-check.ts';

const PEER = memberId('0000000000000001');

function member({ index = 10, life = 6, clusterVersion = 3, hasKnownLeader = false }) {
  const sent: Uint8Array[] = [];
  const found: string[] = [];
  const check = new OldCopyCheck({
    machine: { appliedIndex: logIndex(index), clusterVersion, latestIncarnation: () => 5 },
    replica: { status: () => ({ lastIndex: index, life }) as ReplicaStatus },
    hasKnownLeader: () => hasKnownLeader,
    connectedPeers: () => [PEER],
    send: (_to, bytes) => sent.push(bytes),
    found: (evidence) => found.push(evidence),
  });
  return { check, sent, found };
}

test('RP1 a member listens to a peer only if it has everything that the peer remembers of it', () => {
  const peer = member({});
  const listens = (facts: Parameters<typeof member>[0]): boolean => {
    const { check, sent, found } = member(facts);
    assert.equal(check.mayListenTo(PEER), false);
    check.tick();
    peer.check.receive(PEER, sent.pop()!);
    check.receive(PEER, peer.sent.pop()!);
    assert.equal(found.length, check.mayListenTo(PEER) ? 0 : 1);
    return check.mayListenTo(PEER);
  };
  assert.equal(listens({ index: 10 }), true);
  assert.equal(listens({ index: 9 }), false);
  assert.equal(listens({ life: 5 }), false);
  assert.equal(listens({ life: 5, hasKnownLeader: true }), true);
});

test('while older releases may run, a member sends no report and waits for none', () => {
  const { check, sent } = member({ clusterVersion: 2 });
  check.connected(PEER);
  check.tick();
  assert.deepEqual([sent, check.mayListenTo(PEER)], [[], true]);
});
