/**
 * Visits every state of a scenario, breadth first. A state is a situation and an inbox for each member. A situation is the members,
 * the history and the spent budgets. Delivery removes no message, which covers loss, duplication and reordering.
 */
import { assert } from '@synod/consensus';
import { Fingerprints } from './fingerprint.ts';
import { checkState, type RunHistory, withClaims } from './history.ts';
import {
  allPlaces,
  type ExploredMember,
  type ExplorerScenario,
  type ExplorerSetup,
  placesOf,
  type SentMessage,
  VERBS,
} from './model.ts';
import { ExplorerRun, stepName } from './run.ts';
import { type CachedStep, StepCache } from './step-cache.ts';
import { DistinctRows, Inboxes, IntegerRows, Numbering } from './tables.ts';

/** None of them changes which situations are reached. A test switches each one off. The last two need `dropCovered`. */
export const REDUCTIONS = {
  skipCaches: true,
  relativeTickets: true,
  /** Any message may be lost. So a state adds nothing if another one has its situation and all its messages. */
  dropCovered: true,
  /** The same for a waiting state that a later one covers. */
  skipOvertaken: true,
  /** A delivery that only causes replies leads to a state that covers this one. So it happens at once. */
  replyAtOnce: true,
};

export interface SearchReport {
  /** `empty`: the search has ended without an event that it must reach, or without using a budget. */
  readonly verdict: 'unfinished' | 'exhausted' | 'empty' | 'broken';
  readonly states: number;
  readonly waiting: number;
  /** States that differ in more than their messages. */
  readonly situations: number;
  readonly depth: number;
  /** The steps that each cap cut off. */
  readonly cut: Readonly<Record<string, number>>;
  readonly unreached: readonly string[];
  /** The steps after the script, for `ExplorerRun.take`. */
  readonly counterExample: readonly string[] | undefined;
}

interface Delivery {
  readonly place: number;
  readonly move: number;
  readonly step: CachedStep;
}

/** The columns of a situation. A number for each member follows. */
const [HISTORY, SPENT, MEMBERS] = [0, 1, 2];
/** The columns of a state. SIBLING is the previous state of its situation. An inbox for each member follows. */
const [SITUATION, PARENT, PLACE, MOVE, SIBLING, INBOXES] = [0, 1, 2, 3, 4, 5];
const NONE = -1;
/** As a SIBLING: a later state covers this one. */
const OVERTAKEN = -2;
/** SPENT has three bits for each budget. */
const [BUDGET_BITS, BUDGET_MAX, BUDGETS_MAX] = [3, 7, 10];

const spentOf = (spent: number, budget: number): number => (spent >> (budget * BUDGET_BITS)) & BUDGET_MAX;

/** @throws RangeError if a budget is mistyped or too large */
export function checkBudgets(scenario: ExplorerScenario): void {
  const places = `[${allPlaces(scenario)}]+`;
  const form = new RegExp(`^${places}-(${Object.keys(VERBS).join('|')})(-${places})*$`);
  for (const [at, [name, times]] of Object.entries(scenario.budgets).entries()) {
    if (!form.test(name))
      throw new RangeError(
        `${scenario.name}: the budget “${name}” must name members of the scenario and a move, as “01-campaign” does.`,
      );
    if (at >= BUDGETS_MAX || times > BUDGET_MAX)
      throw new RangeError(
        `${scenario.name}: give at most ${BUDGETS_MAX} budgets, of at most ${BUDGET_MAX} each.`,
      );
  }
}

