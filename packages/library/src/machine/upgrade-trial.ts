/**
 * What this member announces, and when. In a trial it announces less than it runs, so the cluster keeps its version and its formats
 * (RM10). Each member announces only for itself, so nothing rises past a member that is on its way back.
 */
import { isDeepStrictEqual } from 'node:util';
import type { ProposalFailure, Replica } from '@synod/consensus';
import type { MemberFacts } from '@synod/coordination/state/values.ts';
import { InvalidError, OutcomeUnknownError, type SynodError } from '@synod/sdk/errors.ts';
import {
  type Abilities,
  announcedBy,
  announcementOf,
  CLASS,
  type ClusterRecord,
  commonFeatures,
  EXACT_VALUES,
  runBy,
} from './cluster-record.ts';
import { TIMEOUT_ELECTIONS, TRIAL_RECORDS } from './limits.ts';

/** Whether an upgrade is under way, and what it waits for. */
export interface UpgradeStatus {
  /** Whether every member can still return to the program before. False without an upgrade, and until this member has caught up. */
  readonly canGoBack: boolean;
  /** What some member brings, and the cluster does not use yet. `formats` are those of the library itself. */
  readonly waiting: readonly (
    | 'machineVersion'
    | 'commandCodec'
    | 'valueClasses'
    | 'valueFormat'
    | 'formats'
  )[];
  /** The names of the members whose program lacks some of that. */
  readonly lacking: readonly string[];
  /** What is left of this member's `upgradeTrialMs`. Undefined unless all members run something that waits. */
  readonly trialLeftMs: number | undefined;
}

export interface UpgradeTrialParts {
  readonly self: string;
  readonly own: Abilities;
  readonly trialMs: number;
  readonly record: ClusterRecord;
  readonly replica: Pick<Replica, 'read' | 'electionTimeoutTicks'>;
  readonly nowMs: () => number;
  readonly publish: (announcement: string[], done: (failure: ProposalFailure | undefined) => void) => void;
}

interface FinishCall {
  ticksLeft: number;
  resolve(): void;
  reject(error: Error): void;
}

/** Asks all members to end their trial. */
const FINISH = 'finish-upgrade';
/** Followed by the milliseconds of the trial that the member has counted. */
const TRIED = 'tried-ms:';

export class UpgradeTrial {
  private readonly parts: UpgradeTrialParts;
  /** Whether the record has all that was committed before this start, and before the last call of `finish`. */
  private isCurrent = false;
  /** A read or an announcement is under way. */
  private isBusy = false;
  private hasPublished = false;
  /** Counted by the monotonic clock, so that no wall clock ends a trial. Undefined until it is read from the log. */
  private triedMs: number | undefined;
  private countedAtMs = 0;
  private calls: FinishCall[] = [];

  constructor(parts: UpgradeTrialParts) {
    this.parts = parts;
  }

  /** A member with a trial must first learn from the log what it holds back. A new founder holds nothing back. */
  start(isNewFounder: boolean): void {
    if (isNewFounder || this.parts.trialMs === 0) this.publish(announcementOf(this.parts.own));
    else this.advance();
  }

  get status(): UpgradeStatus {
    const { record, trialMs } = this.parts;
    const { newest, inUse, isOn } = this;
    const features = newest.features.filter((feature) => !inUse.features.includes(feature));
    const gains = {
      machineVersion: newest.version > record.agreedVersion,
      commandCodec: newest.hasCodec && !inUse.hasCodec,
      valueClasses: features.some((feature) => feature.startsWith(CLASS)),
      valueFormat: features.includes(EXACT_VALUES),
      formats: newest.version > 0 && inUse.version === 0,
    };
    const waiting = (Object.keys(gains) as (keyof typeof gains)[]).filter((name) => gains[name]);
    return {
      canGoBack: this.hasPublished && waiting.length > 0,
      waiting,
      lacking: waiting.length === 0 ? [] : namesOf(this.behind(runBy)),
      trialLeftMs: isOn ? Math.max(0, trialMs - (this.triedMs ?? 0)) : undefined,
    };
  }

  finish(): Promise<void> {
    return new Promise((resolve, reject) => {
      const ticksLeft = TIMEOUT_ELECTIONS * this.parts.replica.electionTimeoutTicks;
      this.calls.push({ ticksLeft, resolve, reject });
      this.isCurrent = false;
      this.advance();
    });
  }

  tick(): void {
    for (const call of this.calls) if (--call.ticksLeft === 0) call.reject(this.whyUnfinished());
    this.calls = this.calls.filter(({ ticksLeft }) => ticksLeft > 0);
    this.advance();
  }

  stop(why: string): void {
    for (const { reject } of this.calls.splice(0)) reject(unfinished(`the member ${why}`));
  }

  /** Makes the log say what this member has to announce now. */
  private advance(): void {
    const { self, record, replica, trialMs } = this.parts;
    if (this.isBusy) return;
    if (!this.isCurrent && (trialMs > 0 || this.calls.length > 0)) {
      const lastCall = this.calls.at(-1);
      this.isBusy = true;
      replica.read((failure) => {
        this.isBusy = false;
        this.isCurrent = failure === undefined && lastCall === this.calls.at(-1);
        if (this.isCurrent) this.advance();
      });
      return;
    }
    const recorded = record.directory.member(self);
    this.count(recorded);
    const announcement = this.announcement();
    const isOutdated = recorded !== undefined && !isDeepStrictEqual(announcement, recorded.clientUrls);
    if (isOutdated || !this.hasPublished) this.publish(announcement);
    else if (this.calls.length > 0 && !this.status.canGoBack)
      for (const { resolve } of this.calls.splice(0)) resolve();
  }

