/**
 * When VACUUM FULL or CLUSTER moves rows of the catalogue, PostgreSQL notes their new places in `pg_logical/mappings`. A slot
 * that reads older WAL needs these files. Without them it misreads the catalogue, and gives wrong rows without an error.
 * A standby has no slots, so it deletes the files. The WAL has their content.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { databaseOf } from '@synod/coordination/postgres/log/log-state.ts';
import { lsnText, SEGMENT_BYTES, segmentStart } from '@synod/coordination/postgres/log/positions.ts';
import type { WalArchive } from '../log/archive.ts';
import { lsnAt, WalRecordScanner, wordAt } from '../log/wal-records.ts';
import type { ServerDirectory } from '../server/server-directory.ts';

/** `XLOG_HEAP2_REWRITE`, and the offsets in its `xl_heap_rewrite_mapping`. The records of a file come in order. */
const REWRITE = { manager: 9, operation: 0 };
const AT = { transactionId: 0, database: 4, table: 8, startLsn: 32, mappings: 40 } as const;

/**
 * Gives a stopped server the files of all rewrites that began at `fromLsn` or later.
 * @returns the position from which a slot has all its files. It is above `fromLsn` if the archive lacks WAL, or is damaged
 */
export async function restoreMappings(
  directory: ServerDirectory,
  archive: WalArchive,
  fromLsn: number,
): Promise<number> {
  const { state, firstLsn } = archive.content;
  const scanner = new WalRecordScanner(REWRITE);
  for (let start = segmentStart(Math.max(firstLsn, fromLsn)); start < state.endLsn; start += SEGMENT_BYTES) {
    scanner.scan(archive.files.readSegment(databaseOf(state), start, state.endLsn), start);
    await nextTurn();
  }
  const wholeLsn = Math.max(fromLsn, firstLsn, scanner.damageLsn);
  const files = new Map<string, Buffer[]>();
  for (const { transactionId, data } of scanner.found) {
    const startLsn = lsnAt(data, AT.startLsn);
    if (startLsn < wholeLsn) continue;
    const hex = (at: number): string => wordAt(data, at).toString(16);
    const name = `map-${hex(AT.database)}-${hex(AT.table)}-${lsnText(startLsn).replace('/', '_')}-${hex(AT.transactionId)}-${transactionId.toString(16)}`;
    const pieces = files.get(name) ?? [];
    pieces.push(data.subarray(AT.mappings));
    files.set(name, pieces);
  }
  for (const [name, pieces] of files) {
    directory.writeFile(`data/pg_logical/mappings/${name}`, Buffer.concat(pieces));
    await nextTurn();
  }
  return wholeLsn;
}
