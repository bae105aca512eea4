/**
 * Only one process can use a data directory: also across PID namespaces, after a crash, and if files were deleted (D12).
 */

import assert from 'node:assert/strict';
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs, { existsSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { closeToOthers, makeDirectory, mayWriteIn } from '@synod/network/files/durable-files.ts';
import { needsLinux } from '@synod/network/test/system-needs.ts';
import { until } from '@synod/network/test/until.ts';
import { lockFile } from '../../src/storage/kernel-lock.ts';
import { LOCK_FILE, lockDataDirectory, PROCESS_ID_FILE } from '../../src/storage/node-disk-lock.ts';

const HOLDER = join(import.meta.dirname, 'lock-holder-process.ts');
/** A process in its own PID namespace, as in a container. */
const CONTAINED = ['unshare', '--pid', '--fork', '--kill-child', '--mount-proc'];
const cannotContain =
  spawnSync(CONTAINED[0]!, [...CONTAINED.slice(1), 'true']).status === 0
    ? false
    : 'a PID namespace of its own needs root, on Linux';

function scratch(context: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'synod-lock-'));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Another process that tries to lock the directory, and its result. */
async function other(
  context: TestContext,
  directory: string,
  prefix: readonly string[] = [],
): Promise<{ readonly child: ChildProcess; readonly said: unknown }> {
  const [command, ...words] = [...prefix, process.execPath, HOLDER, directory];
  const child = spawn(command!, words, { stdio: ['ignore', 'pipe', 'inherit'] });
  context.after(() => child.kill('SIGKILL'));
  child.stdout!.setEncoding('utf8');
  const [line] = (await once(child.stdout!, 'data')) as [string];
  return { child, said: JSON.parse(line) };
}

test("D12 a directory in use is refused with the owner's process id, and is free after that process was killed", async (t) => {
  const directory = scratch(t);
  const { child, said } = await other(t, directory);
  assert.equal(said, 'held');
  // The kernel knows the owner of the lock, even if the process id file is missing or wrong.
  writeFileSync(join(directory, PROCESS_ID_FILE), 'garbage');
  assert.deepEqual(lockDataDirectory(directory), {
    ok: false,
    error: { kind: 'inUse', directory, processId: child.pid },
  });
  child.kill('SIGKILL');
  await once(child, 'exit');
  const result = lockDataDirectory(directory);
  assert.ok(result.ok);
  assert.equal(result.lock.weakness, undefined);
  result.lock.release();
  assert.deepEqual(readdirSync(directory), []);
});

test(
  'D12 a directory is free when its killed process has not been reaped yet',
  needsLinux('the state of a process in /proc'),
  async (t) => {
    const directory = scratch(t);
    await other(t, directory, ['sh', '-c', '"$@" & exec sleep 600', 'sh']);
    const processId = Number(fs.readFileSync(join(directory, PROCESS_ID_FILE), 'latin1'));
    process.kill(processId, 'SIGKILL');
    await until(() =>
      /State:\sZ.*Threads:\s1\n/s.test(fs.readFileSync(`/proc/${processId}/status`, 'latin1')),
    );
    const result = lockDataDirectory(directory);
    assert.ok(result.ok);
    result.lock.release();
  },
);

test('D12 processes in different PID namespaces refuse each other', { skip: cannotContain }, async (t) => {
  const directory = scratch(t);
  const held = lockDataDirectory(directory);
  assert.ok(held.ok);
  assert.deepEqual((await other(t, directory, CONTAINED)).said, {
    kind: 'inUseElsewhere',
    directory,
    processId: process.pid,
  });
  held.lock.release();
  assert.equal((await other(t, directory, CONTAINED)).said, 'held');
  assert.equal(lockDataDirectory(directory).ok, false);
});

test('D12 if the lock file was deleted, the process id still protects the directory', async (t) => {
  const directory = scratch(t);
  const { child } = await other(t, directory);
  rmSync(join(directory, LOCK_FILE));
  assert.deepEqual(lockDataDirectory(directory), {
    ok: false,
    error: { kind: 'inUse', directory, processId: child.pid },
  });
  assert.ok(!existsSync(join(directory, LOCK_FILE)), 'a refused attempt leaves no files');
});

