/** The file store in a backup: its store, and then every blob that this state names, from whichever disk has it. */
import { hash } from 'node:crypto';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { blobName, CHECKSUM_BYTES } from '@synod/coordination/files/blobs/blob-format.ts';
import { blobPath } from '@synod/coordination/files/blobs/blob-shelf.ts';
import type { SizedBlob } from '@synod/coordination/files/blobs/keeper-ports.ts';
import { blobInRow } from '@synod/coordination/files/state/file-tables.ts';
import { filesModule } from '@synod/coordination/files/state/files-module.ts';
import { ImageReader } from '@synod/coordination/machine/image.ts';
import type { GroupState, StoredState } from '../../../engine/groups/groups-api.ts';
import type { BackupShare, BackupUnderWay, CapturedPart, PartRun } from '../../../host/contract/backup.ts';
import type { BasicHost } from '../../../host/host.ts';
import type { HostHolds } from '../../../services/backup/taking/backup-holds.ts';
import {
  catchUpWith,
  isStopped,
  storeObstacle,
  storePart,
} from '../../../services/backup/taking/store-part.ts';
import type { BlobStreams } from '../core/blob-streams.ts';
import { BlobList } from './blob-list.ts';
import { BLOB_FORMAT, BLOBS, encodeBlobHead, GROUP } from './blob-record.ts';

export interface FileBackupParts {
  readonly host: BasicHost;
  readonly group: () => GroupState | undefined;
  readonly holds: HostHolds;
  readonly eventHolds: HostHolds;
  readonly streams: BlobStreams;
}

const CHUNK_BYTES = 128 * 1024;
/** Small blobs share a run of about this size. Each counts as at least SMALL_BYTES. */
const RUN_BYTES = 1024 * 1024;
const SMALL_BYTES = 16 * 1024;

export class FileBackup implements BackupShare {
  private readonly parts: FileBackupParts;
  private readonly underWay: BackupUnderWay;
  private readonly captured = new AbortController();
  private stored: StoredState | undefined;
  private directory = '';
  /** The members with disks. The one that had the last block comes first. */
  private sources: string[] = [];

  constructor(parts: FileBackupParts, underWay: BackupUnderWay) {
    this.parts = parts;
    this.underWay = underWay;
  }

  groups(): string[] {
    return this.group === undefined ? [] : [GROUP];
  }

  async quiet(): Promise<void> {
    const { ended } = this.underWay;
    ended.throwIfAborted();
    ended.addEventListener('abort', () => this.captured.abort());
    await this.parts.eventHolds.holdUntil(this.captured.signal);
  }

  async prepare(): Promise<string[]> {
    // What a disk has deleted before the hold is not in the state after the catching up.
    await this.parts.holds.holdUntil(this.underWay.ended);
    const open = this.parts.group();
    if (open !== undefined) return (await catchUpWith(open.service)) ? [] : [GROUP];
    if (this.underWay.takesStored)
      this.stored = await this.parts.host.groups.storedState({ name: GROUP, modules: [filesModule] });
    return this.groups();
  }

  obstacle(): string | undefined {
    return this.group && storeObstacle(GROUP, this.group.service);
  }

  capture(): CapturedPart[] {
    this.captured.abort();
    if (this.group === undefined) return [];
    const { service, machine } = this.group;
    const { ended } = this.underWay;
    const { disks, placements } = machine.state(filesModule).store.ledger.layout();
    this.sources = disks.flatMap(({ member, status }) =>
      status === 'gone' || member === this.parts.host.service.memberId ? [] : member,
    );
    this.directory = this.parts.host.groups.directoryOf(BLOBS);
    const list = new BlobList(this.parts.host.groups.directoryOf(GROUP), ended);
    const put = (table: number, key: Uint8Array, value: Uint8Array): void => {
      const blob = blobInRow(table, key, value);
      if (blob !== undefined) list.add(blob);
    };
    const reader = new ImageReader({ put }, machine.modules);
    const store = storePart(GROUP, service, ended, (piece) => reader.write(piece));
    const estimatedBytes = placements.reduce((sum, { bytes }) => sum + bytes, 0);
    return [store, { name: 'blobs', estimatedBytes, chunkBytes: CHUNK_BYTES, runs: () => this.runs(list) }];
  }

