/** The blob files on this member's disk. A file appears whole or not at all, and is durable before that is told. */
import { latin1Decode, latin1Encode } from '@synod/consensus';
import type { BlobId } from '../model/blob-upkeep.ts';
import { FileRefusal, ignoreRefusal } from '../model/file-refusal.ts';
import { BlobFormat, blobName, blobNamed } from './blob-format.ts';
import type { BlobDisk, KeeperPorts, SizedBlob } from './keeper-ports.ts';

/** The note that tells which disk this is. */
export const IDENTITY = 'identity';
const TRIAL = 'trial';
const INCOMING = 'incoming';
const DIRECTORIES = 256;
const NOTE_BYTES_MAX = 1024;
/** An operation that takes longer shows that the disk hangs. */
const HUNG_MS = 30_000;
/** A trial that takes longer counts at the next question. */
const TRIAL_MS = 500;
const SUSPECTS_MAX = 10_000;

/** Blobs that are written in a row share a directory, and so its syncs. */
function directoryOf({ life, number }: BlobId): string {
  return ((life + Math.floor(number / 256)) % DIRECTORIES).toString(16).padStart(2, '0');
}

export function blobPath(blob: BlobId): string {
  return `${directoryOf(blob)}/${blobName(blob)}`;
}

export class BlobShelf {
  readonly format: BlobFormat;
  /** By name: files that may be garbage, or become so. The patrol takes them out. */
  readonly unsettled = new Map<string, BlobId>();
  /** By name: blobs that could not be read. The patrol takes them out. */
  readonly suspects = new Map<string, SizedBlob>();
  /** As last measured, less what has been written since. */
  freeBytes = 0;
  /** False while the directory is not the one that this life began with: it was emptied, unmounted or cannot be read. */
  private isAttached = true;
  /** Writes and measurements that have not ended, oldest first. */
  private readonly underWay = new Set<{ readonly sinceMs: number }>();
  /** Why the last write has failed, unless the disk was only full. */
  private writeFailure: string | undefined;
  private trial: Promise<unknown> | undefined;
  private identity: string | undefined;
  private readonly ports: KeeperPorts;
  private readonly disk: BlobDisk;
  /** By name: the end of the last job that waits for the blob. */
  private readonly jobs = new Map<string, Promise<unknown>>();

  constructor(ports: KeeperPorts) {
    this.disk = ports.disk;
    this.ports = ports;
    this.format = new BlobFormat(ports);
  }

  get isUsable(): boolean {
    const [oldest] = this.underWay;
    return this.isAttached && (oldest === undefined || this.ports.nowMs() - oldest.sinceMs < HUNG_MS);
  }

  /** Removes what an earlier run left unfinished. */
  async open(): Promise<void> {
    for (const name of await this.disk.list(INCOMING)) await this.disk.remove(`${INCOMING}/${name}`);
  }

  /** Takes the directory as it is now for this life's disk. */
  async attach(): Promise<void> {
    this.identity = await this.readNote(IDENTITY);
    await this.measure();
  }

  async measure(): Promise<void> {
    if (this.identity === undefined) return;
    const isAttached = (await this.timed(this.readNote(IDENTITY)).catch(ignoreRefusal)) === this.identity;
    if (this.isAttached && !isAttached) this.ports.observe({ kind: 'detached', path: IDENTITY });
    this.isAttached = isAttached;
    this.freeBytes = isAttached ? await this.disk.freeBytes() : 0;
  }

  /** Why the disk takes no writes. Writes a note to find out if `mustTry`, or if the last write has failed. */
  async writeTrouble(mustTry: boolean): Promise<string | undefined> {
    if (this.identity === undefined || !this.isUsable || !(mustTry || this.writeFailure !== undefined))
      return undefined;
    this.trial ??= this.timed(this.writeNote(TRIAL, TRIAL).then(() => this.disk.remove(`./${TRIAL}`)))
      .catch(ignoreRefusal)
      .finally(() => {
        this.trial = undefined;
      });
    await Promise.race([this.trial, this.ports.sleep(TRIAL_MS)]);
    return this.writeFailure;
  }

