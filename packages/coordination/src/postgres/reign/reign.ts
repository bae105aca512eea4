/** One member's right to append to the log, from its takeover to the next one. */

import type { MemberId, ReplicaApi } from '@synod/consensus';
import { present } from '../../state/present.ts';
import { PROPOSE_AGAIN_MS, PROPOSED_BYTES_MAX, QUESTION_MS, WATCH_MS } from '../limits.ts';
import { encodeEntry, type WalCommand, type WalLogState } from '../log/log-state.ts';
import { Changes, type RoleClock } from './changes.ts';

export interface ReignPorts {
  readonly self: MemberId;
  readonly clock: RoleClock;
  readonly replica: Pick<ReplicaApi, 'submit' | 'read' | 'delay' | 'distanceFactor'>;
  readonly archive: { readonly state: WalLogState };
  /** Each is called when the state has changed. */
  readonly listeners: Set<() => void>;
}

interface Proposal {
  readonly payload: Uint8Array;
  readonly bytes: number;
  readonly isAccepted: (state: WalLogState) => boolean;
}

/** Resolves to whether this member has applied all that was committed before the call. */
export function catchUp(replica: ReignPorts['replica']): Promise<boolean> {
  return new Promise((resolve) => replica.read((failure) => resolve(failure === undefined)));
}

/** A wait for the log grows with the members' distance, as the election timeout does. */
export function stretched({ replica }: Pick<ReignPorts, 'replica'>, milliseconds: number): number {
  return milliseconds * (replica.distanceFactor ?? 1);
}

export class Reign {
  readonly number: number;
  /** The log has accepted this reign's WAL up to here. Rises, and never counts the WAL of another reign. */
  acceptedLsn = 0;
  /** This reign's WAL is proposed up to here. Rises. */
  proposedLsn = 0;
  /** Each is called when `acceptedLsn` has risen. */
  readonly onAccepted = new Set<() => void>();
  private readonly ports: ReignPorts;
  private readonly progress: Changes;
  /** In order. The log ignores repetitions and gaps, so they are simply proposed until they are accepted. */
  private readonly pending: Proposal[] = [];
  private pendingBytes = 0;
  private cancelTimer: () => void;
  /** The first pending proposal when the timer last fired. */
  private oldest: Proposal | undefined;
  private isEnded = false;

  /** Ends the reign `after` and begins the next. Undefined: another member was first, or there is no quorum. */
  static async claim(ports: ReignPorts, after: number): Promise<Reign | undefined> {
    // Without this, a takeover that this member made before a restart could pass for the new one.
    if (!(await catchUp(ports.replica)) || ports.archive.state.reign !== after) return undefined;
    const reign = new Reign(ports, after + 1);
    reign.propose({ kind: 'takeover', member: ports.self }, () => true);
    await reign.progress.until(() => ports.archive.state.reign > after, stretched(ports, QUESTION_MS));
    if (reign.isCurrent) return reign;
    reign.end();
    return undefined;
  }

  /** Goes on with the reign that this member had before its restart. Only for a server that has all of that reign's WAL. */
  static resume(ports: ReignPorts): Reign | undefined {
    const { reign: number, primary, phase, endLsn } = ports.archive.state;
    if (primary !== ports.self || (phase !== 'serving' && phase !== 'draining')) return undefined;
    const reign = new Reign(ports, number);
    reign.acceptedLsn = endLsn;
    reign.proposedLsn = endLsn;
    return reign;
  }

  private constructor(ports: ReignPorts, number: number) {
    this.ports = ports;
    this.number = number;
    this.progress = new Changes(ports.clock);
    this.cancelTimer = ports.clock.after(PROPOSE_AGAIN_MS, this.proposeAgain);
    ports.listeners.add(this.stateChanged);
  }

  /** As far as this member has applied the log. */
  get isCurrent(): boolean {
    const { reign, primary } = this.ports.archive.state;
    return !this.isEnded && reign === this.number && primary === this.ports.self;
  }

  /** @throws Error if the reign is over */
  check(): void {
    if (!this.isCurrent) throw new Error('another member has taken over');
  }

  /** Asks a quorum. Calls back with true only if no other reign had begun at the time of the call. */
  confirm(done: (isConfirmed: boolean) => void): void {
    this.ports.replica.read((failure) => done(failure === undefined && this.isCurrent));
  }

  propose(
    command: WalCommand,
    isAccepted: Proposal['isAccepted'],
    bytes: Uint8Array = new Uint8Array(),
  ): void {
    const payload = encodeEntry({ reign: this.number, command, bytes });
    this.pending.push({ payload, bytes: bytes.length, isAccepted });
    this.pendingBytes += bytes.length;
    this.ports.replica.submit(payload);
  }

  proposeWal(command: Extract<WalCommand, { kind: 'wal' | 'timeline' }>, bytes: Uint8Array): void {
    const endLsn = command.lsn + bytes.length;
    this.proposedLsn = endLsn;
    this.propose(command, () => this.acceptedLsn >= endLsn, bytes);
  }

  /** Proposes a new database's first base copy. */
  async seed(
    pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
    proposed?: (bytes: number) => void,
  ): Promise<void> {
    let offset = 0;
    for await (const piece of pieces) {
      const end = offset + piece.length;
      this.propose({ kind: 'seed', offset }, ({ seedBytes }) => seedBytes >= end, piece);
      offset = end;
      proposed?.(end);
      await this.room();
    }
  }

  /** Waits until more may be proposed. Rejects if the reign is over. */
  async room(): Promise<void> {
    while (this.isCurrent && this.pendingBytes > PROPOSED_BYTES_MAX) await this.progress.next(WATCH_MS);
    this.check();
  }

  end(): void {
    this.isEnded = true;
    this.cancelTimer();
    this.ports.listeners.delete(this.stateChanged);
    this.progress.notify();
  }

  private readonly stateChanged = (): void => {
    this.progress.notify();
    if (!this.isCurrent) return;
    const { state } = this.ports.archive;
    const hasRisen = state.phase !== 'claimed' && state.endLsn > this.acceptedLsn;
    if (hasRisen) this.acceptedLsn = state.endLsn;
    while (this.pending[0]?.isAccepted(state))
      this.pendingBytes -= present(this.pending.shift(), 'an accepted entry was pending').bytes;
    if (hasRisen) for (const listener of this.onAccepted) listener();
  };

  /** Only with a quorum, or the repetitions would pile up in the replica. Not while the first copies are under way (W2). */
  private readonly proposeAgain = (): void => {
    this.cancelTimer = this.ports.clock.after(PROPOSE_AGAIN_MS, this.proposeAgain);
    const [first] = this.pending;
    const stands = first !== undefined && first === this.oldest;
    this.oldest = first;
    if (!stands || this.ports.replica.delay !== undefined) return;
    this.ports.replica.read((failure) => {
      if (failure !== undefined || this.isEnded || this.pending[0] !== first || this.oldest !== first) return;
      this.oldest = undefined;
      for (const { payload } of this.pending) this.ports.replica.submit(payload);
    });
  };
}
