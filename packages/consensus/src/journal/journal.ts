/**
 * The durable log. Records appended during a write join the next frame (group commit). Frame n+1 is written only after
 * frame n is durable; recovery relies on that order. Any disk error ends the journal, since a failed sync must not be
 * retried (pitfall 26).
 */

import { joined } from '../bytes/writer.ts';
import type { LogRecord, SnapshotMeta } from '../core/effects.ts';
import type { DiskError } from '../core/ports.ts';
import { assert } from '../vocabulary/assert.ts';
import { type GroupNumber, NO_TICKET, type Ticket } from '../vocabulary/numbers.ts';
import { FrameBuffer, type FrameKind } from './frame.ts';
import { type JournalIdentity, lifeOf } from './identity.ts';
import type { SegmentFiles } from './segment-files.ts';

export interface JournalHandlers {
  /** This write and every earlier one would survive a power cut. */
  durable(ticket: Ticket): void;
  /** Nothing more becomes durable, so the member must stop. Called once. */
  failed(error: DiskError): void;
  /** One frame became durable. Reports its size and the duration of the write. */
  synced(bytes: number, milliseconds: number): void;
}

export interface JournalStart {
  readonly identity: JournalIdentity;
  readonly group: GroupNumber;
  readonly incarnation: number;
  readonly salt: number;
  /** The sequence of the next frame. */
  readonly nextSequence: number;
  readonly hardState: Uint8Array | undefined;
  readonly base: SnapshotMeta | undefined;
}

export class Journal {
  readonly identity: JournalIdentity;
  /**
   * The number of this start of the member. Rises with every start, and is durable before the journal is returned by
   * `openJournal`.
   */
  readonly incarnation: number;
  /** See `lifeOf`. */
  readonly life: number;
  private readonly group: GroupNumber;
  private readonly salt: number;
  private readonly files: SegmentFiles;
  private readonly nowMs: () => number;
  private handlers: JournalHandlers | undefined;
  /** The sequence of the next frame. Monotonic. */
  private nextSequence: number;
  /** The last durable hard state. Every preamble repeats it. */
  private hardState: Uint8Array | undefined;
  /** The last durable snapshot or trim record. Every preamble repeats it. Its index falls only by `beginAnew`. */
  private base: SnapshotMeta | undefined;
  /** Frames not yet passed to the disk, oldest first. The last one may still take records. */
  private readonly waiting: FrameBuffer[] = [];
  /** Empty buffers for reuse. Two alternate. */
  private readonly spare: FrameBuffer[] = [];
  /** Whether a frame is being written. */
  private writing = false;
  private failure: DiskError | undefined;
  /** The newest durable write. Monotonic. */
  private durableTicket: Ticket = NO_TICKET;
  private whenClosed: (() => void) | undefined;
  private closing = false;

  constructor(start: JournalStart, files: SegmentFiles, nowMs: () => number) {
    this.identity = start.identity;
    this.incarnation = start.incarnation;
    this.group = start.group;
    this.salt = start.salt;
    this.life = lifeOf(start);
    this.nextSequence = start.nextSequence;
    this.hardState = start.hardState;
    this.base = start.base;
    this.files = files;
    this.nowMs = nowMs;
  }

  /** Sets the receiver of events. Must be called before the first append. */
  attach(handlers: JournalHandlers): void {
    assert(this.handlers === undefined, 'a journal has one owner');
    this.handlers = handlers;
    if (this.failure !== undefined) handlers.failed(this.failure);
  }

  get sizeBytes(): number {
    return this.files.sizeBytes;
  }

  get growthBytes(): number {
    return this.files.growthBytes;
  }

  get segmentCount(): number {
    return this.files.count;
  }

  /** Adds records that become durable together. `flush` starts the write. Tickets rise. */
  append(ticket: Ticket, records: readonly LogRecord[]): void {
    assert(!this.closing, 'nothing is appended to a closed journal');
    const frame = this.filling();
    assert(ticket > this.durableTicket && ticket > frame.ticket, 'tickets rise');
    for (const record of records) frame.add(record);
    frame.ticket = ticket;
  }

  /**
   * The log now begins after `meta.index`, because its state is durable elsewhere. Once this record is durable,
   * segments without later entries are removed.
   */
  trim(meta: SnapshotMeta): void {
    if (this.closing || meta.index <= (this.base?.index ?? 0)) return;
    this.filling().add({ kind: 'trim', meta });
    this.flush();
  }

