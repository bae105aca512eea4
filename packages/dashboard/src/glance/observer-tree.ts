/** The observers as `synod observer list` gives them, and the summary that stays short at a thousand. */
import { counted, countText } from '../text/quantities.ts';

/** The worst come first. `unknown`: there is no leader, or it is too new to have heard of all. */
export const OBSERVER_STATES = [
  'absent',
  'leaderless',
  'lagging',
  'troubled',
  'unknown',
  'joining',
  'current',
] as const;
export type ObserverState = (typeof OBSERVER_STATES)[number];

/** Only one that is present has a place in the tree, and a lag. */
export interface ListedObserver {
  readonly id: string;
  /** Its id, while it is joining. */
  readonly name: string;
  /** Empty: it has none. */
  readonly zone: string;
  readonly clientUrls: readonly string[];
  readonly state: ObserverState;
  readonly parent?: string;
  /** The member at the top of its branch. Undefined also while a branch moves. */
  readonly member?: string | undefined;
  /** 1: its parent is a member. */
  readonly level?: number;
  /** Committed entries that it has yet to apply. */
  readonly lag?: number;
  /** The latest cluster version that it understands. */
  readonly version?: number;
  /** The worst that it finds wrong with itself. */
  readonly trouble?: { readonly problem: string; readonly remedy: string } | undefined;
}

export interface ObserverTally {
  /** Of the member or the zone. */
  readonly name: string;
  readonly count: number;
  readonly currentCount: number;
  /** How many are at level 1, 2 and so on. */
  readonly levels: readonly number[];
  readonly lagMax: number;
}

export interface ObserverSummary {
  readonly count: number;
  readonly states: Readonly<Partial<Record<ObserverState, number>>>;
  readonly byMember: readonly ObserverTally[];
  /** Those with the most observers that are not current come first. */
  readonly byZone: readonly ObserverTally[];
  readonly worst: readonly ListedObserver[];
}

const WORST_COUNT = 5;
const ZONES_SHOWN = 6;

export const TALLY_FIGURES: Readonly<Record<string, (tally: ObserverTally) => string>> = {
  Count: ({ count }) => countText(count),
  Current: ({ currentCount }) => countText(currentCount),
  'By level': ({ levels }) => levels.map(countText).join(' + ') || '-',
  'Worst lag': ({ lagMax }) => countText(lagMax),
};

export const OBSERVER_FIGURES = {
  Observer: ({ name }) => name,
  State: ({ state }) => state,
  Zone: ({ zone }) => zone || '-',
  Parent: ({ parent }) => parent ?? '-',
  Level: ({ level }) => String(level ?? '-'),
  Lag: ({ lag }) => (lag === undefined ? '-' : countText(lag)),
} satisfies Record<string, (observer: ListedObserver) => string>;

export function summaryOf(observers: readonly ListedObserver[]): ObserverSummary {
  const sorted = worstFirst(observers);
  const states = [...Map.groupBy(sorted, ({ state }) => state)].map(([state, { length }]) => [state, length]);
  const unwell = ({ count, currentCount }: ObserverTally): number => count - currentCount;
  return {
    count: observers.length,
    states: Object.fromEntries(states),
    byMember: tallies(observers, ({ member }) => member),
    byZone: tallies(observers, ({ zone }) => zone).sort((a, b) => unwell(b) - unwell(a)),
    worst: sorted.slice(0, WORST_COUNT),
  };
}

export function worstFirst(observers: readonly ListedObserver[]): ListedObserver[] {
  const rank = ({ state }: ListedObserver): number => OBSERVER_STATES.indexOf(state);
  return observers.toSorted((a, b) => rank(a) - rank(b) || (b.lag ?? 0) - (a.lag ?? 0));
}

export function summaryText({ count, states }: ObserverSummary): string {
  const parts = OBSERVER_STATES.filter((state) => state in states).map(
    (state) => `${countText(states[state])} ${state}`,
  );
  return `${counted(count, 'observer')}: ${parts.reverse().join(', ')}.`;
}

/** The rows of one table, with its labels as their names. */
export function shownTallies({ byMember, byZone }: ObserverSummary): ObserverTally[] {
  return [
    ...byMember.map((tally) => ({ ...tally, name: `below ${tally.name}` })),
    ...byZone.slice(0, ZONES_SHOWN).map((tally) => ({ ...tally, name: `in zone ${tally.name}` })),
  ];
}

function tallies(
  observers: readonly ListedObserver[],
  nameOf: (observer: ListedObserver) => string | undefined,
): ObserverTally[] {
  return [...Map.groupBy(observers.filter(nameOf), nameOf)]
    .map(([name = '', some]) => ({
      name,
      count: some.length,
      currentCount: some.filter(({ state }) => state === 'current').length,
      levels: Array.from(
        { length: Math.max(...some.map(({ level = 0 }) => level)) },
        (_, at) => some.filter(({ level }) => level === at + 1).length,
      ),
      lagMax: Math.max(...some.map(({ lag = 0 }) => lag)),
    }))
    .sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
}
