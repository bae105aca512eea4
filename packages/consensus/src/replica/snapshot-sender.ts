/**
 * Sends snapshots to replicas that lag behind the log, in chunks within a window. A transfer resumes where the receiver's
 * acknowledgement says. If the machine has streams, each receiver gets an image of its own as it is read. Otherwise all receivers of the
 * whole state get the same file. Reports to the core how each transfer ended. A snapshot that cannot be made or read fails its
 * transfers, and never this member.
 */

import type { SnapshotMeta } from '../core/effects.ts';
import type { Clock, Disk, ImageStreams, PartialImages, StateImage } from '../core/ports.ts';
import { DiskFailure } from '../journal/journal-error.ts';
import { assert } from '../vocabulary/assert.ts';
import { type GroupNumber, type LogIndex, type MemberId, NO_INDEX } from '../vocabulary/numbers.ts';
import type { DiskRoom } from './disk-room.ts';
import {
  SNAPSHOT_BYTES_PER_TURN,
  SNAPSHOT_GIVE_UP_ELECTION_TIMEOUTS,
  SNAPSHOT_KEPT_ELECTION_TIMEOUTS,
  SNAPSHOT_MESSAGE_BYTES,
  SNAPSHOT_PAUSE_ELECTION_TIMEOUTS_MAX,
  SNAPSHOT_RETRY_ELECTION_TIMEOUTS,
  SNAPSHOT_WINDOW_BYTES,
  STREAM_HELD_BYTES_MAX,
} from './limits.ts';
import type { ElectionTimeout } from './patience-gauge.ts';
import {
  deferBulk,
  imageFailure,
  SNAPSHOT_DIRECTORY,
  type SnapshotFailure,
  SnapshotProduction,
  type SnapshotWritten,
  snapshotPath,
} from './snapshot-files.ts';
import { GROWING, type SnapshotFileId, type SnapshotMessage, sameFile } from './snapshot-messages.ts';
import { ImageStream } from './snapshot-stream.ts';

interface SnapshotFile {
  readonly id: SnapshotFileId;
  readonly path: string;
  readonly meta: SnapshotMeta;
  /** GROWING until the last byte is written. */
  sizeBytes: number;
  /** Has the bytes in place of the disk. */
  readonly stream?: ImageStream;
}

interface Transfer {
  readonly to: MemberId;
  atLeast: LogIndex;
  encodeInstall: (meta: SnapshotMeta) => Uint8Array;
  /** Which image the receiver gets. A function captures one for it alone. */
  image: 'planning' | 'whole' | (() => StateImage);
  /** Undefined until there is a file that is new enough. */
  file: SnapshotFile | undefined;
  /** The unfinished file about which the receiver was asked. */
  probed?: SnapshotFile;
  /** The receiver has all bytes below this offset. */
  acknowledged: number;
  /** All bytes below this offset were sent since the last offer. */
  sent: number;
  /** Whether the receiver answered the last offer. Chunks are sent only then. */
  accepted: boolean;
  /** Whether the next chunk waits for spare time. */
  isPlanned: boolean;
  /** Ticks since the last message from the receiver. */
  silentTicks: number;
  /** When the file was first offered. Until then, when the transfer began. */
  offeredAtMs: number;
}

export interface ProductionFacts extends SnapshotWritten {
  readonly milliseconds: number;
  readonly syncMs: number;
}

export interface SnapshotSenderPorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly group: GroupNumber;
  readonly patience: ElectionTimeout;
  readonly room: DiskRoom;
  /** See ReplicaOptions. */
  readonly hasRoomForSnapshot?: (() => boolean) | undefined;
  /** Whether chunks to this member are still under way. */
  readonly isBacklogged: (to: MemberId) => boolean;
  readonly incarnation: number;
  send(to: MemberId, message: SnapshotMessage): void;
  /** An image of the state with its meta. Undefined if none can be made now; the sender asks again later. */
  capture(
    partial?: () => StateImage,
  ): { readonly image: StateImage; readonly meta: SnapshotMeta } | undefined;
  readonly partialImages?: PartialImages | undefined;
  readonly streams?: ImageStreams | undefined;
  /** A transfer ended: with the index of the snapshot, or with 0 if it failed. */
  finished(to: MemberId, index: LogIndex, bytes: number, milliseconds: number): void;
  produced(index: LogIndex, facts: ProductionFacts): void;
  /** A file has left `pathsInUse`. */
  expired(): void;
  /** The file of this index, if there is one, has left `pathsInUse` and should go at once. */
  gaveUp(failure: SnapshotFailure, index: LogIndex | undefined): void;
}

