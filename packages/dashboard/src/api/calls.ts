/**
 * The calls between the page and the member that served it. Each is a POST of JSON to `api/v1/NAME`. A refusal has an HTTP status
 * and a sentence in plain text.
 */

import type { ClusterGlance } from '../glance/glance.ts';
import type { GroupList } from '../glance/group-list.ts';
import type { Heaviest } from '../glance/heaviest.ts';
import type { MemberLoad } from '../glance/member-load.ts';
import type { ListedNamespace } from '../glance/namespace-list.ts';
import type { ListedObserver } from '../glance/observer-tree.ts';
import type { ByteString } from '../text/byte-text.ts';
import type {
  FileName,
  JobName,
  PastFile,
  ShownJob,
  ShownMessage,
  ShownPage,
  ShownQueue,
  ShownRecurringJob,
  ShownSchedule,
  ShownSnapshot,
  ShownTopic,
  ShownTrash,
  ShownTrouble,
} from './application.ts';

export const API_PATH = 'api/v1/';
export const SAMPLE_INTERVAL_MS = 5_000;
export const HISTORY_MS = 3_600_000;
/** The page shows so many changes of a watch, so a line never needs more. */
export const WATCH_CHANGES_MAX = 100;

type Nothing = Record<string, never>;

export interface DashboardCalls extends UndoCalls {
  visit(request: Nothing): VisitFacts;
  signIn(request: { name: string; password: string }): { readonly token: string };
  signOut(request: Nothing): Nothing;
  /** `historyMs`: how far back the samples reach. */
  overview(request: { historyMs: number }): OverviewFacts;
  load(request: Nothing): Heaviest;
  observers(request: Nothing): { readonly observers: readonly ListedObserver[] };
  groups(request: Nothing): GroupList;
  namespaces(request: Nothing): { readonly namespaces: readonly ListedNamespace[] };
  keys(request: { prefix: ByteString; from: ByteString }): TreeLevel;
  /** `revision` 0: the current one. */
  key(request: { key: ByteString; revision: number }): KeyDetails;
  /** `before` 0: from the latest change. */
  keyHistory(request: { key: ByteString; before: number }): KeyChangeList;
  /** Takes effect only if the key was last changed at `modRevision`; 0: only if it does not exist. Otherwise the status is 409. */
  putKey(request: { key: ByteString; value: ByteString; modRevision: number }): Nothing;
  deleteKey(request: { key: ByteString; modRevision: number }): Nothing;
  leases(request: { filter: ByteString }): ShownRows<ShownLease>;
  locks(request: { filter: ByteString }): ShownRows<ShownLock>;
  services(request: { filter: string }): ShownRows<ShownService>;
  /** Those of members and agents, the least healthy first. */
  nodes(request: { filter: string }): ShownRows<ShownNode>;
  /** `digest`: USER:PASSWORD for the access lists, or empty. */
  znodes(request: { prefix: ByteString; from: ByteString; digest: string }): TreeLevel;
  znode(request: { path: ByteString; digest: string }): ShownZnode;
  /** Those with dead letters first. */
  queues(request: { filter: string }): ShownRows<ShownQueue>;
  messages(request: { queue: string }): readonly ShownMessage[];
  /** `from`: the `next` of the previous page, or empty. */
  failedJobs(request: { queue: string; from: string }): ShownPage<ShownJob>;
  /** These three need cluster version 14. */
  jobs(request: { queue: string; state: ShownJob['State']; from: string }): ShownPage<ShownJob>;
  recurringJobs(request: { queue: string; from: string }): ShownPage<ShownRecurringJob>;
  removeRecurringJob(request: JobName): Nothing;
  job(request: JobName): { readonly job: ShownJob | undefined };
  retryJob(request: JobName): Nothing;
  removeJob(request: JobName): Nothing;
  /** These two do one page a call. */
  retryFailedJobs(request: { queue: string; from: string }): { readonly next: string | undefined };
  removeFailedJobs(request: { queue: string; from: string }): { readonly next: string | undefined };
  pauseQueue(request: { queue: string }): Nothing;
  resumeQueue(request: { queue: string }): Nothing;
  topics(request: { filter: string }): ShownRows<ShownTopic>;
  queueTroubles(request: Nothing): ShownRows<ShownTrouble>;
  schedules(request: { filter: ByteString }): ShownRows<ShownSchedule>;
  runSchedule(request: { base: ByteString }): Nothing;
  scheduleTroubles(request: Nothing): ShownRows<ShownTrouble>;
  fileStore(request: Nothing): ShownFileStore;
  /** `after`: the last key of the previous page, or empty. */
  folder(request: { bucket: string; prefix: string; after: string; snapshot: string }): ShownFolder;
  /** The ticket is good for one GET of `api/v1/transfer?TICKET`. */
  downloadTicket(request: PastFile): { readonly ticket: string };
  /** The same for one POST of the bytes. With `ifExists: 'refuse'`, an existing file gives the status 409. */
  uploadTicket(request: FileName & { ifExists: 'refuse' | 'replace' }): { readonly ticket: string };
  removeFile(request: FileName): Nothing;
  removeFolder(request: FileName): Nothing;
  restoreFile(request: PastFile): Nothing;
  restoreFolder(request: PastFile): Nothing;
  trash(request: { bucket: string; from: string }): ShownPage<ShownTrash>;
  snapshots(request: { bucket: string }): readonly ShownSnapshot[];
  takeSnapshot(request: { bucket: string; snapshot: string }): Nothing;
  deleteSnapshot(request: { bucket: string; snapshot: string }): Nothing;
  accounts(request: Nothing): ShownAccounts;
  backups(request: Nothing): readonly ShownBackup[];
  backupHistory(request: Nothing): ShownBackupHistory;
  /** A browser's download cannot send a token. The ticket is good for one GET of `api/v1/backup?TICKET`. */
  backupTicket(request: Nothing): { readonly ticket: string };
}

