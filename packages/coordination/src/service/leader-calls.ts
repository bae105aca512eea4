/**
 * Asks the leader a question, whether that is this member or another one. Asks again if the leader changes, is not
 * known or does not answer, until a deadline in ticks. So use it only for questions that may be asked twice.
 */

import {
  ByteReader,
  HOPS_MAX,
  MalformedBytes,
  type MemberId,
  type ReadBarrierFailure,
  type ReplicaApi,
  type Ticks,
  ticksNow,
  unreachable,
} from '@synod/consensus';
import type { Machine } from '../machine/machine-api.ts';
import { type AnswerCall, type CallOutcome, METHOD, type Method, type PeerCalls } from './peer-calls.ts';
import type { ServiceErrorCode } from './service-api.ts';

/**
 * Answers a kind of question at the leader. `read` decodes the question and may throw MalformedBytes, so that the
 * sender of invalid bytes can be reported. `answer` gives undefined if this member does not lead (any more).
 */
export interface LeaderHandler<Question> {
  read(bytes: Uint8Array): Question;
  answer(question: Question, answer: (payload: Uint8Array | undefined) => void): void;
}

export type LeaderAnswer<Answer> = (answer: Answer | ServiceErrorCode) => void;

interface OpenQuestion {
  readonly method: Method;
  readonly question: Uint8Array;
  readonly deadlineTick: number;
  /** Decodes the leader's answer. The returned function passes it on. @throws MalformedBytes */
  readonly read: (payload: Uint8Array) => () => void;
  readonly fail: (code: ServiceErrorCode) => void;
}

export interface LeaderCallsOptions {
  readonly self: MemberId;
  readonly calls: PeerCalls;
  readonly leader: () => MemberId | undefined;
  /** At an observer, questions go to its parent. Undefined from it: they wait. */
  readonly parent?: (() => MemberId | undefined) | undefined;
  /** How long a question may take in all attempts together. */
  readonly timeoutTicks: Ticks;
}

/** First byte of an answer between members. */
const AT_LEADER = 1;
const NOT_LEADER = 0;
const NOT_LEADER_ANSWER = new Uint8Array([NOT_LEADER]);

export class LeaderCalls {
  private readonly options: LeaderCallsOptions;
  private readonly handlers = new Map<
    Method,
    (question: Uint8Array, answer: (payload: Uint8Array | undefined) => void) => void
  >();
  /** Questions to ask again at the next tick, or when a leader is known. */
  private retries: OpenQuestion[] = [];
  private ticks = 0;
  private stopped = false;

  constructor(options: LeaderCallsOptions) {
    this.options = options;
    options.calls.serve(METHOD.relay, (bytes, answer) => this.relay(bytes, answer));
  }

  /** Registers the handler for a kind of question, from this member or others. */
  serve<Question>(method: Method, handler: LeaderHandler<Question>): void {
    this.handlers.set(method, (bytes, answer) => handler.answer(handler.read(bytes), answer));
    this.options.calls.serve(method, (question, answer) => this.answerPeer(method, question, answer));
  }

  /**
   * Asks the leader. `done` is called exactly once, with the answer or with why there is none.
   * @param read decodes an answer; may throw MalformedBytes
   */
  ask<Answer>(
    method: Method,
    question: Uint8Array,
    read: (payload: Uint8Array) => Answer,
    done: LeaderAnswer<Answer>,
  ): void {
    this.attempt({
      method,
      question,
      deadlineTick: this.ticks + ticksNow(this.options.timeoutTicks),
      read: (payload) => {
        const answer = read(payload);
        return () => done(answer);
      },
      fail: done,
    });
  }

  tick(): void {
    this.ticks++;
    this.retry();
  }

  /** This member follows another leader: asks it all waiting questions. */
  leaderChanged(): void {
    if (this.options.leader() !== undefined) this.retry();
  }

  /** Ends every question. */
  stop(): void {
    this.stopped = true;
    for (const open of this.retries.splice(0)) open.fail('stopped');
    this.options.calls.stop();
  }

