/**
 * Checks a store's file before LMDB opens it. LMDB has no checksums and maps the file, and the kernel kills the process
 * (SIGBUS) when it accesses a page that is missing. Explains what is wrong, and repairs what can be repaired without
 * losing data.
 */
import { closeSync, constants, fstatSync, fsyncSync, ftruncateSync, openSync, writeSync } from 'node:fs';
import { atOnce, type LoadSteps } from '@synod/coordination/state/load-steps.ts';
import { checkStore } from './store-check.ts';
import { bytesAt, DamagedStore, KNOWS_LAYOUT, META_BYTES, readMetas, type StoreMeta } from './store-pages.ts';

/** The first write of LMDB: two pages of at most 64 KiB. */
const EMPTY_STORE_BYTES_MAX = 2 * 65_536;

const WRONG_ROWS = 'its rows do not match their checksum';

/**
 * No other process may have the store open.
 * @returns what was repaired, to complete a sentence about the file
 * @throws DamagedStore, Error of the file system
 */
export function prepareStoreFile(path: string): string | undefined {
  return atOnce(prepareStoreFileInSteps(path));
}

export function* prepareStoreFileInSteps(
  path: string,
  acceptsWrongRows = false,
): LoadSteps<string | undefined> {
  const descriptor = openExisting(path);
  if (descriptor === undefined) return undefined;
  try {
    return KNOWS_LAYOUT ? yield* prepare(descriptor, acceptsWrongRows) : undefined;
  } finally {
    closeSync(descriptor);
  }
}

function openExisting(path: string): number | undefined {
  try {
    return openSync(path, constants.O_RDWR);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

function* prepare(descriptor: number, acceptsWrongRows: boolean): LoadSteps<string | undefined> {
  const { size } = fstatSync(descriptor);
  const metas = readMetas(descriptor);
  const [newest, older] = metas
    .filter((meta) => meta !== undefined)
    .sort((one, other) => (one.transaction < other.transaction ? 1 : -1));
  if (newest === undefined) {
    if (!isUnwritten(descriptor, size)) throw new DamagedStore('neither of its first two pages is sound');
    // A power cut during the first start left the length without the bytes. LMDB starts again with an empty file.
    ftruncateSync(descriptor, 0);
    return undefined;
  }
  const usedBytes = (newest.lastPage + 1) * newest.pageBytes;
  if (newest.transaction === 0n && older === undefined && size <= usedBytes) {
    // A power cut during the first start left only one of the two pages of an empty store.
    ftruncateSync(descriptor, 0);
    return undefined;
  }
  const matchesSum = yield* checkStore(descriptor, newest, size);
  if (!matchesSum && !acceptsWrongRows) throw new DamagedStore(WRONG_ROWS);
  const accepted = matchesSum ? undefined : `${WRONG_ROWS}, and --force-new-cluster takes them as they are`;
  if (size < usedBytes) ftruncateSync(descriptor, usedBytes);
  if (older !== undefined) {
    for (const meta of [older, newest]) writeMeta(descriptor, meta, meta.slot);
    return accepted;
  }
  writeMeta(descriptor, newest, 1 - newest.slot);
  return (
    accepted ??
    'one of its first two pages was not sound: the commit of the other one counts, and the journal has what is later'
  );
}

/**
 * Writes a meta page to its own place or over the other one, and syncs it. Its own place is rewritten too: after a
 * failed sync the page may exist only in memory, or the disk may hold a later commit whose pages the next one would
 * overwrite. The pages are written one at a time, so that one of them survives a power cut.
 */
function writeMeta(descriptor: number, { slot, pageBytes }: StoreMeta, target: number): void {
  const bytes = bytesAt(descriptor, slot * pageBytes, META_BYTES);
  bytes.writeBigUInt64LE(BigInt(target), 0);
  writeSync(descriptor, bytes, 0, META_BYTES, target * pageBytes);
  fsyncSync(descriptor);
}

function isUnwritten(descriptor: number, size: number): boolean {
  return size <= EMPTY_STORE_BYTES_MAX && bytesAt(descriptor, 0, size).every((byte) => byte === 0);
}