export type DashboardCallName = keyof DashboardCalls;
export type PageRequest<Name extends DashboardCallName> = Parameters<DashboardCalls[Name]>[0];
export type PageAnswer<Name extends DashboardCallName> = ReturnType<DashboardCalls[Name]>;

export interface VisitFacts {
  readonly memberName: string;
  readonly isObserver?: true;
  /** Undefined: authentication is disabled. */
  readonly user: string | undefined;
  readonly mayEdit: boolean;
  readonly mayBackUp: boolean;
  /** The views that only some members have. */
  readonly optionalViews: readonly string[];
}

export interface LoadSample extends MemberLoad {
  /** A multiple of SAMPLE_INTERVAL_MS, by the member's wall clock. */
  readonly unixMs: number;
}

export interface OverviewFacts extends ClusterGlance {
  readonly clusterId: string;
  readonly consensus: 'raft' | 'paxos';
  readonly clusterVersion: number | undefined;
  /** By member id, oldest first. */
  readonly samples: Readonly<Record<string, readonly LoadSample[]>>;
}

/** The first rows of a list. */
export interface ShownRows<Row> {
  readonly rows: readonly Row[];
  readonly total: number;
}

/** One page of the names below a prefix, up to their next slash. */
export interface TreeLevel {
  readonly branches: readonly TreeBranch[];
  /** The `from` of the next page. */
  readonly next: ByteString | undefined;
}

export interface TreeBranch {
  /** What selecting the branch shows. Undefined: it is only a folder. */
  readonly path?: ByteString;
  /** What opening the branch lists. Undefined: it is a leaf. */
  readonly below?: { readonly prefix: ByteString; readonly count: number };
}

/** How long ago something happened. A member knows that only since its start, so it may be a lower bound. */
export interface ShownAge {
  readonly seconds: number;
  readonly isAtLeast: boolean;
}

export interface KeyDetails {
  readonly record: ShownRecord | undefined;
  readonly mayWrite: boolean;
}

export interface ShownRecord {
  readonly value: ByteString;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: string;
}

export interface ShownChange {
  readonly key: ByteString;
  readonly revision: number;
  readonly kind: 'created' | 'changed' | 'deleted';
  /** The beginning of the value. */
  readonly preview: ByteString;
  readonly valueBytes: number;
}

export interface KeyChangeList {
  /** Newest first. */
  readonly changes: readonly (ShownChange & { readonly age: ShownAge })[];
  readonly hasMore: boolean;
  readonly compactRevision: number;
}

/** One line of the answer to `watch`, which takes a `prefix` and a `fromRevision` (0: from now). */
export interface WatchLine {
  /** Oldest first. */
  readonly changes: readonly ShownChange[];
  /** Changes before these that were left out, because they came too fast. */
  readonly skipped: number;
  /** Where another watch continues. 0: the changes since the last line are compacted. */
  readonly nextRevision: number;
}

export interface ShownLease {
  readonly id: string;
  readonly ttlSeconds: number;
  readonly remainingSeconds: number | undefined;
  readonly keys: ShownRows<ByteString>;
}

export interface ShownLock {
  readonly name: ByteString;
  readonly kind: 'lock' | 'election' | 'session lock';
  /** In the order of their turns. */
  readonly contenders: ShownRows<ShownContender>;
}

