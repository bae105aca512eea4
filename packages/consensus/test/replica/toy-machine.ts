/**
 * A minimal state machine: the list of all applied bodies, each origin once. `afterCrash` returns it without what was
 * not persisted.
 */
import { ByteReader } from '../../src/bytes/reader.ts';
import { ByteWriter } from '../../src/bytes/writer.ts';
import type {
  ImageStreams,
  PartialImages,
  StateImage,
  StateMachine,
  StateRestore,
} from '../../src/core/ports.ts';
import { DiskRoom } from '../../src/replica/disk-room.ts';
import { decodeEnvelope } from '../../src/replica/proposals.ts';
import type { Entry } from '../../src/vocabulary/entry.ts';
import { type LogIndex, logIndex, NO_INDEX } from '../../src/vocabulary/numbers.ts';

export interface ToyOrigin {
  readonly member: string;
  readonly incarnation: number;
  readonly sequence: number;
}

interface ToyState {
  readonly index: LogIndex;
  readonly bodies: readonly string[];
  readonly origins: ReadonlySet<string>;
}

const EMPTY: ToyState = { index: NO_INDEX, bodies: [], origins: new Set() };

/** Node converts the megabytes of a large state many times faster than the package does. */
export const bytesOf = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'latin1'));
const textOf = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');

/** The room of a disk without a limit. */
export const AMPLE_ROOM = new DiskRoom({ disk: {}, machine: {} }, { growthBytes: 0 });

export interface ToyMachineOptions {
  readonly schedule: (job: () => void) => void;
  readonly result?: (origin: ToyOrigin, position: number) => void;
  /** Bytes of one piece of an image. */
  readonly pieceBytes?: number;
}

export class ToyMachine implements StateMachine {
  private index: LogIndex;
  private bodiesApplied: string[];
  private readonly origins: Set<string>;
  /** The state that a crash leaves. */
  private durable: ToyState;
  private readonly options: ToyMachineOptions;
  /** Counts entries that did not follow the previous one. Must stay 0. */
  gaps = 0;
  restores = 0;
  /** What the `partialImages` of all machines do, if a test wants any. */
  static partialImages: PartialImages | undefined;
  readonly partialImages = ToyMachine.partialImages;
  static hasStreams = false;
  readonly streams = ToyMachine.hasStreams ? this.toyStreams() : undefined;
  /** The pieces of received images, by index. They survive a crash. */
  kept = new Map<number, Uint8Array[]>();
  openImages = 0;
  heldBytes = 0;
  arrivals = 0;

  constructor(options: ToyMachineOptions, durable: ToyState = EMPTY) {
    this.options = options;
    this.durable = durable;
    this.index = durable.index;
    this.bodiesApplied = [...durable.bodies];
    this.origins = new Set(durable.origins);
  }

  /** The machine as it is after a restart. */
  afterCrash(options: ToyMachineOptions): ToyMachine {
    return Object.assign(new ToyMachine(options, this.durable), { kept: new Map(this.kept) });
  }

  get appliedIndex(): LogIndex {
    return this.index;
  }

  get durableIndex(): LogIndex {
    return this.durable.index;
  }

  get bodies(): readonly string[] {
    return this.bodiesApplied;
  }

  apply(entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.index !== this.index + 1) this.gaps++;
      this.index = entry.index;
      if (entry.kind === 'command') this.applyCommand(entry.payload);
    }
  }

  private applyCommand(payload: Uint8Array): void {
    const { member, incarnation, sequence, body } = decodeEnvelope(payload);
    const name = `${member}/${incarnation}/${sequence}`;
    if (this.origins.has(name)) return;
    this.origins.add(name);
    this.bodiesApplied.push(textOf(body));
    this.options.result?.({ member, incarnation, sequence }, this.bodiesApplied.length);
  }

  private snapshot(): ToyState {
    return { index: this.index, bodies: [...this.bodiesApplied], origins: new Set(this.origins) };
  }

  persist(done: (error: Error | undefined) => void): void {
    const taken = this.snapshot();
    this.options.schedule(() => {
      if (taken.index > this.durable.index) this.durable = taken;
      done(undefined);
    });
  }

  capture(): StateImage {
    const taken = this.snapshot();
    const writer = new ByteWriter();
    writer.varint(taken.bodies.length);
    for (const body of taken.bodies) writer.bytes(bytesOf(body));
    writer.varint(taken.origins.size);
    for (const origin of taken.origins) writer.latin1(origin);
    const bytes = writer.finish();
    const pieceBytes = this.options.pieceBytes ?? 4096;
    let at = 0;
    this.openImages++;
    return {
      index: taken.index,
      next: () => {
        if (at >= bytes.length) return undefined;
        const piece = bytes.slice(at, at + pieceBytes);
        at += piece.length;
        return piece;
      },
      heldBytes: () => this.heldBytes,
      close: () => void this.openImages--,
    };
  }

  private toyStreams(): ImageStreams {
    return {
      areAgreed: () => true,
      receive: (index) => {
        const pieces: Uint8Array[] = [];
        this.arrivals++;
        return {
          write: (piece) => void pieces.push(piece),
          waits: () => false,
          keep: (done) =>
            this.options.schedule(() => {
              this.arrivals--;
              this.kept.set(index, pieces);
              done(undefined);
            }),
          abort: () => void this.arrivals--,
        };
      },
      kept: (index) => {
        const pieces = this.kept.get(index);
        if (pieces === undefined) return undefined;
        const restore = this.beginRestore(index);
        let next = 0;
        const prepare = (): boolean => {
          if (next < pieces.length) restore.write(pieces[next++]!);
          return next < pieces.length;
        };
        return {
          prepare,
          finish(done) {
            while (prepare());
            restore.finish(done);
          },
          abort() {},
        };
      },
      discard: (isStale) => {
        for (const index of this.kept.keys()) if (isStale(index)) this.kept.delete(index);
      },
    };
  }

  beginRestore(index: LogIndex): StateRestore {
    const pieces: string[] = [];
    return {
      write: (piece) => {
        pieces.push(textOf(piece));
      },
      finish: (done) => {
        const reader = new ByteReader(bytesOf(pieces.join('')));
        this.bodiesApplied = Array.from({ length: reader.varint() }, () => textOf(reader.bytes()));
        const origins = Array.from({ length: reader.varint() }, () => reader.latin1());
        this.origins.clear();
        for (const origin of origins) this.origins.add(origin);
        this.index = logIndex(index);
        this.restores++;
        const taken = this.snapshot();
        this.options.schedule(() => {
          this.durable = taken;
          done(undefined);
        });
      },
      abort: () => {},
    };
  }
}
