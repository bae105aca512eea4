/**
 * Keeps this member's store below its quota. Refuses commands that would not fit, raises the alarm that stops writes
 * in the whole cluster, and clears its own alarm once there is space again. The leader clears that of a host that is gone or down.
 * History under automatic compaction goes before any of that. A member whose memory is full counts as having a full store.
 */

import { allMembers, memberId, type ReplicaApi } from '@synod/consensus';
import type { Alarm, AlarmCommand } from '../alarms/alarm.ts';
import { FULL_STORE_SHARE, MEMORY_PEAK_TICKS } from '../limits.ts';
import type { Machine } from '../machine/machine-api.ts';
import type { StateCommand } from '../state/state-module.ts';
import type { HistoryShedding } from './history-shedding.ts';
import type { Reachable } from './quorum-care.ts';

export interface SpaceGuardParts {
  /** As 16 hex digits. */
  readonly self: string;
  readonly machine: Pick<Machine, 'alarms' | 'hasAlarm' | 'modules'>;
  readonly replica: Pick<ReplicaApi, 'status'>;
  /** Bytes in use in the store, including those that are not committed yet. */
  readonly storedBytes: () => number;
  /** Infinity: no quota. */
  readonly storeBytesMax: number;
  /** Undefined: only clients compact. */
  readonly history?: Pick<HistoryShedding, 'shed' | 'isUnderWay'> | undefined;
  readonly isMemoryFull?: (() => boolean) | undefined;
  readonly peers: () => readonly Reachable[];
  /** Called in each tick while this member is full. */
  readonly staysFull: () => void;
  /** Submits a command of the member itself. `done` is called whatever the result. */
  readonly submit: (command: AlarmCommand, done: () => void) => void;
  readonly raised: (storedBytes: number, storeBytesMax: number) => void;
}

export class SpaceGuard {
  /** The owner may change it. */
  storeBytesMax: number;
  private readonly parts: SpaceGuardParts;
  /** The size at the last tick. */
  private storedBytes = 0;
  /** Bytes of commands admitted since the last tick. An upper bound of what they store. */
  private admittedBytes = 0;
  /** The change to an alarm that has no result yet. */
  private asking: AlarmCommand['kind'] | undefined = undefined;
  /** Called once the alarm that is being raised is active. */
  private afterRaise: (() => void)[] = [];
  /** The size after the last round of shedding. 0 once the store is not full. */
  private shedToBytes = 0;
  private memoryFullTicks = 0;

  constructor(parts: SpaceGuardParts) {
    this.parts = parts;
    this.storeBytesMax = parts.storeBytesMax;
  }

  get isMemoryFull(): boolean {
    return this.parts.isMemoryFull?.() === true;
  }

  /**
   * Whether the command fits into the store. If it does not and the store is nearly full, the alarm is raised.
   * @param retry is called later if the answer is `later`: history has then made room
   */
  admits(command: StateCommand, retry?: () => void): boolean | 'later' {
    const { isMemoryFull } = this;
    if (this.storeBytesMax === Number.POSITIVE_INFINITY && !isMemoryFull) return true;
    const bytes = this.parts.machine.modules.named(command.module).spaceOf(command);
    if (bytes === 0) return true;
    // The alarm refuses a command only after the log has held it in memory.
    if (isMemoryFull) {
      this.raiseForMemory();
      return false;
    }
    if (this.storedBytes + this.admittedBytes + bytes < this.storeBytesMax) {
      this.admittedBytes += bytes;
      return true;
    }
    if (bytes < this.storeBytesMax && this.shed(retry)) return retry === undefined ? false : 'later';
    if (this.storedBytes + this.admittedBytes >= this.fullFrom) this.raise();
    return false;
  }

  /**
   * Calls back once the alarm that is being raised is active or could not be raised, so that a client that was
   * refused finds the alarm. Calls back at once if none is being raised.
   */
  afterAlarm(then: () => void): void {
    if (this.asking === 'raise') this.afterRaise.push(then);
    else then();
  }

  /** Checks the size. Every member does so, because commands from other members fill its store, too. */
  tick(): void {
    const hasAlarm = this.parts.machine.hasAlarm('noSpace');
    if (hasAlarm) this.clearOfAbsentHost();
    if (hasAlarm && this.own()?.isAutomatic) this.parts.staysFull();
    this.memoryFullTicks = this.isMemoryFull ? this.memoryFullTicks + 1 : 0;
    if (this.memoryFullTicks > 0) {
      // The index of history takes memory too.
      if (hasAlarm && this.memoryFullTicks > MEMORY_PEAK_TICKS) this.shed();
      this.raiseForMemory();
      return;
    }
    if (!hasAlarm && this.storeBytesMax === Number.POSITIVE_INFINITY) return;
    this.measure();
    if (this.storedBytes < this.fullFrom) {
      this.shedToBytes = 0;
      this.clear();
      return;
    }
    // If current data fills most of the store, each round would free little, and take the history that watchers need.
    const shedsFrom = (Math.max(this.fullFrom, this.shedToBytes) + this.storeBytesMax) / 2;
    const isShedding = (hasAlarm || this.storedBytes >= shedsFrom) && this.shed();
    if (!isShedding && this.storedBytes >= this.storeBytesMax) this.raise();
  }

  private measure(): void {
    this.storedBytes = this.parts.storedBytes();
    this.admittedBytes = 0;
  }

  /** @returns whether a round is under way */
  private shed(then?: () => void): boolean {
    const { history } = this.parts;
    if (history === undefined) return false;
    if (history.isUnderWay) return then === undefined || history.shed(then);
    return history.shed(() => {
      this.measure();
      this.shedToBytes = this.storedBytes;
      then?.();
    });
  }

  private get fullFrom(): number {
    return this.storeBytesMax * FULL_STORE_SHARE;
  }

  private raise(): void {
    if (this.own() !== undefined || !this.ask('raise')) return;
    this.parts.raised(this.storedBytes + this.admittedBytes, this.storeBytesMax);
  }

  /** A full observer stops only its own clients. */
  private raiseForMemory(): void {
    if (this.own() === undefined && this.parts.replica.status().role !== 'observer') this.ask('raise');
  }

  private clear(): void {
    if (this.own()?.isAutomatic === true) this.ask('clear');
  }

  /** A host that returns raises its alarm again, if it is still full. */
  private clearOfAbsentHost(): void {
    const { role, membership } = this.parts.replica.status();
    const isAbsent = (member: string): boolean =>
      !allMembers(membership).includes(memberId(member)) ||
      this.parts
        .peers()
        .some(({ peer, connectedSinceMs }) => peer === member && connectedSinceMs === undefined);
    const left = this.parts.machine
      .alarms()
      .find(({ member, kind, isAutomatic }) => kind === 'noSpace' && isAutomatic && isAbsent(member));
    if (role === 'leader' && left !== undefined) this.ask('clear', left.member);
  }

  private own(): Alarm | undefined {
    return this.parts.machine
      .alarms()
      .find(({ member, kind }) => member === this.parts.self && kind === 'noSpace');
  }

  /** @returns false if an earlier change has no result yet */
  private ask(kind: AlarmCommand['kind'], member = this.parts.self): boolean {
    if (this.asking !== undefined) return false;
    this.asking = kind;
    const alarm: Alarm = { member, kind: 'noSpace', isAutomatic: true };
    this.parts.submit({ module: 'alarms', kind, alarm }, () => {
      this.asking = undefined;
      const told = this.afterRaise;
      this.afterRaise = [];
      for (const then of told) then();
    });
    return true;
  }
}
