/**
 * P15: a read sees every slot that any member had marked chosen when the read was asked. A leader answers the reads of a round
 * only when the voters that have not confirmed it are fewer than a phase-1 quorum.
 */
import type { Effect, Membership, PaxosCore } from '@synod/consensus';
import type { PaxosMessage } from '@synod/consensus/paxos/messages.ts';
import type { ReadRound } from '@synod/consensus/reads/leader-reads.ts';
import { require } from '../../model/rule-broken.ts';
import { countVoters, type PaxosRun, quorumSizes } from './run-record.ts';

const NONE: readonly ReadRound[] = [];

/** The reads of one life. */
export class LifeReads {
  private readonly run: PaxosRun;
  private readonly place: number;
  private readonly core: PaxosCore;
  /** Token → the last slot marked chosen anywhere when the read was asked. */
  private readonly asked = new Map<number, number>();
  /** The open rounds before the current step, and their ballot. */
  private waiting: readonly ReadRound[] = NONE;
  private ballot = 0;
  /** The membership before the current step. One step may confirm a round and then put another membership in force. */
  private membership: Membership;
  /** The newest round sent. Rises. */
  private newestRound = 0;

  constructor(run: PaxosRun, place: number, core: PaxosCore) {
    this.run = run;
    this.place = place;
    this.core = core;
    this.membership = core.state.memberships.latest.membership;
  }

  beforeStep(token: number | undefined): void {
    if (token !== undefined) this.asked.set(token, this.run.markedUpTo);
    const { role, promised, memberships } = this.core.state;
    this.membership = memberships.latest.membership;
    const open = role.kind === 'leader' ? role.reads.openRounds : NONE;
    this.waiting = open.length > 0 ? [...open] : NONE;
    this.ballot = promised;
  }

  afterStep(effects: readonly Effect[]): void {
    for (const effect of effects)
      if (effect.kind === 'readable') this.readable(effect.tokens, effect.index);
      else if (effect.kind === 'send') this.sent(effect.message as PaxosMessage);
      else if (effect.kind === 'readFailed') for (const token of effect.tokens) this.asked.delete(token);
    const { role, promised } = this.core.state;
    if (this.waiting.length === 0 || role.kind !== 'leader' || promised !== this.ballot) return;
    for (const round of this.waiting) if (!role.reads.openRounds.includes(round)) this.answered(round.round);
  }

  /** In the core's order. A thrifty leader passes heartbeats to different followers on in another. */
  private sent(message: PaxosMessage): void {
    if (message.kind !== 'heartbeat') return;
    const round = message.readRound;
    require(round >= this.newestRound, 'P15', () =>
      `the read rounds of m${this.place} fall from ${this.newestRound} to ${round}`);
    this.newestRound = round;
  }

  private readable(tokens: readonly number[], index: number): void {
    for (const token of tokens) {
      const owed = this.asked.get(token) ?? 0;
      this.asked.delete(token);
      require(index >= owed, 'P15', () =>
        `m${this.place} reads at ${index}, but ${owed} was chosen when the read was asked`);
    }
  }

  private answered(round: number): void {
    const { run, place } = this;
    const { confirmedRounds } = run.ballot(this.ballot);
    let confirmed = 1 << place;
    for (const [other, newest] of confirmedRounds.entries())
      if (newest !== undefined && newest >= round) confirmed |= 1 << other;
    const isAvoided = (membership: Membership): boolean =>
      membership.voters.length - countVoters(membership, confirmed, run.placeOf) >=
      quorumSizes(membership).phase1;
    require(!isAvoided(this.membership) ||
      !isAvoided(this.core.state.memberships.latest.membership), 'P15', () =>
      `m${place} answers the reads of round ${round}, but voters that have not confirmed it form a phase-1 quorum`);
  }
}

/** A reply to a heartbeat leaves. */
export function noteRoundConfirmed(run: PaxosRun, place: number, ballot: number, round: number): void {
  const { confirmedRounds } = run.ballot(ballot);
  confirmedRounds[place] = Math.max(confirmedRounds[place] ?? 0, round);
}
