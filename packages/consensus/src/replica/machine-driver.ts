/**
 * Feeds committed entries and snapshots to the state machine, in the order in which the core released them. Both use
 * one queue, so that applying never races with restoring (pitfall 27). The state never gets ahead of the durable log.
 * Each turn does a limited amount of work. If the state machine lost its state, gets one from the other members first.
 */

import type { CoreStatus } from '../core/core.ts';
import type { SnapshotMeta } from '../core/effects.ts';
import type { AsyncStateMachine, StateMachine } from '../core/ports.ts';
import { successorOf } from '../core/successor.ts';
import type { Entry } from '../vocabulary/entry.ts';
import { allMembers } from '../vocabulary/membership.ts';
import type { LogIndex, MemberId, Ticket } from '../vocabulary/numbers.ts';
import { APPLY_ENTRIES_PER_TURN } from './limits.ts';
import type { ElectionTimeout } from './patience-gauge.ts';
import { type RestorePorts, restoreSnapshot } from './snapshot-restore.ts';

type Task =
  | { readonly kind: 'apply'; readonly entries: readonly Entry[]; next: number }
  | { readonly kind: 'restore'; readonly meta: SnapshotMeta; readonly after: Ticket };

export interface MachineDriverPorts extends RestorePorts {
  /** The newest durable write of the log. */
  durableTicket(): Ticket;
  /** The state machine holds everything up to here. */
  applied(index: LogIndex): void;
  restored(meta: SnapshotMeta): void;
  /** The replacement for a lost state is in force, and holds everything up to here. */
  regained(index: LogIndex): void;
  failed(reason: string): void;
}

export interface MachineDriverStart {
  /**
   * The state machine lost its state. Nothing is applied until another member's state arrived that reaches at least
   * `appliedIndex`.
   */
  readonly awaitsState: boolean;
  /** The last index that the core considers applied. */
  readonly appliedIndex: LogIndex;
}

export class MachineDriver {
  private readonly ports: MachineDriverPorts;
  private readonly tasks: Task[] = [];
  /** Whether the first task continues by itself, in a later turn or when a commit or a restore ends. */
  private busy = false;
  private stopped = false;
  private abortRestore: (() => void) | undefined;

  /**
   * Undefined while the state machine has its state. `arrived` is the index of a received state file that is to be
   * restored.
   */
  private awaited: { arrived: LogIndex | undefined } | undefined;
  /** The last entry that is committed and durable here. Monotonic. */
  private reachedIndex: LogIndex;

  constructor(ports: MachineDriverPorts, { awaitsState, appliedIndex }: MachineDriverStart) {
    this.ports = ports;
    this.awaited = awaitsState ? { arrived: undefined } : undefined;
    this.reachedIndex = appliedIndex;
  }

  /** Whether the state is exactly that of the last index reported by `applied`. */
  get isIdle(): boolean {
    if (this.awaited !== undefined) return false;
    if (!('applyAll' in this.ports.machine)) return this.tasks.length === 0;
    // Under load, the next batch of a slow machine always waits.
    return !this.busy && this.tasks.every(({ kind }) => kind === 'apply');
  }

  /** Whether a snapshot is being restored. */
  get isRestoring(): boolean {
    return this.busy && (this.tasks[0]?.kind === 'restore' || this.awaited?.arrived !== undefined);
  }

  get awaitsState(): boolean {
    return this.awaited !== undefined;
  }

  /** True while this member waits for a state file and none has arrived. */
  wantsState(): boolean {
    return this.awaited !== undefined && this.awaited.arrived === undefined;
  }

  awaitState(): void {
    this.awaited ??= { arrived: undefined };
  }

  /** A state file has arrived. Its index is not below the beginning of the log. */
  stateArrived(index: LogIndex): void {
    if (this.awaited === undefined) return;
    this.awaited.arrived = index;
    this.pump();
  }

  apply(entries: readonly Entry[]): void {
    const last = entries.at(-1);
    if (last !== undefined) this.reachedIndex = last.index;
    this.tasks.push({ kind: 'apply', entries, next: 0 });
    this.pump();
  }

  /**
   * Restores a snapshot once the write `after` is durable, which makes the log begin after it. Otherwise a power cut
   * could leave a state that is ahead of the committed log.
   */
  restore(meta: SnapshotMeta, after: Ticket): void {
    this.tasks.push({ kind: 'restore', meta, after });
    this.pump();
  }

  /** More of the log is durable, so waiting tasks may continue. */
  logReached(): void {
    this.pump();
  }

  stop(): void {
    this.stopped = true;
    this.tasks.length = 0;
    this.abortRestore?.();
  }

  private pump(): void {
    while (!this.busy && !this.stopped) {
      if (this.awaited !== undefined && !this.mayGoOnWithout(this.awaited)) return;
      const task = this.tasks[0];
      if (task === undefined) return;
      const { machine } = this.ports;
      if (task.kind === 'restore') {
        if (task.after > this.ports.durableTicket()) return;
        this.restoreAll(task.meta);
      } else if ('applyAll' in machine) this.applyBatch(machine);
      else if (machine.waitsForStore?.(this.goOn) === true) this.busy = true;
      else this.applySome(machine, task);
    }
  }

