/** Which parent an observer has, what that parent said last, and when to look for another. */
import type { FeedPeer } from '../core/effects.ts';
import { PATIENCE_FACTOR_MAX, type Timeouts } from '../core/timeouts.ts';
import type { MemberId } from '../vocabulary/numbers.ts';
import { FRESH_TIMEOUTS, LEVELS_MAX } from './limits.ts';
import type { Word } from './messages.ts';
import { FLAW, type Found, flawsOf, ParentSearch } from './parent-search.ts';

/** In election timeouts: the longest pause between two searches, by how much the observer needs another parent. */
const PAUSE_MAX = { silent: 1, noLeader: 16, other: 256 };

export interface ParentTieParts {
  readonly id: MemberId;
  readonly zone: string;
  readonly tickMs: number;
  readonly timeouts: Timeouts;
  readonly members: () => readonly MemberId[];
  readonly random: () => number;
  readonly ask: (candidate: MemberId) => void;
  readonly moved: (former: MemberId | undefined) => void;
}

export class ParentTie {
  private readonly parts: ParentTieParts;
  parent: FeedPeer | undefined;
  /** Outlasts its parent until it is stale, so that clients do not notice a move. */
  word: Word | undefined;
  search: ParentSearch | undefined;
  /** Since the last word. */
  wordTicks = 0;
  private isLinkBroken = false;
  /** The flaws of the parent at the last tick. */
  private flaws: number = FLAW.silent;
  private ticksToSearch = 0;
  /** Searches that found nothing better, since the flaws changed. */
  private failures = 0;

  constructor(parts: ParentTieParts) {
    this.parts = parts;
  }

  /** See `Word.ageMs`. */
  get ageMs(): number {
    return (this.word?.ageMs ?? 0) + this.wordTicks * this.parts.tickMs;
  }

  /** Undefined without fresh word (O5). */
  get leader(): MemberId | undefined {
    const { timeouts, tickMs } = this.parts;
    return this.ageMs < FRESH_TIMEOUTS * timeouts.electionTicks * tickMs ? this.word?.leader : undefined;
  }

  get isSilent(): boolean {
    return (
      this.parent === undefined || this.isLinkBroken || this.wordTicks > this.parts.timeouts.electionTicks
    );
  }

  /** Those to whom the observer needs a link. */
  get peers(): FeedPeer[] {
    return [...(this.parent === undefined ? [] : [this.parent]), ...(this.search?.peers ?? [])];
  }

  heard(word: Word): void {
    // O4: two observers that moved at the same time are now below each other.
    if (word.path.includes(this.parts.id)) {
      this.moveTo(undefined);
      return;
    }
    this.word = word;
    this.wordTicks = 0;
    this.isLinkBroken = false;
  }

  linkBroke(): void {
    this.isLinkBroken = true;
  }

  moveTo(found: Found | undefined): void {
    const former = this.parent?.id;
    this.parent = found?.peer;
    if (found !== undefined) this.heard(found.word);
    if (former !== this.parent?.id) this.parts.moved(former);
  }

  tick(): void {
    this.wordTicks++;
    const flaws = this.flawsNow();
    if (flaws !== this.flaws) {
      // A search for a nicer parent takes its time, and its offers may be from below the silent one.
      if (flaws === FLAW.silent) this.search = undefined;
      this.flaws = flaws;
      this.failures = 0;
      this.ticksToSearch = this.firstPause() * this.parts.timeouts.electionTicks;
    }
    if (flaws === FLAW.none) this.search = undefined;
    else if (this.search !== undefined) this.search.tick();
    else if (--this.ticksToSearch <= 0) this.beginSearch();
    this.endSearchIfOver();
  }

  endSearchIfOver(): void {
    if (this.search?.isOver !== true) return;
    const { best } = this.search;
    const { timeouts, random } = this.parts;
    const flaws = this.flawsNow();
    this.search = undefined;
    // A move from the first level to the last would drive this observer's children away, which a zone is not worth.
    const isWorthIt = flaws > FLAW.otherZone || (best?.word.path.length ?? 0) < LEVELS_MAX;
    if (best !== undefined && best.flaws < flaws && isWorthIt) this.moveTo(best);
    else {
      const pauseMax =
        PAUSE_MAX[flaws === FLAW.silent ? 'silent' : flaws >= FLAW.noLeader ? 'noLeader' : 'other'];
      this.ticksToSearch =
        Math.min(2 ** this.failures++, pauseMax) * timeouts.electionTicks * (0.5 + random() / 2);
    }
  }

  private flawsNow(): number {
    return this.isSilent ? FLAW.silent : flawsOf({ ...this.word!, leader: this.leader }, this.parts.zone);
  }

  /** In election timeouts. */
  private firstPause(): number {
    const { flaws } = this;
    if (flaws === FLAW.silent) return 0;
    const jitter = this.parts.random();
    // An election must not bring all observers to the members at once. Those further up move first, and take the others along.
    if (flaws >= FLAW.noLeader) return jitter + 1 + FRESH_TIMEOUTS * (this.word!.path.length - 1);
    return flaws < FLAW.reluctant ? 10 * (1 + jitter) : jitter;
  }

  private beginSearch(): void {
    const { id: self, zone, timeouts, random, ask } = this.parts;
    const members = this.parts
      .members()
      .map((id) => ({ id, place: id === this.parent?.id ? 1 : random() }))
      .sort((one, other) => one.place - other.place)
      .map(({ id }) => id);
    // Nothing is known of the way to a candidate, so each failure leaves it more time.
    const answerTicks = Math.min(2 * 2 ** this.failures, 3 * PATIENCE_FACTOR_MAX) * timeouts.electionTicks;
    const settleTicks = this.flaws >= FLAW.noLeader ? timeouts.electionTicks : answerTicks;
    this.search = new ParentSearch({
      self,
      zone,
      members,
      leader: this.word?.leader,
      // The children of a leader all search at once, and would move below each other.
      shunned: this.flaws & FLAW.reluctant ? this.parent?.id : undefined,
      settleTicks,
      answerTicks,
      ask,
    });
  }
}