export class SnapshotSender {
  private readonly ports: SnapshotSenderPorts;
  private readonly transfers = new Map<MemberId, Transfer>();
  /** The newest file with the whole state, made since this start of the member. */
  private file: SnapshotFile | undefined;
  /** The file that is being made. It appears at its path before the disk reports the rename. */
  private making: { readonly file: SnapshotFile; readonly production: SnapshotProduction } | undefined;
  /** The number of the next file. Rises until the member restarts. */
  private nextNumber = 1;
  private ticksWithoutTransfer = 0;
  /** The members that got a snapshot lately, and its index. */
  readonly served = new Map<MemberId, LogIndex>();
  /** A stream has cost more disk than a file would. Until a transfer succeeds, files are sent if they fit. */
  private prefersFiles = false;
  /** By how much the store had grown when a stream was given up for lack of room. Each further try would add as much. */
  private refusedGrowthBytes = 0;
  /** Files that were given up since the last transfer that succeeded. */
  private failures = 0;
  /** No file is made until these have passed. */
  private pauseTicks = 0;
  private stopped = false;

  constructor(ports: SnapshotSenderPorts) {
    this.ports = ports;
  }

  /** Begins a transfer, or updates a running one. */
  start(to: MemberId, atLeast: LogIndex, encodeInstall: (meta: SnapshotMeta) => Uint8Array): void {
    const running = this.transfers.get(to);
    if (running !== undefined && (running.file === undefined || running.file.meta.index >= atLeast)) {
      running.atLeast = atLeast;
      running.encodeInstall = encodeInstall;
      return;
    }
    this.cancel(to);
    this.ticksWithoutTransfer = 0;
    const { partialImages } = this.ports;
    const transfer: Transfer = {
      to,
      atLeast,
      encodeInstall,
      image: partialImages === undefined ? 'whole' : 'planning',
      file: undefined,
      acknowledged: 0,
      sent: 0,
      accepted: false,
      isPlanned: false,
      silentTicks: 0,
      offeredAtMs: this.ports.clock.nowMs(),
    };
    this.transfers.set(to, transfer);
    const planned = (capture: (() => StateImage) | undefined): void => {
      // The next tick goes on.
      transfer.image = capture ?? 'whole';
    };
    partialImages?.plan(to, planned, () => this.transfers.get(to) === transfer);
    this.assignFiles();
  }

  /** Members that are being sent a file. */
  get recipients(): MemberId[] {
    return [...this.transfers.values()].filter(({ file }) => file !== undefined).map(({ to }) => to);
  }

  /** Whether a file has failed lately, so that the next one must wait. */
  get isPaused(): boolean {
    return this.pauseTicks > 0;
  }

  get canSend(): boolean {
    return !this.isPaused && (this.sendsStreams || this.ports.hasRoomForSnapshot?.() !== false);
  }

  private get sendsStreams(): boolean {
    const { streams, hasRoomForSnapshot } = this.ports;
    return streams?.areAgreed() === true && (!this.prefersFiles || hasRoomForSnapshot?.() === false);
  }

  /** True for some time after the last transfer, too. */
  get keepsFile(): boolean {
    return this.file !== undefined;
  }

  isSendingTo(member: MemberId): boolean {
    return this.transfers.has(member);
  }

  /**
   * The lowest index among the files being made or sent. Receivers need the log entries after it. Undefined if there is none.
   */
  get neededAfter(): LogIndex | undefined {
    let lowest = this.making?.file.meta.index;
    for (const { file } of this.transfers.values())
      if (file !== undefined && (lowest === undefined || file.meta.index < lowest)) lowest = file.meta.index;
    return lowest;
  }

  /** Files that must not be removed. */
  pathsInUse(): Set<string> {
    return new Set(this.files().map(({ path }) => path));
  }

  private files(): SnapshotFile[] {
    const sent = [...this.transfers.values()].map(({ file }) => file);
    return [...new Set([this.making?.file, this.file, ...sent])].filter(
      (file): file is SnapshotFile => file !== undefined && file.stream === undefined,
    );
  }

  /** The log was trimmed, so a file from below the trim is of no more use. */
  forgetBelow(trimmedIndex: LogIndex): void {
    if (this.file !== undefined && this.file.meta.index < trimmedIndex) this.file = undefined;
  }

