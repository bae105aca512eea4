/** The removal of old snapshot files must not hit a new one, however long a call to the disk takes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '../../src/journal/memory-disk.ts';
import { SnapshotExchange } from '../../src/replica/snapshot-exchange.ts';
import { snapshotPath } from '../../src/replica/snapshot-files.ts';
import { simpleMembership } from '../../src/vocabulary/membership.ts';
import { epoch, GROUP_ZERO, logIndex } from '../../src/vocabulary/numbers.ts';
import { PEER } from './scripted-core.ts';
import { AMPLE_ROOM, ToyMachine } from './toy-machine.ts';

const index = logIndex(9);
const path = snapshotPath(index, GROUP_ZERO);

function exchangeOn(disk: MemoryDisk): SnapshotExchange {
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
  });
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
  const disk = new MemoryDisk();
  const exchange = exchangeOn(disk);
  disk.create(path, 0, () => {});
  disk.settle();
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
