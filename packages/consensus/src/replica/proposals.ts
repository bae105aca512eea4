/**
 * Proposals of this member that wait for their results. Each gets a number and an envelope, is submitted again when the
 * leader changes or stays silent, and ends with its result or its deadline. Submitting again is safe, since the state
 * machine applies an origin at most once (S2, pitfall 35).
 */

import { readHexId, writeHexId } from '../bytes/hex-id.ts';
import { MalformedBytes } from '../bytes/malformed.ts';
import { ByteReader } from '../bytes/reader.ts';
import { ByteWriter, lengthOfAll } from '../bytes/writer.ts';
import { type Ticks, ticksNow } from '../core/timeouts.ts';
import type { MemberId } from '../vocabulary/numbers.ts';
import { BACKLOG_TIMEOUTS_MAX, PENDING_PROPOSALS_MAX } from './limits.ts';
import type { ReplicaApi } from './replica-api.ts';

export type ProposalFailure =
  /** The proposal may have taken effect, or may still. */
  | 'timeout'
  /** Too many proposals wait. This one was not submitted (R19). */
  | 'tooManyProposals'
  /** This member is stopping. The proposal may have taken effect. */
  | 'stopped';

export interface ProposalsOptions {
  readonly replica: Pick<ReplicaApi, 'submit' | 'withdraw' | 'delay'>;
  readonly member: MemberId;
  readonly incarnation: number;
  /** Ticks after which a proposal without a result fails, unless `propose` is given another number. */
  readonly timeoutTicks: Ticks;
  /** Ticks after which a proposal without a result is submitted again, since it may have been lost. */
  readonly retryTicks: Ticks;
  readonly pendingMax?: number;
}

const PROPOSALS_A_COPY = 128;

type Done<Result> = (failure: ProposalFailure | undefined, result: Result | undefined) => void;

interface Pending<Result> {
  readonly sequence: number;
  /** The envelope. Created once, so that every attempt sends the same bytes. */
  readonly payload: Uint8Array;
  readonly done: Done<Result>;
  /** The tick at which the proposal fails. */
  deadline: number;
  /** A backlogged link puts the deadline off, but not beyond this tick. */
  readonly lastDeadline: number;
  /** The value of `unhinderedTicks` at the last attempt. */
  triedAt: number;
}

/** `Result` is what the state machine returns for one entry. */
export class Proposals<Result> {
  private readonly options: ProposalsOptions;
  private readonly pendingMax: number;
  /** By sequence, oldest first. */
  private pending = new Map<number, Pending<Result>>();
  /** Rises by one with each proposal. Need not be durable, since the incarnation distinguishes starts of the member. */
  private nextSequence = 1;
  /** No lower sequence is pending. */
  private endedBelow = 1;
  private copyAtSequence = PROPOSALS_A_COPY;
  /** Ticks since this start of the member. Monotonic. */
  private now = 0;
  /** Those in which the replica knew no reason for a delay. Only they count towards another attempt (W2). */
  private unhinderedTicks = 0;
  /** No pending proposal has an earlier deadline, so `tick` usually checks only this. */
  private earliestDeadline = Number.POSITIVE_INFINITY;
  private leader: MemberId | undefined;
  private stopped = false;
  /** Proposals that were refused or timed out. Rises. */
  failedCount = 0;

  constructor(options: ProposalsOptions) {
    this.options = options;
    this.pendingMax = options.pendingMax ?? PENDING_PROPOSALS_MAX;
  }

  /** The sequence of the last submitted proposal, or 0. */
  get lastSequence(): number {
    return this.nextSequence - 1;
  }

  get pendingCount(): number {
    return this.pending.size;
  }

  /**
   * Proposes `body`, which may be in pieces, and calls back once with a failure or the result. Returns the proposal's sequence, or 0 if it was
   * refused; then `done` was called before this returns.
   */
  propose(
    body: Uint8Array | readonly Uint8Array[],
    done: Done<Result>,
    timeoutTicks: number = ticksNow(this.options.timeoutTicks),
  ): number {
    if (this.stopped) {
      done('stopped', undefined);
      return 0;
    }
    if (this.pending.size >= this.pendingMax) return this.turnDown(done);
    const { member, incarnation, replica } = this.options;
    const sequence = this.nextSequence;
    const oldestPending = this.oldestPending();
    const payload = encodeEnvelope({ member, incarnation, sequence, oldestPending, body });
    if (!replica.submit(payload)) return this.turnDown(done);
    this.nextSequence++;
    const deadline = this.now + timeoutTicks;
    const lastDeadline = this.now + BACKLOG_TIMEOUTS_MAX * timeoutTicks;
    const triedAt = this.unhinderedTicks;
    // A map in V8's old generation keeps what was deleted from it alive until a full collection. A copy is young again.
    if (sequence >= this.copyAtSequence) {
      this.pending = new Map(this.pending);
      this.copyAtSequence = sequence + this.pending.size + PROPOSALS_A_COPY;
    }
    this.pending.set(sequence, { sequence, payload, done, deadline, lastDeadline, triedAt });
    this.earliestDeadline = Math.min(this.earliestDeadline, deadline);
    return sequence;
  }