  cancel(to: MemberId): void {
    this.transfers.get(to)?.file?.stream?.close();
    this.transfers.delete(to);
  }

  /** Ends all transfers, because the core no longer wants them. */
  abandon(): void {
    for (const to of this.transfers.keys()) this.cancel(to);
  }

  stop(): void {
    this.stopped = true;
    this.abandon();
    this.making?.production.stop();
  }

  tick(): void {
    const { electionTimeoutTicks } = this.ports.patience;
    // Another member may have sent the state during the pause. A member that still needs it gets a new transfer.
    if (this.isPaused && --this.pauseTicks === 0) this.failTransfersOf(undefined);
    this.keepRoom();
    for (const transfer of [...this.transfers.values()]) {
      if (transfer.file === undefined || this.ports.isBacklogged(transfer.to)) continue;
      // The receiver may wait for this member, and the file's completion brings another offer.
      if (transfer.file === this.making?.file && transfer.file.sizeBytes === GROWING && transfer.accepted)
        continue;
      transfer.silentTicks++;
      if (transfer.silentTicks > SNAPSHOT_GIVE_UP_ELECTION_TIMEOUTS * electionTimeoutTicks)
        this.finish(transfer, NO_INDEX);
      else if (transfer.silentTicks % (SNAPSHOT_RETRY_ELECTION_TIMEOUTS * electionTimeoutTicks) === 0) {
        transfer.accepted = false;
        this.offer(transfer, transfer.file);
      }
    }
    this.assignFiles();
    if (this.transfers.size > 0) return;
    if (++this.ticksWithoutTransfer < SNAPSHOT_KEPT_ELECTION_TIMEOUTS * electionTimeoutTicks) return;
    this.served.clear();
    if (this.file === undefined) return;
    this.file = undefined;
    this.ports.expired();
  }

  /** Whether an unfinished file has failed, and is still on the disk. */
  get isDiscarding(): boolean {
    return this.making?.production.ended === true;
  }

  /** Gives up the files that take room which the member needs by now. */
  keepRoom(): void {
    this.making?.production.keepRoom();
    for (const file of this.files()) {
      if (file === this.making?.file) continue;
      const error = this.ports.room.refusal(file.path, file.sizeBytes);
      if (error !== undefined) this.giveUp(file, { kind: 'disk', error });
    }
    for (const transfer of [...this.transfers.values()]) this.limitStream(transfer);
  }

  /** Many changes beside a slow receiver make the state's store grow. */
  private limitStream(transfer: Transfer): void {
    const { file } = transfer;
    if (file?.stream === undefined) return;
    const { heldBytes, readBytes } = file.stream;
    const error = this.ports.room.refusalOfGrowth(heldBytes);
    if (error !== undefined) {
      this.refusedGrowthBytes = heldBytes;
      this.giveUp(file, { kind: 'disk', error });
    } else if (heldBytes > Math.max(readBytes, STREAM_HELD_BYTES_MAX)) {
      this.prefersFiles = true;
      if (!this.sendsStreams) this.finish(transfer, NO_INDEX);
    }
  }

  private giveUp(file: SnapshotFile | undefined, failure: SnapshotFailure): void {
    const timeouts = Math.min(2 ** this.failures++, SNAPSHOT_PAUSE_ELECTION_TIMEOUTS_MAX);
    this.pauseTicks = timeouts * this.ports.patience.electionTimeoutTicks;
    if (this.file === file) this.file = undefined;
    this.failTransfersOf(file);
    this.ports.gaveUp(failure, file?.stream === undefined ? file?.meta.index : undefined);
  }

  /** Also fails those that wait for a file. */
  private failTransfersOf(file: SnapshotFile | undefined): void {
    for (const transfer of [...this.transfers.values()])
      if (transfer.file === file || transfer.file === undefined) this.finish(transfer, NO_INDEX);
  }

