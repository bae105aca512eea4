/**
 * The single-decree Synod protocol of the papers: proposers, acceptors and learners agree on one value (Lamport, "The
 * Part-Time Parliament" 1998, "Paxos Made Simple" 2001). `synod/cores` exports it. Multi-Paxos runs it once per slot,
 * with one phase 1 for all slots. Comments name what must survive a crash. There are no timers, disks or networks here.
 */

import { defaultQuorum } from '../quorum/flexible.ts';
import { assert } from '../vocabulary/assert.ts';

/** A number that only one proposer uses: its round, then its own number among the proposers. */
export interface SynodBallot {
  readonly round: number;
  readonly proposer: number;
}

/** A value, and the ballot at which an acceptor accepted it. */
export interface AcceptedValue {
  readonly ballot: SynodBallot;
  readonly value: string;
}

/** Phase 1a: asks for a promise. */
export interface SynodPrepare {
  readonly kind: 'prepare';
  readonly ballot: SynodBallot;
}

/** Phase 1b: the acceptor accepts nothing lower from now on, and reports what it accepted last. */
export interface SynodPromise {
  readonly kind: 'promise';
  readonly ballot: SynodBallot;
  readonly accepted: AcceptedValue | undefined;
}

/** Phase 2a: asks to accept a value. */
export interface SynodAccept {
  readonly kind: 'accept';
  readonly ballot: SynodBallot;
  readonly value: string;
}

/** Phase 2b: the value is accepted. */
export interface SynodAccepted {
  readonly kind: 'accepted';
  readonly ballot: SynodBallot;
  readonly value: string;
}

function compareBallots(left: SynodBallot, right: SynodBallot): number {
  return left.round - right.round || left.proposer - right.proposer;
}

/** Keeps two promises forever: it accepts nothing below `promised`, and it reports what it accepted. */
export class SynodAcceptor {
  /** The highest promised ballot. Monotonic; durable before a promise or an acceptance is sent. */
  promised: SynodBallot | undefined;
  /** The value accepted at the highest ballot so far. Durable before an acceptance is sent. */
  accepted: AcceptedValue | undefined;

  /** Undefined if the ballot is too low; the acceptor then does not answer. */
  receivePrepare({ ballot }: SynodPrepare): SynodPromise | undefined {
    if (!this.mayTake(ballot)) return undefined;
    this.promised = ballot;
    return { kind: 'promise', ballot, accepted: this.accepted };
  }

  /** Undefined if the ballot is too low. */
  receiveAccept({ ballot, value }: SynodAccept): SynodAccepted | undefined {
    if (!this.mayTake(ballot)) return undefined;
    // Accepting a ballot also promises it. Otherwise a lower ballot could be promised afterwards.
    this.promised = ballot;
    this.accepted = { ballot, value };
    return { kind: 'accepted', ballot, value };
  }

  private mayTake(ballot: SynodBallot): boolean {
    return this.promised === undefined || compareBallots(ballot, this.promised) >= 0;
  }
}

/** Wants a value to be chosen, and proposes it only if no other one may have been chosen before. */
export class SynodProposer {
  private readonly proposer: number;
  private readonly acceptorCount: number;
  private readonly wish: string;
  /** The round of its newest ballot. Monotonic; durable before it is used (P3). */
  round = 0;
  /** Promises for the newest ballot, by acceptor. */
  private promises = new Map<number, SynodPromise>();
  /** Whether it may have proposed at the newest ballot, also before a restart. It never proposes a second value there (P2). */
  private hasProposed = true;

  constructor(options: { proposer: number; acceptorCount: number; wish: string }) {
    this.proposer = options.proposer;
    this.acceptorCount = options.acceptorCount;
    this.wish = options.wish;
  }

  /** Its newest ballot. */
  get ballot(): SynodBallot {
    return { round: this.round, proposer: this.proposer };
  }

  /** Opens a ballot above every known one. */
  prepare(highestHeard: SynodBallot = this.ballot): SynodPrepare {
    this.round = Math.max(this.round, highestHeard.round) + 1;
    this.promises = new Map();
    this.hasProposed = false;
    return { kind: 'prepare', ballot: this.ballot };
  }

  /**
   * With promises from a quorum, proposes the value with the highest ballot among them, since it may be chosen.
   * Proposes its own value only if none of them accepted anything (P6).
   */
  receivePromise(acceptor: number, promise: SynodPromise): SynodAccept | undefined {
    if (this.hasProposed || compareBallots(promise.ballot, this.ballot) !== 0) return undefined;
    this.promises.set(acceptor, promise);
    if (this.promises.size < defaultQuorum(this.acceptorCount).phase1) return undefined;
    let highest: AcceptedValue | undefined;
    for (const { accepted } of this.promises.values())
      if (accepted !== undefined && (highest === undefined || isHigher(accepted, highest)))
        highest = accepted;
    this.hasProposed = true;
    return { kind: 'accept', ballot: this.ballot, value: highest?.value ?? this.wish };
  }
}

function isHigher(left: AcceptedValue, right: AcceptedValue): boolean {
  return compareBallots(left.ballot, right.ballot) > 0;
}

/** Finds out which value is chosen: the one that a quorum of acceptors accepted at one ballot. */
export class SynodLearner {
  private readonly acceptorCount: number;
  /** Acceptors that accepted, by ballot. */
  private readonly acceptors = new Map<string, Set<number>>();
  /** The chosen value. Set once (P1). */
  chosen: string | undefined;

  constructor(acceptorCount: number) {
    this.acceptorCount = acceptorCount;
  }

  /** Counts an acceptance, and sets `chosen` at a quorum. */
  receiveAccepted(acceptor: number, { ballot, value }: SynodAccepted): void {
    const key = `${ballot.round}.${ballot.proposer}`;
    const acceptors = (this.acceptors.get(key) ?? new Set()).add(acceptor);
    this.acceptors.set(key, acceptors);
    if (acceptors.size < defaultQuorum(this.acceptorCount).phase2) return;
    assert(this.chosen === undefined || this.chosen === value, 'P1: only one value is chosen');
    this.chosen = value;
  }
}