/** Reports after every so many states. Only the last report is not `unfinished`. */
export function* explore(setup: ExplorerSetup, statesAReport: number): Generator<SearchReport, void> {
  let search = new StateSearch(setup);
  let report = search.advance(statesAReport);
  for (; report.verdict === 'unfinished'; report = search.advance(statesAReport)) yield report;
  if (report.counterExample === undefined) return yield report;
  // Two reductions can hide a shorter run, so a second search does without them.
  const scenario = report.counterExample.at(-1)?.endsWith('-heal')
    ? setup.scenario
    : { ...setup.scenario, heals: [] };
  search = new StateSearch(
    { ...setup, scenario },
    { ...REDUCTIONS, skipOvertaken: false, replyAtOnce: false },
  );
  for (;;) {
    const second = search.advance(statesAReport);
    if (second.counterExample !== undefined)
      return yield { ...report, counterExample: second.counterExample };
    assert(
      second.verdict === 'unfinished',
      'a search without a reduction finds what the search with it found',
    );
    yield { ...second, counterExample: report.counterExample };
  }
}

export class StateSearch {
  private readonly setup: ExplorerSetup;
  private readonly reductions: typeof REDUCTIONS;
  private readonly places: readonly number[];
  private readonly budgets: readonly number[];
  private readonly cache: StepCache;
  private readonly inboxes = new Inboxes();
  private readonly histories = new Numbering<{
    readonly history: RunHistory;
    readonly after: Map<number, number>;
  }>();
  private readonly situations: DistinctRows;
  /** By situation: its newest state. */
  private readonly newest = new IntegerRows(1);
  /** In the order found, so they are the queue too. */
  private readonly states: IntegerRows;
  private readonly cut: Record<string, number> = {};
  /** What the script has left in the network. */
  private firstMessages: readonly number[] = [];
  /** The head of the queue. */
  private next = 0;
  private expanded = 0;
  private everSpent = 0;
  private unsafeRun: string[] | undefined;
  /** It does not end the search, because an unsafe run would show the cause step by step. */
  private unhealedRun: string[] | undefined;

  constructor(setup: ExplorerSetup, reductions = REDUCTIONS) {
    this.setup = setup;
    this.reductions = reductions;
    this.places = placesOf(allPlaces(setup.scenario));
    this.budgets = Object.values(setup.scenario.budgets);
    checkBudgets(setup.scenario);
    this.cache = new StepCache(setup, new Fingerprints(reductions));
    this.situations = new DistinctRows(MEMBERS + this.places.length);
    this.states = new IntegerRows(INBOXES + this.places.length);
    const run = new ExplorerRun(setup);
    if (passes(() => run.playScript())) this.startFrom(run);
    else this.unsafeRun = [];
  }

  /** Expands at most so many states. */
  advance(count = Infinity): SearchReport {
    const end = this.expanded + count;
    for (; this.expanded < end && this.next < this.states.size && this.unsafeRun === undefined; this.next++)
      if (this.states.get(this.next, SIBLING) !== OVERTAKEN) this.expand(this.next);
    const waiting = this.states.size - this.next;
    const counterExample = this.unsafeRun ?? this.unhealedRun;
    const events = [...this.cache.events];
    const { reaches, budgets } = this.setup.scenario;
    const unreached = [
      ...reaches.filter((goal) => !events.some((event) => `${event} `.includes(`${goal} `))),
      ...Object.keys(budgets).filter((_, budget) => spentOf(this.everSpent, budget) === 0),
    ];
    let verdict: SearchReport['verdict'] = unreached.length > 0 ? 'empty' : 'exhausted';
    if (counterExample !== undefined) verdict = 'broken';
    if (waiting > 0 && this.unsafeRun === undefined) verdict = 'unfinished';
    return {
      verdict,
      states: this.expanded,
      waiting,
      situations: this.situations.size,
      depth: this.pathTo(this.next - 1).slice(1).length,
      cut: { ...this.cut },
      unreached,
      counterExample,
    };
  }

  /** For comparing searches, which number their members differently. */
  situationsFound(nameOf: (member: ExploredMember) => number) {
    const names = Array.from({ length: this.cache.members.size }, (_, member) =>
      nameOf(this.cache.rebuild(member)),
    );
    return Array.from({ length: this.situations.size }, (_, situation) => {
      const row = this.situations.read(situation);
      return {
        history: this.histories.at(row[HISTORY]!).history,
        members: row.slice(MEMBERS).map((member) => names[member]),
      };
    });
  }

