/**
 * A file lock held by the kernel. It ends with the process, and works across containers, where process ids mean
 * nothing. Node has no call for such locks. But its built-in SQLite locks database files (with fcntl on Linux and
 * macOS), so the lock file is a database that is never written.
 */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';

export type KernelLock =
  | { readonly kind: 'held'; release(): void }
  | { readonly kind: 'taken' }
  /** Kernel locks are not available, because the file system or this build of Node lacks them. */
  | { readonly kind: 'none'; readonly detail: string };

/** The result of one attempt to lock a file. */
type Attempt = { readonly kind: 'held'; close(): void } | Exclude<KernelLock, { kind: 'held' }>;

/** Result codes of SQLite, without their upper bits. */
const SQLITE_BUSY = 5;
const SQLITE_IO_ERROR = 10;
const SQLITE_PROTOCOL = 15;

const NO_LOCKS: Attempt = { kind: 'none', detail: 'its file system has no locks' };

/** Some file systems renumber files on every access, so identities cannot be compared there. */
const COMPARISONS_MAX = 10;

/**
 * Locks the file for this process, and creates it if needed. Nothing else in the process may open the file, since
 * closing it would release the lock.
 * @param attempt for tests
 * @throws Error of the file system
 */
export function lockFile(path: string, attempt: (path: string) => Attempt = lockDatabase): KernelLock {
  for (let comparisons = 1; ; comparisons++) {
    const isNew = makeFile(path);
    const before = identityOf(path);
    let result = attempt(path);
    if (result.kind === 'taken' && !hasLocks(path, attempt)) result = NO_LOCKS;
    if (result.kind === 'none' && isNew) fs.rmSync(path, { force: true });
    if (result.kind !== 'held') return result;
    const isNamed = before !== undefined && before === identityOf(path);
    if (isNamed || comparisons === COMPARISONS_MAX)
      return { kind: 'held', release: () => removeAndClose(path, result.close) };
    // The previous owner removed the file meanwhile. Others will lock a new file with that name.
    result.close();
  }
}

/**
 * The id of the process that holds the lock. "invisible" if it belongs to another container or host, undefined if the
 * system does not tell (macOS).
 */
export function lockHolder(path: string): number | 'invisible' | undefined {
  let table: string;
  try {
    table = fs.readFileSync('/proc/locks', 'latin1');
  } catch {
    return undefined;
  }
  const inode = fs.statSync(path, { throwIfNoEntry: false })?.ino;
  // "1: POSIX  ADVISORY  WRITE 4711 fe:00:262147 1073741824 1073742335"
  for (const line of table.split('\n')) {
    const [, kind, , , processId, file] = line.trim().split(/\s+/);
    if (kind === 'POSIX' && file?.split(':')[2] === String(inode) && Number(processId) > 0)
      return Number(processId);
  }
  return 'invisible';
}

/**
 * SQLite also reports "locked" if the file system has no locks. A new file that no other process knows distinguishes
 * the two.
 */
function hasLocks(path: string, attempt: (path: string) => Attempt): boolean {
  // Must be unique across containers, where two processes may have the same id. Otherwise each would take the other's
  // lock for a missing one.
  const probe = `${path}.${randomBytes(8).toString('hex')}`;
  makeFile(probe);
  try {
    const result = attempt(probe);
    if (result.kind === 'held') result.close();
    return result.kind === 'held';
  } finally {
    fs.rmSync(probe, { force: true });
  }
}

function lockDatabase(path: string): Attempt {
  const sqlite = loadSqlite();
  if (sqlite === undefined) return { kind: 'none', detail: 'this build of Node has no node:sqlite' };
  let database: DatabaseSync | undefined;
  try {
    database = new sqlite.DatabaseSync(path);
    // Prevents a journal file beside the lock file.
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE');
    const held = database;
    return { kind: 'held', close: () => held.close() };
  } catch (error) {
    database?.close();
    const { errcode, message } = error as Error & { readonly errcode?: number };
    const code = (errcode ?? 0) & 0xff;
    // Deno's errors have only the text.
    if (code === SQLITE_BUSY || message === 'database is locked') return { kind: 'taken' };
    if (code === SQLITE_IO_ERROR || code === SQLITE_PROTOCOL) return { kind: 'none', detail: message };
    throw error;
  }
}

/** Loaded on demand, since commands that open no data directory do not need it. Node 22 warns that it is experimental. */
function loadSqlite(): typeof import('node:sqlite') | undefined {
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return process.getBuiltinModule('node:sqlite');
  } finally {
    process.emitWarning = emitWarning;
  }
}

/** Creates the file, readable for its owner only. @returns false if it exists */
function makeFile(path: string): boolean {
  try {
    fs.closeSync(fs.openSync(path, 'wx', 0o600));
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    fs.accessSync(path, fs.constants.R_OK | fs.constants.W_OK);
    return false;
  }
}

/** Identifies the file that has this name now. Undefined if there is none. The inode number alone may be reused. */
function identityOf(path: string): string | undefined {
  const facts = fs.statSync(path, { bigint: true, throwIfNoEntry: false });
  return facts === undefined ? undefined : `${facts.dev} ${facts.ino} ${facts.birthtimeNs}`;
}

/**
 * Remove the name before closing: a process that opened the file earlier notices after locking it that the name is
 * gone.
 */
function removeAndClose(path: string, close: () => void): void {
  fs.rmSync(path, { force: true });
  close();
}
