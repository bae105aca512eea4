/**
 * Whether this member's machine does what the others' do (docs/internals/spec/replicated.md). A `check` in the log makes every member
 * write a report. The leader puts what a majority reported into the log as a `verdict`, and every member compares its own report with it.
 */
import { majoritySize } from '@synod/consensus';
import { THROWN, UNKNOWN } from '../values/fingerprint.ts';
import { CHECKED_ENTRIES_MAX } from './limits.ts';

export type CheckStep =
  | { readonly kind: 'check'; readonly withDigest: boolean }
  | { readonly kind: 'verdict'; readonly report: ComparisonReport; readonly isSplit?: boolean };

/** At most one is known. Releases up to 0.11 ignore the second. */
export interface ReportedDigests {
  /** The fingerprint of the state, or UNKNOWN. */
  readonly digest: number;
  readonly graphDigest?: number;
}

/** How a member's digest compares with the verdict's. `split`: the digests differed, and none had a majority. */
export type DigestMatch = 'equal' | 'different' | 'split' | 'unknown' | 'untaken';

const DIGESTS = ['digest', 'graphDigest'] as const;

export interface ComparisonReport extends ReportedDigests {
  /** The index of the check. */
  readonly index: number;
  /** The fingerprints of the entries just before the check. */
  readonly outcomes: Uint32Array;
  /** Whether equal digests show that the states are equal. An application's own digest may cover only a part. */
  readonly isDigestWhole: boolean;
  /** Where a replay of the log contradicted an earlier verdict. */
  readonly deviation: StateDifference | undefined;
}

/** Where a member first differed from the others. */
export interface StateDifference {
  /** The position in the log, as in `ApplyContext`. */
  readonly index: number;
  /** `result`: the command at `index` had another outcome. `state`: the outcomes were equal, but the state at `index` was not. */
  readonly what: 'result' | 'state';
}

/** It is saved with the state, so a member that gets a state also gets the doubts about it. */
export interface ComparisonRecord {
  /** The fingerprints since the last check. The first belongs to `firstIndex`. */
  outcomes: number[];
  firstIndex: number;
  /** This member's report on the check that has no verdict yet. */
  report: ComparisonReport | undefined;
  deviation: StateDifference | undefined;
  /** The last command that threw. Rises. */
  thrownIndex: number;
  /** The last check whose verdict agreed with this member. Rises. */
  confirmedIndex: number;
}

export class MemberComparison {
  readonly record: ComparisonRecord;
  /** Whether the open check came after this member's start. */
  isCheckLive = false;

  constructor(record?: ComparisonRecord) {
    this.record = record ?? {
      outcomes: [],
      firstIndex: 0,
      report: undefined,
      deviation: undefined,
      thrownIndex: 0,
      confirmedIndex: 0,
    };
  }

  /** Commands come in the order of the log. */
  note(index: number, fingerprint: number): void {
    const { record } = this;
    if (record.outcomes.length === 0) record.firstIndex = index;
    while (record.firstIndex + record.outcomes.length < index) record.outcomes.push(UNKNOWN);
    record.outcomes.push(fingerprint);
    if (fingerprint === THROWN) record.thrownIndex = index;
    if (record.outcomes.length > CHECKED_ENTRIES_MAX)
      record.firstIndex += record.outcomes.splice(0, CHECKED_ENTRIES_MAX / 2).length;
  }

  check(state: Omit<ComparisonReport, 'outcomes' | 'deviation'>, isLive: boolean): void {
    const { record } = this;
    const outcomes = new Uint32Array(record.outcomes.length === 0 ? 0 : state.index - record.firstIndex);
    outcomes.set(record.outcomes);
    record.outcomes = [];
    record.report = { ...state, outcomes, deviation: record.deviation };
    this.isCheckLive = isLive;
  }

  /** Ask before `hear`. */
  matchOf({ report: verdict, isSplit }: Extract<CheckStep, { kind: 'verdict' }>): DigestMatch {
    const { report } = this.record;
    if (report?.index !== verdict.index || DIGESTS.every((name) => !report[name])) return 'untaken';
    if (haveEqualDigests(report, verdict)) return 'equal';
    if (haveOtherDigests(report, verdict)) return 'different';
    return isSplit ? 'split' : 'unknown';
  }