  acknowledged(from: MemberId, message: Extract<SnapshotMessage, { kind: 'acknowledgement' }>): void {
    const transfer = this.transfers.get(from);
    const file = transfer?.file;
    if (transfer === undefined || file === undefined || !sameFile(file.id, message.file)) return;
    transfer.silentTicks = 0;
    switch (message.state) {
      case 'installed':
        if (file.sizeBytes !== GROWING) transfer.acknowledged = file.sizeBytes;
        this.failures = 0;
        this.prefersFiles = false;
        this.finish(transfer, file.meta.index);
        return;
      case 'refused':
        // The receiver may have found the file damaged. Sending it again would not help.
        if (transfer.sent === file.sizeBytes && this.file === file) this.file = undefined;
        this.finish(transfer, NO_INDEX);
        return;
      case 'verifying':
        return;
      case 'receiving':
        if (message.offset > file.sizeBytes) return;
        if (file.stream?.canResumeAt(message.offset) === false) {
          // After an offer, the receiver has restarted. Otherwise the message is late.
          if (!transfer.accepted) this.finish(transfer, NO_INDEX);
          return;
        }
        file.stream?.dropBelow(message.offset);
        // The first answer to an offer tells where to continue. Later ones only move the window.
        if (!transfer.accepted) transfer.sent = message.offset;
        transfer.accepted = true;
        transfer.acknowledged = message.offset;
        transfer.sent = Math.max(transfer.sent, message.offset);
        this.sendChunks(transfer, file);
        return;
    }
  }

  /** The receiver has answered a probe, so its release takes a file that is still being made. */
  ready(from: MemberId, id: SnapshotFileId): void {
    const transfer = this.transfers.get(from);
    const file = this.making?.file;
    if (file === undefined || !sameFile(file.id, id) || transfer?.probed !== file) return;
    if (transfer.file === undefined && file.meta.index >= transfer.atLeast) this.assign(transfer, file);
  }

  /** Gives each transfer a file, or begins to make one. */
  assignFiles(): void {
    if (this.stopped) return;
    for (const transfer of this.transfers.values()) {
      if (transfer.file !== undefined || transfer.image === 'planning') continue;
      if (transfer.image === 'whole' && this.file !== undefined && this.file.meta.index >= transfer.atLeast)
        this.assign(transfer, this.file);
      else if (transfer.image === 'whole' && this.sendsStreams) this.beginStream(transfer);
      else this.produce(transfer);
    }
  }

  private beginStream(transfer: Transfer): void {
    if (this.isPaused) return;
    const error = this.ports.room.refusalOfGrowth(this.refusedGrowthBytes);
    if (error !== undefined) {
      this.giveUp(undefined, { kind: 'disk', error });
      return;
    }
    this.refusedGrowthBytes = 0;
    const captured = this.ports.capture();
    if (captured === undefined) return;
    if (captured.meta.index < transfer.atLeast) captured.image.close();
    else this.assign(transfer, { ...this.newFile(captured.meta), stream: new ImageStream(captured.image) });
  }

  private newFile(meta: SnapshotMeta): SnapshotFile {
    const id = { incarnation: this.ports.incarnation, number: this.nextNumber++ };
    return { id, path: snapshotPath(meta.index, this.ports.group), meta, sizeBytes: GROWING };
  }

  private assign(transfer: Transfer, file: SnapshotFile): void {
    assert((transfer.file ?? file) === file, 'a transfer keeps its file');
    if (transfer.file === undefined) transfer.offeredAtMs = this.ports.clock.nowMs();
    transfer.file = file;
    // After an early offer, this one only tells the size. The chunks under way still count.
    this.offer(transfer, file);
    if (transfer.accepted) this.sendChunks(transfer, file);
  }

  private produce(transfer: Transfer): void {
    if (this.making !== undefined || this.isPaused) return;
    if (this.ports.hasRoomForSnapshot?.() === false) {
      const detail = 'twice the size of the state must be free';
      this.giveUp(undefined, { kind: 'disk', error: { kind: 'full', path: SNAPSHOT_DIRECTORY, detail } });
      return;
    }
    const partial = typeof transfer.image === 'function' ? transfer.image : undefined;
    const captured = this.ports.capture(partial);
    if (captured === undefined) return;
    const { meta, image } = captured;
    const path = snapshotPath(meta.index, this.ports.group);
    // Different images of one index have the same path, so they take turns.
    if ([...this.transfers.values()].some(({ file }) => file?.path === path)) {
      image.close();
      return;
    }
    if (this.file?.path === path) this.file = undefined;
    const file = this.newFile(meta);
    // The transfer may have got a stream meanwhile, as when the cluster version has risen.
    const isWanted = (): boolean =>
      this.transfers.get(transfer.to) === transfer &&
      meta.index >= transfer.atLeast &&
      (transfer.file ?? file) === file;
    const startedMs = this.ports.clock.nowMs();
    const production = new SnapshotProduction(this.ports, image, meta, (result, written) => {
      this.making = undefined;
      if (this.stopped) return;
      if (result.kind !== 'sealed') return this.giveUp(file, result);
      file.sizeBytes = written.bytes;
      if (partial === undefined) this.file = file;
      if (isWanted()) this.assign(transfer, file);
      const milliseconds = this.ports.clock.nowMs() - startedMs;
      this.ports.produced(meta.index, { ...written, milliseconds, syncMs: result.syncMs });
      this.assignFiles();
    });
    this.making = { file, production };
    // A large file is sent while it is made, and both sides verify it at the same time.
    production.onGrowth = (isWhole) => {
      if (!isWanted() || production.readableBytes <= SNAPSHOT_MESSAGE_BYTES) return;
      if (isWhole) file.sizeBytes = production.readableBytes;
      if (isWhole) this.assign(transfer, file);
      else if (transfer.file !== undefined) this.sendChunks(transfer, file);
      else {
        transfer.probed = file;
        this.ports.send(transfer.to, { kind: 'probe', file: file.id });
      }
    };
  }

