/** Applies each committed command of the file store once, and compares the state with what the disks really hold. */
import { logIndex } from '@synod/consensus';
import { MemoryBackend, type Revision } from '@synod/coordination';
import { blobName, blobNamed } from '@synod/coordination/files/blobs/blob-format.ts';
import { blobPath } from '@synod/coordination/files/blobs/blob-shelf.ts';
import type { BlobFacts, BlobId } from '@synod/coordination/files/model/blob-upkeep.ts';
import type { WrittenBody } from '@synod/coordination/files/model/file-values.ts';
import { WEB_SINCE } from '@synod/coordination/files/model/limits.ts';
import {
  type FilesCommand,
  type FilesResult,
  FilesState,
} from '@synod/coordination/files/state/files-state.ts';
import { UNMETERED } from '@synod/coordination/state/apply-meter.ts';
import { require } from '../model/rule-broken.ts';
import { EventChecker } from './event-checker.ts';
import { type KnownChange, ReferenceNames } from './reference-names.ts';
import { auditRows } from './row-audit.ts';
import type { SimulatedBlobDisk } from './simulated-blob-disk.ts';

const AUDIT_INTERVAL_ENTRIES = 16;

export class FileChecker {
  /** The state at the end of the committed log. */
  readonly head = new FilesState(new MemoryBackend((job) => job()), { current: WEB_SINCE });
  readonly names = new ReferenceNames();
  readonly events = new EventChecker();
  /** By the tokens that their keepers have drawn. */
  readonly disks = new Map<string, SimulatedBlobDisk>();
  /** The highest revision that a client has seen. */
  seenRevision = 0;

  apply(index: number, command: FilesCommand): FilesResult {
    const change = command as KnownChange;
    const { ledger, tables } = this.head.store;
    const before = 'blobs' in change.input ? change.input.blobs.flatMap((id) => ledger.get(id) ?? []) : [];
    const result = this.head.apply(
      { index: logIndex(index), current: 0 as Revision, meter: UNMETERED },
      command,
    );
    if (result.kind === 'filesRefused') return result;
    this.events.expect(this.names.apply(index, change));
    if (change.kind === 'setEventRules') this.events.watched.add(change.input.bucket);
    if (change.kind === 'put') this.checkBody(change.input.body);
    for (const blob of before) this.checkStep(change, blob);
    if (change.kind === 'move' || index % AUDIT_INTERVAL_ENTRIES === 0) auditRows(tables);
    return result;
  }

  /** Called before a keeper deletes a file. Its state may be old, so a plan that it cannot know does not count. */
  removing(disk: SimulatedBlobDisk, path: string): void {
    const id = blobNamed(path.split('/')[1]!);
    if (id === undefined || path !== blobPath(id)) return;
    const isCounted = this.head.store.ledger.get(id)?.have.some((number) => this.diskOf(number) === disk);
    require(!isCounted, disk.harmed.has(path) ? 'F9' : 'F4', () =>
      `${path} is deleted although the state counts it`);
    require(!this.isOpen(id), 'F4', () => `${path} is deleted although its upload may still name it`);
  }

  checkCopies(blobs: readonly BlobFacts[] = this.blobs()): void {
    for (const blob of blobs)
      for (const number of blob.have) {
        const disk = this.diskOf(number);
        const path = blobPath(blob);
        require(disk.hasDurably(path) || disk.harmed.has(path), 'F3', () =>
          `disk ${number} is said to have ${path}`);
      }
  }

  blobs(): BlobFacts[] {
    const { tables, ledger } = this.head.store;
    return Array.from(tables.placed.scan(), ([, id]) => ledger.get(id)!);
  }

  diskOf(number: number): SimulatedBlobDisk {
    return this.disks.get(this.head.store.disks.all[number]!.token)!;
  }

  /** Whether the state has noticed every fault of a disk, and no blob is down to one copy. */
  get canBearHarm(): boolean {
    if (this.serving.some((number) => this.diskOf(number).isDestroyed)) return false;
    return this.blobs().every((blob) => {
      const counted = this.counted(blob);
      return (
        counted.length >= 2 && counted.every((number) => !this.diskOf(number).harmed.has(blobPath(blob)))
      );
    });
  }

  /** F10. Undefined: every blob has exactly its copies, and the disks have nothing else. */
  unrest(): string | undefined {
    if (!this.canBearHarm) return 'a fault of a disk is not repaired';
    if (this.head.store.disks.all.some(({ status }) => status === 'leaving'))
      return 'a disk is still leaving';
    const blobs = this.blobs();
    const wanted = Math.min(3, this.serving.length);
    const odd = blobs.find(
      (blob) => this.counted(blob).length !== wanted || blob.have.length + blob.join.length > wanted,
    );
    if (odd !== undefined) return `the copies of a blob are ${JSON.stringify(odd)}`;
    for (const number of this.serving) {
      const paths = new Set(blobs.filter(({ have }) => have.includes(number)).map(blobPath));
      const extra = [...this.diskOf(number).files.keys()].find(
        (path) => /\d$/.test(path) && !paths.has(path),
      );
      if (extra !== undefined) return `disk ${number} still has ${extra}`;
    }
    return undefined;
  }

  private get serving(): number[] {
    return this.head.store.disks.all.filter(({ status }) => status === 'in').map(({ number }) => number);
  }

  private counted({ have }: BlobFacts): number[] {
    return this.serving.filter((number) => have.includes(number));
  }

  private isOpen({ life, number }: BlobId): boolean {
    return this.head.store.disks.all.some(
      (disk) => disk.life === life && disk.status !== 'gone' && disk.floor <= number,
    );
  }

  private checkBody({ life, blobs }: WrittenBody): void {
    for (const { number } of blobs) {
      const blob = this.head.store.ledger.get({ life, number })!;
      require(this.isOpen(blob), 'F5', () => `${blobName(blob)} enters the state below its floor`);
      require(this.counted(blob).length >= 2, 'F1', () =>
        `${blobName(blob)} is named with the copies ${blob.have}`);
      this.checkCopies([blob]);
    }
  }

  private checkStep({ kind, input }: KnownChange, before: BlobFacts): void {
    const after = this.head.store.ledger.get(before)!;
    const name = blobName(before);
    if (kind === 'haveCopies' && after.have.length > before.have.length) {
      const { plan } = input.blobs.find((blob) => blobName(blob) === name)!;
      const isPlanned = before.join.some((join) => join.disk === input.disk && join.plan === plan);
      require(isPlanned, 'F6', () => `a copy of ${name} counts for plan ${plan}, which has ended`);
    }
    if (kind === 'dropCopies' && after.have.length < before.have.length)
      require(this.counted(after).length >= Math.min(3, this.serving.length), 'F8', () =>
        `${name} is left on ${after.have}`);
    if (kind === 'loseCopies' && before.have.includes(input.disk))
      require(after.join.some(({ disk }) => disk === input.disk), 'F9', () =>
        `the bad copy of ${name} has become garbage`);
    this.checkCopies([after]);
  }
}