  /**
   * RM4: a verdict from before this start stops no member, because all members may have been restarted with other code. The next
   * verdict decides. @returns the difference, if this member must stop answering
   */
  hear(verdict: ComparisonReport): StateDifference | undefined {
    const { record } = this;
    if (record.report?.index !== verdict.index) return undefined;
    const difference = differenceOf(record.report, verdict);
    record.report = undefined;
    record.deviation = difference && (record.deviation ?? difference);
    if (difference === undefined) record.confirmedIndex = verdict.index;
    return this.isCheckLive ? record.deviation : undefined;
  }
}

export type ReportTally =
  | { readonly kind: 'incomplete' }
  /** The reports contradict each other, and the missing voters decide who is right. */
  | { readonly kind: 'dispute' }
  | Extract<CheckStep, { kind: 'verdict' }>;

/**
 * RM3. Parties are formed by outcomes. If all voters have reported and no majority agrees, the largest party wins, and of equal parties
 * the first. A digest counts only if a majority has it.
 * @param isOverdue the missing reports are no longer awaited for the sake of a digest
 */
export function tally(
  reports: readonly ComparisonReport[],
  voterCount: number,
  isOverdue: boolean,
): ReportTally {
  const [party = []] = reports
    .toSorted((a, b) => Number(a.deviation !== undefined) - Number(b.deviation !== undefined))
    .map((first) => partyOf(first, reports))
    .sort((a, b) => b.length - a.length);
  const isComplete = reports.length === voterCount;
  if (party.length < majoritySize(voterCount) && !isComplete)
    return { kind: party.length < reports.length ? 'dispute' : 'incomplete' };
  const [digest = UNKNOWN, graphDigest = UNKNOWN] = DIGESTS.map((name) =>
    party
      .map((report) => report[name])
      .find((one, _, all) => all.filter((other) => other === one).length >= majoritySize(voterCount)),
  );
  const isSplit =
    !digest && !graphDigest && party.some((one) => party.some((other) => haveOtherDigests(one, other)));
  if (isSplit && !isComplete && !isOverdue) return { kind: 'incomplete' };
  return { kind: 'verdict', report: { ...party.reduce(commonPart), digest, graphDigest }, isSplit };
}

/** Reports of which no two contradict each other. */
function partyOf(first: ComparisonReport, reports: readonly ComparisonReport[]): ComparisonReport[] {
  const party = [first];
  for (const report of reports)
    if (report !== first && party.every((other) => differenceOf(report, other) === undefined))
      party.push(report);
  return party;
}

/** A verdict has only the outcomes that all of its party know. */
function commonPart(one: ComparisonReport, other: ComparisonReport): ComparisonReport {
  const shift = other.outcomes.length - one.outcomes.length;
  return {
    ...one,
    outcomes: one.outcomes.map((outcome, at) => (outcome === other.outcomes[at + shift] ? outcome : UNKNOWN)),
  };
}

function differenceOf(one: ComparisonReport, other: ComparisonReport): StateDifference | undefined {
  const shift = other.outcomes.length - one.outcomes.length;
  const first = one.outcomes.findIndex((outcome, at) => contradict(outcome, other.outcomes[at + shift]));
  if (first >= 0) return { index: one.index - one.outcomes.length + first, what: 'result' };
  const areStatesEqual = one.isDigestWhole && haveEqualDigests(one, other);
  if (areStatesEqual || one.deviation?.index === other.deviation?.index) return undefined;
  return one.deviation ?? other.deviation;
}

function haveEqualDigests(one: ReportedDigests, other: ReportedDigests): boolean {
  return DIGESTS.some((name) => Boolean(one[name]) && one[name] === other[name]);
}

function haveOtherDigests(one: ReportedDigests, other: ReportedDigests): boolean {
  return DIGESTS.some((name) => contradict(one[name], other[name]));
}

function contradict(one: number = UNKNOWN, other: number = UNKNOWN): boolean {
  return one !== other && one !== UNKNOWN && other !== UNKNOWN;
}

export function describeDifference({ index, what }: StateDifference): string {
  return what === 'result' ? `the result of the command at index ${index}` : `the state at index ${index}`;
}

export function describeDispute(index: number): string {
  return `the members differ before index ${index}, and the other voters must decide who is right. Start those that are down, and reopen those that have failed`;
}
