/**
 * Keeps the primary's logical slots in the log. An answer waits for a record if a slot has come or gone, or has moved
 * while nobody streams from it. The position of a streaming reader is recorded in steps, so after a fail-over it may get
 * some changes again, as it may from PostgreSQL after a crash.
 */

import { POLL_MS, RETRY_FIRST_MS, SLOT_RECORD_MS } from '@synod/coordination/postgres/limits.ts';
import { type LogicalSlot, neededBySlots } from '@synod/coordination/postgres/log/log-state.ts';
import type { Reign } from '@synod/coordination/postgres/reign/reign.ts';
import { pollUntil, sleep } from '@synod/runtime/time/waiting.ts';
import type { CommitProbe, Sighting } from '../replication/commit-probe.ts';
import { withEpoch } from '../replication/vacuum-holds.ts';
import { BEYOND_MAX_CONNECTIONS, type ServerProcess } from '../server/server-process.ts';
import { readSlot } from '../slots/slot-files.ts';
import type { RoleParts } from './role-parts.ts';

/** The cluster version from which all members know entries with slots. */
const SLOTS_VERSION = 4;

interface RecordedPrimary {
  readonly server: ServerProcess;
  readonly reign: Reign;
  readonly probe: CommitProbe;
}

export class SlotRecorder {
  private readonly parts: RoleParts;
  private readonly primary: RecordedPrimary;
  /** What the last probe has shown of the facts that answers wait for. Undefined before the first. */
  private facts: string | undefined;
  /** The records that are due, which run in turn. Undefined: there is none. */
  private recording: Promise<void> | undefined;
  /** The last of them that answers wait for. */
  private awaited: Promise<void> | undefined;
  private dueAtMs = 0;
  private lastFailure = '';
  private isClosed = false;

  constructor(parts: RoleParts, primary: RecordedPrimary) {
    this.parts = parts;
    this.primary = primary;
    parts.holds.holdForSlots(neededBySlots(parts.archive.state, 'transactionId'));
  }

  /** Resolves when the log has what a session can have learnt of the slots before this probe. Undefined: it has. */
  cover({ slots }: Sighting): Promise<void> | undefined {
    if (this.parts.clusterVersion() < SLOTS_VERSION) return undefined;
    const facts = slots.map(({ name, active, confirmed }) => `${name} ${active || confirmed}`).join();
    if (facts !== this.facts) this.awaited = this.record();
    this.facts = facts;
    return this.awaited;
  }

  /** Call it regularly. */
  watch(): void {
    if (this.facts && this.recording === undefined && performance.now() > this.dueAtMs) void this.record();
  }

  /** Resolves when the log has the slots as they are now, or when the primary has closed. */
  record(): Promise<void> {
    const recording: Promise<void> = Promise.resolve(this.recording).then(async () => {
      const isDone = () => this.isClosed || this.parts.clusterVersion() < SLOTS_VERSION || this.attempt();
      await pollUntil(isDone, { everyMs: RETRY_FIRST_MS });
      this.dueAtMs = performance.now() + SLOT_RECORD_MS;
      if (this.recording === recording) this.recording = undefined;
      if (this.awaited === recording) this.awaited = undefined;
    });
    this.recording = recording;
    return recording;
  }

  close(): void {
    this.isClosed = true;
  }

  private async attempt(): Promise<boolean> {
    const { archive, holds, log } = this.parts;
    const { reign, probe, server } = this.primary;
    try {
      const list = await this.readSlots();
      const { number = 0, list: before = [] } = archive.state.slots ?? {};
      if (JSON.stringify(list) === JSON.stringify(before)) return true;
      // No slot in the log may point beyond its WAL.
      const { lsn } = await probe.measure();
      await this.until(() => reign.acceptedLsn >= lsn);
      const slots = { number: number + 1, list };
      const isAccepted = (): boolean => archive.state.slots?.number === slots.number;
      reign.propose({ kind: 'slots', slots }, isAccepted);
      await this.until(isAccepted);
      holds.holdForSlots(neededBySlots({ slots }, 'transactionId'));
      // A standby replays from the last checkpoint. WAL from a time without logical decoding would invalidate the slot.
      if (before.length === 0)
        server
          .withConnection((connection) => connection.query('checkpoint'), BEYOND_MAX_CONNECTIONS)
          .catch(() => {});
      return true;
    } catch (error) {
      const { message } = error as Error;
      if (!this.isClosed && message !== this.lastFailure)
        log.warn(`PostgreSQL's logical slots cannot be recorded, and answers may wait for that: ${message}`);
      this.lastFailure = message;
      return false;
    }
  }

  /** A slot moves on after it is read. So the tap's slot must hold its rows of the catalogue first. */
  private readSlots(): Promise<LogicalSlot[]> {
    const { archive, holds } = this.parts;
    const { probe, server } = this.primary;
    const read = async () => {
      const { slots, heldTransactionId, nextTransactionId: next } = await probe.measure();
      const list = slots.flatMap((slot) => readSlot(server.directory.data, slot, next) ?? []);
      const needed = neededBySlots({ slots: { number: 0, list } }, 'transactionId');
      const held = heldTransactionId === null ? Number.POSITIVE_INFINITY : withEpoch(heldTransactionId, next);
      this.check();
      holds.holdForSlots(Math.min(needed, neededBySlots(archive.state, 'transactionId')));
      return held <= needed && list;
    };
    return pollUntil(read, { everyMs: POLL_MS });
  }

  private async until(holds: () => boolean): Promise<void> {
    for (this.check(); !holds(); this.check()) await sleep(POLL_MS);
  }

  private check(): void {
    if (this.isClosed) throw new Error('the primary has closed');
  }
}
