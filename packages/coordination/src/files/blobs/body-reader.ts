/** Reads files block by block: from this member's disk if it has a good copy, otherwise from another. */
import type { BlobFacts } from '../model/blob-upkeep.ts';
import { FileRefusal, ignoreRefusal } from '../model/file-refusal.ts';
import type { StoredFile } from '../model/file-values.ts';
import { CHECKSUM_BYTES } from './blob-format.ts';
import type { DiskView } from './disk-watch.ts';
import type { KeeperLife } from './keeper-life.ts';

export interface FileByteRange {
  readonly start: number;
  /** Exclusive. */
  readonly end: number;
}

export async function* readBody(
  life: KeeperLife,
  file: StoredFile,
  range: FileByteRange,
): AsyncGenerator<Uint8Array> {
  if (file.inline.length > 0) {
    yield file.inline.subarray(range.start, range.end);
    return;
  }
  let offset = 0;
  for (const { id, size } of file.parts) {
    const start = Math.max(0, range.start - offset);
    const end = Math.min(size, range.end - offset);
    if (start < end) yield* readPart(life, id, { start, end });
    offset += size;
  }
}

async function* readPart(
  life: KeeperLife,
  part: number,
  { start, end }: FileByteRange,
): AsyncGenerator<Uint8Array> {
  const { state, tuning } = life.ports;
  let extents = await state.peek('extents', { part, offset: start });
  if (extents.inline.length > 0) {
    yield extents.inline.subarray(start, end);
    return;
  }
  let failedAt: number | undefined;
  for (let offset = start; offset < end; ) {
    const blob = extents.blobs.find((one) => offset < one.offset + one.size);
    if (blob === undefined) {
      extents = await state.peek('extents', { part, offset });
      continue;
    }
    const block = await fetchBlock(life, blob, Math.floor((offset - blob.offset) / tuning.blockBytes));
    if (block === undefined) {
      if (failedAt === offset) throw new FileRefusal('unreadable');
      // The blob may have moved to other disks.
      failedAt = offset;
      extents = await state.ask('extents', { part, offset });
      await life.watch.refresh();
      continue;
    }
    const from = CHECKSUM_BYTES + ((offset - blob.offset) % tuning.blockBytes);
    const bytes = block.subarray(from, from + end - offset);
    offset += bytes.length;
    yield bytes;
  }
}

/** A checked block with its checksum. Disks that are still to get the blob may have it, or its last good blocks. */
export async function fetchBlock(
  { ports, shelf, watch, disk: own }: KeeperLife,
  facts: BlobFacts,
  block: number,
): Promise<Uint8Array | undefined> {
  const { life, number, size, have, join } = facts;
  const blob = { life, number, size };
  const rank = (disk: DiskView): number => {
    if (disk.number === own) return 0;
    return (disk.isReachable ? 1 : 3) + (have.includes(disk.number) ? 0 : 1);
  };
  const holders = [...have, ...join.map(({ disk }) => disk)];
  const sources = watch.view.disks
    .filter((disk) => holders.includes(disk.number))
    .sort((a, b) => rank(a) - rank(b));
  for (const source of sources) {
    const bytes = (await ports.call(source.member, { kind: 'fetch', blob, block }).catch(ignoreRefusal))
      ?.bytes;
    // The source has checked it. A block of another member is checked again for its way here.
    if (bytes !== undefined && (source.number === own || shelf.format.isGoodBlock(blob, block, bytes)))
      return bytes;
  }
  return undefined;
}
