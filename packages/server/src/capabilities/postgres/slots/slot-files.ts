/** Reads a logical slot from a primary's files, and puts it into those of the next. PostgreSQL keeps slots outside its WAL. */
import { existsSync, readFileSync } from 'node:fs';
import { endianness } from 'node:os';
import { dirname, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { crc32c } from '@synod/consensus';
import {
  databaseOf,
  type LogicalSlot,
  lastTimeline,
  neededBySlots,
} from '@synod/coordination/postgres/log/log-state.ts';
import {
  lsnText,
  parseLsn,
  SEGMENT_BYTES,
  segmentName,
  segmentStart,
} from '@synod/coordination/postgres/log/positions.ts';
import { present } from '@synod/coordination/state/present.ts';
import type { WalArchive } from '../log/archive.ts';
import type { SeenSlot } from '../replication/commit-probe.ts';
import { withEpoch } from '../replication/vacuum-holds.ts';
import type { ServerDirectory } from '../server/server-directory.ts';
import { restoreMappings } from './rewrite-mappings.ts';

/** Offsets in PostgreSQL's `ReplicationSlotOnDisk`. The checksum covers all that follows it. */
const AT = {
  checksum: 4,
  checked: 8,
  catalogXmin: 92,
  restartLsn: 96,
  invalidated: 104,
  confirmedLsn: 112,
  plugin: 129,
} as const;
const WAL_REMOVED = 1;
const IS_LITTLE_ENDIAN = endianness() === 'LE';

/** Undefined: the slot was dropped meanwhile. */
export function readSlot(data: string, seen: SeenSlot, nextTransactionId: number): LogicalSlot | undefined {
  const statePath = statePathOf(seen);
  const state = contentOf(join(data, statePath));
  if (state === undefined) return undefined;
  const view = new DataView(state.buffer, state.byteOffset, state.length);
  const lsn = Number(view.getBigUint64(AT.restartLsn, IS_LITTLE_ENDIAN));
  // Without the snapshot at its position, a slot would skip transactions until it has built one.
  const snapshotPath = `pg_logical/snapshots/${lsnText(lsn).replace('/', '-')}.snap`;
  const snapshot = contentOf(join(data, snapshotPath));
  if (contentOf(join(data, statePath))?.equals(state) !== true)
    return readSlot(data, seen, nextTransactionId);
  // PostgreSQL saves the reader's position only now and then.
  const confirmedLsn = BigInt(parseLsn(seen.confirmed));
  if (confirmedLsn > view.getBigUint64(AT.confirmedLsn, IS_LITTLE_ENDIAN)) {
    view.setBigUint64(AT.confirmedLsn, confirmedLsn, IS_LITTLE_ENDIAN);
    view.setUint32(AT.checksum, crc32c(state, AT.checked), IS_LITTLE_ENDIAN);
  }
  const transactionId = withEpoch(view.getUint32(AT.catalogXmin, IS_LITTLE_ENDIAN), nextTransactionId);
  return {
    name: seen.name,
    files: {
      [statePath]: state.toString('base64'),
      ...(snapshot && { [snapshotPath]: snapshot.toString('base64') }),
    },
    needs: seen.lost || lsn === 0 ? undefined : { lsn, transactionId },
  };
}

/** The library that turns a slot's changes into rows. The name has one character for each byte. */
export function pluginOf(slot: LogicalSlot): string {
  const state = stateOf(slot);
  return state.toString('latin1', AT.plugin, state.indexOf(0, AT.plugin));
}

/**
 * Gives a stopped standby the log's slots, and the WAL and the files for them that it has removed or never had.
 * A slot for which the archive lacks something is invalidated. PostgreSQL then gives its reader an error.
 */
export async function installSlots(directory: ServerDirectory, archive: WalArchive): Promise<void> {
  const { state } = archive;
  const fromLsn = Math.min(neededBySlots(state, 'lsn'), state.endLsn);
  await restoreSegments(directory, archive, fromLsn, state.endLsn);
  const wholeLsn = await restoreMappings(directory, archive, fromLsn);
  for (const slot of state.slots?.list ?? []) {
    for (const [path, content] of Object.entries(slot.files)) {
      directory.makeDirectory(join(directory.data, dirname(path)));
      directory.writeFile(`data/${path}`, Buffer.from(content, 'base64'));
    }
    if (slot.needs !== undefined && slot.needs.lsn < wholeLsn)
      directory.writeFile(`data/${statePathOf(slot)}`, invalidated(stateOf(slot)));
  }
}

/** Gives a stopped server the whole segments of this span that it lacks, as far as the archive has them. */
export async function restoreSegments(
  directory: ServerDirectory,
  archive: WalArchive,
  fromLsn: number,
  endLsn: number,
): Promise<void> {
  const { state, firstLsn } = archive.content;
  const database = databaseOf(state);
  for (
    let start = segmentStart(Math.max(firstLsn, fromLsn));
    start + SEGMENT_BYTES <= endLsn;
    start += SEGMENT_BYTES
  ) {
    // PostgreSQL reads a segment from the last timeline that has a part of it.
    const timelines = database.timelines.filter(({ startLsn }) => startLsn < start + SEGMENT_BYTES);
    const name = `data/pg_wal/${segmentName(lastTimeline({ timelines }).id, start)}`;
    if (existsSync(join(directory.path, name))) continue;
    directory.writeFile(name, archive.files.readSegment(database, start, endLsn));
    await nextTurn();
  }
}

/** As PostgreSQL marks a slot whose WAL it has removed. Version 15 has a position in the field, and later ones a cause. */
function invalidated(state: Buffer): Buffer {
  const view = new DataView(state.buffer, state.byteOffset, state.length);
  view.setBigUint64(AT.restartLsn, 0n);
  view.setUint32(AT.invalidated, WAL_REMOVED, IS_LITTLE_ENDIAN);
  view.setUint32(AT.checksum, crc32c(state, AT.checked), IS_LITTLE_ENDIAN);
  return state;
}

function stateOf(slot: LogicalSlot): Buffer {
  return Buffer.from(present(slot.files[statePathOf(slot)], 'a recorded slot has a state'), 'base64');
}

function statePathOf({ name }: { readonly name: string }): string {
  return `pg_replslot/${name}/state`;
}

function contentOf(path: string): Buffer | undefined {
  try {
    return readFileSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}
