/** Where an arriving snapshot is written: to a file, or straight into a store of the state machine. */
import { MalformedBytes } from '../bytes/malformed.ts';
import type { Clock, Disk, DiskError, ImageArrival, ImageStreams } from '../core/ports.ts';
import type { GroupNumber, LogIndex } from '../vocabulary/numbers.ts';
import type { DiskRoom } from './disk-room.ts';
import { SNAPSHOT_BYTES_PER_SYNC, SNAPSHOT_BYTES_PER_TURN } from './limits.ts';
import {
  beginSync,
  type SealFailure,
  sealSnapshotFile,
  snapshotPartPath,
  toFailure,
} from './snapshot-files.ts';

/** After `failed` or `discard`, a sink calls nothing back. */
export interface SnapshotSink {
  /** Whether its sender may be silent for long, while it makes the snapshot. */
  readonly isPatient: boolean;
  open(done: () => void): void;
  /** Takes the bytes in order. */
  write(offset: number, bytes: Uint8Array, done: () => void): void;
  /** Makes the whole snapshot durable, where a restore finds it by its index. */
  seal(done: (syncMs: number) => void): void;
  /** Removes what has arrived. */
  discard(done: () => void): void;
  /** The member stops. The next start removes what has arrived. */
  stop(): void;
}

export interface SinkPorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly group: GroupNumber;
  readonly index: LogIndex;
  failed(failure: SealFailure): void;
}

export class FileSink implements SnapshotSink {
  readonly isPatient = true;
  private readonly ports: SinkPorts & { readonly fits: (firstPiece: Uint8Array) => boolean };
  private readonly path: string;
  private syncedBytes = 0;
  private hasEnded = false;

  constructor(ports: FileSink['ports']) {
    this.ports = ports;
    this.path = snapshotPartPath(ports.index, ports.group, 'received');
  }

  open(done: () => void): void {
    const { disk } = this.ports;
    disk.remove(
      this.path,
      this.next(() => disk.create(this.path, 0, this.next(done))),
    );
  }

  write(offset: number, bytes: Uint8Array, done: () => void): void {
    const { disk } = this.ports;
    disk.write(this.path, offset, [bytes], this.next(done));
    if (offset + bytes.length - this.syncedBytes < SNAPSHOT_BYTES_PER_SYNC) return;
    this.syncedBytes = offset + bytes.length;
    beginSync(
      disk,
      this.path,
      this.next(() => {}),
    );
  }

  seal(done: (syncMs: number) => void): void {
    sealSnapshotFile(this.ports, this.path, (result) => {
      if (this.hasEnded) return;
      if (result.kind === 'sealed') done(result.syncMs);
      else if (result.kind === 'malformed') this.discard(() => this.ports.failed(result));
      else this.ports.failed(result);
    });
  }

  discard(done: () => void): void {
    this.hasEnded = true;
    this.ports.disk.remove(this.path, (error) =>
      error ? this.ports.failed({ kind: 'disk', error }) : done(),
    );
  }

  stop(): void {
    this.hasEnded = true;
  }

  private next(step: () => void): (error: DiskError | undefined) => void {
    return (error) => {
      if (this.hasEnded) return;
      if (error === undefined) step();
      else this.ports.failed({ kind: 'disk', error });
    };
  }
}

interface WaitingChunk {
  readonly offset: number;
  readonly bytes: Uint8Array;
  readonly done: () => void;
}

export class StoreSink implements SnapshotSink {
  readonly isPatient = false;
  private readonly ports: SinkPorts & {
    readonly streams: ImageStreams | undefined;
    readonly room: Pick<DiskRoom, 'refusalOfArrival'>;
  };
  /** Undefined before it is open, and once it has ended. */
  private arrival: ImageArrival | undefined;
  /** A turn is planned while there are any. The sender's window limits them. */
  private readonly waiting: WaitingChunk[] = [];

  constructor(ports: StoreSink['ports']) {
    this.ports = ports;
  }

  open(done: () => void): void {
    const { streams, index } = this.ports;
    const isOpen = this.attempt(() => {
      if (streams === undefined) throw new MalformedBytes('this state machine takes no streams');
      this.arrival = streams.receive(index);
    });
    if (isOpen) done();
  }

  write(offset: number, bytes: Uint8Array, done: () => void): void {
    if (this.waiting.push({ offset, bytes, done }) === 1) this.ports.clock.defer(this.turn);
  }

  seal(done: (syncMs: number) => void): void {
    const { clock } = this.ports;
    const startedMs = clock.nowMs();
    this.attempt(() =>
      this.arrival?.keep((error) => {
        if (this.arrival === undefined) return;
        if (error !== undefined) return this.fail({ kind: 'disk', error });
        this.arrival = undefined;
        done(clock.nowMs() - startedMs);
      }),
    );
  }

  discard(done: () => void): void {
    this.stop();
    done();
  }

  stop(): void {
    this.arrival?.abort();
    this.arrival = undefined;
  }

  private readonly turn = (): void => {
    const { arrival, waiting } = this;
    if (arrival === undefined || arrival.waits(this.turn)) return;
    const first = waiting[0]!.offset;
    const error = this.ports.room.refusalOfArrival(first);
    if (error !== undefined) {
      this.fail({ kind: 'disk', error });
      return;
    }
    const chunks = waiting.filter(({ offset }) => offset < first + SNAPSHOT_BYTES_PER_TURN);
    waiting.splice(0, chunks.length);
    if (waiting.length > 0) this.ports.clock.defer(this.turn);
    for (const { bytes, done } of chunks) {
      if (!this.attempt(() => arrival.write(bytes))) return;
      done();
    }
  };

  /** @returns whether it has succeeded */
  private attempt(step: () => void): boolean {
    try {
      step();
      return true;
    } catch (error) {
      this.fail(toFailure(error));
      return false;
    }
  }

  private fail(failure: SealFailure): void {
    this.stop();
    this.ports.failed(failure);
  }
}