  private retry(): void {
    const due = this.retries;
    this.retries = [];
    for (const open of due) {
      if (open.deadlineTick > this.ticks) this.attempt(open);
      else open.fail(this.options.leader() === undefined ? 'noLeader' : 'timeout');
    }
  }

  private attempt(open: OpenQuestion): void {
    if (this.stopped) {
      open.fail('stopped');
      return;
    }
    if (this.options.leader() === this.options.self) this.answerHere(open);
    else this.sendUp(open.method, open.question, 0, (outcome) => this.called(open, outcome));
  }

  private sendUp(
    method: Method,
    question: Uint8Array,
    hops: number,
    done: (outcome: CallOutcome) => void,
  ): void {
    const { calls, leader, parent } = this.options;
    const to = (parent ?? leader)();
    if (to === undefined || hops >= HOPS_MAX) done({ kind: 'unreachable' });
    else if (parent === undefined) calls.call(to, method, question, done);
    else calls.call(to, METHOD.relay, withPrefix([hops + 1, method], question), done);
  }

  /** Makes one attempt for an observer, which asks again by itself. @throws MalformedBytes */
  private relay(bytes: Uint8Array, answer: AnswerCall): void {
    const reader = new ByteReader(bytes);
    const [hops, method, question] = [reader.u8(), reader.u8() as Method, reader.raw(reader.remaining)];
    if (this.options.leader() === this.options.self) this.answerPeer(method, question, answer);
    else
      this.sendUp(method, question, hops, (outcome) =>
        answer(outcome.kind === 'answered' ? outcome.payload : NOT_LEADER_ANSWER),
      );
  }

  private answerPeer(method: Method, question: Uint8Array, answer: AnswerCall): void {
    if (this.options.leader() !== this.options.self) answer(NOT_LEADER_ANSWER);
    else
      this.handlers.get(method)?.(question, (payload) =>
        answer(payload === undefined ? NOT_LEADER_ANSWER : withPrefix([AT_LEADER], payload)),
      );
  }

  private answerHere(open: OpenQuestion): void {
    this.handlers.get(open.method)!(open.question, (payload) => {
      if (payload === undefined) this.askAgain(open);
      else open.read(payload)();
    });
  }

  private called(open: OpenQuestion, outcome: CallOutcome): void {
    switch (outcome.kind) {
      case 'tooManyCalls':
        open.fail('tooManyRequests');
        return;
      case 'stopped':
        open.fail('stopped');
        return;
      case 'timeout':
      case 'unreachable':
        this.askAgain(open);
        return;
      case 'answered':
        if (outcome.payload[0] === AT_LEADER) this.takeAnswer(open, outcome.payload.subarray(1));
        else this.askAgain(open);
        return;
      default:
        unreachable(outcome);
    }
  }

  private takeAnswer(open: OpenQuestion, payload: Uint8Array): void {
    let end: () => void;
    try {
      end = open.read(payload);
    } catch (error) {
      if (!(error instanceof MalformedBytes)) throw error;
      // An answer that cannot be read counts as none.
      this.askAgain(open);
      return;
    }
    end();
  }

  private askAgain(open: OpenQuestion): void {
    if (this.stopped) open.fail('stopped');
    else this.retries.push(open);
  }
}

function withPrefix(prefix: readonly number[], payload: Uint8Array): Uint8Array {
  const prefixed = new Uint8Array(prefix.length + payload.length);
  prefixed.set(prefix);
  prefixed.set(payload, prefix.length);
  return prefixed;
}

export interface LeadershipParts {
  readonly machine: Pick<Machine, 'atRest'>;
  readonly replica: Pick<ReplicaApi, 'read'>;
}

/**
 * For answers that must not come from a leader that was replaced without knowing it (C19).
 * Calls back once a quorum has confirmed the leadership since this call and everything committed by then is applied. Waits until the
 * machine is at rest, because a partly applied entry may be ending what the answer is about. `done` gets false if this member does
 * not lead.
 */
export function confirmLeadership(
  { machine, replica }: LeadershipParts,
  stillLeads: () => boolean,
  done: (leads: boolean) => void,
): void {
  replica.read((failure: ReadBarrierFailure | undefined) =>
    machine.atRest((stop) => done((failure ?? stop) === undefined && stillLeads())),
  );
}
