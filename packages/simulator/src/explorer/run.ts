/** One run on fresh cores, without caches or reductions. It plays scripts and counter-examples, and heals the states of a search. */
import { RuleBroken } from '../model/rule-broken.ts';
import { hashText } from '../random/seeded-random.ts';
import { CoreMember } from './core-member.ts';
import { checkState, NO_HISTORY, type RunHistory, withClaims } from './history.ts';
import {
  allPlaces,
  type ExploredMember,
  type ExplorerScenario,
  type ExplorerSetup,
  type MemberMove,
  type MoveOutcome,
  namesOf,
  type Places,
  placesOf,
  type SentMessage,
  VERBS,
} from './model.ts';
import { SingleDecreeMember } from './single-decree-member.ts';

export interface TakenMove extends MoveOutcome {
  readonly place: number;
  readonly move: MemberMove;
}

/** A step of a link cannot be taken. */
export class ImpossibleStep extends Error {
  override readonly name = 'ImpossibleStep';
}

/** Twenty election timeouts. */
const HEALING_TICKS_MAX = 200;
const SETTLING_MOVES_MAX = 1_000;

/** Cores hold closures, so they cannot be copied. A member is made again from its moves. */
export function memberAfter(
  setup: ExplorerSetup,
  place: number,
  moves: readonly MemberMove[],
): ExploredMember {
  const member = new (setup.scenario.protocol === 'single-decree' ? SingleDecreeMember : CoreMember)(
    setup,
    place,
  );
  for (const move of moves) member.move(move);
  return member;
}

/** The moves that a member can make besides receiving, each with the number of its budget if it needs one. */
export function offersOf(
  { budgets }: ExplorerScenario,
  member: ExploredMember,
  place: number,
): { readonly move: string; readonly budget?: number }[] {
  const budgeted = Object.keys(budgets).flatMap((name, budget) => {
    const [places = '', move = ''] = name.split(/-(.*)/);
    return placesOf(places).includes(place) && member.can(move) ? [{ move, budget }] : [];
  });
  return [...member.chores().map((move) => ({ move })), ...budgeted];
}

/** `0-campaign`, or for a message its sender, kind, receiver and a digest of its content: `0-append-1-k3f2`. */
export function stepName(place: number, move: MemberMove): string {
  if (typeof move === 'string') return `${place}-${move}`;
  return `${move.from}-${move.message.kind}-${place}-${hashText(move.text).toString(36)}`;
}

export class ExplorerRun {
  readonly members: readonly ExploredMember[];
  /** With the move that broke a rule. */
  readonly taken: TakenMove[] = [];
  /** Delivery removes nothing. */
  network: SentMessage[] = [];
  history: RunHistory;
  private readonly setup: ExplorerSetup;
  private undelivered: SentMessage[] = [];

  constructor(setup: ExplorerSetup, members?: readonly ExploredMember[], history = NO_HISTORY) {
    this.setup = setup;
    this.members =
      members ?? placesOf(allPlaces(setup.scenario)).map((place) => memberAfter(setup, place, []));
    this.history = history;
  }

  playScript(): void {
    for (const step of this.setup.scenario.start?.script.trim().split(/\s+/) ?? []) this.take(step, true);
  }

  /**
   * Takes a step by its `stepName`. Without a digest, it delivers the newest such message. Other steps concern groups:
   * - `01-deliver` delivers the new messages between m0 and m1, until none is left. `01-settle` also does their chores.
   * - `01-lose` removes the messages to them.
   * - `01-heal` calls `heal`.
   */
  take(step: string, isScripted = false): void {
    const [places = '', verb = '', receiver] = step.split('-');
    const place = Number(places);
    const move = step.slice(places.length + 1);
    const message = this.network.findLast(
      (sent) => receiver !== undefined && `${stepName(sent.to, sent)}-`.startsWith(`${step}-`),
    );
    if (message !== undefined) this.move(message.to, message);
    else if (!isScripted && !this.isOffered(step, place, move))
      throw new ImpossibleStep(`The step “${step}” cannot happen at this point.`);
    else if (verb === 'settle') this.settle(places);
    else if (verb === 'deliver') this.settle(places, false);
    else if (verb === 'lose') this.lose(places);
    else if (verb === 'heal') this.heal(places);
    else if (verb in VERBS) this.move(place, move);
    else throw new Error(`the script's step “${step}” names neither a move nor a message that was sent`);
    this.checkState();
  }

  /** Loses the messages under way. Then this group's timers, links and disks work. @throws RuleBroken unless it commits and agrees */
  heal(group: Places): void {
    this.undelivered = [];
    const places = placesOf(group);
    const appliedAt = (place: number): string => this.members[place]!.view().applied.join();
    const isHealedAt = (place: number) =>
      this.members[place]!.healedWith()?.every(
        (other) => !places.includes(other) || appliedAt(other) === appliedAt(place),
      );
    for (let tick = 0; !places.some(isHealedAt); tick++) {
      if (tick === HEALING_TICKS_MAX)
        throw new RuleBroken(
          'R21',
          `${namesOf(group)} have not all applied a new write after ${tick} ticks without faults`,
        );
      for (const place of places) {
        this.move(place, 'heal');
        this.settle(group);
      }
    }
    this.checkState();
  }

  /** Links come from strangers, so a step must be one that the scenario knows. */
  private isOffered(step: string, place: number, move: string): boolean {
    const { scenario } = this.setup;
    if (scenario.heals?.some((group) => step === `${group}-heal`)) return true;
    const member = this.members[place];
    return member !== undefined && offersOf(scenario, member, place).some((offer) => offer.move === move);
  }

  private move(place: number, move: MemberMove): void {
    const taken: TakenMove = { place, move, sent: [], claims: [], events: [] };
    this.taken.push(taken);
    this.members[place]!.move(move, taken);
    this.network.push(...taken.sent);
    this.undelivered = [...this.undelivered.filter((sent) => sent !== move), ...taken.sent];
    this.history = withClaims(this.setup, this.history, taken.claims);
  }

  private settle(group: Places, doesChores = true): void {
    const places = placesOf(group);
    for (let moves = 0; moves < SETTLING_MOVES_MAX; moves++) {
      const message = this.undelivered.find(({ from, to }) => places.includes(from) && places.includes(to));
      const place = message?.to ?? places.find((each) => this.members[each]!.chores().length > 0);
      if (place === undefined || (message === undefined && !doesChores)) return;
      this.move(place, message ?? this.members[place]!.chores()[0]!);
    }
    throw new RuleBroken('R21', 'the members send messages without end, although no time passes');
  }

  private lose(group: Places): void {
    const isKept = ({ to }: SentMessage): boolean => !placesOf(group).includes(to);
    this.network = this.network.filter(isKept);
    this.undelivered = this.undelivered.filter(isKept);
  }

  private checkState(): void {
    checkState(
      this.history,
      this.members.map((member) => member.view()),
    );
  }
}
