/** Bugs planted in the disk, the journal's recovery and the state machine. */

import type { MemoryFile } from '@synod/consensus/journal/memory-file.ts';
import { type BackendView, type CoordinationMachine, TABLE } from '@synod/coordination';
import { keyspaceModule } from '@synod/coordination/keyspace/keyspace-module.ts';
import { leasesModule } from '@synod/coordination/leases/leases-module.ts';
import type { Mutant } from '../members/mutant.ts';

/** Private parts of the machine that mutants change. */
interface MachineInside {
  readonly origins: { admit: () => boolean };
  readonly backend: { view: () => BackendView };
  readonly keyspace: { readonly store: { readonly revision: number } };
  readonly commit: CoordinationMachine['persist'];
}

const insideMachine = (machine: CoordinationMachine): MachineInside => machine as unknown as MachineInside;

interface DiskInside {
  readonly files: Map<string, MemoryFile>;
  readonly frames: readonly { readonly path: string; readonly offset: number }[];
}

export const STORAGE_MUTANTS: readonly Mutant[] = [
  {
    name: 'sync-does-nothing',
    of: 'pitfall 25',
    what: 'a sync reports success without making anything durable',
    disk: (disk) => {
      disk.sync = (path, done) => disk.write(path, 0, [], done);
    },
  },
  {
    name: 'failed-sync-tried-again',
    of: 'pitfall 26',
    what: 'a failed sync is reported as successful',
    disk: (disk) => {
      const sync = disk.sync.bind(disk);
      disk.sync = (path, done) => sync(path, () => done(undefined));
    },
  },
  {
    name: 'last-frame-not-written-again',
    of: 'pitfall 26',
    what: 'a restart syncs the last frame without rewriting it, though a failed sync may have left it only in memory',
    disk: (disk) => {
      const writeDurably = disk.writeDurably.bind(disk);
      disk.writeDurably = (path, offset, chunks, done) => {
        const [first = new Uint8Array(0), ...rest] = chunks;
        const isThere = first.length > 0 && isSame(disk.read(path, offset, first.length), first);
        if (isThere) writeDurably(path, offset + first.length, rest, done);
        else writeDurably(path, offset, chunks, done);
      };
    },
  },
  {
    name: 'damage-taken-for-torn-tail',
    of: 'pitfall 29',
    what: 'a damaged frame and everything after it are cut off like a torn tail',
    disk: (disk) => {
      const { files } = disk as unknown as DiskInside;
      disk.rotFrame = () => {
        const { frames } = disk as unknown as DiskInside;
        const first = frames.at(Math.floor(-frames.length / 2));
        const file = first && files.get(first.path);
        if (first === undefined || file === undefined || first.offset === 0) return false;
        file.damage(first.offset, new Uint8Array(file.length));
        for (const path of files.keys())
          if (path.startsWith('journal/') && path > first.path) files.delete(path);
        return true;
      };
      disk.misdirectInto = disk.rotFrame;
    },
  },
  {
    name: 'wiped-member-keeps-name',
    of: 'pitfall 30',
    what: 'a member whose disk was wiped comes back and votes with its old id',
    wipedKeepsName: true,
  },
  {
    name: 'retry-applied-twice',
    of: 'pitfall 35',
    what: 'a retried proposal takes effect twice',
    machine: (machine) => {
      insideMachine(machine).origins.admit = () => true;
    },
  },
  {
    name: 'snapshot-without-membership',
    of: 'pitfall 28',
    what: 'a snapshot has the founding membership, not the current one',
    core: (core) => {
      const founding = core.status().membership;
      const snapshotMeta = core.snapshotMeta.bind(core);
      core.snapshotMeta = (index) => ({ ...snapshotMeta(index), membership: founding });
    },
  },
  {
    name: 'snapshot-without-leases',
    of: 'pitfall 28',
    what: 'a snapshot leaves the leases out',
    machine: (machine) => {
      const { backend } = insideMachine(machine);
      const view = backend.view.bind(backend);
      backend.view = () => {
        const whole = view();
        return {
          ...whole,
          scan: (table, options) => (table === TABLE.leases ? [] : whole.scan(table, options)),
        };
      };
    },
  },
  {
    name: 'lease-leaves-a-key',
    of: 'C20',
    what: 'a lease that ends leaves one of its keys behind',
    machine: (machine) => {
      const leases = machine.state(leasesModule);
      const keysOf = leases.keysOf.bind(leases);
      leases.keysOf = (id) => keysOf(id).slice(1);
    },
  },
  {
    name: 'half-entry-seen',
    of: 'S3',
    what: 'a read sees part of an entry that is still being applied',
    machine: (machine) => {
      const { store } = insideMachine(machine).keyspace;
      Object.defineProperty(store, 'indexRevision', { get: () => store.revision, set: () => {} });
    },
  },
  {
    name: 'half-entry-committed',
    of: 'S5',
    what: 'the backend commits part of an entry that is still being applied',
    machine: (machine) => {
      machine.persist = (done) => insideMachine(machine).commit(done);
    },
  },
  {
    name: 'old-clock-still-heard',
    of: 'C19',
    what: 'expiries from an earlier leader’s clock still count',
    machine: (machine) => {
      machine.state(leasesModule)['admitClock'] = () => true;
    },
  },
  {
    name: 'late-tombstone-lost',
    of: 'S11',
    what: 'the rows of a large deletion are never written',
    machine: (machine) => {
      const { tombstones } = machine.state(keyspaceModule);
      tombstones.write = () => void (tombstones as unknown as { deletions: unknown[] }).deletions.splice(0);
    },
  },
  {
    name: 'sweep-takes-too-much',
    of: 'S4',
    what: 'a compaction removes a change that is still visible',
    machine: (machine) => {
      const { backend } = machine as unknown as {
        backend: { remove: (table: number, key: Uint8Array) => void };
      };
      const sweep = machine.sweep.bind(machine);
      machine.sweep = (rowsMax) => {
        const more = sweep(rowsMax);
        const first = machine.history.compactRevision;
        if (first > 0) backend.remove(TABLE.revisions, revisionKey(first));
        return more;
      };
    },
  },
];

/** The row key of a revision's first change: the revision in eight bytes, then the place in four, both big-endian. */
function revisionKey(revision: number): Uint8Array {
  const bytes = new Uint8Array(12);
  new DataView(bytes.buffer).setUint32(4, revision);
  return bytes;
}

function isSame(one: Uint8Array, other: Uint8Array): boolean {
  return one.length === other.length && one.every((byte, at) => byte === other[at]);
}