  /**
   * Replaces the whole log by an empty one that begins after `base`, which may lie before the present beginning. Only for a journal
   * that has just been opened, and is closed afterwards. After a crash, do it again before the journal is used.
   */
  beginAnew(base: SnapshotMeta, hardState: Uint8Array, done: () => void): void {
    this.base = base;
    this.hardState = hardState;
    this.rotate(0, () => this.files.removeAllButLast(done));
  }

  /** Starts to write the queued frames. If a write is running, the next one follows by itself. */
  flush(): void {
    if (this.writing || this.failure !== undefined) return;
    const frame = this.waiting.shift();
    if (frame === undefined) return;
    this.writing = true;
    if (this.files.hasRoom(frame.sealedBytes)) this.write(frame);
    else this.rotate(frame.sealedBytes, () => this.write(frame));
  }

  /** Begins the first or next segment. Only while nothing is being written. */
  rotate(roomBytes: number, done: () => void): void {
    const preamble = new FrameBuffer();
    preamble.add({ kind: 'identity', identity: this.identity });
    preamble.add({ kind: 'boot', incarnation: this.incarnation });
    if (this.hardState !== undefined) preamble.add({ kind: 'hardState', state: this.hardState });
    if (this.base !== undefined) preamble.add({ kind: 'trim', meta: this.base });
    const bytes = joined(this.seal(preamble, 'preamble'));
    this.files.begin(this.nextSequence, bytes, roomBytes, () => {
      this.nextSequence++;
      done();
    });
  }

  /** Records this start's incarnation durably in an existing journal. */
  recordBoot(done: () => void): void {
    const frame = new FrameBuffer();
    frame.add({ kind: 'boot', incarnation: this.incarnation });
    const write = () =>
      this.files.write(this.seal(frame, 'records'), 0, () => {
        this.nextSequence++;
        done();
      });
    if (this.files.hasRoom(frame.sealedBytes)) write();
    else this.rotate(frame.sealedBytes, write);
  }

  /** Finishes queued writes, then calls back. Calls back at once after a disk failure. */
  close(done: () => void): void {
    this.closing = true;
    const earlier = this.whenClosed;
    this.whenClosed = () => {
      earlier?.();
      done();
    };
    this.flush();
    this.noticeClosed();
  }

  /** Ends the journal. Called only by the segment files. */
  fail(error: DiskError): void {
    if (this.failure !== undefined) return;
    this.failure = error;
    this.handlers?.failed(error);
    this.noticeClosed();
  }

  private filling(): FrameBuffer {
    const last = this.waiting.at(-1);
    if (last !== undefined && !last.isFull) return last;
    const fresh = this.spare.pop() ?? new FrameBuffer();
    this.waiting.push(fresh);
    return fresh;
  }

  private seal(frame: FrameBuffer, kind: FrameKind): Uint8Array[] {
    return frame.seal({
      kind,
      group: this.group,
      salt: this.salt,
      sequence: this.nextSequence,
      incarnation: this.incarnation,
    });
  }

  private write(frame: FrameBuffer): void {
    const pieces = this.seal(frame, 'records');
    const startedMs = this.nowMs();
    this.files.write(pieces, frame.highestIndex, () => this.wrote(frame, this.nowMs() - startedMs));
  }

  private wrote(frame: FrameBuffer, milliseconds: number): void {
    const { ticket, base, sealedBytes } = frame;
    this.nextSequence++;
    if (frame.hardState !== undefined) this.hardState = frame.hardState;
    if (base !== undefined) {
      if (base.index >= (this.base?.index ?? 0)) this.base = base;
      this.files.trim(base.index);
    }
    frame.reset();
    if (this.spare.length < 2) this.spare.push(frame);
    this.writing = false;
    // Start the next write first, so that the disk works while the owner handles this one.
    this.flush();
    this.handlers?.synced(sealedBytes, milliseconds);
    if (ticket !== NO_TICKET) {
      this.durableTicket = ticket;
      this.handlers?.durable(ticket);
    }
    this.noticeClosed();
  }

  private noticeClosed(): void {
    if (this.whenClosed === undefined) return;
    if (this.failure !== undefined) this.closed();
    else if (!this.writing && this.waiting.length === 0) this.files.close(() => this.closed());
  }

  private closed(): void {
    const done = this.whenClosed;
    this.whenClosed = undefined;
    done?.();
  }
}