  private offer(transfer: Transfer, file: SnapshotFile): void {
    const install = transfer.encodeInstall(file.meta);
    const { id, meta, sizeBytes } = file;
    this.ports.send(transfer.to, {
      kind: 'offer',
      file: id,
      index: meta.index,
      sizeBytes,
      install,
      ...(file.stream && { isStream: true }),
    });
  }

  private sendChunks(transfer: Transfer, file: SnapshotFile): void {
    if (transfer.isPlanned) return;
    transfer.isPlanned = true;
    deferBulk(this.ports.clock, () => {
      transfer.isPlanned = false;
      try {
        // As much as a step of the production writes, so that the transfer keeps up.
        for (let bytes = 0; bytes < SNAPSHOT_BYTES_PER_TURN; bytes += SNAPSHOT_MESSAGE_BYTES)
          this.sendChunk(transfer, file);
      } catch (error) {
        if (!(error instanceof DiskFailure)) throw error;
        const failure = { kind: 'disk', error: error.diskError } as const;
        if (this.making?.file === file) this.making.production.end(failure);
        else this.giveUp(file, failure);
      }
    });
  }

  private sendChunk(transfer: Transfer, file: SnapshotFile): void {
    if (this.transfers.get(transfer.to) !== transfer || !transfer.accepted) return;
    const offset = transfer.sent;
    if (offset >= file.sizeBytes || offset - transfer.acknowledged >= SNAPSHOT_WINDOW_BYTES) return;
    const bytes = file.stream ? this.readStream(transfer, file, file.stream) : this.readFile(transfer, file);
    if (bytes === undefined) return;
    transfer.sent += bytes.length;
    this.ports.send(transfer.to, { kind: 'chunk', file: file.id, offset, bytes });
    this.sendChunks(transfer, file);
  }

  private readStream(transfer: Transfer, file: SnapshotFile, stream: ImageStream): Uint8Array | undefined {
    try {
      const bytes = stream.chunkAt(transfer.sent);
      if (bytes !== undefined) return bytes;
    } catch (error) {
      this.giveUp(file, imageFailure(error));
      return undefined;
    }
    file.sizeBytes = stream.readBytes;
    this.offer(transfer, file);
    return undefined;
  }

  private readFile(transfer: Transfer, file: SnapshotFile): Uint8Array | undefined {
    const offset = transfer.sent;
    const production = this.making?.file === file ? this.making.production : undefined;
    const length = Math.min(SNAPSHOT_MESSAGE_BYTES, file.sizeBytes - offset);
    if (production !== undefined && offset + length > production.readableBytes) return undefined;
    const { path } = production ?? file;
    if ((this.ports.disk.size(path) ?? 0) < (production?.readableBytes ?? file.sizeBytes)) {
      // The file was cut or deleted. The next transfer makes another.
      if (this.file === file) this.file = undefined;
      this.finish(transfer, NO_INDEX);
      return undefined;
    }
    return this.ports.disk.read(path, offset, length);
  }

  private finish(transfer: Transfer, index: LogIndex): void {
    this.cancel(transfer.to);
    if (index !== NO_INDEX) this.served.set(transfer.to, index);
    const milliseconds = this.ports.clock.nowMs() - transfer.offeredAtMs;
    this.ports.finished(transfer.to, index, transfer.acknowledged, milliseconds);
  }
}
