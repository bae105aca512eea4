/** A snapshot that cannot be made or kept, on either protocol. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ProtocolName } from '../../src/core/core.ts';
import type { DiskCallback } from '../../src/core/ports.ts';
import { DiskFailure } from '../../src/journal/journal-error.ts';
import { SNAPSHOT_PAUSE_ELECTION_TIMEOUTS_MAX } from '../../src/replica/limits.ts';
import type { TrimmingOptions } from '../../src/replica/trimming.ts';
import { Cluster, ELECTION_TIMEOUT_TICKS, type Member } from './cluster-harness.ts';

const KIB = 1024;
const PAUSE_TICKS_MAX = SNAPSHOT_PAUSE_ELECTION_TIMEOUTS_MAX * ELECTION_TIMEOUT_TICKS;

/** A state of 1 MB, segments of 64 KiB, and a member that is down and needs a snapshot. */
class Lagging extends Cluster {
  readonly laggard: Member;
  readonly senders: Member[];

  constructor(protocol: ProtocolName, trimming: Partial<TrimmingOptions> = {}) {
    super({ protocol, trimming: { snapshotCount: 20, catchUpEntries: 5, ...trimming } });
    this.laggard = this.followers()[0]!;
    this.senders = this.members.filter((member) => member !== this.laggard);
    this.crash(this.laggard);
    this.tick(3 * ELECTION_TIMEOUT_TICKS);
    this.commit(100, 10 * KIB);
    this.commit(100, 1);
  }

  commit(count: number, bytes: number): void {
    for (let i = 0; i < count; i++) {
      const outcome = this.propose(this.elect(), 'x'.repeat(bytes));
      this.tick();
      assert(outcome.position !== undefined, 'the command is committed');
    }
  }

  leaveRoom(bytes: number): void {
    for (const { disk } of this.senders) disk.capacityBytes = disk.usedBytes + bytes;
  }

  reasons(kind: 'fatal' | 'snapshotFailed', members = this.senders): string[] {
    return members.flatMap(({ events }) =>
      events.flatMap((event) => (event.kind === kind ? event.reason : [])),
    );
  }

  assertSendersGoOn(cause: RegExp): void {
    assert.deepEqual(this.reasons('fatal'), []);
    assert.match(this.reasons('snapshotFailed')[0] ?? '', cause);
    for (const { disk, events } of this.senders) {
      assert.deepEqual(disk.list('snapshot'), []);
      assert(!events.some((event) => event.kind === 'snapshotSent' && event.ok));
    }
    this.commit(1, 1);
  }

  assertCatchesUp(): void {
    this.tick(PAUSE_TICKS_MAX + 10 * ELECTION_TIMEOUT_TICKS);
    assert.equal(this.laggard.machine.bodies.length, this.elect().machine.bodies.length);
  }
}

