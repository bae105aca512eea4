/** The parts of the file store's state, joined over one backend. */
import type { Backend } from '../../backend/backend.ts';
import { BlobLedger } from './blob-ledger.ts';
import { DiskRoster } from './disk-roster.ts';
import { FileBuckets } from './file-buckets.ts';
import { FileEvents } from './file-events.ts';
import { FileLocks } from './file-locks.ts';
import { FileParts } from './file-parts.ts';
import { type FileTables, openFileTables } from './file-tables.ts';
import { FileVersions } from './file-versions.ts';
import { NameTree } from './name-tree.ts';

export interface FileStoreParts {
  readonly tables: FileTables;
  readonly disks: DiskRoster;
  readonly ledger: BlobLedger;
  readonly parts: FileParts;
  readonly tree: NameTree;
  readonly buckets: FileBuckets;
  readonly versions: FileVersions;
  readonly locks: FileLocks;
  readonly events: FileEvents;
  /** Whether the cluster version has reached REVISED_IN. */
  readonly isRevised: () => boolean;
}

export function openStoreParts(backend: Backend, isRevised: () => boolean): FileStoreParts {
  const tables = openFileTables(backend);
  const disks = new DiskRoster(tables);
  const ledger = new BlobLedger(tables, disks);
  const parts = new FileParts(tables, ledger);
  const tree = new NameTree(tables, parts);
  const buckets = new FileBuckets(tables, tree, isRevised);
  const events = new FileEvents(tables);
  const versions = new FileVersions({ tables, tree, parts, buckets, events, isRevised });
  const locks = new FileLocks(tables);
  return { tables, disks, ledger, parts, tree, buckets, versions, locks, events, isRevised };
}
