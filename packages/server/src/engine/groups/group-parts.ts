/** What a member gives to the groups that it hosts. */

import type {
  GroupNumber,
  MemberId,
  Replica,
  ReplicaEvent,
  ReplicaOptions,
  Transport,
} from '@synod/consensus';
import type { CoordinationMember, CoordinationMemberParts, MemberEvent } from '@synod/coordination';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import type { LoadSteps } from '@synod/coordination/state/load-steps.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import type { DiskFloor } from '../../base/disk/disk-floor.ts';
import type { LmdbBackend } from '../storage/lmdb-backend.ts';
import type { StateCheckPlan } from './state-check.ts';

/** Group 0, which has the lists of members and groups. A worker has a mirror of it. */
export interface ClusterAccess extends Pick<CoordinationMember, 'machine' | 'voterReports'> {
  readonly service: CoordinationService;
  readonly replica: Pick<Replica, 'read'>;
}

/** Groups have the identity, links, timing and limits of group 0. */
export type SharedSettings = Omit<
  CoordinationMemberParts,
  | 'replica'
  | 'machine'
  | 'backend'
  | 'transport'
  | 'agreedTransport'
  | 'autoCompaction'
  | 'corruptionChecks'
  | 'membersChanged'
  | 'observe'
>;

export interface GroupParts {
  readonly cluster: ClusterAccess;
  readonly settings: SharedSettings;
  readonly transport: Transport;
  readonly disk: DiskFloor;
  readonly dataDirectory: string;
  /** The directory of all journals. */
  readonly journalDirectory: string;
  readonly log: Log;
  /** Undefined: the corruption checks are off. A store that differs takes its group down before `differs` is called. */
  readonly stateChecks: StateCheckPlan | undefined;
  /** Whether a member runs, and has the group open or is opening it. */
  readonly hosts: (member: string, group: string) => Promise<boolean>;
  /** Whether this member has a link to another one. True for itself. */
  readonly reaches: (member: MemberId) => boolean;
  /** Rejects with a message for the operator. */
  readonly openReplica: (request: GroupReplicaRequest) => Promise<Replica>;
  /** @throws with a message for the operator */
  readonly openBackend: (directory: string) => LoadSteps<LmdbBackend>;
  /** These write events to a log, and call `failed` at fatal ones. */
  readonly reportReplica: (log: Log, failed: (reason: string) => void) => (event: ReplicaEvent) => void;
  readonly reportMember: (
    group: string,
    log: Log,
    failed: (reason: string) => void,
  ) => (event: MemberEvent) => void;
  /** Has the member repaired, if the error is damage that the other members can mend. */
  readonly cannotOpen: (group: string, error: Error) => void;
}

export interface GroupReplicaRequest
  extends Omit<ReplicaOptions, 'clock' | 'electionTimeoutTicks' | 'tickMs'> {
  readonly group: GroupNumber;
  readonly founders: readonly string[];
  readonly diskTimeoutMs?: number;
  readonly knownLife?: number | undefined;
}
