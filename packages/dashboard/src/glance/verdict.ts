/** The answer of `synod health`, as `-w json` prints it. `synod top` and the dashboard show the same. */
import type { ObserverSummary } from './observer-tree.ts';
import type { UpgradeVerdict } from './upgrade.ts';

export interface HealthFinding {
  /**
   * `failure`: some requests fail. `degraded`: they succeed, but a copy or a vote is missing. `warning`: nothing is missing
   * yet, and the operator should act.
   */
  readonly severity: 'failure' | 'degraded' | 'warning';
  /** Both are sentences. Commands and flags stand between backticks. */
  readonly problem: string;
  readonly remedy: string;
  /** It belongs among the verdict's `caveats`, and has no remedy. */
  readonly isCaveat?: true;
  /** Writes lack a disk, and no data is missing. An empty member would cure it. */
  readonly isLackOfDisks?: true;
  /** Writes lack memory, and no data is missing. */
  readonly isLackOfMemory?: true;
}

export interface HealthVerdict {
  readonly version: 1;
  /** Everything is served with all its copies. With `without`: everything would still be served. */
  readonly isOk: boolean;
  /** Names of members and observers. */
  readonly without: readonly string[];
  /** The worst come first. */
  readonly findings: readonly HealthFinding[];
  /** How many more members may fail before some group loses its majority. */
  readonly spare: number;
  /** Sentences on what would stop all the same. Undefined: nothing. */
  readonly caveats?: readonly string[];
  /** Their names. They take no writes, although `isOk` may be true. */
  readonly fullNamespaces?: readonly string[];
  /** Since the newest whole backup was begun. Undefined: there is none. */
  readonly backupAgeSeconds?: number | undefined;
  readonly verifiedBackupAgeSeconds?: number | undefined;
  /** The last `synod backup rehearse`, unless it failed. */
  readonly rehearsal?: { readonly ageSeconds: number; readonly tookSeconds: number } | undefined;
  /** Group 0 comes first. */
  readonly groups: readonly GroupVerdict[];
  /** Undefined: a member of an earlier release has judged. */
  readonly members?: readonly MemberVerdict[];
  /** Undefined: a member before 0.12 has judged. */
  readonly upgrade?: UpgradeVerdict;
  /** The running members that have a zone or are witnesses. Undefined: there is none. */
  readonly sites?: readonly MemberSite[];
  /** Undefined: there is none. */
  readonly observers?: ObserverSummary;
  /** An observer was asked, and it has no leader. The first finding says so, and `groups` may be empty. */
  readonly isCutOff?: true;
}

export interface MemberSite {
  readonly name: string;
  readonly zone?: string | undefined;
  readonly isWitness: boolean;
}

/** Members are given by name. What a member has not reported is missing. */
export interface MemberVerdict {
  readonly name: string;
  /** Undefined: the member does not answer. */
  readonly release?: string | undefined;
  /** Only a spare has it: the groups in which it votes. */
  readonly spareVotesIn?: readonly string[] | undefined;
  readonly rank?: number | undefined;
  /** The election timeout in force, if a slow network or disk has raised it above `--election-timeout`. */
  readonly raisedElectionTimeoutMs?: number | undefined;
  readonly roundTripsMs: Readonly<Record<string, number>>;
  /** The members that its messages do not reach. */
  readonly brokenTo: readonly string[];
}

/** Members are given by name. */
export interface GroupVerdict {
  readonly name: string;
  /** Undefined: the member that answers sees none. */
  readonly leader: string | undefined;
  /** Sentences on why that member leads, and on whether the lead will move. */
  readonly whyLeader?: string | undefined;
  /** The members that run, vote and keep up. */
  readonly voting: readonly string[];
  readonly voterCount: number;
  /** Committed entries that each member has yet to apply. */
  readonly lag: Readonly<Record<string, number>>;
}