for (const protocol of ['raft', 'paxos'] as const) {
  test(`D14 ${protocol}: a file without room fails its transfer, and never takes the journal's room`, () => {
    const cluster = new Lagging(protocol);
    cluster.leaveRoom(600 * KIB);
    let leastFreeBytes = Number.POSITIVE_INFINITY;
    for (const { disk } of cluster.senders) {
      const write = disk.write.bind(disk);
      disk.write = (path, offset, chunks, done) =>
        write(path, offset, chunks, (error) => {
          leastFreeBytes = Math.min(leastFreeBytes, disk.freeBytes());
          done(error);
        });
    }
    cluster.start(cluster.laggard);
    cluster.tick(50);
    assert(leastFreeBytes >= 128 * KIB, `${leastFreeBytes} bytes were left`);
    cluster.assertSendersGoOn(/too little room.*Free space/);
    cluster.leaveRoom(Number.POSITIVE_INFINITY);
    cluster.assertCatchesUp();
  });

  for (const fileIs of ['being sent', 'left over'])
    test(`D14 ${protocol}: a file that is ${fileIs} has the room of a second state only until a persist`, (context) => {
      const cluster = new Lagging(protocol, { laggardLogBytesMax: 1e9 });
      const leader = cluster.elect();
      const { machine, disk } = leader;
      cluster.commit(3, 1);
      cluster.leaveRoom(1600 * KIB);
      Object.assign(machine, { persistBytes: 1000 * KIB });
      cluster.loses = (_from, _to, lane) => lane === 'snapshot' && fileIs === 'being sent';
      cluster.start(cluster.laggard);
      cluster.tick(fileIs === 'being sent' ? 20 : 50 * ELECTION_TIMEOUT_TICKS);
      assert.deepEqual([disk.list('snapshot').length, cluster.reasons('snapshotFailed')], [1, []]);

      const persist = machine.persist.bind(machine);
      const freeBytes: number[] = [];
      context.mock.method(machine, 'persist', (done: () => void) => {
        freeBytes.push(disk.freeBytes());
        Object.assign(machine, { persistBytes: 0 });
        persist(done);
      });
      const { trimmedIndex } = leader.replica!.status();
      cluster.commit(25, 1);
      assert(leader.replica!.status().trimmedIndex > trimmedIndex, 'the log is trimmed');
      assert(freeBytes.length > 0 && Math.min(...freeBytes) > 1000 * KIB, `free: ${freeBytes}`);
      cluster.loses = () => false;
      cluster.assertCatchesUp();
    });

  test(`D14 ${protocol}: a finished file and the log kept for a laggard give way to the journal`, () => {
    const cluster = new Lagging(protocol, { laggardLogBytesMax: 1e9 });
    cluster.leaveRoom(1400 * KIB);
    cluster.loses = (_from, _to, lane) => lane === 'snapshot';
    cluster.start(cluster.laggard);
    cluster.tick(20);
    assert(cluster.senders.some(({ disk }) => disk.list('snapshot').length === 1));
    cluster.commit(60, 10 * KIB);
    cluster.assertSendersGoOn(/too little room/);
    cluster.commit(200, 10 * KIB);
  });

  for (const operation of ['create', 'write', 'sync', 'rename', 'read', 'readLater'] as const)
    test(`D14 ${protocol}: a failed ${operation} of the file fails only its transfer`, (context) => {
      const cluster = new Lagging(protocol);
      const method = operation === 'readLater' ? 'read' : operation;
      for (const { disk } of cluster.senders) {
        const real = disk[method].bind(disk) as (...rest: unknown[]) => unknown;
        context.mock.method(disk, method, (path: string, ...rest: unknown[]) => {
          if (!path.endsWith(operation === 'readLater' ? '.snap' : '.own.part')) return real(path, ...rest);
          const error = { kind: 'failed', path, detail: 'EIO' } as const;
          if (method === 'read') throw new DiskFailure(error);
          return disk.remove('nothing', () => (rest.at(-1) as DiskCallback)(error));
        });
      }
      // Without an answer to its probe, the sender reads the file only when it is finished.
      cluster.loses = (from, _to, lane) =>
        lane === 'snapshot' && from.disk.list('snapshot').some((name) => name.endsWith('.own.part'));
      cluster.start(cluster.laggard);
      cluster.tick(50);
      cluster.assertSendersGoOn(/EIO.*Check the disk/);
      context.mock.restoreAll();
      cluster.assertCatchesUp();
    });

  test(`D14 ${protocol}: an image that fails is closed, and tried again after growing pauses`, (context) => {
    const cluster = new Lagging(protocol);
    const counts = { captured: 0, closed: 0 };
    for (const { machine } of cluster.senders)
      context.mock.method(machine, 'capture', () => {
        counts.captured++;
        return { next: () => JSON.parse('{'), close: () => counts.closed++ };
      });
    cluster.start(cluster.laggard);
    cluster.tick(4 * PAUSE_TICKS_MAX);
    cluster.assertSendersGoOn(/state cannot be copied.*JSON/);
    assert(counts.captured >= 8 && counts.captured <= 20, `${counts.captured} attempts`);
    assert.equal(counts.closed, counts.captured);
    context.mock.restoreAll();
    cluster.assertCatchesUp();
  });

  test(`D14 ${protocol}: no file is made after the pause for a member that no longer asks`, () => {
    const cluster = new Lagging(protocol);
    cluster.leaveRoom(600 * KIB);
    cluster.start(cluster.laggard);
    cluster.tick(2 * PAUSE_TICKS_MAX);
    cluster.crash(cluster.laggard);
    cluster.leaveRoom(Number.POSITIVE_INFINITY);
    cluster.tick(2 * PAUSE_TICKS_MAX);
    assert(!cluster.senders.some(({ events }) => events.some(({ kind }) => kind === 'snapshotWritten')));
  });

  test(`D6 ${protocol}: a failed sync of the journal stops a sender whose snapshots fail`, (context) => {
    const cluster = new Lagging(protocol);
    cluster.leaveRoom(600 * KIB);
    cluster.start(cluster.laggard);
    cluster.tick(50);
    cluster.assertSendersGoOn(/too little room/);
    const leader = cluster.elect();
    context.mock.method(leader.disk, 'sync', (path: string, done: DiskCallback) =>
      leader.disk.remove('nothing', () => done({ kind: 'failed', path, detail: 'EIO' })),
    );
    cluster.propose(leader, 'x');
    cluster.tick();
    assert.match(cluster.reasons('fatal', [leader])[0] ?? '', /EIO/);
  });
}
