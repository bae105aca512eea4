/**
 * Questions between the services of two members, over the transport's call lane. Each question has a number that the
 * answer repeats. If either is lost, the question times out.
 */
import {
  ByteReader,
  ByteWriter,
  MalformedBytes,
  type MemberId,
  type Ticks,
  ticksNow,
} from '@synod/consensus';
import { PEER_CALLS_MAX } from '../limits.ts';

/** The kinds of questions. Numbers are part of the peer protocol: never reuse one. */
export const METHOD = {
  leaseRenew: 1,
  leaseTimeToLive: 2,
  learnerReadiness: 3,
  keyspaceHash: 5,
  stateVersion: 6,
  sessionRenew: 16,
  leaderMessage: 7,
  voterReport: 17,
  recentMove: 18,
  relay: 24,
  sightings: 25,
  enrolObserver: 26,
  presentObservers: 27,
} as const;
export type Method = (typeof METHOD)[keyof typeof METHOD];

export type CallOutcome =
  | { readonly kind: 'answered'; readonly payload: Uint8Array }
  | { readonly kind: 'timeout' }
  | { readonly kind: 'tooManyCalls' }
  | { readonly kind: 'unreachable' }
  | { readonly kind: 'stopped' };

export type AnswerCall = (payload: Uint8Array) => void;
/** @throws MalformedBytes if the question cannot be read; only before it returns */
export type CallHandler = (payload: Uint8Array, answer: AnswerCall, from: MemberId) => void;

const FORMAT_VERSION = 1;
const QUESTION = 0;
const ANSWER = 1;
/** 2^32, so that numbers stay below 2^53 for a million starts. */
const NUMBERS_A_LIFE = 4_294_967_296;

interface WaitingCall {
  readonly to: MemberId;
  readonly deadlineTick: number;
  /** The question has a longer timeout than others, so its deadline is not in their order. */
  readonly isPatient: boolean;
  readonly done: (outcome: CallOutcome) => void;
}

export interface PeerCallsOptions {
  /** Rises with every start of this member. */
  readonly incarnation: number;
  /** How long a question waits for its answer. */
  readonly timeoutTicks: Ticks;
  readonly send: (to: MemberId, bytes: Uint8Array) => void;
}

export class PeerCalls {
  private readonly options: PeerCallsOptions;
  private readonly handlers = new Map<number, CallHandler>();
  /** By number, in the order of the questions. Except for patient ones, that is also the order of deadlines. */
  private readonly waiting = new Map<number, WaitingCall>();
  /** Rises with each question. Numbers are not reused after a restart, so a late answer cannot be taken for a new one. */
  private nextNumber: number;
  private ticks = 0;
  private stopped = false;

  constructor(options: PeerCallsOptions) {
    this.options = options;
    this.nextNumber = options.incarnation * NUMBERS_A_LIFE;
  }

  /** Registers the handler for a kind of question. */
  serve(method: Method, handler: CallHandler): void {
    this.handlers.set(method, handler);
  }

  /**
   * Asks a question. `done` is called exactly once, and before this returns only if nothing was sent. `timeoutTicks`:
   * for the few questions that take longer to answer than others.
   */
  call(
    to: MemberId,
    method: Method,
    payload: Uint8Array,
    done: (outcome: CallOutcome) => void,
    timeoutTicks?: number,
  ): void {
    if (this.stopped || this.waiting.size >= PEER_CALLS_MAX) {
      done({ kind: this.stopped ? 'stopped' : 'tooManyCalls' });
      return;
    }
    const number = this.nextNumber++;
    const deadlineTick = this.ticks + (timeoutTicks ?? ticksNow(this.options.timeoutTicks));
    this.waiting.set(number, { to, deadlineTick, isPatient: timeoutTicks !== undefined, done });
    this.options.send(to, encodeCall(QUESTION, number, method, payload));
  }

  /** Sends a question that gets no answer. It may be lost. */
  tell(to: MemberId, method: Method, payload: Uint8Array): void {
    if (!this.stopped) this.options.send(to, encodeCall(QUESTION, 0, method, payload));
  }

  /** @throws MalformedBytes if the bytes are not a question or an answer */
  receive(from: MemberId, bytes: Uint8Array): void {
    const { isAnswer, number, method, payload } = decodeCall(bytes);
    if (isAnswer) {
      // Only the member that was asked may answer.
      if (this.waiting.get(number)?.to === from) this.settle(number, { kind: 'answered', payload });
    } else {
      const handler = this.handlers.get(method);
      handler?.(
        payload,
        (answer) => this.options.send(from, encodeCall(ANSWER, number, method, answer)),
        from,
      );
    }
  }

  tick(): void {
    this.ticks++;
    for (const [number, call] of this.waiting) {
      if (call.deadlineTick > this.ticks) {
        if (call.isPatient) continue;
        return;
      }
      this.settle(number, { kind: 'timeout' });
    }
  }

  /** Ends all questions to a peer, because its link broke or their answers are no longer needed. */
  abandon(peer: MemberId): void {
    for (const [number, call] of this.waiting) {
      if (call.to === peer) this.settle(number, { kind: 'unreachable' });
    }
  }

  /** Ends every question. */
  stop(): void {
    this.stopped = true;
    for (const number of [...this.waiting.keys()]) this.settle(number, { kind: 'stopped' });
  }

  private settle(number: number, outcome: CallOutcome): void {
    const call = this.waiting.get(number);
    if (call === undefined) return;
    this.waiting.delete(number);
    call.done(outcome);
  }
}

function encodeCall(direction: number, number: number, method: number, payload: Uint8Array): Uint8Array {
  const writer = new ByteWriter(payload.length + 12);
  writer.u8(FORMAT_VERSION);
  writer.u8(direction);
  writer.varint(number);
  writer.u8(method);
  writer.raw(payload);
  return writer.finish();
}

/** The number is 0 for a question that gets no answer. @throws MalformedBytes */
export function decodeCall(bytes: Uint8Array) {
  const reader = new ByteReader(bytes);
  const version = reader.u8();
  if (version !== FORMAT_VERSION) throw new MalformedBytes(`a call of version ${version}`);
  const direction = reader.u8();
  const number = reader.varint();
  const method = reader.u8();
  const payload = reader.raw(reader.remaining);
  if (direction !== QUESTION && direction !== ANSWER)
    throw new MalformedBytes(`a call in direction ${direction}`);
  return { isAnswer: direction === ANSWER, number, method, payload };
}
