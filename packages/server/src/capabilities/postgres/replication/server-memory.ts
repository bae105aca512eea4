/** Reads a primary's shared memory through `/proc`, which Linux allows to the parent of a process. Nothing is written. */
import { closeSync, openSync, readSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { endianness } from 'node:os';
import { RETRY_FIRST_MS } from '@synod/coordination/postgres/limits.ts';
import { lsnText, PAGE_BYTES, parseLsn } from '@synod/coordination/postgres/log/positions.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { BEYOND_MAX_CONNECTIONS, type ServerProcess } from '../server/server-process.ts';
import { MEMBER_NAME } from '../settings/settings.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { lsnOfPosition, PAGE_LSN_AT, uint64At, type WalMemory } from './wal-lookout.ts';

/** The last version whose structures were compared with this file and the lookout. */
const MAJOR_MAX = 19;
/** `XLogCtlData` begins with a lock, `CurrBytePos` and `PrevBytePos`. */
const RESERVED_AT = 8;
/** Another session may switch the WAL's segment during an attempt, as a base copy does. */
const ATTEMPTS = 3;
const TAP_SLOT = Buffer.from(`\0${MEMBER_NAME}\0`);
const LAYOUT = `select wal.off, wal.size, (select setting from pg_settings where name = 'wal_buffers'),
    slots.off, slots.size, (select sum(setting::int) from pg_settings where name ~ '^max_(repack_)?replication_slots$')
  from pg_shmem_allocations wal, pg_shmem_allocations slots where wal.name = 'XLOG Ctl' and slots.name = 'ReplicationSlot Ctl'`;

type ReadMemory = (offset: number, into: Buffer) => Buffer;

/** Rejects with the reason if the memory cannot be read, or is not as expected. It can be read until the server ends. */
export async function openWalMemory(server: ServerProcess): Promise<WalMemory> {
  const isKnown = process.platform === 'linux' && process.arch.endsWith('64') && endianness() === 'LE';
  if (!isKnown || server.directory.programs.major > MAJOR_MAX)
    throw new Error(`that needs 64-bit Linux, and PostgreSQL ${MAJOR_MAX} or earlier`);
  const maps = await readFile(`/proc/${server.processId}/maps`, 'utf8');
  const [, start] = /^(\w+)-\w+ rw-s .* \/(dev\/zero|anon_hugepage)/m.exec(maps) ?? [];
  if (start === undefined) throw new Error('that needs shared_memory_type=mmap');
  const address = Number.parseInt(start, 16);
  const descriptor = openSync(`/proc/${server.processId}/mem`, 'r');
  void server.ended.then(() => closeSync(descriptor));
  const read: ReadMemory = (offset, into) => {
    if (!server.isRunning || readSync(descriptor, into, 0, into.length, address + offset) !== into.length)
      throw new Error('PostgreSQL has ended');
    return into;
  };
  return server.withConnection(async (connection) => {
    for (let left = ATTEMPTS; ; await sleep(RETRY_FIRST_MS))
      try {
        return await locate(connection, read, address);
      } catch (error) {
        if (--left === 0) throw error;
      }
  }, BEYOND_MAX_CONNECTIONS);
}

/** Finds the structures, and compares them with what SQL says. */
async function locate(connection: SqlConnection, read: ReadMemory, address: number): Promise<WalMemory> {
  const layout = (await connection.row(LAYOUT)).map(Number);
  const [walAt = 0, walBytes = 0, pageCount = 0, slotsAt = 0, slotsBytes = 0, slotCount = 0] = layout;
  const [positions, page] = [Buffer.alloc(16), Buffer.alloc(PAGE_BYTES)];
  const reserved: WalMemory['reserved'] = () => {
    read(walAt + RESERVED_AT, positions);
    return { next: uint64At(positions, 0), last: uint64At(positions, 8) };
  };
  // A switch of the segment erases the buffers, so the last record must be a new one.
  await connection.query("select pg_logical_emit_message(false, '', '')");
  const before = reserved();
  const lsn = parseLsn(await connection.value('select pg_current_wal_insert_lsn()'));
  const agrees = lsnOfPosition(before.next) <= lsn && lsn <= lsnOfPosition(reserved().next);
  // The buffers end the allocation, but for some padding. They are aligned, and a page's number gives its buffer.
  const latestAt = walAt + walBytes - pageCount * PAGE_BYTES - ((address + walAt + walBytes) % PAGE_BYTES);
  const offsetOf = (pageLsn: number): number => pageLsn % (pageCount * PAGE_BYTES);
  const lastOffset = offsetOf(Math.floor(lsnOfPosition(before.last) / PAGE_BYTES) * PAGE_BYTES);
  const pagesAt = [latestAt, latestAt - PAGE_BYTES].find((at) => {
    const pageLsn = uint64At(read(at + lastOffset, page), PAGE_LSN_AT);
    return pageLsn > 0 && offsetOf(pageLsn) === lastOffset;
  });
  if (!agrees || pagesAt === undefined)
    throw new Error(
      `its ${agrees ? 'WAL buffers are' : 'WAL position is'} not where Synod expects (at ${lsnText(lsn)}). This build may have another layout`,
    );
  return {
    reserved,
    page: (pageLsn) => read(pagesAt + offsetOf(pageLsn), page),
    haveSlotsChanged: slotWatch((into) => read(slotsAt, into), slotsBytes, slotCount),
  };
}

/** The tap's slot moves with every commit, so its entry is left out. */
function slotWatch(read: (into: Buffer) => Buffer, bytes: number, count: number): () => boolean {
  const [slots, known] = [read(Buffer.alloc(bytes)), Buffer.alloc(bytes)];
  const entryBytes = bytes / count;
  const nameAt = slots.indexOf(TAP_SLOT);
  const tapAt = nameAt - (nameAt % entryBytes);
  const isFound = nameAt >= 0 && nameAt === slots.lastIndexOf(TAP_SLOT) && Number.isInteger(entryBytes);
  return () => {
    read(slots);
    if (isFound) slots.fill(0, tapAt, tapAt + entryBytes);
    if (slots.equals(known)) return false;
    slots.copy(known);
    return true;
  };
}
