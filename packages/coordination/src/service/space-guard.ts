/**
 * Keeps this member's store below its quota. Refuses commands that would not fit, raises the alarm that stops writes
 * in the whole cluster, and clears its own alarm once there is space again. The leader clears that of a former host.
 */
import { allMembers, memberId, type ReplicaApi } from '@synod/consensus';
import type { Alarm, AlarmCommand } from '../alarms/alarm.ts';
import { FULL_STORE_SHARE } from '../limits.ts';
import type { Machine } from '../machine/machine-api.ts';
import type { StateCommand } from '../state/state-module.ts';

export interface SpaceGuardParts {
  /** As 16 hex digits. */
  readonly self: string;
  readonly machine: Pick<Machine, 'alarms' | 'hasAlarm' | 'modules'>;
  readonly replica: Pick<ReplicaApi, 'status'>;
  /** Bytes in use in the store, including those that are not committed yet. */
  readonly storedBytes: () => number;
  /** Infinity: no quota. */
  readonly storeBytesMax: number;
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

  constructor(parts: SpaceGuardParts) {
    this.parts = parts;
    this.storeBytesMax = parts.storeBytesMax;
  }

  /** Whether the command fits into the store. If it does not and the store is nearly full, the alarm is raised. */
  admits(command: StateCommand): boolean {
    if (this.storeBytesMax === Number.POSITIVE_INFINITY) return true;
    const bytes = this.parts.machine.modules.named(command.module).spaceOf(command);
    if (bytes === 0) return true;
    if (this.storedBytes + this.admittedBytes + bytes < this.storeBytesMax) {
      this.admittedBytes += bytes;
      return true;
    }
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
    if (hasAlarm) this.clearOfFormerHost();
    else if (this.storeBytesMax === Number.POSITIVE_INFINITY) return;
    this.storedBytes = this.parts.storedBytes();
    this.admittedBytes = 0;
    if (this.storedBytes >= this.storeBytesMax) this.raise();
    else if (this.storedBytes < this.fullFrom) this.clear();
  }

  private get fullFrom(): number {
    return this.storeBytesMax * FULL_STORE_SHARE;
  }

  private raise(): void {
    if (this.own() !== undefined || !this.ask('raise')) return;
    this.parts.raised(this.storedBytes + this.admittedBytes, this.storeBytesMax);
  }

  private clear(): void {
    if (this.own()?.isAutomatic === true) this.ask('clear');
  }

  private clearOfFormerHost(): void {
    const { role, membership } = this.parts.replica.status();
    const left = this.parts.machine
      .alarms()
      .find(
        ({ member, kind, isAutomatic }) =>
          kind === 'noSpace' && isAutomatic && !allMembers(membership).includes(memberId(member)),
      );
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
