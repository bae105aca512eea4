/**
 * Finds a library that is cut short, as during its copy or on a full disk. Loading it would crash the whole server, because the
 * system's loader maps the missing part and then reads it.
 */
import { open, stat } from 'node:fs/promises';
import { basename } from 'node:path';
import type { SqlConnection } from '../wire/sql-connection.ts';

const PLACES =
  "select setting, current_setting('dynamic_library_path') from pg_config where name = 'PKGLIBDIR'";
/** An ELF file of 64 bits in little-endian order, and the offsets of its fields. */
const ELF = { magic: '\x7fELF\x02\x01', segmentsAt: 32, segmentCount: 56 } as const;
const SEGMENT = { bytes: 56, offset: 8, fileBytes: 32 } as const;
/** The table of segments follows the header. */
const HEAD_BYTES = 4096;

/** Resolves to a complaint. Undefined: PostgreSQL may try the library. */
export async function shortfallOf(connection: SqlConnection, library: string): Promise<string | undefined> {
  const [libdir = '', searchPath = ''] = await connection.row(PLACES);
  const places = /^(\$libdir\/)?[^/]*$/.test(library)
    ? searchPath.split(':').map((directory) => `${directory}/${basename(library)}`)
    : [];
  if (library.includes('/')) places.unshift(library);
  const files = places.map((place) => place.replace(/^\$libdir/, () => libdir));
  for (const file of [...files, ...files.map((one) => `${one}.so`)]) {
    // PostgreSQL reports a file that is missing or cannot be read.
    const facts = await stat(file).catch(() => undefined);
    if (!facts?.isFile()) continue;
    const mapped = await mappedBytes(file).catch(() => 0);
    return facts.size < mapped ? `${file} is cut short: it has ${facts.size} of ${mapped} bytes` : undefined;
  }
  return undefined;
}

async function mappedBytes(file: string): Promise<number> {
  const handle = await open(file);
  const { buffer: head } = await handle.read(Buffer.alloc(HEAD_BYTES)).finally(() => handle.close());
  if (!head.toString('latin1').startsWith(ELF.magic)) return 0;
  const numberAt = (at: number): number => Number(head.readBigUInt64LE(at));
  const ends = Array.from({ length: head.readUInt16LE(ELF.segmentCount) }, (_, index) => {
    const at = numberAt(ELF.segmentsAt) + index * SEGMENT.bytes;
    return numberAt(at + SEGMENT.offset) + numberAt(at + SEGMENT.fileBytes);
  });
  return Math.max(0, ...ends);
}
