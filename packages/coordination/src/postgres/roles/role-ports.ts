/** What the roles of a member's PostgreSQL need from the member. The server and the simulator implement it. */
import type { MemberId, ReplicaApi } from '@synod/consensus';
import type { ControlLog } from '../../control/ports.ts';
import type { VoterReports } from '../../service/placement/voter-reports.ts';
import type { Tasks } from '../../waiting/tasks.ts';
import type { StopSignal } from '../../waiting/waits.ts';
import type { WalLogState } from '../log/log-state.ts';
import type { WalTimeline } from '../log/positions.ts';
import type { Changes } from '../reign/changes.ts';
import type { ReignPorts } from '../reign/reign.ts';

export const ROLES = [
  'waiting',
  'founding',
  'rewinding',
  'rebuilding',
  'starting',
  'standby',
  'promoting',
  'primary',
  'recovering',
  'upgrading',
] as const;

export interface SupervisorReport {
  readonly role: (typeof ROLES)[number] | 'witness';
  /** Whether it is a good choice for the next primary. */
  readonly isFit: boolean;
  readonly isStopping: boolean;
  readonly isHandingOver?: boolean;
  /** It has failed as the primary, and does not take over for now (PG19). */
  readonly isResting?: boolean;
  /** Whether `synod postgres restore` has left a database here. */
  readonly hasRestored: boolean;
  /** How far its PostgreSQL has come in the WAL. */
  readonly lsn: number;
  readonly problem: string | undefined;
  /** It is the primary, and takes no new sessions. */
  readonly failsLogins?: boolean;
}

export interface RolePorts extends ReignPorts {
  readonly replica: ReignPorts['replica'] & Pick<ReplicaApi, 'status' | 'transferLeadership'>;
  readonly archive: {
    readonly state: WalLogState;
    /** Keeps the archive's files until the returned function is called. */
    pin(): () => void;
  };
  readonly directory: FileMarks;
  readonly peers: {
    /** Undefined: no answer in time. */
    report(member: MemberId, timeoutMs: number): Promise<SupervisorReport | undefined>;
  };
  /** Whether this member has a link to another. */
  readonly reaches: (member: MemberId) => boolean;
  readonly links: Pick<VoterReports, 'isCutOff' | 'betterLinked' | 'successor'>;
  /** Then this member is the primary only while no other is fit. */
  readonly isDrained: () => boolean;
  /** Notified when a role, the leader or the log's state changes, except by more WAL. */
  readonly changes: Changes;
  readonly log: ControlLog;
  readonly tasks: Pick<Tasks, 'track'>;
  readonly stopped: StopSignal & { throwIfAborted(): void };
}

/** The marks that say whether PostgreSQL's files may be used again (PG4, PG13). */
export interface FileMarks {
  /** Whether the files hold nothing that the log of this database lacks. */
  isTrusted(systemId: string): boolean;
  /** Also removes the primary's mark. */
  trust(systemId: string): Promise<void>;
  /** Removes both marks. Durable when it resolves. */
  distrust(): Promise<void>;
  /** Makes the files durable. Rejects if a write to them has failed. */
  syncData(): Promise<void>;
  markPrimary(systemId: string, timeline: WalTimeline): void;
  primaryMark(): Promise<PrimaryMark | undefined>;
  /** Names the cache that holds the unsynced writes to the files. Undefined: the system does not tell. */
  readonly pageCache: string | undefined;
}

/** The timeline of a primary, and the page cache on which its files depend, because it does not sync them. */
export interface PrimaryMark extends WalTimeline {
  readonly systemId: string;
  readonly pageCache: string | undefined;
}

export function otherVoters({ replica, self }: Pick<RolePorts, 'replica' | 'self'>): MemberId[] {
  return replica.status().membership.voters.filter((id) => id !== self);
}

/** Whether there are other voters, and this member has a link to none. */
export function isAlone(ports: RolePorts): boolean {
  const others = otherVoters(ports);
  return others.length > 0 && !others.some(ports.reaches);
}

/** The first of these members whose report passes a test. */
export async function findMember(
  { peers }: Pick<RolePorts, 'peers'>,
  members: readonly MemberId[],
  test: (report: SupervisorReport) => boolean,
  timeoutMs: number,
): Promise<MemberId | undefined> {
  const reports = await Promise.all(members.map((member) => peers.report(member, timeoutMs)));
  return members.find((_, at) => reports[at] !== undefined && test(reports[at]));
}
