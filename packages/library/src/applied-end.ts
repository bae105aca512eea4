/**
 * How far a member had applied its log when it was closed. The next start replays that far without a majority. The note counts only for
 * that start, because a restore or a recovery may rewrite the log, and earlier releases leave the note in place.
 */
import { crc32 } from 'node:zlib';
import { type Disk, type DiskCallback, type LogIndex, logIndex, NO_INDEX } from '@synod/consensus';

const FILE = 'applied.end';
const VERSION = 1;
const BYTES_MAX = 64;

/** A failed write is ignored, because a member without the note only replays later. @param life of the start that ends */
export async function noteAppliedEnd(disk: Disk, life: number, index: number): Promise<void> {
  const succeeds = (start: (done: DiskCallback) => void): Promise<boolean> =>
    new Promise((resolve) => start((error) => resolve(error === undefined)));
  if (disk.size(FILE) === undefined && !(await succeeds((done) => disk.create(FILE, 0, done)))) return;
  await succeeds((done) => disk.writeDurably(FILE, 0, [Buffer.from(lineOf(life, index))], done));
}

/** @param life of the start that begins @returns 0 unless the start before left a sound note */
export function readAppliedEnd(disk: Disk, life: number): LogIndex {
  const size = Math.min(disk.size(FILE) ?? 0, BYTES_MAX);
  const text = size === 0 ? '' : Buffer.from(disk.read(FILE, 0, size)).toString();
  const index = Number(text.split(' ')[2]);
  return text.startsWith(lineOf(life - 1, index)) ? logIndex(index) : NO_INDEX;
}

function lineOf(life: number, index: number): string {
  const facts = `${VERSION} ${life} ${index}`;
  return `${facts} ${crc32(facts)}\n`;
}
