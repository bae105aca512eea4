/** The rules that span members, and what they must remember of a run. Equal histories have equal JSON, since all keys are integers. */
import { require } from '../model/rule-broken.ts';
import {
  type CountedQuorum,
  type ExplorerSetup,
  type MemberClaim,
  type MemberView,
  namesOf,
} from './model.ts';

export interface RunHistory {
  /** The first claim for each index, from index 1 on. */
  readonly commits: readonly Extract<MemberClaim, { kind: 'commits' }>[];
  /** By term. */
  readonly leaders: Readonly<Record<number, number>>;
  /** By open read: the commit index at its start. */
  readonly reads: Readonly<Record<number, number | undefined>>;
  /** By the slot of a membership. */
  readonly inherits: Readonly<Record<number, CountedQuorum>>;
  readonly retires: Readonly<Record<number, CountedQuorum>>;
  /** By index. Only for `seeksLostWrite`. */
  readonly acknowledged: Readonly<Record<number, string>>;
}

export const NO_HISTORY: RunHistory = {
  commits: [],
  leaders: {},
  reads: {},
  inherits: {},
  retires: {},
  acknowledged: {},
};

/** @throws RuleBroken */
export function withClaims(
  setup: ExplorerSetup,
  history: RunHistory,
  claims: readonly MemberClaim[],
): RunHistory {
  return claims.reduce(setup.seeksLostWrite ? withAcknowledged : withClaim, history);
}

function withClaim(history: RunHistory, claim: MemberClaim): RunHistory {
  const { commits, leaders, reads } = history;
  switch (claim.kind) {
    case 'leads': {
      const { term, place } = claim;
      require(leaders[term] === undefined, 'R1', () =>
        `m${leaders[term]} and m${place} both lead in term ${term}`);
      return { ...history, leaders: { ...leaders, [term]: place } };
    }
    case 'commits':
    case 'applies': {
      const { kind, index, value } = claim;
      if (kind === 'commits' && index === commits.length + 1)
        return { ...history, commits: [...commits, claim] };
      const known = commits[index - 1]?.value ?? 'nothing';
      require(known === value, 'R7, P1', () =>
        `a member ${kind} ${value} at index ${index}, where ${known} is committed`);
      return history;
    }
    case 'inherits':
    case 'retires':
      return { ...history, [claim.kind]: { ...history[claim.kind], [claim.index]: claim.quorum } };
    case 'startsRead':
      return { ...history, reads: { ...reads, [claim.read]: commits.length } };
    case 'answersRead':
    case 'failsRead': {
      const lowest = reads[claim.read];
      require(lowest !== undefined, 'R12, P15', () => 'a read ends twice');
      if (claim.kind === 'answersRead')
        require(claim.index >= lowest, 'R12, P15', () =>
          `a read is answered at index ${claim.index}, but index ${lowest} was committed before it began`);
      return { ...history, reads: { ...reads, [claim.read]: undefined } };
    }
  }
}

function withAcknowledged(history: RunHistory, claim: MemberClaim): RunHistory {
  if (claim.kind !== 'applies') return history;
  const { index, value, isAcknowledged } = claim;
  const known = history.acknowledged[index] ?? value;
  require(known === value, 'A write is lost', () =>
    `${known} was applied at index ${index} and acknowledged. Now ${value} is applied in its place`);
  return isAcknowledged ? { ...history, acknowledged: { ...history.acknowledged, [index]: value } } : history;
}

/** What the history demands of every later state. @throws RuleBroken */
export function checkState({ commits, inherits, retires }: RunHistory, views: readonly MemberView[]): void {
  const demand = (
    rule: string,
    { places, size }: CountedQuorum,
    holds: (view: MemberView) => boolean,
    what: () => string,
  ): void => {
    let count = 0;
    for (const place of places) if (holds(views[place]!)) count++;
    require(count >= size, rule, () =>
      `${what()} is on only ${count} of the disks of ${namesOf(places)}. A quorum is ${size}`);
  };
  for (const { index, value, term = Infinity, quorums } of commits) {
    const holds = ({ disk }: MemberView): boolean => disk[index - 1] === value;
    for (const quorum of quorums)
      demand('R8, P8', quorum, holds, () => `${value} is committed at index ${index}, but`);
    const lacking = views.findIndex((view) => view.role === 'leader' && view.round > term && !holds(view));
    require(lacking < 0, 'R6', () =>
      `m${lacking} leads without ${value}, which is committed at index ${index}`);
  }
  for (const [slot, quorum] of Object.entries(inherits)) {
    const holds = ({ disk }: MemberView): boolean =>
      commits.slice(0, Number(slot)).every(({ value }, at) => disk[at] === value);
    demand('P17', quorum, holds, () => `the membership in slot ${slot} is chosen, but the log up to it`);
  }
  for (const [slot, quorum] of Object.entries(retires))
    demand(
      'P17',
      quorum,
      ({ chosenOnDisk }) => chosenOnDisk >= Number(slot),
      () => `the old members may leave, but the news that slot ${slot} is chosen`,
    );
}
