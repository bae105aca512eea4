/** Numbers the distinct members of a search, and runs each move of each of them once. Millions of states share a few thousand members. */
import type { Fingerprints } from './fingerprint.ts';
import {
  type ExploredMember,
  type ExplorerSetup,
  isLinkCut,
  type MemberClaim,
  type MemberMove,
  type MemberView,
  type MoveOutcome,
  type SentMessage,
} from './model.ts';
import { memberAfter, offersOf } from './run.ts';
import { Numbering } from './tables.ts';

export interface CachedMember {
  readonly place: number;
  /** The first moves that led to it. */
  readonly moves: readonly MemberMove[];
  readonly view: MemberView;
  readonly offers: readonly { readonly move: number; readonly budget: number | undefined }[];
  /** By move. */
  readonly steps: Map<number, CachedStep>;
}

export interface CachedStep {
  readonly next: number;
  /** Each message is a move of its receiver. */
  readonly sent: readonly number[];
  /** 0: none. */
  readonly claims: number;
  readonly isBroken: boolean;
  readonly exceededCap: string | undefined;
  /** The member stays as it is, and at most sends messages. */
  readonly onlyReplies: boolean;
}

const BROKEN: CachedStep = {
  next: -1,
  sent: [],
  claims: 0,
  isBroken: true,
  exceededCap: undefined,
  onlyReplies: false,
};

export class StepCache {
  readonly members = new Numbering<CachedMember>();
  readonly moves = new Numbering<MemberMove>();
  readonly claims = new Numbering<readonly MemberClaim[]>();
  /** Of all steps so far. */
  readonly events = new Set<string>();
  private readonly setup: ExplorerSetup;
  private readonly fingerprints: Fingerprints;

  constructor(setup: ExplorerSetup, fingerprints: Fingerprints) {
    this.setup = setup;
    this.fingerprints = fingerprints;
    this.claims.numberOf('[]', () => []);
  }

  /** Without those on cut links. */
  messageNumbers(messages: readonly SentMessage[]): number[] {
    return messages
      .filter((message) => !isLinkCut(this.setup.scenario, message))
      .map((message) => this.moveNumber(message));
  }

  private moveNumber(move: MemberMove): number {
    return this.moves.numberOf(
      typeof move === 'string' ? move : `${move.from}${move.to}${move.text}`,
      () => move,
    );
  }

  memberNumber(member: ExploredMember, place: number, moves: readonly MemberMove[]): number {
    return this.members.numberOf(this.fingerprints.of(member), () => {
      const offers = offersOf(this.setup.scenario, member, place).map(({ move, budget }) => ({
        move: this.moveNumber(move),
        budget,
      }));
      return { place, moves, view: member.view(), offers, steps: new Map() };
    });
  }

  step(member: number, move: number): CachedStep {
    const { steps } = this.members.at(member);
    return steps.get(move) ?? steps.set(move, this.run(member, this.moves.at(move))).get(move)!;
  }

  rebuild(member: number): ExploredMember {
    const { place, moves } = this.members.at(member);
    return memberAfter(this.setup, place, moves);
  }

  private run(before: number, move: MemberMove): CachedStep {
    const { place, moves } = this.members.at(before);
    const member = this.rebuild(before);
    const outcome: MoveOutcome = { sent: [], claims: [], events: [] };
    try {
      member.move(move, outcome);
    } catch {
      // The replay of the counter-example reports the error.
      return BROKEN;
    }
    const next = this.memberNumber(member, place, [...moves, move]);
    const { view } = this.members.at(next);
    const { caps } = this.setup.scenario;
    const exceededCap = (['round', 'readRound'] as const).find(
      (cap) => view[cap] > (caps?.[cap] ?? Infinity),
    );
    if (exceededCap === undefined) {
      for (const event of outcome.events) this.events.add(event);
      if (next !== before && typeof move !== 'string')
        this.events.add(`m${place} acts on ${move.message.kind}`);
    }
    const claims = this.claims.numberOf(JSON.stringify(outcome.claims), () => outcome.claims);
    const sent = this.messageNumbers(outcome.sent);
    return { next, sent, claims, isBroken: false, exceededCap, onlyReplies: next === before && claims === 0 };
  }
}