test('without locks only the process id protects the directory, and this is reported', async (t) => {
  const directory = scratch(t);
  // SQLite's answer if the kernel reports ENOLCK.
  const tried: string[] = [];
  const withoutLocks = (path: string) =>
    lockFile(path, (name) => {
      tried.push(name);
      return { kind: 'taken' };
    });
  const first = lockDataDirectory(directory, withoutLocks);
  assert.ok(first.ok);
  assert.equal(first.lock.weakness, 'its file system has no locks');
  assert.equal(lockDataDirectory(directory, withoutLocks).ok, false);
  first.lock.release();
  const again = lockDataDirectory(directory, withoutLocks);
  assert.ok(again.ok);
  again.lock.release();
  const probes = tried.filter((name) => !name.endsWith(LOCK_FILE));
  assert.equal(
    new Set(probes).size,
    2,
    'each attempt uses its own file, since process ids recur in containers',
  );
  assert.deepEqual(readdirSync(directory), []);
});

test('a lock on a file that was removed meanwhile does not count', (t) => {
  const path = join(scratch(t), LOCK_FILE);
  let closed = 0;
  let tries = 0;
  const lock = lockFile(path, () => {
    // The previous owner removes the file as it ends, and a third process creates a new one.
    if (tries++ === 0) {
      const aside = `${path}.aside`;
      fs.renameSync(path, aside);
      writeFileSync(path, '');
    }
    return { kind: 'held', close: () => closed++ };
  });
  assert.ok(lock.kind === 'held');
  assert.deepEqual({ tries, closed }, { tries: 2, closed: 1 });
});

test('only the owner can read the lock file, and the whole path of a new or empty directory is synced', (t) => {
  const root = fs.realpathSync(scratch(t));
  const synced: string[] = [];
  const opened = new Map<number, string>();
  const { openSync, fsyncSync } = fs;
  t.mock.method(fs, 'openSync', (...given: Parameters<typeof openSync>) => {
    const descriptor = openSync(...given);
    opened.set(descriptor, String(given[0]));
    return descriptor;
  });
  t.mock.method(fs, 'fsyncSync', (descriptor: number) => {
    synced.push(opened.get(descriptor)!);
    fsyncSync(descriptor);
  });
  syncBuiltinESMExports();
  try {
    makeDirectory(join(root, 'a/b/c'));
    makeDirectory(join(root, 'a/b/c'));
  } finally {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  }
  const parents = [join(root, 'a/b'), join(root, 'a'), root];
  assert.deepEqual(
    synced.filter((path) => path.startsWith(root)),
    [...parents, ...parents],
  );
  const taken = lockDataDirectory(join(root, 'a/b/c'));
  assert.ok(taken.ok);
  assert.equal(statSync(join(root, 'a/b/c', LOCK_FILE)).mode & 0o777, 0o600);
  assert.equal(statSync(join(root, 'a')).mode & 0o777, 0o700);
  taken.lock.release();
});

/** Makes a function of `node:fs` fail during the work. */
function whileFailing<Result>(
  t: TestContext,
  call: 'fsyncSync' | 'chmodSync' | 'accessSync',
  code: string,
  work: () => Result,
): Result {
  const { mock } = t.mock.method(fs, call, () => {
    throw Object.assign(new Error(code), { code });
  });
  syncBuiltinESMExports();
  try {
    return work();
  } finally {
    mock.restore();
    syncBuiltinESMExports();
  }
}

test('a parent that cannot be synced is accepted, but a sync that fails refuses the directory', (t) => {
  const directory = join(scratch(t), 'data');
  for (const code of ['EACCES', 'EINVAL', 'EROFS'])
    whileFailing(t, 'fsyncSync', code, () => makeDirectory(directory));
  assert.partialDeepStrictEqual(
    whileFailing(t, 'fsyncSync', 'EIO', () => lockDataDirectory(directory)),
    { ok: false, error: { kind: 'disk', directory } },
  );
  assert.deepEqual(readdirSync(directory), []);
});

test('a file of another owner keeps its mode, and any other failure to change it is thrown', (t) => {
  const path = join(scratch(t), 'file');
  writeFileSync(path, '');
  fs.chmodSync(path, 0o644);
  whileFailing(t, 'chmodSync', 'EPERM', () => closeToOthers(path));
  assert.throws(() => whileFailing(t, 'chmodSync', 'EIO', () => closeToOthers(path)), /EIO/);
});

test('a directory cannot be created below one that refuses writes', (t) => {
  const mayCreate = () => mayWriteIn(join(scratch(t), 'a/b'));
  assert.deepEqual([mayCreate(), whileFailing(t, 'accessSync', 'EROFS', mayCreate)], [true, false]);
});
