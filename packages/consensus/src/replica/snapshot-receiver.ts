/**
 * Receives snapshots: makes each durable, then informs the core. Acknowledgements tell the
 * sender where to continue after a loss. Only one file arrives at a time. Another sender must wait until the current
 * transfer stalls; otherwise two senders would keep restarting each other's transfer.
 */

import type { Clock, Disk, DiskError, ImageStreams, PartialImages } from '../core/ports.ts';
import { type GroupNumber, type LogIndex, logIndex, type MemberId } from '../vocabulary/numbers.ts';
import type { DiskRoom } from './disk-room.ts';
import { SNAPSHOT_KEPT_ELECTION_TIMEOUTS } from './limits.ts';
import type { SealFailure } from './snapshot-files.ts';
import {
  type ReceiverState,
  type SnapshotFileId,
  type SnapshotMessage,
  sameFile,
} from './snapshot-messages.ts';
import { FileSink, type SnapshotSink, StoreSink } from './snapshot-sinks.ts';

type Offer = Extract<SnapshotMessage, { kind: 'offer' }>;
type Chunk = Extract<SnapshotMessage, { kind: 'chunk' }>;

interface Arrival {
  readonly from: MemberId;
  readonly file: SnapshotFileId;
  readonly index: LogIndex;
  /** It may be GROWING at first. */
  sizeBytes: number;
  readonly sink: SnapshotSink;
  /** Ticks since its last chunk was written. */
  idleTicks: number;
  /** The latest message for the core from the sender. */
  install: Uint8Array;
  stage: 'creating' | 'receiving' | 'verifying';
  /** Bytes passed to the sink. */
  taken: number;
  /** Bytes written, which is what acknowledgements report. */
  written: number;
  /** Value of `taken` when another member last offered a file. */
  takenAtRivalOffer: number;
  readonly startedMs: number;
  /** Of the image, once it is verified. Only for a machine with partial images. */
  firstPiece?: Uint8Array;
}

export interface ReceptionFacts {
  readonly from: MemberId;
  readonly index: LogIndex;
  readonly bytes: number;
  readonly ok: boolean;
  readonly milliseconds: number;
  readonly syncMs: number | undefined;
}

export interface SnapshotReceiverPorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly group: GroupNumber;
  send(to: MemberId, message: SnapshotMessage): void;
  /** The last entry in the state machine. */
  appliedIndex(): number;
  readonly partialImages?: PartialImages | undefined;
  readonly streams?: ImageStreams | undefined;
  readonly room: Pick<DiskRoom, 'refusalOfArrival'>;
  /** The file is durable under its final name. Passes the message that came with it to the core. */
  install(from: MemberId, message: Uint8Array): void;
  /** Whether this member lost its state and can use one that reaches `index`. */
  wantsState(index: LogIndex): boolean;
  /** Such a state is durable under its final name. */
  stateArrived(index: LogIndex): void;
  ended(facts: ReceptionFacts): void;
  failed(error: DiskError): void;
}

export class SnapshotReceiver {
  private readonly ports: SnapshotReceiverPorts;
  private arrival: Arrival | undefined;
  /** The last completed file, in case its acknowledgement was lost. */
  private installed: Pick<Arrival, 'from' | 'file' | 'index' | 'firstPiece'> | undefined;
  private hasNewChunk = false;
  private stopped = false;

  constructor(ports: SnapshotReceiverPorts) {
    this.ports = ports;
  }

  stop(): void {
    this.stopped = true;
    this.arrival?.sink.stop();
  }

  /** The sender of the file that is arriving, or undefined. */
  get sender(): MemberId | undefined {
    return this.arrival?.from;
  }

  /** Bytes received of the file that is arriving, or undefined. */
  get arrivedBytes(): number | undefined {
    return this.arrival?.taken;
  }

  /** Whether a chunk was taken since the last call, or a file is being verified. */
  takeProgress(): boolean {
    const { hasNewChunk } = this;
    this.hasNewChunk = false;
    return hasNewChunk || this.arrival?.stage === 'verifying';
  }

  /** Gives up a stream whose sender is gone. No other member can continue it, and it takes room. */
  tick(electionTimeoutTicks: number): void {
    const { arrival } = this;
    if (arrival?.stage !== 'receiving' || arrival.sink.isPatient || arrival.taken > arrival.written) return;
    if (++arrival.idleTicks > SNAPSHOT_KEPT_ELECTION_TIMEOUTS * electionTimeoutTicks)
      arrival.sink.discard(() => this.refuse(arrival));
  }