  /**
   * Decides whether tasks may run although the state is missing. A snapshot from the core replaces the state and covers
   * the entries before it, so it may. A state file that this member requested waits until the durable log holds
   * everything in it as committed. Otherwise a power cut could leave the state ahead of the committed log (P14).
   */
  private mayGoOnWithout(awaited: { readonly arrived: LogIndex | undefined }): boolean {
    const restore = this.tasks.findIndex(({ kind }) => kind === 'restore');
    if (restore >= 0) {
      this.tasks.splice(0, restore);
      return true;
    }
    const { arrived } = awaited;
    if (arrived === undefined || arrived > this.reachedIndex) return false;
    this.busy = true;
    this.abortRestore = restoreSnapshot(this.ports, arrived, (failure) => {
      if (this.stopped) return;
      if (failure !== undefined) {
        this.ports.failed(failure);
        return;
      }
      this.busy = false;
      this.regain(arrived);
      this.pump();
    });
    return false;
  }

  private regain(index: LogIndex): void {
    if (this.awaited === undefined) return;
    this.awaited = undefined;
    this.ports.regained(index);
  }

  /** The machine may stop early, even within an entry. The rest follows in the next turn. */
  private applySome(machine: StateMachine, task: Extract<Task, { kind: 'apply' }>): void {
    const slice = task.entries.slice(task.next, task.next + APPLY_ENTRIES_PER_TURN);
    // After a restart the state may already hold the first entries.
    const before = machine.appliedIndex;
    const isFresh = slice.every((entry) => entry.index > before);
    const fresh = isFresh ? slice : slice.filter((entry) => entry.index > before);
    if (fresh.length > 0) machine.apply(fresh);
    const held = slice.findLast((entry) => entry.index <= machine.appliedIndex);
    if (held !== undefined) task.next += held.index - slice[0]!.index + 1;
    if (task.next >= task.entries.length) this.tasks.shift();
    else this.pauseForTurn();
    if (held !== undefined) this.ports.applied(held.index);
  }

  /** What was committed during one batch becomes the next batch. */
  private applyBatch(machine: AsyncStateMachine): void {
    const batch: Entry[] = [];
    while (this.tasks[0]?.kind === 'apply' && batch.length < APPLY_ENTRIES_PER_TURN) {
      const task = this.tasks[0];
      const slice = task.entries.slice(task.next, task.next + APPLY_ENTRIES_PER_TURN - batch.length);
      batch.push(...slice);
      task.next += slice.length;
      if (task.next >= task.entries.length) this.tasks.shift();
    }
    const last = batch.at(-1);
    if (last === undefined) return;
    this.busy = true;
    const fresh = batch.filter(({ index }) => index > machine.appliedIndex);
    machine.applyAll(fresh, () => {
      if (this.stopped) return;
      this.busy = false;
      this.ports.applied(last.index);
      if (!this.busy && this.tasks.length > 0) this.pauseForTurn();
    });
  }

  private pauseForTurn(): void {
    this.busy = true;
    this.ports.clock.defer(this.goOn);
  }

  private readonly goOn = (): void => {
    this.busy = false;
    this.pump();
  };

  private restoreAll(meta: SnapshotMeta): void {
    const { machine } = this.ports;
    this.busy = true;
    if (machine.appliedIndex >= meta.index) {
      this.restored(meta);
      return;
    }
    this.abortRestore = restoreSnapshot(this.ports, meta.index, (failure) => {
      if (this.stopped) return;
      if (failure === undefined) this.restored(meta);
      else this.ports.failed(failure);
    });
  }

  private restored(meta: SnapshotMeta): void {
    this.busy = false;
    this.tasks.shift();
    this.reachedIndex = meta.index;
    this.regain(meta.index);
    this.ports.restored(meta);
    this.ports.applied(meta.index);
    this.pump();
  }
}

export interface AwaitedStatePorts {
  readonly self: MemberId;
  readonly patience: ElectionTimeout;
  readonly status: () => CoreStatus;
  /** Bytes received of the state file that is arriving, or undefined. */
  readonly arrivedBytes: () => number | undefined;
  readonly ask: (member: MemberId) => void;
  readonly transferLeadership: (to: MemberId) => void;
}

/**
 * Asks the other members for a state, one after the other, while this member has lost its own. The log and the votes are intact, so
 * it still takes part in consensus.
 */
export class AwaitedState {
  private readonly ports: AwaitedStatePorts;
  /** A member asks at once after its start, since without a state it has nothing else to do. */
  private ticksToLook = 0;
  private asked = 0;
  private arrivedBefore: number | undefined = undefined;

  constructor(ports: AwaitedStatePorts) {
    this.ports = ports;
  }

  tick(): void {
    const status = this.ports.status();
    this.giveLeadershipAway(status);
    if (--this.ticksToLook > 0) return;
    this.ticksToLook = this.ports.patience.electionTimeoutTicks;
    const arrived = this.ports.arrivedBytes();
    const stands = arrived === undefined || arrived === this.arrivedBefore;
    this.arrivedBefore = arrived;
    if (!stands) return;
    const others = allMembers(status.membership).filter((id) => id !== this.ports.self);
    const next = others[this.asked++ % Math.max(1, others.length)];
    if (next !== undefined) this.ports.ask(next);
  }

  /** A leader without a state cannot answer reads, so it transfers leadership. What it commits until then is valid. */
  private giveLeadershipAway(status: CoreStatus): void {
    if (status.transferring) return;
    const successor = successorOf(status);
    if (successor !== undefined) this.ports.transferLeadership(successor);
  }
}
