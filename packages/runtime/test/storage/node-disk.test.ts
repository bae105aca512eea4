/** The Node disk fulfils the Disk contract, and only one process can lock a data directory. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs, { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { DiskCallback, DiskError } from '@synod/consensus';
import { diskContractSuite } from '@synod/consensus/test/journal/disk-contract-suite.ts';
import { toDiskError } from '../../src/storage/disk-error.ts';
import { NodeDisk } from '../../src/storage/node-disk.ts';
import { lockDataDirectory, PROCESS_ID_FILE } from '../../src/storage/node-disk-lock.ts';
import { scratchDirectory } from '../scratch-directory.ts';

function withDirectory(body: (directory: string) => void): void {
  const directory = mkdtempSync(join(tmpdir(), 'synod-disk-'));
  try {
    body(directory);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

diskContractSuite('node disk', () => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-disk-'));
  const disk = new NodeDisk(directory);
  return {
    disk,
    settle: () => {},
    close: () => {
      disk.close();
      rmSync(directory, { recursive: true, force: true });
    },
  };
});

diskContractSuite('node disk with a directory elsewhere', () => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-disk-'));
  const elsewhere = mkdtempSync(join(tmpdir(), 'synod-disk-elsewhere-'));
  const disk = new NodeDisk(directory, { journal: elsewhere });
  return {
    disk,
    settle: () => {},
    close: () => {
      disk.close();
      assert.deepEqual(readdirSync(directory).includes('journal'), false);
      for (const one of [directory, elsewhere]) rmSync(one, { recursive: true, force: true });
    },
  };
});

test('errors of the operating system become one of four kinds', () => {
  const kind = (code: string) => toDiskError('a', Object.assign(new Error('text'), { code })).kind;
  assert.deepEqual(['ENOSPC', 'EDQUOT', 'EACCES', 'EROFS', 'EEXIST', 'EIO'].map(kind), [
    'full',
    'full',
    'denied',
    'denied',
    'exists',
    'failed',
  ]);
});

test('a data directory can be locked once, and again after it was released', () => {
  withDirectory((root) => {
    const directory = join(root, 'm1');
    const first = lockDataDirectory(directory);
    assert(first.ok);
    assert.equal(readFileSync(join(directory, PROCESS_ID_FILE), 'utf8'), `${process.pid}\n`);
    assert.deepEqual(lockDataDirectory(directory), {
      ok: false,
      error: { kind: 'inUse', directory, processId: process.pid },
    });
    first.lock.release();
    const second = lockDataDirectory(directory);
    assert(second.ok);
    second.lock.release();
    assert.deepEqual(readdirSync(directory), []);
  });
});

test('a directory that a running process holds is refused', () => {
  withDirectory((directory) => {
    writeFileSync(join(directory, PROCESS_ID_FILE), `${process.ppid}\n`);
    assert.deepEqual(lockDataDirectory(directory), {
      ok: false,
      error: { kind: 'inUse', directory, processId: process.ppid },
    });
  });
});

test("a process id file is replaced if its process ended, had this process's id earlier, or if it is malformed", () => {
  const { pid: deadProcess } = spawnSync(process.execPath, ['-e', '']);
  const ownThread = existsSync('/proc/self') ? readdirSync('/proc/self/task').slice(-1) : [];
  for (const left of [`${deadProcess}\n`, `${process.pid}\n`, ...ownThread, 'garbage'])
    withDirectory((directory) => {
      writeFileSync(join(directory, PROCESS_ID_FILE), left);
      const result = lockDataDirectory(directory);
      assert(result.ok);
      result.lock.release();
    });
});

test('a directory that cannot be created gives the reason', () => {
  withDirectory((root) => {
    writeFileSync(join(root, 'file'), '');
    for (const path of ['file', 'file/below', 'x'.repeat(300)]) {
      const result = lockDataDirectory(join(root, path));
      assert(!result.ok && result.error.kind === 'noPlace', path);
    }
  });
});

test('a directory is created with its parents', () => {
  withDirectory((root) => {
    const result = lockDataDirectory(join(root, 'a/b/c'));
    assert(result.ok);
    result.lock.release();
  });
});

test('if nothing can be created there is an error rather than an endless search', {
  skip: !existsSync('/proc/self') && 'needs /proc',
}, () => {
  const result = lockDataDirectory('/proc/no-such-place');
  assert(!result.ok && result.error.kind === 'noPlace');
});

test('a durable write reports the durations of writing and syncing; other writes and failed ones report nothing', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-disk-'));
  const told: string[] = [];
  const disk = new NodeDisk(directory, {}, (path, writeMs, syncMs) => {
    assert.ok(writeMs > 0 && syncMs > 0);
    told.push(path);
  });
  const done = (begin: (done: (error: DiskError | undefined) => void) => void) =>
    new Promise<DiskError | undefined>((resolve) => begin(resolve));
  try {
    await done((end) => disk.create('journal/a', 0, end));
    await done((end) => disk.writeDurably('journal/a', 0, [Uint8Array.of(1)], end));
    await done((end) => disk.write('journal/a', 1, [Uint8Array.of(2)], end));
    await done((end) => disk.sync('journal/a', end));
    assert.ok(
      (await done((end) => disk.writeDurably('journal/none', 0, [Uint8Array.of(3)], end))) !== undefined,
    );
    assert.deepEqual(told, ['journal/a']);
  } finally {
    disk.close();
    rmSync(directory, { recursive: true, force: true });
  }
});

test('a file that is awaited gets its size without further zeros', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-disk-'));
  const disk = new NodeDisk(directory);
  t.after(() => [disk.close(), rmSync(directory, { recursive: true })]);
  const sizeBytes = 8 * 2 ** 20;
  let pieces = 0;
  assert.ifError(await new Promise((done) => disk.create('a', sizeBytes, done, false, () => ++pieces === 3)));
  assert.equal(pieces, 3);
  assert.deepEqual(disk.read('a', 0, sizeBytes + 1), new Uint8Array(sizeBytes));
});

test('a rename and a removal that succeed without null, as in Deno, are synced', async (context) => {
  const directory = scratchDirectory(context);
  writeFileSync(join(directory, 'old'), '');
  const syncs = context.mock.method(fs, 'fsync');
  context.mock.method(fs, 'rename', (from: string, to: string, done: () => void) => {
    fs.renameSync(from, to);
    done();
  });
  context.mock.method(fs, 'unlink', (path: string, done: () => void) => {
    fs.unlinkSync(path);
    done();
  });
  syncBuiltinESMExports();
  try {
    const disk = new NodeDisk(directory);
    assert.equal(await new Promise((done) => disk.rename('old', 'new', done)), undefined);
    assert.equal(await new Promise((done) => disk.remove('new', done)), undefined);
    assert.equal(syncs.mock.callCount(), 2);
  } finally {
    context.mock.restoreAll();
    syncBuiltinESMExports();
  }
});

test('a failed call of the system fails its operation, although a later sync would succeed', async (context) => {
  const bytes = [Uint8Array.of(1)];
  const cases: Record<string, (disk: NodeDisk, done: DiskCallback) => void> = {
    writevSync: (disk, done) => disk.writeDurably('old', 0, bytes, done),
    writev: (disk, done) => disk.create('new', 1, done),
    // Linux reports a failed write to the disk only once.
    fdatasync: (disk, done) => disk.create('new', 4 * 2 ** 20, done),
    ftruncate: (disk, done) => disk.truncate('old', 0, done),
    rename: (disk, done) => disk.rename('old', 'new', done),
  };
  for (const [call, operate] of Object.entries(cases)) {
    const directory = scratchDirectory(context);
    writeFileSync(join(directory, 'old'), 'text');
    const disk = new NodeDisk(directory);
    context.mock.method(fs, call as 'rename', (...args: unknown[]) => {
      const [error, done] = [Object.assign(new Error('EIO'), { code: 'EIO' }), args.at(-1)];
      if (typeof done !== 'function') throw error;
      setImmediate(() => done(error));
    });
    syncBuiltinESMExports();
    try {
      const error = await new Promise<DiskError | undefined>((done) => operate(disk, done));
      assert.equal(error?.kind, 'failed', call);
    } finally {
      context.mock.restoreAll();
      syncBuiltinESMExports();
      disk.close();
    }
  }
});
