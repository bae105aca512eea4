/**
 * The file of `consul snapshot`: a compressed tar file with `state.bin`, `meta.json` and their `SHA256SUMS`. The state is a header and
 * records in MessagePack, each behind the byte of its type. Consul joins entries of the same name, so the state is written in parts,
 * before its size is known. Synod's own backup travels along as the values of tombstones, which Consul ignores.
 */
import { createHash, hash } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  ARCHIVE_END,
  archiveEntry,
  archivePieces,
  BACKUP_OWNER,
} from '../../../services/backup/backup-archive.ts';
import { ConsulError } from '../calls/consul-error.ts';
import { JsonFields } from '../calls/json.ts';
import { bytesHead, packed, Unpacker } from './message-pack.ts';

export const RECORD_TYPE = { registration: 0, key: 2, session: 3, tombstone: 5 } as const;

export interface SnapshotRecord<Fields = object> {
  readonly type: number;
  readonly fields: Fields;
}

export interface SnapshotState {
  readonly index: number;
  readonly records: Iterable<SnapshotRecord>;
  readonly backup: AsyncIterable<Uint8Array>;
}

const [STATE, META, SUMS] = ['state.bin', 'meta.json', 'SHA256SUMS'];
/** Of the entries that have the beginning of such a tombstone. */
const FRAME_OWNER = 'synod-frame';
/** With an empty value, whose head is its last byte. */
const TOMBSTONE = recordBytes({ type: RECORD_TYPE.tombstone, fields: { Key: 'synod-backup', Value: '' } });
const PART_BYTES = 256 * 1024;
const RECORDS_A_TURN = 100;

function recordBytes({ type, fields }: SnapshotRecord): Buffer {
  return Buffer.concat([Buffer.of(type), packed(fields)]);
}

/** Not compressed yet. */
export async function* snapshotArchive({
  index,
  records,
  backup,
}: SnapshotState): AsyncGenerator<Uint8Array> {
  const stateHash = createHash('sha256');
  let size = 0;
  const part = (owner: string, bytes: Uint8Array): Uint8Array => {
    stateHash.update(bytes);
    size += bytes.length;
    return archiveEntry({ name: STATE, owner, bytes });
  };
  const waiting = [packed({ LastIndex: index })];
  let waitingBytes = 0;
  for (const record of records) {
    waiting.push(recordBytes(record));
    waitingBytes += waiting.at(-1)!.length;
    if (waitingBytes < PART_BYTES) continue;
    yield part('', Buffer.concat(waiting.splice(0)));
    waitingBytes = 0;
  }
  yield part('', Buffer.concat(waiting));
  for await (const piece of backup) {
    yield part(FRAME_OWNER, Buffer.concat([TOMBSTONE.subarray(0, -1), bytesHead(piece.length)]));
    yield part(BACKUP_OWNER, piece);
  }
  const meta = `${JSON.stringify({ Version: 1, ID: `1-${index}-${Date.now()}`, Index: index, Term: 1, Size: size })}\n`;
  const sums = `${hash('sha256', meta)}  ${META}\n${stateHash.digest('hex')}  ${STATE}\n`;
  yield archiveEntry({ name: META, owner: '', bytes: Buffer.from(meta) });
  yield archiveEntry({ name: SUMS, owner: '', bytes: Buffer.from(sums) });
  yield ARCHIVE_END;
}

/** Checks the whole file, and then gives each record to `take`. Resolves to the index. Rejects with ConsulError. */
export async function readSnapshot(
  file: AsyncIterable<Uint8Array>,
  bytesMax: number,
  take: (record: SnapshotRecord<JsonFields>) => void,
): Promise<bigint> {
  try {
    const state = new Unpacker(await verifiedState(file, bytesMax));
    const index = new JsonFields(state.value()).unsigned('LastIndex');
    for (let count = 1; !state.isAtEnd; count++) {
      const [type, value] = [state.unsigned(1), state.value()];
      if (type === RECORD_TYPE.key || type === RECORD_TYPE.registration || type === RECORD_TYPE.session)
        take({ type, fields: new JsonFields(value) });
      if (count % RECORDS_A_TURN === 0) await nextTurn();
    }
    return index;
  } catch (error) {
    if (error instanceof ConsulError && error.status === 413) throw error;
    throw new ConsulError(
      400,
      `the snapshot cannot be restored, and nothing was changed: ${(error as Error).message}. Give a file of \`consul snapshot save\`; one of \`synod snapshot save\` needs \`synod snapshot restore\``,
    );
  }
}

/** Without Synod's backup. */
async function verifiedState(file: AsyncIterable<Uint8Array>, bytesMax: number): Promise<Buffer> {
  const hashes = new Map([STATE, META].map((name) => [name, createHash('sha256')]));
  const kept = new Map<string, Uint8Array[]>([STATE, SUMS].map((name) => [name, []]));
  let keptBytes = 0;
  for await (const { name, owner, bytes } of archivePieces(file)) {
    hashes.get(name)?.update(bytes);
    if (owner === FRAME_OWNER || owner === BACKUP_OWNER) continue;
    kept.get(name)?.push(bytes);
    keptBytes += bytes.length;
    if (keptBytes > bytesMax)
      throw new ConsulError(
        413,
        `the snapshot is too large: it has more than ${bytesMax} bytes. Raise --quota-backend-bytes`,
      );
  }
  const sums = Buffer.concat(kept.get(SUMS)!).toString().split('\n');
  for (const [name, sum] of hashes)
    if (!sums.includes(`${sum.digest('hex')}  ${name}`)) throw new Error(`the SHA-256 of ${name} is wrong`);
  return joinedInTurns(kept.get(STATE)!);
}

async function joinedInTurns(pieces: readonly Uint8Array[]): Promise<Buffer> {
  const whole = Buffer.allocUnsafe(pieces.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const piece of pieces) {
    whole.set(piece, at);
    at += piece.length;
    if (at % PART_BYTES < piece.length) await nextTurn();
  }
  return whole;
}
