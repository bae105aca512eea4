/**
 * The oldest rows that the primary's vacuum must leave: for queries at standbys with `hot_standby_feedback`, and for the
 * logical slots as the log has them. The tap passes both on as its own feedback.
 */
import type { MemberId } from '@synod/consensus';
import { FEEDBACK_LIFE_MS } from '@synod/coordination/postgres/limits.ts';
import { COPY, int32, int64, message } from '../wire/messages.ts';

/** Transaction ids with their epoch. Infinite: nothing is held. */
export interface Horizon {
  readonly rows: number;
  readonly catalogue: number;
}

const NONE = Number.POSITIVE_INFINITY;
export const NO_HORIZON: Horizon = { rows: NONE, catalogue: NONE };
export const FEEDBACK = 'h';
/** Its kind, a time, and two ids, each before its epoch. */
const FEEDBACK_BYTES = 25;
const EPOCH = 2 ** 32;

export class VacuumHolds {
  /** Each is called when the horizon may have changed. */
  readonly listeners = new Set<() => void>();
  private readonly standbys = new Map<MemberId, Horizon & { readonly atMs: number }>();
  private forSlots = NONE;

  get horizon(): Horizon {
    const all = [...this.standbys.values()].filter(({ atMs }) => performance.now() - atMs < FEEDBACK_LIFE_MS);
    return {
      rows: Math.min(...all.map(({ rows }) => rows)),
      catalogue: Math.min(this.forSlots, ...all.map(({ catalogue }) => catalogue)),
    };
  }

  /** @param bytes PostgreSQL's own message, as a member's standby has sent it */
  hear(member: MemberId, bytes: Uint8Array): void {
    const body = Buffer.from(bytes);
    if (body.length !== FEEDBACK_BYTES || body.toString('latin1', 0, 1) !== FEEDBACK) return;
    const idAt = (at: number): number =>
      body.readUInt32BE(at) === 0 ? NONE : body.readUInt32BE(at) + body.readUInt32BE(at + 4) * EPOCH;
    this.standbys.set(member, { rows: idAt(9), catalogue: idAt(17), atMs: performance.now() });
    this.review();
  }

  holdForSlots(transactionId: number): void {
    this.forSlots = transactionId;
    this.review();
  }

  /** Call it regularly, so that the hold of a silent standby ends. */
  review(): void {
    for (const listener of this.listeners) listener();
  }
}

/** PostgreSQL lowers a slot's horizon only after the slot has had none. */
export function feedbackMessages(before: Horizon, { rows, catalogue }: Horizon): Buffer {
  const words = (id: number): Buffer[] => (id === NONE ? [int64(0)] : [int32(id % EPOCH), int32(id / EPOCH)]);
  const feedback = (...ids: readonly number[]): Buffer =>
    message(COPY.data, Buffer.from(FEEDBACK), int64(0), ...ids.flatMap(words));
  return Buffer.concat([
    feedback(rows < before.rows ? NONE : rows, catalogue < before.catalogue ? NONE : catalogue),
    feedback(rows, catalogue),
  ]);
}

/** The id with its epoch, given such an id that is less than half an epoch away. */
export function withEpoch(transactionId: number, near: number): number {
  return near - ((near - transactionId) | 0);
}
