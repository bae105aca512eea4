/**
 * One search of an observer for a better parent. It asks the members, then the children that they refer to, and the leader last.
 * A silent candidate stays asked while the next ones are, so neither a dead nor a distant one holds the search up.
 */
import type { FeedPeer } from '../core/effects.ts';
import type { MemberId } from '../vocabulary/numbers.ts';
import { LEVELS_MAX } from './limits.ts';
import type { FeedMessageOf, Word } from './messages.ts';

/** What is wrong with a parent. The flaws of one parent add up. */
export const FLAW = {
  none: 0,
  otherZone: 1,
  /** The log should enter a zone at the first level, where the others of that zone find it and have room below it. */
  observerInOtherZone: 2,
  reluctant: 4,
  tooDeep: 8,
  noLeader: 16,
  silent: 32,
} as const;

export function flawsOf({ zone, isReluctant, path, leader }: Word, ownZone: string): number {
  const far = path.length > 1 ? FLAW.observerInOtherZone : FLAW.otherZone;
  return (
    (ownZone !== '' && zone !== ownZone ? far : 0) +
    (isReluctant ? FLAW.reluctant : 0) +
    (path.length > LEVELS_MAX ? FLAW.tooDeep : 0) +
    (leader === undefined ? FLAW.noLeader : 0)
  );
}

const STAGGER_TICKS = 3;
const CANDIDATES_MAX = 24;

export interface Found {
  readonly peer: FeedPeer;
  readonly word: Word;
  readonly flaws: number;
}

export interface ParentSearchParts {
  readonly self: MemberId;
  readonly zone: string;
  /** In the order in which to ask them. */
  readonly members: readonly MemberId[];
  readonly leader: MemberId | undefined;
  /** No offer from below this one counts. */
  readonly shunned: MemberId | undefined;
  /** From then on, an offer with a leader ends the search although a better one may come. */
  readonly settleTicks: number;
  /** How long the last candidate may take. */
  readonly answerTicks: number;
  readonly ask: (candidate: MemberId) => void;
}

export class ParentSearch {
  private readonly parts: ParentSearchParts;
  private readonly unasked: FeedPeer[];
  private readonly known: Set<MemberId>;
  /** Asked, and without an answer so far. */
  private readonly open = new Map<MemberId, FeedPeer>();
  private ticks = 0;
  private askedAtTick = 0;
  best: Found | undefined;

  constructor(parts: ParentSearchParts) {
    this.parts = parts;
    this.unasked = parts.members.map((id) => ({ id, address: '' }));
    this.known = new Set([parts.self, ...parts.members]);
    this.askNext();
  }

  /** Those to whom the search needs a link. */
  get peers(): FeedPeer[] {
    return [...this.open.values(), ...(this.best === undefined ? [] : [this.best.peer])];
  }

  get isOver(): boolean {
    const { settleTicks, answerTicks } = this.parts;
    const flaws = this.best?.flaws ?? FLAW.silent;
    if (flaws === FLAW.none || (flaws < FLAW.noLeader && this.ticks >= settleTicks)) return true;
    return (
      this.unasked.length === 0 && (this.open.size === 0 || this.ticks - this.askedAtTick >= answerTicks)
    );
  }

  tick(): void {
    // A question is lost until the link is open.
    for (const id of this.open.keys()) this.parts.ask(id);
    if (++this.ticks - this.askedAtTick >= STAGGER_TICKS) this.askNext();
  }

  /** Without an offer, the candidate has refused. */
  answered(from: MemberId, offer?: FeedMessageOf<'offer'>): void {
    const peer = this.open.get(from);
    if (peer === undefined) return;
    this.open.delete(from);
    const { self, shunned } = this.parts;
    if (offer?.word.path.slice(0, -1).every((id) => id !== self && id !== shunned))
      this.consider(peer, offer);
    if (!this.isOver) this.askNext();
  }

  private consider(peer: FeedPeer, { word, hasRoom, referrals }: FeedMessageOf<'offer'>): void {
    const flaws = flawsOf(word, this.parts.zone);
    if (hasRoom && flaws < (this.best?.flaws ?? FLAW.silent)) this.best = { peer, word, flaws };
    for (const referral of referrals) {
      if (this.known.has(referral.id) || this.known.size > this.parts.members.length + CANDIDATES_MAX)
        continue;
      this.known.add(referral.id);
      this.unasked.push(referral);
    }
  }

  private askNext(): void {
    const at = this.unasked.findIndex(({ id }) => id !== this.parts.leader);
    const [peer] = this.unasked.splice(Math.max(0, at), 1);
    if (peer === undefined) return;
    if (at < 0 && this.best !== undefined && this.best.flaws < FLAW.reluctant) return;
    this.open.set(peer.id, peer);
    this.askedAtTick = this.ticks;
    this.parts.ask(peer.id);
  }
}
