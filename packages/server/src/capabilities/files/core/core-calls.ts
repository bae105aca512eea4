/** What the member's thread and the file store's thread offer each other. */

import type { MemberId } from '@synod/consensus';
import type { MemberFacts } from '@synod/coordination';
import type { StoreView } from '@synod/coordination/files/blobs/disk-watch.ts';
import type {
  BlobAnswer,
  BlobRequest,
  KeeperEvent,
  KeeperPorts,
} from '@synod/coordination/files/blobs/keeper-ports.ts';
import type { FileStatePort } from '@synod/coordination/files/model/blob-upkeep.ts';
import type { ClusterTime } from '@synod/coordination/state/cluster-time.ts';
import type { TaskRecord } from '@synod/coordination/waiting/tasks.ts';
import type { Log, LogFacts } from '@synod/runtime/log/log.ts';
import type { AdmissionFigures } from '../../../base/admission/admission.ts';
import type { LoadTables } from '../../../base/admission/lanes.ts';
import type { MemberStreams } from '../../../engine/groups/groups-api.ts';
import type { HealthFinding } from '../../../host/health.ts';
import type { OpenDoors } from '../api/door-api.ts';

export interface KeeperReport {
  readonly view: StoreView;
  /** Bytes, or files for the events that have no size. */
  readonly totals: Readonly<Partial<Record<KeeperEvent['kind'], number>>>;
}

export interface MemberThreadCalls
  extends FileStatePort,
    ClusterTime,
    Required<Pick<KeeperPorts, 'storeSize'>> {
  routeTo: MemberStreams['routeTo'];
  members(isLinearizable: boolean): Promise<readonly MemberFacts[]>;
  reaches(member: string): boolean;
  drained(): string[];
  spares(): Promise<string[]>;
  isLeader(): boolean;
  isHeld(): boolean;
  /** Whether the group's store has reached its quota. */
  isFull(): boolean;
  log(level: keyof Log, message: string, facts?: LogFacts): void;
  report(report: KeeperReport): void;
}

export interface FileThreadCalls {
  listen: OpenDoors['listen'];
  /** Opens the blobs and keeps them. Rejects if that fails, and never resolves. */
  keep(place: Pick<KeeperPorts, 'member' | 'zone'> & { readonly directory: string }): Promise<void>;
  serve(request: BlobRequest): Promise<BlobAnswer>;
  memberLost(member: MemberId): void;
  /** An action of `synod files`. */
  administer(action: string, input: object): Promise<object>;
  /** With the blobs that this member's state has now. */
  view(): Promise<StoreView>;
  /** @param without ids of members */
  findings(without: readonly string[]): Promise<HealthFinding[]>;
  /** See `BlobShelf.writeTrouble`. */
  writeTrouble(mustTry: boolean): Promise<string | undefined>;
  figures(): AdmissionFigures;
  tasks(): Promise<TaskRecord[]>;
  load(): LoadTables;
  shutDown(): Promise<void>;
}