  private publish(announcement: string[]): void {
    this.isBusy = true;
    this.parts.publish(announcement, (failure) => {
      this.isBusy = false;
      this.hasPublished = failure === undefined;
    });
  }

  /** A restart of the same program goes on with the count. A member that goes back begins it anew for all. */
  private count(recorded: MemberFacts | undefined): void {
    const { own, nowMs } = this.parts;
    const sinceMs = this.countedAtMs;
    this.countedAtMs = nowMs();
    if (!this.isOn) this.triedMs = 0;
    else if (this.triedMs !== undefined) this.triedMs += this.countedAtMs - sinceMs;
    else if (recorded === undefined || !isDeepStrictEqual(runBy(recorded), own)) this.triedMs = 0;
    else
      this.triedMs = Number(
        recorded.clientUrls.find((word) => word.startsWith(TRIED))?.slice(TRIED.length) ?? 0,
      );
  }

  private announcement(): string[] {
    const { self, own, record, trialMs } = this.parts;
    const isFinishing = this.calls.length > 0 && this.isOn && this.behind(runBy).length === 0;
    const finish = isFinishing ? [FINISH] : [];
    if (trialMs === 0) return [...announcementOf(own), ...finish];
    const triedMs = Math.min(this.triedMs!, trialMs);
    const isAsked = record.members.some(({ id, clientUrls }) => id !== self && clientUrls.includes(FINISH));
    const isOver = this.isOn && (isFinishing || isAsked || triedMs === trialMs);
    const stepMs = trialMs / TRIAL_RECORDS;
    const steps = Math.floor(triedMs / stepMs);
    return [
      ...announcementOf(own, commonOf([own, isOver ? this.common : this.held])),
      ...(steps > 0 ? [`${TRIED}${Math.floor(steps * stepMs)}`] : []),
      ...finish,
    ];
  }

  /** Version 0 stands for JSON. */
  private get inUse(): Abilities {
    const { agreedVersion, jsonMembers, withoutCodec, features, hasJsonValues } = this.parts.record;
    const isJson = jsonMembers.length > 0;
    return {
      version: isJson ? 0 : agreedVersion,
      hasCodec: !isJson && withoutCodec.length === 0,
      features: isJson || hasJsonValues ? features : [...features, EXACT_VALUES],
    };
  }

  /** More than what is in use only while a founder has never started. */
  private get held(): Abilities {
    const { record, own } = this.parts;
    const { inUse } = this;
    if (inUse.version === 0) return inUse;
    const announced = record.members.map(announcedBy).filter(({ version }) => version > 0);
    if (announced.length > 0) return newestOf([inUse, commonOf(announced)]);
    // A restored cluster begins where its backup was, and a new one at this program.
    return record.isPastJson ? { ...inUse, hasCodec: record.usesCodec } : own;
  }

  private get common(): Abilities {
    return commonOf(this.parts.record.members.map(runBy));
  }

  private get newest(): Abilities {
    return newestOf([this.parts.own, ...this.parts.record.members.map(runBy)]);
  }

  /** Whether all members run something that the cluster does not use. */
  private get isOn(): boolean {
    return lacks(this.inUse, this.common);
  }

  private behind(abilitiesOf: (member: MemberFacts) => Abilities): MemberFacts[] {
    const { newest, inUse } = this;
    const wanted = {
      ...newest,
      features: newest.features.filter((feature) => !inUse.features.includes(feature)),
    };
    return this.parts.record.members.filter((member) => lacks(abilitiesOf(member), wanted));
  }

  private whyUnfinished(): SynodError {
    const { lacking } = this.status;
    const silent = namesOf(this.behind(announcedBy));
    if (!this.isCurrent || silent.length === 0) return unfinished('no majority has answered');
    if (lacking.length === 0) return unfinished(`the upgrade waits for ${silent.join(', ')}`);
    return new InvalidError(
      `The upgrade cannot be finished, because the new program is missing at ${lacking.join(', ')}`,
      'Start it there, or remove those members. If one runs it and cannot catch up, open it without `upgradeTrialMs`.',
    );
  }
}

function commonOf(all: readonly Abilities[]): Abilities {
  return {
    version: Math.min(...all.map(({ version }) => version)),
    hasCodec: all.every(({ hasCodec }) => hasCodec),
    features: commonFeatures(all),
  };
}

function newestOf(all: readonly Abilities[]): Abilities {
  return {
    version: Math.max(...all.map(({ version }) => version)),
    hasCodec: all.some(({ hasCodec }) => hasCodec),
    features: [...new Set(all.flatMap(({ features }) => features))].sort(),
  };
}

function lacks(one: Abilities, wanted: Abilities): boolean {
  return (
    one.version < wanted.version ||
    (wanted.hasCodec && !one.hasCodec) ||
    wanted.features.some((feature) => !one.features.includes(feature))
  );
}

function namesOf(members: readonly MemberFacts[]): string[] {
  return members.map(({ name }) => name).sort();
}

function unfinished(why: string): SynodError {
  const remedy =
    'See in `status()` whether there is a way back. Start or remove the members that are down, and call it again.';
  return new OutcomeUnknownError(why, { remedy });
}
