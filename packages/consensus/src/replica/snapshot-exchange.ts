/** Manages snapshot files while a replica runs: sending, receiving and removing them. */

import type { SnapshotMeta } from '../core/effects.ts';
import type { AnyStateMachine, Clock, Disk, DiskError, Observer, Transport } from '../core/ports.ts';
import { DiskFailure } from '../journal/journal-error.ts';
import { type GroupNumber, type LogIndex, logIndex, type MemberId } from '../vocabulary/numbers.ts';
import type { DiskRoom } from './disk-room.ts';
import type { ElectionTimeout } from './patience-gauge.ts';
import type { ReplicaActivity } from './replica-api.ts';
import {
  SNAPSHOT_DIRECTORY,
  type SnapshotFailure,
  snapshotNameIndex,
  snapshotPath,
} from './snapshot-files.ts';
import { encodeSnapshotMessage, type SnapshotMessage } from './snapshot-messages.ts';
import { SnapshotReceiver } from './snapshot-receiver.ts';
import { streamsOf } from './snapshot-restore.ts';
import { SnapshotSender, type SnapshotSenderPorts } from './snapshot-sender.ts';

const NOTHING_TO_INSTALL = new Uint8Array(0);

export interface SnapshotExchangePorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly transport: Transport;
  readonly group: GroupNumber;
  readonly observer: Observer;
  readonly machine: AnyStateMachine;
  readonly patience: ElectionTimeout;
  readonly incarnation: number;
  readonly room: DiskRoom;
  readonly hasRoomForSnapshot?: SnapshotSenderPorts['hasRoomForSnapshot'];
  readonly capture: SnapshotSenderPorts['capture'];
  /** A transfer ended: with the index of the snapshot, or with 0 if it failed. */
  transferred(to: MemberId, index: LogIndex): void;
  install(from: MemberId, message: Uint8Array): void;
  /** Whether other members may get this member's state. */
  mayGiveState(): boolean;
  /** See SnapshotReceiverPorts. */
  wantsState(index: LogIndex): boolean;
  stateArrived(index: LogIndex): void;
  /** A file from another member could not be stored. */
  failed(error: DiskError): void;
}

export class SnapshotExchange {
  private readonly ports: SnapshotExchangePorts;
  private readonly sender: SnapshotSender;
  private readonly receiver: SnapshotReceiver;
  /** Paths that are being removed. */
  private readonly removing = new Set<string>();
  private afterRemovals: (() => void) | undefined;
  private lastFailure: string | undefined;
  private stopped = false;

  constructor(ports: SnapshotExchangePorts) {
    this.ports = ports;
    const { disk, clock, observer, group, room } = ports;
    const streams = streamsOf(ports.machine);
    const send = (to: MemberId, message: SnapshotMessage) => this.transmit(to, message);
    this.sender = new SnapshotSender({
      disk,
      clock,
      group,
      room,
      hasRoomForSnapshot: ports.hasRoomForSnapshot,
      patience: ports.patience,
      isBacklogged: (to) => ports.transport.isBacklogged?.(to, group, 'snapshot') === true,
      incarnation: ports.incarnation,
      send,
      // A slow removal of an old file would hit a new one of the same name.
      capture: (partial) =>
        this.removing.has(snapshotPath(ports.machine.appliedIndex, group))
          ? undefined
          : ports.capture(partial),
      partialImages: ports.machine.partialImages,
      streams,
      finished: (to, index, bytes, milliseconds) => {
        observer.observe({ kind: 'snapshotSent', to, index, bytes, ok: index > 0, milliseconds });
        ports.transferred(to, index);
        this.removeStale();
      },
      produced: (index, facts) => {
        observer.observe({ kind: 'snapshotWritten', index, ...facts });
        this.removeStale();
      },
      expired: () => this.removeStale(),
      gaveUp: (failure, index) => {
        this.lastFailure = describeFailure(failure);
        this.report(failure);
        // No restart needs a file that was made here. Above the applied index, a received one may have taken its name.
        if (index !== undefined && index <= ports.machine.appliedIndex)
          this.remove(snapshotPath(index, group));
      },
    });
    this.receiver = new SnapshotReceiver({
      disk,
      clock,
      group,
      room,
      send,
      appliedIndex: () => ports.machine.appliedIndex,
      partialImages: ports.machine.partialImages,
      streams,
      install: ports.install,
      wantsState: ports.wantsState,
      stateArrived: ports.stateArrived,
      ended: (facts) => observer.observe({ kind: 'snapshotReceived', ...facts }),
      failed: ports.failed,
    });
  }

  receive(from: MemberId, message: SnapshotMessage): void {
    if (message.kind === 'acknowledgement') this.sender.acknowledged(from, message);
    else if (message.kind === 'request') this.requested(from, logIndex(message.atLeast));
    else if (message.kind === 'offer') this.receiver.offered(from, message);
    else if (message.kind === 'probe') this.transmit(from, { kind: 'ready', file: message.file });
    else if (message.kind === 'ready') this.sender.ready(from, message.file);
    else this.receiver.received(from, message);
  }

