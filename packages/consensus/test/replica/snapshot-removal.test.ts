/** Which snapshot files are removed. A removal must not hit a new file, however long a call to the disk takes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DiskFailure } from '../../src/journal/journal-error.ts';
import { MemoryDisk } from '../../src/journal/memory-disk.ts';
import { DiskRoom } from '../../src/replica/disk-room.ts';
import { SnapshotExchange, type SnapshotExchangePorts } from '../../src/replica/snapshot-exchange.ts';
import { snapshotPath } from '../../src/replica/snapshot-files.ts';
import { simpleMembership } from '../../src/vocabulary/membership.ts';
import { epoch, GROUP_ZERO, groupNumber, logIndex } from '../../src/vocabulary/numbers.ts';
import { PEER } from './scripted-core.ts';
import { AMPLE_ROOM, ToyMachine } from './toy-machine.ts';

const index = logIndex(9);
const path = snapshotPath(index, GROUP_ZERO);

function exchangeOn(disk: MemoryDisk, ports: Partial<SnapshotExchangePorts> = {}): SnapshotExchange {
  return new SnapshotExchange({
    disk,
    clock: { nowMs: () => 0, defer: (job) => job() },
    transport: { send: () => {}, queuedBytes: () => 0 },
    group: GROUP_ZERO,
    observer: { observe: () => {} },
    machine: new ToyMachine({ schedule: (job) => job() }, { index, bodies: [], origins: new Set() }),
    patience: { electionTimeoutTicks: 10 },
    incarnation: 1,
    room: AMPLE_ROOM,
    capture: () => ({
      image: { index, next: () => undefined, close: () => {} },
      meta: { index, epoch: epoch(2), membership: simpleMembership({ voters: [PEER], learners: [] }) },
    }),
    transferred: () => {},
    install: () => {},
    mayGiveState: () => true,
    wantsState: () => false,
    stateArrived: () => {},
    failed: (error) => assert.fail(error.detail),
    ...ports,
  });
}

function diskWith(...paths: string[]): MemoryDisk {
  const disk = new MemoryDisk();
  for (const path of paths) disk.create(path, 0, () => {});
  disk.settle();
  return disk;
}

test('pitfall 27 a trim spares a file that has its final name while its directory is still being synced', () => {
  const disk = new MemoryDisk();
  const exchange = exchangeOn(disk);
  const rename = disk.rename.bind(disk);
  disk.rename = (from, to, done) =>
    rename(from, to, (error) => {
      exchange.trimmed(logIndex(1));
      done(error);
    });
  exchange.send(PEER, index, () => new Uint8Array(1));
  disk.settle();
  assert.ok(disk.size(path));
});

test('pitfall 27 a new file waits until an old one of the same name is removed', () => {
  const disk = diskWith(path);
  const exchange = exchangeOn(disk);
  const remove = disk.remove.bind(disk);
  let finishRemoval = (): void => assert.fail('the old file is stale');
  disk.remove = (stale, done) => {
    disk.remove = remove;
    finishRemoval = () => remove(stale, done);
  };
  exchange.removeStale();
  exchange.send(PEER, index, () => new Uint8Array(1));
  disk.settle();
  finishRemoval();
  disk.settle();
  exchange.tick();
  disk.settle();
  assert.ok(disk.size(path));
});

test('a group removes no file of another group', () => {
  const foreign = snapshotPath(index, groupNumber(1));
  const disk = diskWith(path, foreign);
  exchangeOn(disk).removeStale();
  disk.settle();
  assert.deepEqual(disk.paths(), [foreign]);
});

test('a replica that has stopped removes no file', () => {
  const disk = diskWith(path);
  const exchange = exchangeOn(disk);
  exchange.stop();
  exchange.removeStale();
  disk.settle();
  assert.deepEqual(disk.paths(), [path]);
});

test('a bug in the search for stale files is not taken for a failure of the disk', (t) => {
  const disk = new MemoryDisk();
  t.mock.method(disk, 'list', () => assert.fail('a bug'));
  assert.throws(() => exchangeOn(disk).removeStale(), /a bug/);
});

test('pitfall 27 a failed file does not take a received one of its name along, which the state still needs', () => {
  const disk = diskWith(path);
  const exchange = exchangeOn(disk, { machine: new ToyMachine({ schedule: (job) => job() }) });
  disk.failOn('write', 'full');
  exchange.send(PEER, index, () => new Uint8Array(1));
  disk.settle();
  assert.deepEqual([exchange.isSendingTo(PEER), disk.paths()], [false, [path]]);
});

test('a file that is damaged when it is read back is removed, and the report points to the disk', (t) => {
  const disk = new MemoryDisk();
  const exchange = exchangeOn(disk);
  t.mock.method(disk, 'read', () => new Uint8Array(16));
  exchange.send(PEER, index, () => new Uint8Array(1));
  disk.settle();
  assert.match(exchange.failure ?? '', /damaged when it is read back .*Check the disk/);
  assert.deepEqual(disk.paths(), []);
});

test('a persist that needs room waits until a stale or an unfinished file is gone', (t) => {
  for (const isUnfinished of [false, true]) {
    const disk = isUnfinished ? diskWith() : diskWith(path);
    const exchange = exchangeOn(disk, { room: new DiskRoom({ disk, machine: {} }, { growthBytes: 1 }) });
    if (isUnfinished) exchange.send(PEER, index, () => new Uint8Array(1));
    disk.settleSome(3);
    disk.capacityBytes = disk.usedBytes;
    const persist = t.mock.fn();
    exchange.makeRoom(persist);
    exchange.tick();
    assert.deepEqual([disk.paths().length, persist.mock.callCount()], [1, 0]);
    disk.settle();
    exchange.tick();
    assert.deepEqual([disk.paths().length, persist.mock.callCount()], [0, 1]);
  }
});

test('a snapshot directory that cannot be listed is reported, and the replica goes on', (t) => {
  const disk = diskWith(path);
  const error = { kind: 'failed', path: 'snapshot', detail: 'EIO' } as const;
  const events: object[] = [];
  const exchange = exchangeOn(disk, { observer: { observe: (event) => events.push(event) } });
  t.mock.method(disk, 'list', () => {
    throw new DiskFailure(error);
  });
  exchange.removeStale(index);
  assert.match(JSON.stringify(events), /snapshotFailed.*the disk failed on snapshot \(EIO\)/);
});
