/** Snapshots of a machine with streams, on either protocol: no file at either end, losses, restarts and power cuts. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { DiskRoom } from '../../src/replica/disk-room.ts';
import {
  SNAPSHOT_GIVE_UP_ELECTION_TIMEOUTS,
  SNAPSHOT_KEPT_ELECTION_TIMEOUTS,
  SNAPSHOT_MESSAGE_BYTES,
  SNAPSHOT_WINDOW_BYTES,
  STREAM_HELD_BYTES_MAX,
} from '../../src/replica/limits.ts';
import { decodeSnapshotMessage } from '../../src/replica/snapshot-messages.ts';
import { type Cluster, ELECTION_TIMEOUT_TICKS } from './cluster-harness.ts';
import { assertSameState, kinds, laggingCluster, run } from './lagging-cluster.ts';
import { ToyMachine } from './toy-machine.ts';

function withStreams(title: string, body: (t: TestContext) => void): void {
  test(title, (t) => {
    ToyMachine.hasStreams = true;
    t.after(() => {
      ToyMachine.hasStreams = false;
    });
    body(t);
  });
}

/** The state then has 5 MB, which is more than a window. */
const LARGE = 'x'.repeat(55_000);

/** @returns the offsets of all chunks that are sent from now on */
function loseChunks(cluster: Cluster, isLost: (offset: number) => boolean): number[] {
  const offsets: number[] = [];
  cluster.loses = (_from, _to, lane, bytes) => {
    const message = lane === 'snapshot' ? decodeSnapshotMessage(bytes) : undefined;
    return message?.kind === 'chunk' && offsets.push(message.offset) > 0 && isLost(message.offset);
  };
  return offsets;
}

test('neither end of a stream takes a disk to its floor', () => {
  const MIB = 2 ** 20;
  const roomWith = (freeMiB: number) =>
    new DiskRoom(
      { disk: { freeBytes: () => freeMiB * MIB }, machine: {}, floorBytes: () => 100 * MIB },
      { growthBytes: 2 * MIB },
    );
  const isRefused = (free: number, size: number) => [
    roomWith(free).refusalOfGrowth(size * MIB) !== undefined,
    roomWith(free).refusalOfArrival(size * MIB) !== undefined,
  ];
  assert.deepEqual(isRefused(150, 500), [false, false]);
  assert.deepEqual(isRefused(149, 500), [true, false]);
  assert.deepEqual(isRefused(103, 500), [true, true]);
  assert.deepEqual(isRefused(20, 4), [false, false], 'a small snapshot passes below the floor');
});

