/** Explains errors of the store to operators. Does not load LMDB. */

import { constants } from 'node:os';
import { dirname } from 'node:path';
import { describeDiskError, MalformedBytes } from '@synod/consensus';
import { LaterRelease } from '@synod/coordination/state/later-release.ts';
import { toDiskError } from '@synod/runtime/storage/disk-error.ts';
import { DamagedStore } from './store-pages.ts';

/** LMDB's own codes are at or below this number. Those above come from the operating system. */
const LMDB_CODE_MAX = -30_700;

/** What LMDB reports if a file system has no locks or cannot map files. */
const MISSING_IN_FILE_SYSTEM: ReadonlySet<string> = new Set([
  'ENOLCK',
  'ENODEV',
  'EINVAL',
  'ENOSYS',
  'EOPNOTSUPP',
  'ENOTSUP',
]);

/** MDB_PAGE_NOTFOUND and MDB_CORRUPTED. */
const LMDB_DAMAGE_CODES = [-30_797, -30_796];

/** False for a row that cannot be read, because a newer release may have written it. */
export function provesDamage(error: Error): boolean {
  return error instanceof DamagedStore || LMDB_DAMAGE_CODES.includes(codeOf(error));
}

/** The problem, if the error means that the store's bytes are damaged or from a later release. Otherwise undefined. */
export function describeStoreDamage(error: unknown, path: string): string | undefined {
  if (!(error instanceof Error)) return undefined;
  if (error instanceof LaterRelease) return `the state in ${path} ${error.reason}.`;
  const remedy = `Have this member get its state from the others: "synod rebuild --data-dir ${dirname(path)}", then start it again.`;
  if (error instanceof MalformedBytes)
    return `the state in ${path} cannot be read (${error.message}): it is damaged. ${remedy}`;
  if (!(error instanceof DamagedStore) && !(codeOf(error) <= LMDB_CODE_MAX)) return undefined;
  return `the state in ${path} is damaged: ${error.message}. ${remedy}`;
}

/** Explains why a store cannot be opened. */
export function describeStoreError(error: Error, path: string): string {
  const damage = describeStoreDamage(error, path);
  if (damage !== undefined) return damage;
  const code = codeOf(error);
  const name = Object.entries(constants.errno).find(([, number]) => number === code)?.[0];
  if (name !== undefined && MISSING_IN_FILE_SYSTEM.has(name))
    return `the file system of ${dirname(path)} will not do (${error.message}): the state needs locks, and files that are mapped into memory. Use a local disk.`;
  return describeDiskError(
    toDiskError(path, name === undefined ? error : Object.assign(error, { code: name })),
  );
}

/** Errors of LMDB have numeric codes, those of Node have names. */
function codeOf(error: Error): number {
  return 'code' in error && typeof error.code === 'number' ? error.code : Number.NaN;
}
