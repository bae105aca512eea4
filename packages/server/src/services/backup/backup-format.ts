/**
 * The format of a backup, which `Maintenance.Snapshot` streams and `synod snapshot` reads. Knows no sockets, no files and nothing
 * of the image's content. Blocks have 512 bytes, because etcd's clients find the digest by the file's size:
 *
 *     head block · image, padded with zeros to whole blocks · tail block · SHA-256 of everything before it (32 bytes)
 *
 * Head and tail are a line of JSON, padded with zeros, so `head -n 1 FILE` describes the file.
 */

import { createHash, type Hash } from 'node:crypto';
import { fromLaterRelease } from '@synod/coordination/state/later-release.ts';

export const BLOCK_BYTES = 512;
export const DIGEST_BYTES = 32;
const FORMAT = 'synod backup';
/** The only version that this release writes and reads. */
export const BACKUP_VERSION = 1;

/** The facts that are known when a backup begins. */
export interface BackupHead {
  /** The last log entry that the state includes. */
  readonly index: number;
  readonly revision: number;
  /** 16 hex digits each. */
  readonly clusterId: string;
  readonly memberId: string;
}

export interface BackupTail {
  readonly imageBytes: number;
}

/** Turns an image into a backup, piece by piece. */
export class BackupWriter {
  private readonly hash: Hash = createHash('sha256');
  private imageBytes = 0;

  begin(head: BackupHead): Uint8Array {
    return this.counted(block({ format: FORMAT, version: BACKUP_VERSION, ...head }));
  }

  add(piece: Uint8Array): Uint8Array {
    this.imageBytes += piece.length;
    return this.counted(piece);
  }

  end(): Uint8Array {
    const { imageBytes } = this;
    const fill = Buffer.alloc(-imageBytes & (BLOCK_BYTES - 1));
    const rest = this.counted(Buffer.concat([fill, block({ imageBytes })]));
    return Buffer.concat([rest, this.hash.digest()]);
  }

  private counted(bytes: Uint8Array): Uint8Array {
    this.hash.update(bytes);
    return bytes;
  }
}

function block(facts: object): Uint8Array {
  const bytes = Buffer.alloc(BLOCK_BYTES);
  bytes.write(`${JSON.stringify(facts)}\n`, 'utf8');
  return bytes;
}

/** The reason completes a sentence that begins with the file's name. */
export type Parsed<Facts> =
  | { readonly ok: true; readonly facts: Facts }
  | { readonly ok: false; readonly reason: string };

export function parseHead(bytes: Uint8Array): Parsed<BackupHead> {
  const facts = factsOf(bytes);
  if (facts?.['format'] !== FORMAT) return { ok: false, reason: 'is no backup of Synod' };
  const { version, index, revision, clusterId, memberId } = facts;
  if (isCount(version) && version > BACKUP_VERSION)
    return { ok: false, reason: fromLaterRelease({ format: version }) };
  if (
    version !== BACKUP_VERSION ||
    !isCount(index) ||
    !isCount(revision) ||
    !isId(clusterId) ||
    !isId(memberId)
  )
    return { ok: false, reason: 'has a damaged first block' };
  return { ok: true, facts: { index, revision, clusterId, memberId } };
}

export function parseTail(bytes: Uint8Array): Parsed<BackupTail> {
  const imageBytes = factsOf(bytes)?.['imageBytes'];
  if (!isCount(imageBytes)) return { ok: false, reason: 'was cut off, or has a damaged last block' };
  return { ok: true, facts: { imageBytes } };
}

/** The size of the file for this image. */
export function backupBytes({ imageBytes }: BackupTail): number {
  return 2 * BLOCK_BYTES + imageBytes + (-imageBytes & (BLOCK_BYTES - 1)) + DIGEST_BYTES;
}

function factsOf(bytes: Uint8Array): Readonly<Record<string, unknown>> | undefined {
  const text = Buffer.from(bytes).toString('utf8');
  const end = text.indexOf('\n');
  if (end < 0) return undefined;
  try {
    const facts: unknown = JSON.parse(text.slice(0, end));
    return typeof facts === 'object' && facts !== null ? (facts as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function isId(value: unknown): value is string {
  return typeof value === 'string' && /^[0-9a-f]{16}$/.test(value);
}