  private get group(): StoredState | undefined {
    const group = this.parts.group() ?? this.stored;
    return group === undefined || isStopped(group) ? undefined : group;
  }

  /** Where a run ends depends only on its last blob, so a removal changes no other run. */
  private async *runs(list: BlobList): AsyncGenerator<PartRun> {
    const waiting: SizedBlob[] = [];
    const run = async (blobs: SizedBlob[]) => ({
      stamp: await this.stampOf(blobs),
      read: () => this.read(blobs),
    });
    for (const blob of list.blobs()) {
      waiting.push(blob);
      const lot = hash('md5', blobName(blob), 'buffer').readUInt32BE() % RUN_BYTES;
      if (lot < Math.max(blob.size, SMALL_BYTES)) yield await run(waiting.splice(0));
    }
    if (waiting.length > 0) yield await run(waiting);
  }

  /** Has the checksums, because a recovery can give a name again. Undefined: this member lacks one of the blobs. */
  private async stampOf(blobs: readonly SizedBlob[]): Promise<string | undefined> {
    const marks = [this.parts.host.service.clusterId];
    for (const blob of blobs) {
      const sums = await this.readOwn(blob, CHECKSUM_BYTES);
      if (sums.length === 0) return undefined;
      marks.push(`${blobName(blob)} ${blob.size} ${Buffer.concat(sums).toString('hex')}`);
    }
    return hash('sha256', marks.join());
  }

  private async *read(blobs: readonly SizedBlob[]): AsyncGenerator<Uint8Array> {
    for (const blob of blobs) {
      const own = await this.readOwn(blob);
      const blocks: Uint8Array[] = [];
      for (const number of BLOB_FORMAT.blocks(blob)) {
        const block = own[number];
        const good = BLOB_FORMAT.isGoodBlock(blob, number, block) ? block : await this.fetch(blob, number);
        if (good === undefined) break;
        blocks.push(good.subarray(CHECKSUM_BYTES));
      }
      if (blocks.length === BLOB_FORMAT.blocks(blob).length) yield* [encodeBlobHead(blob), ...blocks];
      else
        this.underWay.lacks(
          'the data of files that no running member has',
          'Start the members that are down, and see `synod files health`.',
        );
    }
  }

  /** The blocks in this member's file, or the first bytes of each. None if it cannot be read. */
  private async readOwn(blob: SizedBlob, bytesMax = Number.POSITIVE_INFINITY): Promise<Buffer[]> {
    const blocks: Buffer[] = [];
    try {
      const file = await open(join(this.directory, blobPath(blob)));
      try {
        for (const number of BLOB_FORMAT.blocks(blob)) {
          const { offset, length } = BLOB_FORMAT.span(blob, number);
          const bytes = Buffer.allocUnsafe(Math.min(length, bytesMax));
          blocks.push(bytes.subarray(0, (await file.read(bytes, 0, bytes.length, offset)).bytesRead));
        }
      } finally {
        await file.close();
      }
      return blocks;
    } catch {
      return [];
    }
  }

  private async fetch(blob: SizedBlob, block: number): Promise<Uint8Array | undefined> {
    const { host, streams } = this.parts;
    for (const member of this.sources.filter((source) => host.reaches(source))) {
      // After a failure, the next member is asked.
      const answer = await streams.call(member, { kind: 'fetch', blob, block }).catch(() => undefined);
      if (!BLOB_FORMAT.isGoodBlock(blob, block, answer?.bytes)) continue;
      this.sources = [...new Set([member, ...this.sources])];
      return answer.bytes;
    }
    return undefined;
  }
}