export interface ShownContender {
  readonly key: ByteString;
  readonly holds: boolean;
  /** Its value, or the name of its session. */
  readonly label: ByteString;
  readonly lease: string;
  /** Since it asked. */
  readonly age: ShownAge;
}

export type ShownHealth = 'passing' | 'warning' | 'critical';

export interface ShownService {
  readonly name: string;
  readonly health: ShownHealth;
  /** Both counts include the instances that the filter leaves out. */
  readonly passingCount: number;
  readonly instanceCount: number;
  /** The least healthy first. */
  readonly instances: ShownRows<ShownInstance>;
}

export interface ShownNode extends Pick<ShownInstance, 'address' | 'health' | 'checks'> {
  readonly name: string;
  readonly runs: 'member' | 'agent';
}

export interface ShownInstance {
  /** Empty if it would only repeat the name of the service. */
  readonly id: string;
  readonly address: string;
  readonly node: string;
  readonly tags: readonly string[];
  readonly health: ShownHealth;
  readonly checks: readonly {
    readonly name: string;
    readonly status: ShownHealth;
    readonly output: string;
  }[];
}

export interface ShownZnode {
  readonly data: ByteString;
  readonly version: number;
  readonly mzxid: number;
  readonly ctimeMs: number;
  readonly mtimeMs: number;
  readonly childCount: number;
  readonly ephemeralOwner: string;
  readonly acl: readonly { readonly identity: ByteString; readonly permissions: readonly string[] }[];
}

export interface ShownFileStore {
  readonly buckets: readonly ShownBucket[];
  readonly members: readonly ShownDisk[];
  readonly problems: readonly string[];
  readonly warnings: readonly string[];
}

export interface ShownBucket {
  readonly name: string;
  readonly files: number;
  readonly bytes: number;
  readonly keptBytes: number;
  /** 0: no quota. */
  readonly quotaBytes: number;
}

export interface ShownDisk {
  readonly name: string;
  readonly state: string;
  readonly blobs: number;
  readonly heldBytes: number;
  readonly freeBytes: number;
}

export interface ShownFolder {
  readonly entries: readonly ShownFile[];
  readonly isTruncated: boolean;
}

/** A folder has only its key. */
export interface ShownFile {
  readonly key: string;
  readonly size?: number;
  readonly modifiedMs?: number;
}

export interface ShownAccounts {
  readonly isComplete: boolean;
  readonly users: readonly {
    readonly name: string;
    readonly roles: readonly string[];
    readonly hasPassword: boolean;
  }[];
  readonly roles: readonly { readonly name: string; readonly permissions: readonly ShownPermission[] }[];
}

export interface ShownPermission {
  readonly access: 'read' | 'write' | 'readWrite';
  readonly extent: 'key' | 'prefix' | 'range' | 'from' | 'all';
  readonly from: ByteString;
  readonly to: ByteString;
}

export interface ShownBackupHistory {
  /** Of the schedule, if the member has one. */
  readonly target?: string;
  readonly intervalMs?: number;
  readonly verifiedAtMs?: number;
  readonly running?: { readonly member: string; readonly doing: string; readonly share: number };
  /** Newest first. */
  readonly events: readonly {
    readonly id: string;
    readonly atMs: number;
    readonly target: string;
    readonly member: string;
    readonly isScheduled: boolean;
    readonly problem?: string;
    readonly bytes: number;
    readonly writtenBytes: number;
  }[];
}

export interface ShownBackup {
  readonly unixMs: number;
  readonly user: string | undefined;
  readonly revision: number;
  bytes: number;
  state: 'running' | 'complete' | 'aborted';
}

export type UndoKindName = 'keys' | 'znodes' | 'files';
type UndoEffect = 'create' | 'change' | 'delete' | 'keep';
type UndoRequest = { path: ByteString; at: string; zone?: string; digest: string };

/** The change takes `now` and `total` from its preview. */
type UndoCalls = Record<`${UndoKindName}UndoPreview`, (request: UndoRequest) => ShownUndo> &
  Record<`${UndoKindName}Undo`, (request: UndoRequest & Pick<ShownUndo, 'now' | 'total'>) => ShownUndo>;

export interface UndoSummary {
  readonly counts: Readonly<Record<UndoEffect, number>>;
  /** The number of writes. */
  readonly total: number;
  /** The first names of each effect, escaped. */
  readonly examples: readonly { readonly effect: UndoEffect; readonly name: string }[];
}

export interface ShownUndo extends UndoSummary {
  readonly moment: string;
  /** The revision or zxid of that moment, and the present one. */
  readonly position: number;
  readonly now: number;
  /** The names that others have written since the preview. */
  readonly left: readonly string[];
}
