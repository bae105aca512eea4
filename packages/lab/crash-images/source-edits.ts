/** Changes that the recorded process makes to the source as it loads it: smaller limits, and planted bugs. */
import { registerHooks } from 'node:module';

interface SourceEdit {
  /** The end of the file's path. */
  readonly file: string;
  readonly find: string | RegExp;
  readonly replacement: string;
}

export function limit(file: string, name: string, value: number): SourceEdit {
  return { file, find: new RegExp(`const ${name} = .*`), replacement: `const ${name} = ${value};` };
}

/** With these, a few dozen writes do what takes many thousands in production. */
export const SMALL_LIMITS: readonly SourceEdit[] = [
  limit('replica/limits.ts', 'CATCH_UP_ENTRIES_DEFAULT', 4),
  limit('replica/limits.ts', 'SNAPSHOT_MESSAGE_BYTES', 2048),
  limit('replica/limits.ts', 'SNAPSHOT_BYTES_PER_SYNC', 8192),
  limit('coordination/src/limits.ts', 'SWEEP_ROWS_A_TURN', 2),
  limit('coordination/src/limits.ts', 'SAVED_INDEX_ROWS_MIN', 4),
  limit('member/index-saver.ts', 'TIME_SHARE', 1),
  limit('coordination/src/limits.ts', 'SAVED_INDEX_BACK_OFF_MS', 0),
  limit('storage/commit-parts.ts', 'COMMIT_PART_ROWS', 16),
  limit('storage/lmdb-environment.ts', 'FILL_ROWS', 32),
];

/** By workload. */
export const WORKLOAD_EDITS: Readonly<Record<string, readonly SourceEdit[]>> = {
  // In a small store, the background sync also covers the last rows, and would hide a missing final sync.
  cluster: [
    { file: 'storage/lmdb-environment.ts', find: 'syncAhead(this.path)', replacement: 'Promise.resolve()' },
  ],
  'cluster-with-files': [
    { file: 'machine/machine.ts', find: 'this.clusterVersion >= STREAMS_VERSION', replacement: 'false' },
  ],
};

/** Each bug with the shortest workload that shows it. */
export const PLANTED_BUGS: Readonly<Record<string, SourceEdit & { readonly workload: string }>> = {
  'journal-not-synced': {
    workload: 'first-start',
    file: 'storage/node-disk.ts',
    find: 'fs.fdatasync(descriptor, (syncError)',
    replacement: 'fs.fstat(descriptor, (syncError)',
  },
  'segment-name-not-synced': {
    workload: 'first-start',
    file: 'storage/node-disk.ts',
    find: 'this.syncDirectories(to, finish)',
    replacement: 'finish(null)',
  },
  'identity-not-synced': {
    workload: 'first-start',
    file: 'files/durable-files.ts',
    find: 'fsyncSync(descriptor);',
    replacement: '',
  },
  'store-not-synced': {
    workload: 'alone',
    file: 'storage/lmdb-environment.ts',
    find: 'overlappingSync: false,',
    replacement: '$& noSync: true,',
  },
  'store-name-not-synced': {
    workload: 'cluster',
    file: 'storage/lmdb-environment.ts',
    find: 'fsync(descriptor, (error)',
    replacement: 'setImmediate((error)',
  },
  'stream-not-synced': {
    workload: 'cluster',
    file: 'storage/lmdb-environment.ts',
    find: 'promisify(fsync)(this.descriptor)',
    replacement: 'Promise.resolve()',
  },
  'stream-name-not-synced': {
    workload: 'cluster',
    file: 'storage/received-stores.ts',
    find: 'syncDirectory(this.directory, ',
    replacement: 'setImmediate(',
  },
  'snapshot-not-synced': {
    workload: 'cluster-with-files',
    file: 'replica/snapshot-files.ts',
    find: 'disk.sync(partPath,',
    replacement: 'disk.write(partPath, 0, [],',
  },
  'client-answered-early': {
    workload: 'first-start',
    file: 'journal/journal.ts',
    find: 'this.writing = true;',
    replacement: '$& if (frame.ticket !== NO_TICKET) this.handlers.durable(frame.ticket);',
  },
  'peer-answered-early': {
    workload: 'cluster',
    file: 'replica/replica.ts',
    find: 'effect.after <= this.durable.ticket',
    replacement: 'true',
  },
  'recovered-name-not-synced': {
    workload: 'first-start',
    file: 'journal/open.ts',
    find: 'this.disk.rename(path, path,',
    replacement: 'this.disk.sync(path,',
  },
};

/** Applies to the modules that are imported afterwards. */
export function editSources(edits: readonly SourceEdit[]): void {
  registerHooks({
    load(url, context, next) {
      const loaded = next(url, context);
      for (const { find, replacement } of edits.filter(({ file }) => url.endsWith(file))) {
        const source = String(loaded.source);
        loaded.source = source.replace(find, replacement);
        if (loaded.source === source)
          throw new Error(`${url} no longer contains ${find}: update source-edits.ts`);
      }
      return loaded;
    },
  });
}