  offered(from: MemberId, offer: Offer): void {
    // This member requested a state but does not need it any more.
    if (offer.install.length === 0 && !this.ports.wantsState(logIndex(offer.index))) {
      this.answer(from, offer.file, 'refused', 0);
      return;
    }
    // An observer that starts from an old copy of its disk numbers its files as before.
    const isOffered = (known: typeof this.installed): boolean =>
      known?.from === from && known.index === offer.index && sameFile(known.file, offer.file);
    if (isOffered(this.installed) && this.fits(this.installed?.firstPiece)) {
      // The core may have refused the first message because its term was over. This one may be newer.
      this.install(from, offer.install);
      this.answer(from, offer.file, 'installed', offer.sizeBytes);
      return;
    }
    const arrival = this.arrival;
    if (arrival !== undefined && isOffered(arrival)) {
      arrival.install = offer.install.slice();
      arrival.sizeBytes = Math.min(arrival.sizeBytes, offer.sizeBytes);
      // Chunks sent before this offer will not arrive any more.
      if (arrival.stage === 'verifying') this.answer(from, offer.file, 'verifying', arrival.written);
      else if (arrival.stage === 'receiving' && arrival.written === arrival.sizeBytes) this.verify(arrival);
      else if (arrival.taken === arrival.written) this.acknowledge(arrival);
      return;
    }
    if (offer.index <= this.ports.appliedIndex()) {
      // The state machine already holds this state. Only the core needs to know that its log may begin after it.
      this.ports.install(from, offer.install);
      this.answer(from, offer.file, 'installed', offer.sizeBytes);
      return;
    }
    // Finish a completely received file first. Another one might use the same name.
    if (arrival !== undefined && arrival.stage !== 'receiving') return;
    if (arrival !== undefined && arrival.from !== from && arrival.taken > arrival.takenAtRivalOffer) {
      arrival.takenAtRivalOffer = arrival.taken;
      return;
    }
    this.begin(from, offer);
  }

  received(from: MemberId, chunk: Chunk): void {
    const arrival = this.arrival;
    if (arrival === undefined || arrival.from !== from || !sameFile(arrival.file, chunk.file)) return;
    if (arrival.stage !== 'receiving' || chunk.offset !== arrival.taken || chunk.bytes.length === 0) return;
    if (chunk.offset + chunk.bytes.length > arrival.sizeBytes) return;
    this.hasNewChunk = true;
    arrival.taken += chunk.bytes.length;
    arrival.sink.write(chunk.offset, chunk.bytes.slice(), () => {
      arrival.written += chunk.bytes.length;
      arrival.idleTicks = 0;
      if (arrival.written < arrival.sizeBytes) this.acknowledge(arrival);
      else this.verify(arrival);
    });
  }

  private begin(from: MemberId, offer: Offer): void {
    const old = this.arrival;
    const index = logIndex(offer.index);
    const { streams, partialImages } = this.ports;
    const ports = { ...this.ports, index, failed: (failure: SealFailure) => this.failed(arrival, failure) };
    const fits = (piece: Uint8Array): boolean => {
      if (partialImages !== undefined) arrival.firstPiece = Uint8Array.from(piece);
      return this.fits(piece);
    };
    const arrival: Arrival = {
      from,
      file: offer.file,
      index,
      sizeBytes: offer.sizeBytes,
      sink: offer.isStream ? new StoreSink({ ...ports, streams }) : new FileSink({ ...ports, fits }),
      install: offer.install.slice(),
      stage: 'creating',
      idleTicks: 0,
      taken: 0,
      written: 0,
      takenAtRivalOffer: 0,
      startedMs: this.ports.clock.nowMs(),
    };
    this.arrival = arrival;
    const open = (): void => {
      if (this.stopped) return;
      arrival.sink.open(() => {
        arrival.stage = 'receiving';
        this.acknowledge(arrival);
      });
    };
    if (old === undefined) open();
    else old.sink.discard(open);
  }

  private verify(arrival: Arrival): void {
    arrival.stage = 'verifying';
    this.answer(arrival.from, arrival.file, 'verifying', arrival.written);
    arrival.sink.seal((syncMs) => {
      if (!this.fits(arrival.firstPiece)) return this.refuse(arrival);
      this.arrival = undefined;
      this.installed = arrival;
      this.tellEnded(arrival, syncMs);
      this.install(arrival.from, arrival.install);
      if (this.ports.wantsState(arrival.index)) this.ports.stateArrived(arrival.index);
      this.answer(arrival.from, arrival.file, 'installed', arrival.written);
    });
  }

  private failed(arrival: Arrival, failure: SealFailure): void {
    if (this.stopped) return;
    if (failure.kind === 'disk') this.ports.failed(failure.error);
    else this.refuse(arrival);
  }

  private refuse(arrival: Arrival): void {
    this.arrival = undefined;
    this.tellEnded(arrival, undefined);
    this.answer(arrival.from, arrival.file, 'refused', 0);
  }

  private fits(firstPiece: Uint8Array | undefined): boolean {
    return firstPiece === undefined || (this.ports.partialImages?.fits(firstPiece) ?? true);
  }

  private tellEnded({ from, index, written, startedMs }: Arrival, syncMs: number | undefined): void {
    const milliseconds = this.ports.clock.nowMs() - startedMs;
    this.ports.ended({ from, index, bytes: written, ok: syncMs !== undefined, milliseconds, syncMs });
  }

  private install(from: MemberId, message: Uint8Array): void {
    if (message.length > 0) this.ports.install(from, message);
  }

  private acknowledge(arrival: Arrival): void {
    this.answer(arrival.from, arrival.file, 'receiving', arrival.written);
  }

  private answer(to: MemberId, file: SnapshotFileId, state: ReceiverState, offset: number): void {
    this.ports.send(to, { kind: 'acknowledgement', file, state, offset });
  }
}
