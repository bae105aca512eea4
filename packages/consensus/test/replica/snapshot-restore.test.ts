/** A restore from a file, by a machine of either kind: what the machine gets, and how a failure is told. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AnyStateMachine, AsyncStateMachine, DiskError } from '../../src/core/ports.ts';
import { MemoryDisk } from '../../src/journal/memory-disk.ts';
import { SnapshotFileEncoder } from '../../src/journal/snapshot-file.ts';
import { snapshotPath } from '../../src/replica/snapshot-files.ts';
import { restoreSnapshot } from '../../src/replica/snapshot-restore.ts';
import { simpleMembership } from '../../src/vocabulary/membership.ts';
import { epoch, GROUP_ZERO, logIndex, NO_INDEX } from '../../src/vocabulary/numbers.ts';
import { PEER } from './scripted-core.ts';
import { ToyMachine } from './toy-machine.ts';

const index = logIndex(9);
const path = snapshotPath(index, GROUP_ZERO);
const PIECES = [Uint8Array.of(1, 2), Uint8Array.of(3)];

function diskWithFile(): MemoryDisk {
  const disk = new MemoryDisk();
  const encoder = new SnapshotFileEncoder();
  const membership = simpleMembership({ voters: [PEER], learners: [] });
  const header = encoder.header({ index, epoch: epoch(2), membership });
  disk.create(path, 0, () => {});
  disk.writeDurably(
    path,
    0,
    [header, ...PIECES.map((piece) => encoder.piece(piece)), encoder.footer()],
    () => {},
  );
  disk.settle();
  return disk;
}

const toyMachine = () => new ToyMachine({ schedule: (job) => job() });

function slowMachine(restored: Uint8Array[] = []): AsyncStateMachine {
  return {
    appliedIndex: NO_INDEX,
    durableIndex: NO_INDEX,
    applyAll() {},
    persist() {},
    capture: () => assert.fail('a restore captures nothing'),
    restoreFrom(_index, pieces, done) {
      try {
        restored.push(...pieces);
      } catch (error) {
        return done(error as Error);
      }
      done(undefined);
    },
  };
}

function restore(machine: AnyStateMachine, disk: MemoryDisk) {
  let result: { failure: string | undefined; diskError: DiskError | undefined } | undefined;
  const clock = { nowMs: () => 0, defer: (job: () => void) => job() };
  restoreSnapshot({ machine, disk, clock, group: GROUP_ZERO }, index, (failure, diskError) => {
    result = { failure, diskError };
  });
  return result ?? assert.fail('the restore has not ended');
}

test('a machine that takes its time reads the pieces of the file itself', () => {
  const restored: Uint8Array[] = [];
  assert.equal(restore(slowMachine(restored), diskWithFile()).failure, undefined);
  assert.deepEqual(restored, PIECES);
});

test('a damaged file fails a restore, and only an unreadable one blames the disk', () => {
  for (const machine of [toyMachine(), slowMachine()]) {
    const disk = diskWithFile();
    disk.corrupt(path, disk.usedBytes - 1);
    assert.deepEqual(restore(machine, disk), {
      failure: `the snapshot file ${path} cannot be restored: the footer has a wrong checksum`,
      diskError: undefined,
    });
    assert.equal(restore(machine, new MemoryDisk()).diskError?.path, path);
  }
});
