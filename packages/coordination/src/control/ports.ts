/** What the code that operates a cluster needs from its platform. The server and the simulator implement it. */

import type { Command, CommandResult, Failure } from '../machine/commands.ts';
import type { CoordinationMember } from '../member/coordination-member.ts';
import type { CoordinationService, ServiceFailure } from '../service/service-api.ts';
import { MEMBER_CALLER } from '../state/caller.ts';
import { FINISH_UPGRADE } from '../versions/versions-module.ts';
import type { WaitClock, Waits } from '../waiting/waits.ts';
import type { MemberCopies } from './copy-facts.ts';
import type { MemberQuestions } from './questions.ts';

export interface ControlLog {
  info(message: string, facts?: Readonly<Record<string, unknown>>): void;
  warn(message: string, facts?: Readonly<Record<string, unknown>>): void;
  error(message: string, facts?: Readonly<Record<string, unknown>>): void;
}

/** No wait keeps the process alive. */
export interface ControlRuntime extends WaitClock, Waits {}

/** For one start of a member. */
export interface ControlPorts extends ControlRuntime {
  /** Group 0. */
  readonly cluster: CoordinationMember;
  /** The other groups. */
  readonly copies: MemberCopies;
  readonly members: MemberQuestions;
  readonly log: ControlLog;
  readonly zone: string | undefined;
  readonly isWitness: boolean;
  readonly tickMs: number;
  /** The configured one. */
  readonly electionTimeoutMs: number;
  /** Whether this member has a link to another one. True for itself. */
  reaches(member: string): boolean;
  roundTripMs(member: string): number | undefined;
  isDiskNearFloor(): boolean;
  /** What only the platform knows about this member. */
  describe(triesWrites: boolean): Promise<OwnAccount>;
}

export interface OwnAccount {
  readonly release: string;
  /** Undefined: it runs a release before 0.12. `leftMs` is undefined if only an operator ends the trial. */
  readonly trial?: { readonly version: number; readonly leftMs: number | undefined };
  /** Those that it can give an account of. A witness has none. */
  readonly capabilities: readonly string[];
  /** Those of them that it does not serve now, although their groups may work. Releases before 0.12 do not say. */
  readonly unserved?: readonly string[];
  /** The values of the flags that all members should agree on. */
  readonly flags: Readonly<Record<string, string>>;
  readonly findings: readonly OwnFinding[];
  /** By the id of a member without a link: why the last attempt has failed, if something answered there. */
  readonly refusals?: Readonly<Record<string, string>>;
}

/** What a member or a capability has found out about itself. `synod health` shows it as it is. */
export interface OwnFinding {
  /** `failure`: some requests fail. */
  readonly severity: 'failure' | 'degraded' | 'warning';
  readonly problem: string;
  readonly remedy: string;
  /** It is a limit of a sound layout. */
  readonly isCaveat?: true;
  /** Writes lack a disk, and no data is missing. An empty member would cure it. */
  readonly isLackOfDisks?: true;
  /** Writes lack memory, and no data is missing. */
  readonly isLackOfMemory?: true;
}

/** Its message is for the operator who has asked. With the status `unavailable`, the caller tries again. */
export class ControlRefusal extends Error {
  readonly status: 'aborted' | 'failedPrecondition' | 'unavailable';

  constructor(status: ControlRefusal['status'], message: string) {
    super(message);
    this.status = status;
  }
}

/** Submits a command of the member itself to group 0. */
export function submit(
  { service }: { readonly service: CoordinationService },
  command: Command,
): Promise<CommandResult | ServiceFailure> {
  return new Promise((complete) => service.submit(command, { complete }, MEMBER_CALLER));
}

/** Undefined: the read or the command has not failed. */
export function refusalOf(result: unknown): ControlRefusal | undefined {
  const failed = result as Failure | ServiceFailure | undefined;
  if (failed?.kind === 'serviceFailure')
    return new ControlRefusal(
      'unavailable',
      `the cluster did not answer (${failed.detail ?? failed.code}): see \`synod health\``,
    );
  if (failed?.kind !== 'failure') return undefined;
  const { code } = failed.reason;
  const remedy = code === 'clusterVersionTooLow' ? FINISH_UPGRADE : 'see `synod health`';
  return new ControlRefusal('failedPrecondition', `the cluster refused the change (${code}): ${remedy}`);
}

/** @throws ControlRefusal if the command has failed */
export function requireDone<Result>(result: Result | Failure | ServiceFailure): Result {
  const refusal = refusalOf(result);
  if (refusal !== undefined) throw refusal;
  return result as Result;
}

/** Whether a quorum of group 0 has confirmed a read, and this member has applied everything up to it. */
export function catchUp({ replica }: Pick<CoordinationMember, 'replica'>): Promise<boolean> {
  return new Promise((done) => replica.read((failure) => done(failure === undefined)));
}