  /**
   * The state machine applied an entry with this origin. Ignores origins that no pending proposal has: other members,
   * earlier starts, and proposals that have ended.
   */
  result(
    origin: { readonly member: string; readonly incarnation: number; readonly sequence: number },
    result: Result,
  ): void {
    if (origin.member !== this.options.member || origin.incarnation !== this.options.incarnation) return;
    const pending = this.pending.get(origin.sequence);
    if (pending === undefined) return;
    this.pending.delete(origin.sequence);
    pending.done(undefined, result);
  }

  /** The replica sees another leader. Submits everything pending again, in order. */
  leaderChanged(leader: MemberId | undefined): void {
    if (leader === this.leader) return;
    this.leader = leader;
    if (leader !== undefined) this.resubmit();
  }

  /** What was sent so far may be lost. */
  resubmit(): void {
    for (const pending of this.pending.values()) if (!this.tryAgain(pending)) return;
  }

  /** Advances one tick. */
  tick(): void {
    this.now++;
    if (this.now >= this.earliestDeadline) this.giveUpLate();
    // The leader's own proposals are in its log already. Only forwarded ones can get lost on the way.
    if (this.leader === this.options.member || this.options.replica.delay !== undefined) return;
    const dueAt = ++this.unhinderedTicks - ticksNow(this.options.retryTicks);
    for (const pending of this.pending.values())
      if (pending.triedAt <= dueAt && !this.tryAgain(pending)) return;
  }

  /** Ends all pending proposals. Some may still take effect. */
  stop(): void {
    this.stopped = true;
    this.endAll([...this.pending.values()], 'stopped');
  }

  private turnDown(done: Done<Result>): 0 {
    this.failedCount++;
    done('tooManyProposals', undefined);
    return 0;
  }

  /** The next sequence, if none is pending. */
  private oldestPending(): number {
    while (this.endedBelow < this.nextSequence && !this.pending.has(this.endedBelow)) this.endedBelow++;
    return this.endedBelow;
  }

  /** Returns false if the replica takes no more at present. */
  private tryAgain(pending: Pending<Result>): boolean {
    if (!this.options.replica.submit(pending.payload)) return false;
    pending.triedAt = this.unhinderedTicks;
    return true;
  }

  private giveUpLate(): void {
    const { replica, retryTicks } = this.options;
    if (replica.delay === 'link')
      for (const pending of this.pending.values())
        pending.deadline = Math.min(
          Math.max(pending.deadline, this.now + ticksNow(retryTicks)),
          pending.lastDeadline,
        );
    const late = [...this.pending.values()].filter(({ deadline }) => deadline <= this.now);
    this.earliestDeadline = Number.POSITIVE_INFINITY;
    for (const { deadline } of this.pending.values())
      if (deadline > this.now) this.earliestDeadline = Math.min(this.earliestDeadline, deadline);
    // A member that is cut off would otherwise propose them when it returns, however long after the failure was reported.
    for (const { payload } of late) replica.withdraw?.(payload);
    this.endAll(late, 'timeout');
  }

  private endAll(ended: readonly Pending<Result>[], failure: ProposalFailure): void {
    // A callback may have ended the next proposal already.
    for (const pending of ended) {
      if (!this.pending.delete(pending.sequence)) continue;
      if (failure === 'timeout') this.failedCount++;
      pending.done(failure, undefined);
    }
  }
}

/** The first byte of every envelope. Another value means that a newer release wrote the entry. */
export const ENVELOPE_VERSION = 1;

/** Version, member id, and three varints of at most eight bytes. */
const ENVELOPE_HEAD_BYTES_MAX = 1 + 8 + 3 * 8;

export interface Envelope {
  /** The member that received the client's request, as 16 lower-case hex digits. */
  readonly member: string;
  /** The number of that member's start. Rises with every start. */
  readonly incarnation: number;
  /** Rises by one with each proposal since that start, from 1. */
  readonly sequence: number;
  /** All lower sequences since that start have ended and are not submitted again. */
  readonly oldestPending: number;
  readonly body: Uint8Array;
}

export function encodeEnvelope(
  envelope: Omit<Envelope, 'body'> & { readonly body: Uint8Array | readonly Uint8Array[] },
): Uint8Array {
  const pieces = ArrayBuffer.isView(envelope.body) ? [envelope.body] : envelope.body;
  const writer = new ByteWriter(ENVELOPE_HEAD_BYTES_MAX + lengthOfAll(pieces));
  writer.u8(ENVELOPE_VERSION);
  writeHexId(writer, envelope.member);
  writer.varint(envelope.incarnation);
  writer.varint(envelope.sequence);
  writer.varint(envelope.oldestPending);
  for (const piece of pieces) writer.raw(piece);
  return writer.finish();
}

/** `body` is a view of `payload`. @throws MalformedBytes if the payload is not an envelope of this version */
export function decodeEnvelope(payload: Uint8Array): Envelope {
  const reader = new ByteReader(payload);
  const version = reader.u8();
  if (version !== ENVELOPE_VERSION) throw new MalformedBytes(`an envelope of version ${version}`);
  return {
    member: readHexId(reader),
    incarnation: reader.varint(),
    sequence: reader.varint(),
    oldestPending: reader.varint(),
    body: reader.raw(reader.remaining),
  };
}
