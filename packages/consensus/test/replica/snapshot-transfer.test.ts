/**
 * Snapshots to a lagging replica, on either protocol: losses, resumption, power cuts at every step, and files left on
 * disk.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PartialImages } from '../../src/core/ports.ts';
import { SNAPSHOT_KEPT_ELECTION_TIMEOUTS } from '../../src/replica/limits.ts';
import { decodeSnapshotMessage, GROWING } from '../../src/replica/snapshot-messages.ts';
import { Cluster, ELECTION_TIMEOUT_TICKS, type Member } from './cluster-harness.ts';
import { assertSameState, kinds, laggingCluster, run, TRIMMING } from './lagging-cluster.ts';
import { ToyMachine } from './toy-machine.ts';

for (const protocol of ['raft', 'paxos'] as const) {
  test(`${protocol}: a partial image is made for each transfer, and refused if it does not fit`, (context) => {
    const plans: Parameters<PartialImages['plan']>[1][] = [];
    let fitsLeft = 0;
    ToyMachine.partialImages = { plan: (_member, done) => plans.push(done), fits: () => fitsLeft-- > 0 };
    context.after(() => {
      ToyMachine.partialImages = undefined;
    });
    const { cluster, leader, laggard } = laggingCluster(protocol);
    let captures = 0;
    const answerPlans = (): void => {
      for (const done of plans.splice(0))
        done(() => {
          captures++;
          return leader.machine.capture();
        });
      cluster.tick(60);
    };
    cluster.start(laggard);
    cluster.tick(20);
    assert(!kinds(leader).includes('snapshotWritten'));
    answerPlans();
    assert.deepEqual([captures, laggard.machine.restores], [1, 0]);
    fitsLeft = 1;
    answerPlans();
    assert.equal(laggard.machine.restores, 0, 'it has ceased to fit while it was verified');
    fitsLeft = Number.POSITIVE_INFINITY;
    answerPlans();
    assert.equal(laggard.machine.restores, 1);
    assert(captures > 1);
    assertSameState(laggard, leader);
  });

  test(`${protocol}: a replica that lags behind the trim gets a snapshot and continues from there`, () => {
    const { cluster, leader, laggard } = laggingCluster(protocol);
    cluster.start(laggard);
    cluster.tick(10);
    assert.equal(laggard.machine.restores, 1);
    assertSameState(laggard, leader);
    const received = laggard.events.find((event) => event.kind === 'snapshotReceived');
    assert(received?.ok === true && received.syncMs !== undefined);
    assert(kinds(leader).includes('snapshotSent'));
    run(cluster, 101, 110);
    assertSameState(laggard, leader);
    assert.equal(laggard.machine.gaps, 0);
  });

  test(`${protocol}: a machine that cannot make an image ends its replica, and throws at nobody`, () => {
    const { cluster, leader, laggard } = laggingCluster(protocol);
    leader.machine.capture = () => assert.fail('not JSON');
    cluster.start(laggard);
    cluster.tick(10);
    const fatal = leader.events.find((event) => event.kind === 'fatal');
    assert.equal(fatal?.reason, 'the state could not be copied for another member: not JSON');
  });

  test(`${protocol}: a transfer that loses messages resumes where it stopped`, () => {
    const padding = 'x'.repeat(9_000);
    const { cluster, leader, laggard } = laggingCluster(protocol, padding);
    const offsets: number[] = [];
    let chunks = 0;
    cluster.loses = (_from, to, lane, bytes) => {
      if (lane !== 'snapshot' || to !== laggard) return false;
      const message = decodeSnapshotMessage(bytes);
      if (message.kind !== 'chunk') return false;
      chunks++;
      if (cluster.random() < 0.3) return true;
      offsets.push(message.offset);
      return false;
    };
    cluster.start(laggard);
    cluster.tick(150);
    assertSameState(laggard, leader);
    assert(chunks > 6, `the state takes several chunks: ${chunks}`);
    assert.equal(offsets.filter((offset) => offset === 0).length, 1, 'the first chunk was sent once');
  });

  for (const lost of ['no', 'the early', 'the second'] as const)
    test(`${protocol}: a large file is sent while it is made, and arrives if ${lost} offer is lost`, () => {
      const { cluster, leader, laggard } = laggingCluster(protocol, 'x'.repeat(30_000));
      const sizes: number[] = [];
      let earlyChunks = 0;
      let isSizeEarly = false;
      cluster.loses = (_from, _to, lane, bytes) => {
        const message = lane === 'snapshot' ? decodeSnapshotMessage(bytes) : undefined;
        if (message?.kind === 'chunk' && sizes.length === 1) earlyChunks++;
        if (message?.kind === 'offer' && message.sizeBytes !== GROWING)
          isSizeEarly ||= leader.disk.list('snapshot').some((name) => name.endsWith('.part'));
        return (
          message?.kind === 'offer' &&
          sizes.push(message.sizeBytes) === ['no', 'the early', 'the second'].indexOf(lost)
        );
      };
      cluster.start(laggard);
      cluster.tick(40);
      assertSameState(laggard, leader);
      assert(isSizeEarly, 'the receiver need not wait while the sender verifies');
      assert.deepEqual([sizes.lastIndexOf(GROWING), earlyChunks > 0], [0, lost !== 'the early']);
      assert.equal(kinds(leader).filter((kind) => kind === 'snapshotSent').length, 1);
    });

  test(`${protocol}: the offer of a file that is still being made is repeated until it is taken`, () => {
    const { cluster, leader, laggard } = laggingCluster(protocol, 'x'.repeat(30_000));
    const capture = leader.machine.capture.bind(leader.machine);
    leader.machine.capture = () =>
      Object.assign(capture(), { waits: () => leader.disk.usedBytes > usedBytes + 1e6 });
    const { usedBytes } = leader.disk;
    const sizes: number[] = [];
    cluster.loses = (_from, _to, lane, bytes) => {
      const message = lane === 'snapshot' ? decodeSnapshotMessage(bytes) : undefined;
      return message?.kind === 'offer' && sizes.push(message.sizeBytes) === 1;
    };
    cluster.start(laggard);
    cluster.tick(5 * ELECTION_TIMEOUT_TICKS);
    assert.deepEqual(sizes, [GROWING, GROWING]);
    assert.equal(laggard.disk.list('snapshot').length, 1);
  });

  test(`${protocol}: the log is kept for a receiver that restarts after its snapshot, but not for ever`, () => {
    const cluster = new Cluster({ protocol, trimming: { ...TRIMMING, laggardLogBytesMax: 1e9 } });
    const leader = cluster.elect();
    const laggard = cluster.followers()[0]!;
    const trimsWhileDown = (ticks: number): boolean => {
      const { trimmedIndex } = leader.replica!.status();
      cluster.tick(ticks);
      run(cluster, 1, 50);
      return leader.replica!.status().trimmedIndex > trimmedIndex;
    };
    cluster.crash(laggard);
    assert(trimsWhileDown(3 * ELECTION_TIMEOUT_TICKS));
    cluster.start(laggard);
    cluster.tick(40);
    assertSameState(laggard, leader);
    cluster.crash(laggard);
    assert(!trimsWhileDown(3 * ELECTION_TIMEOUT_TICKS));
    assert(trimsWhileDown(SNAPSHOT_KEPT_ELECTION_TIMEOUTS * ELECTION_TIMEOUT_TICKS));
  });

  test(`${protocol}: a member of 0.10 gets a large file, and no message that it cannot read`, () => {
    const { cluster, leader, laggard } = laggingCluster(protocol, 'x'.repeat(30_000));
    const codes = new Set<number>();
    cluster.loses = (_from, to, lane, bytes) => {
      if (lane !== 'snapshot' || to !== laggard) return false;
      codes.add(bytes[1]!);
      // That release knows the codes 1 to 4, and drops a chunk that belongs to no transfer.
      return bytes[1]! > 4 || decodeSnapshotMessage(bytes).kind === 'probe';
    };
    cluster.start(laggard);
    cluster.tick(40);
    assertSameState(laggard, leader);
    assert.deepEqual([...codes].sort(), [1, 2]);
  });

  test(`${protocol}: the log after a snapshot is kept while the snapshot is made`, () => {
    const { cluster, leader, laggard } = laggingCluster(protocol);
    const capture = leader.machine.capture.bind(leader.machine);
    const wakers: (() => void)[] = [];
    let isSlow = true;
    leader.machine.capture = () =>
      Object.assign(capture(), { waits: (wake: () => void) => isSlow && wakers.push(wake) > 0 });
    cluster.start(laggard);
    cluster.tick(10);
    run(cluster, 101, 200);
    isSlow = false;
    wakers.at(-1)!();
    cluster.tick(20);
    assertSameState(laggard, leader);
    assert.equal(kinds(leader).filter((kind) => kind === 'snapshotWritten').length, 1);
  });

  test(`${protocol}: no other member makes a snapshot while a long transfer advances`, () => {
    const { cluster, leader, laggard } = laggingCluster(protocol, 'x'.repeat(60_000));
    const capture = leader.machine.capture.bind(leader.machine);
    let [allowedBytes, wake] = [0, () => {}];
    leader.machine.capture = () => {
      const image = capture();
      return {
        ...image,
        next() {
          const piece = image.next();
          allowedBytes -= piece?.length ?? 0;
          return piece;
        },
        waits(then) {
          wake = then;
          return allowedBytes <= 0;
        },
      };
    };
    cluster.start(laggard);
    for (let tick = 0; tick < 200; tick++) {
      allowedBytes += 40_000;
      wake();
      cluster.tick(1);
    }
    assertSameState(laggard, leader);
    assert.equal(cluster.members.filter((member) => kinds(member).includes('snapshotWritten')).length, 1);
  });

  for (const harm of ['flipped', 'cut', 'deleted'] as const)
    test(`${protocol}: a file that is ${harm} at its sender is made again`, () => {
      const { cluster, leader, laggard } = laggingCluster(protocol);
      cluster.loses = (_from, _to, lane) => lane === 'snapshot';
      cluster.start(laggard);
      cluster.tick(10);
      const path = `snapshot/${leader.disk.list('snapshot')[0]}`;
      if (harm === 'flipped') leader.disk.write(path, 200, [Uint8Array.of(0xff)], assert.ifError);
      else if (harm === 'cut') leader.disk.truncate(path, 200, assert.ifError);
      else leader.disk.remove(path, assert.ifError);
      cluster.settle();
      cluster.loses = () => false;
      cluster.tick(100);
      assertSameState(laggard, leader);
      assert.equal(kinds(leader).filter((kind) => kind === 'snapshotWritten').length, 2);
    });

  test(`${protocol}: one file serves several receivers`, () => {
    const cluster = new Cluster({ protocol, members: 5, trimming: TRIMMING });
    const leader = cluster.elect();
    const laggards = cluster.members.filter((member) => member !== leader).slice(0, 2);
    for (const laggard of laggards) cluster.crash(laggard);
    run(cluster, 1, 100);
    for (const laggard of laggards) cluster.start(laggard);
    cluster.tick(15);
    for (const laggard of laggards) assertSameState(laggard, leader);
    assert.equal(leader.events.filter(({ kind }) => kind === 'snapshotWritten').length, 1);
  });

  test(`pitfall 27 ${protocol}: after a power cut at any step of a transfer and its restore the member recovers`, () => {
    const { cluster, leader, laggard } = laggingCluster(protocol);
    for (let steps = 1; steps <= 120; steps += 1) {
      cluster.start(laggard);
      cluster.tick(1);
      for (const member of cluster.members) member.replica?.tick();
      cluster.settleSome(steps);
      cluster.crash(laggard, () => cluster.random() < 0.5);
      cluster.settle();
    }
    cluster.start(laggard);
    cluster.tick(30);
    assertSameState(laggard, leader);
    assert.equal(laggard.machine.gaps, 0);
  });

  test(`${protocol}: snapshots in quick succession are restored one after the other, and nothing is applied twice`, () => {
    const { cluster, leader, laggard } = laggingCluster(protocol);
    for (let round = 0; round < 5; round++) {
      cluster.start(laggard);
      cluster.tick(4);
      cluster.crash(laggard);
      run(cluster, 1000 + round * 100, 1060 + round * 100);
    }
    cluster.start(laggard);
    cluster.tick(20);
    assertSameState(laggard, leader);
  });

  test(`${protocol}: snapshot files are removed when no longer needed`, () => {
    const { cluster, leader, laggard } = laggingCluster(protocol);
    cluster.start(laggard);
    cluster.tick(10);
    run(cluster, 101, 200);
    cluster.tick(10);
    assert.deepEqual(laggard.disk.list('snapshot'), []);
    assert.deepEqual(leader.disk.list('snapshot'), []);
  });

  test(`${protocol}: a sender removes its file also if no write follows`, () => {
    const { cluster, leader, laggard } = laggingCluster(protocol);
    cluster.start(laggard);
    leader.machine.persist(assert.ifError);
    cluster.tick(100);
    assert.equal(leader.disk.list('snapshot').length, 1);
    cluster.tick(300);
    assert.deepEqual(leader.disk.list('snapshot'), []);
  });

  test(`R9 ${protocol}: on every replica trim ≤ durable state ≤ applied ≤ commit ≤ last, and all of them only rise`, () => {
    const cluster = new Cluster({ protocol, trimming: TRIMMING });
    const leader = cluster.elect();
    const before = new Map<Member, readonly number[]>();
    for (let i = 0; i < 120; i++) {
      cluster.propose(leader, `${i}`);
      cluster.tick();
      for (const member of cluster.members) {
        const { trimmedIndex, appliedIndex, commitIndex, lastIndex } = member.replica!.status();
        const chain = [trimmedIndex, member.machine.durableIndex, appliedIndex, commitIndex, lastIndex];
        assert.deepEqual(
          chain,
          chain.toSorted((a, b) => a - b),
        );
        const earlier = before.get(member) ?? [0, 0, 0, 0, 0];
        for (const [at, value] of chain.entries()) assert(value >= earlier[at]!);
        before.set(member, chain);
      }
    }
    assert(leader.replica!.status().trimmedIndex > 80);
  });
}
