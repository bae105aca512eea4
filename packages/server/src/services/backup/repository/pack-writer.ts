/** Gathers the new chunks of one backup into packs, and counts what the backup uses of each pack. */
import { randomBytes } from 'node:crypto';
import { awaitedLater } from '../../../base/runtime/awaited-later.ts';
import type { KnownChunks } from './known-chunks.ts';
import { PACK_BYTES } from './limits.ts';
import type { PackUse, StoredChunk } from './manifest.ts';
import { type BackupRepository, packPath } from './repository.ts';

export const PACK_NAME = /^[\da-f]{32}(\.new)?$/;

export class PackWriter {
  readonly packs: Record<string, PackUse> = {};
  writtenBytes = 0;
  private readonly repository: BackupRepository;
  private readonly known: KnownChunks;
  /** Of the packs that were there before. */
  private readonly sizes: ReadonlyMap<string, number>;
  private open: ReturnType<typeof newPack>;
  /** One pack is written while the next is filled. */
  private writing = Promise.resolve();

  constructor(repository: BackupRepository, known: KnownChunks, sizes: ReadonlyMap<string, number>) {
    this.repository = repository;
    this.known = known;
    this.sizes = sizes;
    this.open = newPack(repository);
  }

  /** Finds each content, or adds it to the open pack. */
  async store(contents: readonly Buffer[]): Promise<StoredChunk[]> {
    const chunks: StoredChunk[] = [];
    this.known.together(() => {
      for (const content of contents) {
        const id = this.repository.seal.idOf(content);
        chunks.push(this.use(this.known.get(id) ?? this.append(id, content)));
      }
    });
    if (this.open.bytes >= PACK_BYTES) await this.closePack();
    return chunks;
  }

  use(chunk: StoredChunk): StoredChunk {
    const [, pack, , length] = chunk;
    this.packs[pack] ??= { bytes: this.sizes.get(pack) ?? 0, usedBytes: 0 };
    this.packs[pack].usedBytes += length;
    return chunk;
  }

  /** Resolves when the target has all chunks so far. */
  async flush(): Promise<void> {
    await this.closePack();
    await this.writing;
  }

  private async closePack(): Promise<void> {
    await this.writing;
    const { name, pieces, bytes } = this.open;
    if (bytes === 0) return;
    this.open = newPack(this.repository);
    this.packs[name]!.bytes = bytes;
    this.writing = awaitedLater(
      this.repository.target.write(packPath(name), Buffer.concat(pieces.splice(0))),
    );
    this.writtenBytes += bytes;
  }

  /** Removes the packs of a backup that has failed. What stays is removed by the next pruning. */
  async discard(): Promise<void> {
    // The backup reports its first error.
    await this.writing.catch(() => {});
    for (const name of Object.keys(this.packs))
      if (!this.sizes.has(name)) await this.repository.target.remove(packPath(name));
  }

  private append(id: string, content: Buffer): StoredChunk {
    const { open } = this;
    const stored = this.repository.seal.close(content, packPath(open.name), open.bytes);
    const chunk = [id, open.name, open.bytes, stored.length, content.length] as const;
    open.pieces.push(stored);
    open.bytes += stored.length;
    this.known.add(chunk);
    return chunk;
  }
}

function newPack({ seal }: BackupRepository): {
  readonly name: string;
  readonly pieces: Buffer[];
  bytes: number;
} {
  return { name: seal.keyName + randomBytes(12).toString('hex'), pieces: [], bytes: 0 };
}