  private startFrom({ members, taken, network, history }: ExplorerRun): void {
    const movesOf = (place: number) => taken.filter((each) => each.place === place).map(({ move }) => move);
    const numbers = members.map((member, place) => this.cache.memberNumber(member, place, movesOf(place)));
    this.firstMessages = this.cache.messageNumbers(network);
    const inboxes = this.places.map(() => 0);
    this.post(inboxes, this.firstMessages);
    this.visit([this.historyNumber(history), 0, ...numbers], inboxes, NONE, NONE, NONE);
  }

  private expand(state: number): void {
    this.expanded++;
    const situation = this.situations.read(this.states.get(state, SITUATION));
    const inboxes = this.states.read(state).slice(INBOXES);
    for (const place of this.places) {
      const member = situation[MEMBERS + place]!;
      const take = (move: number, cost: number): void => {
        const step = this.cache.step(member, move);
        if (step.onlyReplies && cost === 0 && this.reductions.replyAtOnce) return;
        // A member that its planted bug makes fail an assertion stops, and loses no write by that.
        if (step.isBroken && this.setup.seeksLostWrite && this.setup.mutant !== undefined) return;
        const history = step.isBroken ? NONE : this.historyAfter(situation[HISTORY]!, step.claims);
        if (history === NONE) this.unsafeRun ??= this.stepsTo(state, { place, move, step });
        else if (step.exceededCap !== undefined)
          this.cut[step.exceededCap] = (this.cut[step.exceededCap] ?? 0) + 1;
        else {
          const next = situation.slice();
          next[HISTORY] = history;
          next[SPENT]! += cost;
          this.everSpent |= cost;
          next[MEMBERS + place] = step.next;
          const fuller = inboxes.slice();
          this.post(fuller, step.sent);
          this.visit(next, fuller, state, place, move);
        }
      };
      for (const message of this.inboxes.messagesOf(inboxes[place]!)) take(message, 0);
      for (const { move, budget } of this.cache.members.at(member).offers)
        if (budget === undefined) take(move, 0);
        else if (spentOf(situation[SPENT]!, budget) < this.budgets[budget]!)
          take(move, 1 << (budget * BUDGET_BITS));
    }
  }

  private visit(row: number[], inboxes: number[], parent: number, place: number, move: number): void {
    const situation = this.situations.numberOf(row);
    const isNew = situation === this.newest.size;
    if (isNew) this.newest.add([NONE]);
    // A state that covers these inboxes has their replies too.
    if (this.isKnown(situation, inboxes)) return;
    const answered = this.places.map((at) =>
      parent === NONE || at === place ? NONE : this.states.get(parent, INBOXES + at),
    );
    this.deliverReplies(row, inboxes, answered);
    const state = this.states.add([
      situation,
      parent,
      place,
      move,
      this.newest.get(situation, 0),
      ...inboxes,
    ]);
    if (this.reductions.skipOvertaken) this.overtake(state, inboxes);
    this.newest.set(situation, 0, state);
    if (isNew) this.check(state, row);
  }

  private isKnown(situation: number, inboxes: readonly number[]): boolean {
    const { states, reductions } = this;
    for (let state = this.newest.get(situation, 0); state !== NONE; state = states.get(state, SIBLING)) {
      const covers = (inbox: number, place: number): boolean => {
        const known = states.get(state, INBOXES + place);
        return reductions.dropCovered ? this.inboxes.includes(known, inbox) : known === inbox;
      };
      if (inboxes.every(covers)) return true;
    }
    return false;
  }

  /** Takes the siblings that this new state covers out of their list. */
  private overtake(state: number, inboxes: readonly number[]): void {
    const { states } = this;
    for (let kept = state; states.get(kept, SIBLING) !== NONE; ) {
      const older = states.get(kept, SIBLING);
      if (inboxes.every((inbox, place) => this.inboxes.includes(inbox, states.get(older, INBOXES + place)))) {
        states.set(kept, SIBLING, states.get(older, SIBLING));
        states.set(older, SIBLING, OVERTAKEN);
      } else kept = older;
    }
  }