  /** Runs a job when the blob's earlier ones have ended (F7). `write`, `confirm` and `remove` belong into one. */
  async exclusively<Result>(blob: BlobId, job: () => Promise<Result>): Promise<Result> {
    const name = blobName(blob);
    const running = this.jobs.get(name)?.then(job, job) ?? job();
    this.jobs.set(name, running);
    try {
      return await running;
    } finally {
      if (this.jobs.get(name) === running) this.jobs.delete(name);
    }
  }

  async write(blob: BlobId, file: Uint8Array): Promise<void> {
    if (file.length > this.freeBytes) throw new FileRefusal('noSpace');
    this.freeBytes -= file.length;
    try {
      await this.timed(this.replace({ directory: directoryOf(blob), name: blobName(blob) }, file));
    } finally {
      this.unsettled.set(blobName(blob), { life: blob.life, number: blob.number });
    }
  }

  /** Whether a good copy is there. Makes its name durable, since the run that wrote it may have ended before that. */
  async confirm(blob: SizedBlob): Promise<boolean> {
    if (!(await this.isGood(blob))) return false;
    await this.disk.syncNames(directoryOf(blob));
    return true;
  }

  async remove(blob: BlobId): Promise<void> {
    if (!this.isAttached) throw new FileRefusal('unavailable');
    await this.disk.remove(blobPath(blob));
  }

  /** The block with its checksum. Undefined: it is missing or bad. */
  async readBlock(blob: SizedBlob, block: number): Promise<Uint8Array | undefined> {
    const { offset, length } = this.format.span(blob, block);
    const bytes = await this.disk.read(blobPath(blob), offset, length).catch(ignoreRefusal);
    return this.format.isGoodBlock(blob, block, bytes) ? bytes : undefined;
  }

  suspect(blob: SizedBlob): void {
    if (this.suspects.size < SUSPECTS_MAX) this.suspects.set(blobName(blob), blob);
  }

  async hasRightSize(blob: SizedBlob): Promise<boolean> {
    return (await this.disk.size(blobPath(blob)).catch(ignoreRefusal)) === this.format.fileBytes(blob);
  }

  async isGood(blob: SizedBlob): Promise<boolean> {
    for (const block of this.format.blocks(blob))
      if ((await this.readBlock(blob, block)) === undefined) return false;
    return true;
  }

  /** All blob files, a directory at a time. */
  async *list(): AsyncGenerator<BlobId[]> {
    for (const directory of await this.disk.list('.'))
      if (/^[0-9a-f]{2}$/.test(directory))
        yield (await this.disk.list(directory)).flatMap((name) => blobNamed(name) ?? []);
  }

  /** Notes are small files beside the directories of blobs. */
  async readNote(name: string): Promise<string | undefined> {
    const bytes = await this.disk.read(`./${name}`, 0, NOTE_BYTES_MAX);
    return bytes && latin1Decode(bytes);
  }

  writeNote(name: string, text: string): Promise<void> {
    return this.replace({ directory: '.', name }, latin1Encode(text));
  }

  private timed<Result>(operation: Promise<Result>): Promise<Result> {
    const begun = { sinceMs: this.ports.nowMs() };
    this.underWay.add(begun);
    return operation.finally(() => this.underWay.delete(begun));
  }

  private async replace(
    { directory, name }: { directory: string; name: string },
    bytes: Uint8Array,
  ): Promise<void> {
    const aside = `${INCOMING}/${name}`;
    try {
      await this.disk.writeSynced(aside, bytes);
      await this.disk.rename(aside, `${directory}/${name}`);
      this.writeFailure = undefined;
    } catch (error) {
      if (error instanceof FileRefusal && error.code !== 'noSpace')
        this.writeFailure = error.subject || error.message;
      await this.measure().catch(ignoreRefusal);
      await this.disk.remove(aside).catch(ignoreRefusal);
      throw error;
    }
    await this.disk.syncNames(directory);
  }
}
