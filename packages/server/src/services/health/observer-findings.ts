/** What is wrong with observers. The cluster needs none of them, so these are warnings, and one stands for many. */
import { CHILDREN_MAX } from '@synod/consensus';
import type { ObserverFacts } from '@synod/coordination';
import { type ListedObserver, worstFirst } from '@synod/dashboard/glance/observer-tree.ts';
import { countText, listText } from '@synod/dashboard/text/quantities.ts';
import { type HealthFinding, warning } from '../../host/health.ts';

const FULL_SHARE = 3 / 4;
const NAMES_MAX = 3;
const TROUBLES_MAX = 3;

export function* observerFindings(observers: readonly ListedObserver[]): Generator<HealthFinding> {
  const byState = Map.groupBy(worstFirst(observers), ({ state }) => state);
  const [absent, leaderless, lagging] = (['absent', 'leaderless', 'lagging'] as const).map((state) =>
    byState.get(state),
  );
  if (absent)
    yield warning(
      `${theyAre(absent)} absent.`,
      'Start each, or repair its network. If one is gone for good, run `synod observer remove NAME`.',
    );
  if (leaderless)
    yield warning(
      `${theyAre(leaderless)} without a leader, so only stale reads work there.`,
      'Check the network to the parents that `synod observer list` shows.',
    );
  if (lagging)
    yield warning(
      `${theyAre(lagging)} up to ${countText(lagging[0]!.lag)} entries behind.`,
      'If that lasts, check the disk, the processor and the network there.',
    );
  // Problems differ in their figures and paths. The remedy tells their kind.
  const kinds = [
    ...Map.groupBy(
      observers.filter(({ trouble }) => trouble),
      ({ trouble }) => trouble!.remedy,
    ).values(),
  ].sort((a, b) => b.length - a.length);
  for (const alike of kinds.slice(0, TROUBLES_MAX)) {
    const { name, trouble } = alike[0]!;
    const others = alike.length > 1 ? ` ${theyAre(alike.slice(1))} in the same trouble.` : '';
    yield warning(`The observer ${name}: ${trouble!.problem}${others}`, trouble!.remedy);
  }
  const rest = kinds.slice(TROUBLES_MAX).flat();
  if (rest.length > 0) yield warning(`${theyAre(rest)} in other trouble.`, 'See `synod observer list`.');
}

/** Observers without a peer address feed nobody, so many of them use up the places in the tree. */
export function lackOfParents(observers: readonly ObserverFacts[], memberCount: number): HealthFinding[] {
  const parents =
    Math.max(1, memberCount - 1) + observers.filter(({ peerUrls }) => peerUrls.length > 0).length;
  if (observers.length <= FULL_SHARE * parents * CHILDREN_MAX) return [];
  return [
    warning(
      `The tree of ${countText(observers.length)} observers is nearly full. Further ones would load the leader, or find no parent.`,
      `Add an observer with \`synod join\`, or with \`--listen-peer-urls\`. Each feeds ${CHILDREN_MAX} more.`,
    ),
  ];
}

/** Such as "observers a, b, c and 40 more". */
export function observersText(observers: readonly ListedObserver[]): string {
  const names = observers.slice(0, NAMES_MAX).map(({ name }) => name);
  if (observers.length > NAMES_MAX) names.push(`${countText(observers.length - NAMES_MAX)} more`);
  return `${observers.length === 1 ? 'observer' : 'observers'} ${listText(names)}`;
}

function theyAre(observers: readonly ListedObserver[]): string {
  return `The ${observersText(observers)} ${observers.length === 1 ? 'is' : 'are'}`;
}