  /** @returns whether a message is new */
  private post(inboxes: number[], messages: readonly number[]): boolean {
    let isNew = false;
    for (const message of messages) {
      const { to } = this.cache.moves.at(message) as SentMessage;
      const before = inboxes[to]!;
      inboxes[to] = this.inboxes.with(before, message);
      isNew ||= inboxes[to] !== before;
    }
    return isNew;
  }

  /** `answered`: inboxes to which these members have already replied. @returns the deliveries that added messages */
  private deliverReplies(
    situation: readonly number[],
    inboxes: number[],
    answered: number[] = [],
  ): Delivery[] {
    const made: Delivery[] = [];
    while (this.reductions.replyAtOnce) {
      const place = inboxes.findIndex((inbox, at) => inbox !== answered[at]);
      if (place < 0) break;
      answered[place] = inboxes[place]!;
      for (const move of this.inboxes.messagesOf(answered[place])) {
        const step = this.cache.step(situation[MEMBERS + place]!, move);
        if (step.onlyReplies && this.post(inboxes, step.sent)) made.push({ place, move, step });
      }
    }
    return made;
  }

  private check(state: number, situation: readonly number[]): void {
    const { setup, cache } = this;
    const { history } = this.histories.at(situation[HISTORY]!);
    const members = situation.slice(MEMBERS);
    const views = members.map((member) => cache.members.at(member).view);
    if (!passes(() => checkState(history, views))) this.unsafeRun ??= this.stepsTo(state);
    if (setup.seeksLostWrite || this.unhealedRun !== undefined) return;
    for (const group of setup.scenario.heals ?? []) {
      const fresh = members.map((member) => cache.rebuild(member));
      if (!passes(() => new ExplorerRun(setup, fresh, history).heal(group)))
        this.unhealedRun ??= [...this.stepsTo(state), `${group}-heal`];
    }
  }

  private historyNumber(history: RunHistory): number {
    return this.histories.numberOf(JSON.stringify(history), () => ({ history, after: new Map() }));
  }

  /** NONE if the claims break a rule. */
  private historyAfter(before: number, claims: number): number {
    if (claims === 0) return before;
    const { history, after } = this.histories.at(before);
    if (!after.has(claims))
      passes(() =>
        after.set(claims, this.historyNumber(withClaims(this.setup, history, this.cache.claims.at(claims)))),
      );
    return after.get(claims) ?? NONE;
  }

  private pathTo(state: number): number[] {
    return state === NONE ? [] : [...this.pathTo(this.states.get(state, PARENT)), state];
  }

  /** Of the deliveries that `replyAtOnce` made, it keeps those whose replies are used. */
  private stepsTo(end: number, last?: Delivery): string[] {
    const inboxes = this.places.map(() => 0);
    this.post(inboxes, this.firstMessages);
    const all: (Delivery & { readonly isOptional?: true })[] = [];
    let situation: number[] = [];
    for (const state of this.pathTo(end)) {
      const [place, move] = [this.states.get(state, PLACE), this.states.get(state, MOVE)];
      if (move !== NONE) {
        const step = this.cache.step(situation[MEMBERS + place]!, move);
        this.post(inboxes, step.sent);
        all.push({ place, move, step });
      }
      situation = this.situations.read(this.states.get(state, SITUATION));
      for (const reply of this.deliverReplies(situation, inboxes)) all.push({ ...reply, isOptional: true });
    }
    const kept = last === undefined ? [] : [last];
    for (const delivery of all.reverse())
      if (!delivery.isOptional || kept.some(({ move }) => delivery.step.sent.includes(move)))
        kept.unshift(delivery);
    return kept.map(({ place, move }) => stepName(place, this.cache.moves.at(move)));
  }
}

/** The error is not kept, because the replay of the counter-example meets it again. */
function passes(check: () => unknown): boolean {
  try {
    check();
    return true;
  } catch {
    return false;
  }
}