for (const protocol of ['raft', 'paxos'] as const) {
  withStreams(`${protocol}: neither end writes a file, and nothing is left afterwards`, (t) => {
    const { cluster, leader, laggard } = laggingCluster(protocol, LARGE);
    const creations = [leader, laggard].map(({ disk }) => t.mock.method(disk, 'create'));
    cluster.start(laggard);
    cluster.tick(10);
    assertSameState(laggard, leader);
    const paths = creations.flatMap(({ mock }) => mock.calls.map((call) => call.arguments[0]));
    assert(!paths.some((path) => path.startsWith('snapshot')), `${paths}`);
    const { restores, kept, arrivals } = laggard.machine;
    assert.deepEqual([restores, kept.size, arrivals, leader.machine.openImages], [1, 0, 0, 0]);
  });

  withStreams(`${protocol}: a stream that loses messages of every kind goes on where it stopped`, () => {
    const { cluster, leader, laggard } = laggingCluster(protocol, 'x'.repeat(500));
    cluster.loses = (_from, _to, lane) => lane === 'snapshot' && cluster.random() < 0.15;
    cluster.start(laggard);
    cluster.tick(300);
    assertSameState(laggard, leader);
    assert.equal(kinds(leader).filter((kind) => kind === 'snapshotSent').length, 1);
  });

  withStreams(
    `${protocol}: the sender reads one window ahead, and closes its image when the receiver is gone`,
    () => {
      const { cluster, leader, laggard } = laggingCluster(protocol, LARGE);
      const offsets = loseChunks(cluster, () => true);
      cluster.start(laggard);
      cluster.tick(8);
      assert.equal(leader.machine.openImages, 1);
      assert(Math.abs(Math.max(...offsets) - SNAPSHOT_WINDOW_BYTES) <= SNAPSHOT_MESSAGE_BYTES);
      cluster.crash(laggard);
      cluster.tick((SNAPSHOT_GIVE_UP_ELECTION_TIMEOUTS + 2) * ELECTION_TIMEOUT_TICKS);
      assert.equal(leader.machine.openImages, 0);
    },
  );

  withStreams(`${protocol}: a receiver that restarts amid a stream gets another`, () => {
    const { cluster, leader, laggard } = laggingCluster(protocol, LARGE);
    loseChunks(cluster, (offset) => offset > 100_000);
    cluster.start(laggard);
    cluster.tick(8);
    cluster.crash(laggard);
    cluster.loses = () => false;
    cluster.start(laggard);
    cluster.tick(3 * ELECTION_TIMEOUT_TICKS);
    assertSameState(laggard, leader);
    assert.equal(leader.machine.openImages, 0);
  });

  withStreams(`${protocol}: a receiver drops a stream whose sender is gone`, () => {
    const { cluster, laggard } = laggingCluster(protocol, LARGE);
    loseChunks(cluster, (offset) => offset > 100_000);
    cluster.start(laggard);
    cluster.tick(8);
    assert.equal(laggard.machine.arrivals, 1);
    for (const member of cluster.members) if (member !== laggard) cluster.crash(member);
    cluster.tick((SNAPSHOT_KEPT_ELECTION_TIMEOUTS + 1) * ELECTION_TIMEOUT_TICKS);
    assert.deepEqual(
      [laggard.machine.arrivals, laggard.replica!.activity.receivingSnapshotFrom],
      [0, undefined],
    );
  });

  withStreams(`${protocol}: a stream that makes the sender's store grow gives way to a file`, () => {
    const { cluster, leader, laggard } = laggingCluster(protocol, LARGE);
    loseChunks(cluster, () => true);
    cluster.start(laggard);
    cluster.tick(8);
    leader.machine.heldBytes = STREAM_HELD_BYTES_MAX + 1;
    cluster.tick(1);
    cluster.loses = () => false;
    cluster.tick(40);
    assertSameState(laggard, leader);
    assert(kinds(leader).includes('snapshotWritten'));
    assert.deepEqual([leader.machine.openImages, laggard.machine.arrivals], [0, 0]);
  });

  withStreams(`${protocol}: near the floor, a stream that has grown the store is not tried again`, (t) => {
    const { cluster, leader, laggard } = laggingCluster(protocol, LARGE);
    t.mock.method(leader.disk, 'freeBytes', () => 2 ** 30);
    const captures = t.mock.method(leader.machine, 'capture');
    loseChunks(cluster, () => true);
    cluster.start(laggard);
    cluster.tick(8);
    [cluster.floorBytes, leader.machine.heldBytes] = [0.9 * 2 ** 30, SNAPSHOT_WINDOW_BYTES + 1];
    cluster.tick(1);
    [cluster.loses, leader.machine.heldBytes] = [() => false, 0];
    cluster.tick(80);
    assert.equal(captures.mock.callCount(), 1);
    cluster.floorBytes = 0;
    cluster.tick(200);
    assertSameState(laggard, leader);
  });

  withStreams(`${protocol}: near the floor, no log is kept for a receiver`, (t) => {
    const { cluster, leader, laggard } = laggingCluster(protocol);
    cluster.start(laggard);
    cluster.tick(10);
    cluster.crash(laggard);
    t.mock.method(leader.disk, 'freeBytes', () => 2 ** 30);
    cluster.floorBytes = 0.9 * 2 ** 30;
    run(cluster, 1, 50);
    assert(leader.replica!.status().trimmedIndex > laggard.machine.appliedIndex);
  });

  withStreams(
    `${protocol}: the log is kept for a receiver that restarts after its stream, but not for ever`,
    () => {
      const { cluster, leader, laggard } = laggingCluster(protocol);
      cluster.start(laggard);
      cluster.tick(10);
      cluster.crash(laggard);
      const trimsWhileDown = (): boolean => {
        run(cluster, 1, 50);
        return leader.replica!.status().trimmedIndex > laggard.machine.appliedIndex;
      };
      assert(!trimsWhileDown());
      cluster.tick(SNAPSHOT_KEPT_ELECTION_TIMEOUTS * ELECTION_TIMEOUT_TICKS);
      assert(trimsWhileDown());
    },
  );

  withStreams(`${protocol}: a member that lost its state gets a stream`, () => {
    const { cluster, leader, laggard } = laggingCluster(protocol);
    cluster.start(laggard);
    cluster.tick(10);
    cluster.loseState(laggard);
    cluster.start(laggard);
    cluster.tick(30);
    assertSameState(laggard, leader);
    assert(kinds(laggard).includes('stateRegained') && !kinds(leader).includes('snapshotWritten'));
  });

  withStreams(
    `pitfall 27 ${protocol}: after a power cut at any step of a stream and its restore the member recovers`,
    () => {
      let restoredAtStart = 0;
      for (let steps = 1; steps <= 60; steps++) {
        const { cluster, leader, laggard } = laggingCluster(protocol, 'x'.repeat(100));
        const offsets = loseChunks(cluster, () => false);
        cluster.start(laggard);
        while (offsets.length === 0) {
          for (const member of cluster.members) member.replica!.tick();
          for (let job = 0; job < 100 && offsets.length === 0; job++) cluster.settleSome(1);
        }
        cluster.settleSome(steps);
        cluster.crash(laggard, () => cluster.random() < 0.5);
        cluster.settle();
        cluster.start(laggard);
        restoredAtStart += laggard.machine.restores;
        cluster.tick(40);
        assertSameState(laggard, leader);
        assert.deepEqual([laggard.machine.gaps, laggard.machine.kept.size], [0, 0]);
      }
      assert(restoredAtStart > 0);
    },
  );
}