  send(to: MemberId, atLeast: LogIndex, encodeInstall: (meta: SnapshotMeta) => Uint8Array): void {
    this.sender.start(to, atLeast, encodeInstall);
  }

  /** Asks a member for its state without a message for the core. If it comes, `stateArrived` is called. */
  request(to: MemberId, atLeast: LogIndex): void {
    this.transmit(to, { kind: 'request', atLeast });
  }

  private transmit(to: MemberId, message: SnapshotMessage): void {
    const { transport, group } = this.ports;
    transport.send(to, 'snapshot', encodeSnapshotMessage(message), group);
  }

  get transfers(): Pick<ReplicaActivity, 'sendingSnapshotsTo' | 'receivingSnapshotFrom'> {
    return { sendingSnapshotsTo: this.sender.recipients, receivingSnapshotFrom: this.receiver.sender };
  }

  get receivingFrom(): MemberId | undefined {
    return this.receiver.sender;
  }

  takeProgress(): boolean {
    return this.receiver.takeProgress();
  }

  get arrivedBytes(): number | undefined {
    return this.receiver.arrivedBytes;
  }

  /** Does not answer if it cannot send its state. The other member asks again, or asks someone else. */
  private requested(from: MemberId, atLeast: LogIndex): void {
    const { machine, mayGiveState } = this.ports;
    // A snapshot that is already being sent for the core brings the state too.
    if (machine.appliedIndex < atLeast || this.sender.isSendingTo(from) || !mayGiveState()) return;
    this.sender.start(from, atLeast, () => NOTHING_TO_INSTALL);
  }

  get neededAfter(): LogIndex | undefined {
    return this.sender.neededAfter;
  }

  get served(): ReadonlyMap<MemberId, LogIndex> {
    return this.sender.served;
  }

  get keepsFile(): boolean {
    return this.sender.keepsFile;
  }

  /** Whether a member that needs a snapshot would get one now. */
  get canSend(): boolean {
    return this.sender.canSend;
  }

  get failure(): string | undefined {
    return this.sender.isPaused ? this.lastFailure : undefined;
  }

  tick(): void {
    this.sender.tick();
    this.receiver.tick(this.ports.patience.electionTimeoutTicks);
    if (this.removing.size > 0 || this.sender.isDiscarding) return;
    const done = this.afterRemovals;
    this.afterRemovals = undefined;
    done?.();
  }

  /** Removes the files that take the room of a persist. No restore may be running. */
  makeRoom(done: () => void): void {
    this.sender.keepRoom();
    this.removeStale(this.ports.machine.appliedIndex);
    this.afterRemovals = done;
  }

  /** The state can be captured now. */
  mayCapture(): void {
    this.sender.assignFiles();
  }

  isSendingTo(to: MemberId): boolean {
    return this.sender.isSendingTo(to);
  }

  cancel(to: MemberId): void {
    this.sender.cancel(to);
  }

  abandonSending(): void {
    this.sender.abandon();
  }

  trimmed(index: LogIndex): void {
    this.sender.forgetBelow(index);
    this.removeStale();
  }

  stop(): void {
    this.stopped = true;
    this.sender.stop();
    this.receiver.stop();
  }

  /**
   * Removes files that neither a transfer nor a restart needs. Files above the durable state stay, because a restore in
   * progress or the next start may read them (pitfall 27).
   */
  removeStale(upTo = this.ports.machine.durableIndex): void {
    if (this.stopped) return;
    const { disk, group } = this.ports;
    try {
      streamsOf(this.ports.machine)?.discard((index) => index <= upTo);
      for (const name of disk.list(SNAPSHOT_DIRECTORY)) {
        const index = snapshotNameIndex(name, group);
        if (index !== undefined && index <= upTo) this.remove(`${SNAPSHOT_DIRECTORY}/${name}`);
      }
    } catch (error) {
      if (!(error instanceof DiskFailure)) throw error;
      this.report({ kind: 'disk', error: error.diskError });
    }
  }

  private remove(path: string): void {
    if (this.removing.has(path) || this.sender.pathsInUse().has(path)) return;
    this.removing.add(path);
    this.ports.disk.remove(path, (error) => {
      this.removing.delete(path);
      if (error !== undefined) this.report({ kind: 'disk', error });
    });
  }

  private report(failure: SnapshotFailure): void {
    this.ports.observer.observe({ kind: 'snapshotFailed', reason: describeFailure(failure) });
  }
}

function describeFailure(failure: SnapshotFailure): string {
  const orElse = 'or hand the leadership to another member';
  if (failure.kind === 'image')
    return `the state cannot be copied (${failure.detail}). Remove that cause, ${orElse}.`;
  if (failure.kind === 'malformed')
    return `the file is damaged when it is read back (${failure.detail}). Check the disk, ${orElse}.`;
  const { kind, path, detail } = failure.error;
  return kind === 'full'
    ? `the disk has too little room (${path}: ${detail}). Free space in the data directory's volume, ${orElse}.`
    : `the disk failed on ${path} (${detail}). Check the disk and the rights to the data directory, ${orElse}.`;
}
