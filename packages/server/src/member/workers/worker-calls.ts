/** What a member and its worker offer each other (docs/internals/spec/workers.md). Both run the same release, so nothing has a version. */

import type {
  GroupNumber,
  Lane,
  LinkKind,
  MemberId,
  ReadBarrierFailure,
  ReplicaStatus,
  RoundTrip,
} from '@synod/consensus';
import {
  BASE_MODULES,
  type Caller,
  groupsModule,
  placementsModule,
  type StateCommand,
  type StateModule,
} from '@synod/coordination';
import { accessKeysModule } from '@synod/coordination/access-keys/access-keys-module.ts';
import type { CopyFacts } from '@synod/coordination/control/copy-facts.ts';
import { StreamNotServed } from '@synod/coordination/control/questions.ts';
import { keyspaceModule } from '@synod/coordination/keyspace/keyspace-module.ts';
import { leasesModule } from '@synod/coordination/leases/leases-module.ts';
import { namespacesModule } from '@synod/coordination/namespaces/namespaces-module.ts';
import { queueDirectoryModule } from '@synod/coordination/queues/queue-directory.ts';
import type { VoterReport } from '@synod/coordination/service/placement/voter-report.ts';
import type { CoordinationService, MemberStatus } from '@synod/coordination/service/service-api.ts';
import { setupModule } from '@synod/coordination/setup/setup-module.ts';
import type { ClusterTime } from '@synod/coordination/state/cluster-time.ts';
import { topicDirectoryModule } from '@synod/coordination/topics/topic-directory.ts';
import type { TaskRecord } from '@synod/coordination/waiting/tasks.ts';
import type { Log, LogFacts } from '@synod/runtime/log/log.ts';
import type { Labels } from '@synod/runtime/metrics/distribution.ts';
import type { CollectedFamily, WrittenFamily } from '@synod/runtime/metrics/families.ts';
import type { UnfinishedMessage } from '@synod/runtime/transport/frames.ts';
import type { StreamVerdict } from '@synod/runtime/transport/peer-streams.ts';
import type { LoadTables } from '../../base/admission/lanes.ts';
import type { Audit } from '../../base/log/audit-entry.ts';
import type { Collection, MemoryUse } from '../../base/runtime/memory-use.ts';
import type { CopyKeeper } from '../../engine/groups/member-groups.ts';
import type { PartHead } from '../../host/contract/backup.ts';
import type { HealthFinding } from '../../host/health.ts';
import type { TextAnswer, TextRoute } from '../../host/http/http-routes.ts';
import type { MemberConfig } from '../../host/member-config.ts';
import { type OwnCall, OwnCallError, StaleCaller } from '../../host/own-calls.ts';
import type { WebTokenKeys } from '../../host/tokens/web-token-kind.ts';
import { BackupProblem } from '../../services/backup/backup-problem.ts';
import { IMAGE_STREAM } from '../../services/backup/taking/limits.ts';
import { ROUTE_STREAM } from '../../services/namespaces/limits.ts';

export const CROSSING_ERRORS = [StaleCaller, OwnCallError, StreamNotServed, BackupProblem] as const;

/** The modules of group 0 whose rows a worker has. They are small, and write their rows at once. */
export const MIRRORED_MODULES = [
  ...BASE_MODULES.filter((module) => module !== keyspaceModule && module !== leasesModule),
  groupsModule,
  placementsModule,
  accessKeysModule,
  setupModule,
  namespacesModule,
  queueDirectoryModule,
  topicDirectoryModule,
] as readonly unknown[] as readonly StateModule[];

/** Streams that go to the process that keeps a group. The first frame is JSON that names it, and the peer waits for an answer. */
export const GROUP_STREAMS = [IMAGE_STREAM, ROUTE_STREAM];

/** Undefined: the row is removed. */
export type MirroredRow = readonly [table: number, key: Uint8Array, value: Uint8Array | undefined];

export interface WorkerStart {
  /** From 1. */
  readonly number: number;
  /** The names of the capabilities that it runs. */
  readonly capabilities: readonly string[];
  /** The groups of the namespaces that it keeps. */
  readonly namespaces: readonly string[];
  readonly config: MemberConfig;
  readonly webTokenKeys: WebTokenKeys | undefined;
  /** The member's `MemberIdentity`. */
  readonly identity: object;
  readonly journalSegmentBytes: number | undefined;
  readonly electionTicks: number;
  readonly rows: readonly MirroredRow[];
  readonly facts: ParentFacts;
}

/** What a worker must know without asking. It gets this at every tick. */
export interface ParentFacts {
  readonly clusterVersion: number;
  readonly replica: ReplicaStatus;
  readonly status: MemberStatus;
  readonly service: Pick<CoordinationService, 'revision' | 'isLearner' | 'isCutOff' | 'distanceFactor'>;
  /** `VoterReports.current` and `round`. */
  readonly reports: readonly VoterReport[];
  readonly round: number;
  readonly diskTrouble: string | undefined;
  readonly isMemoryFull: boolean;
  /** See `ReplicaOwner.memoryBytes`. */
  readonly memoryBytes: number;
  readonly time: Readonly<Record<keyof ClusterTime, number>>;
  /** The members that it has a link to. */
  readonly peers: ReadonlyMap<string, PeerFacts>;
}

export interface PeerFacts {
  readonly roundTrip: RoundTrip | undefined;
  readonly isSilent: boolean;
  readonly unfinished: readonly UnfinishedMessage[];
  /** The links on which something waits. */
  readonly busy: Partial<Record<LinkKind, { readonly queuedBytes: number; readonly isBacklogged: boolean }>>;
}

/** It comes with a socket, outside the channel of calls. `id` answers `dialOwn`. `head` has what the member has read. */
export type HandedSocket =
  | { readonly name: string; readonly from: MemberId; readonly head?: Uint8Array }
  | { readonly id: number }
  /** Before its handshake of TLS. */
  | { readonly isSecure: true; readonly head: Uint8Array };

export type WorkerPhase = 'prepare' | 'listen' | 'serve' | 'begin' | 'handOver' | 'shutDown' | 'stop';

/** What a backup has found missing during a call: see `BackupUnderWay.lacks`. */
export interface BackupReply<Output> {
  readonly output: Output;
  readonly lacks: readonly (readonly [what: string, remedy: string])[];
}

export interface WorkerCalls extends Omit<CopyKeeper, 'copies' | 'refresh' | 'keeps' | 'placeable'> {
  start(start: WorkerStart): void;
  enter(phase: WorkerPhase): void;
  facts(facts: ParentFacts): void;
  keepNamespace(group: string): void;
  row(row: MirroredRow): void;
  /** After a snapshot. */
  allRows(rows: readonly MirroredRow[]): void;
  frame(group: GroupNumber, from: MemberId, lane: Lane, bytes: Uint8Array): void;
  linkBroke(peer: MemberId): void;
  peerLost(peer: MemberId): void;
  diskFigures(from: MemberId, bytes: Uint8Array): void;
  copies(): readonly CopyFacts[];
  memoryUse(): MemoryUse;
  collectGarbage(collection: Collection): void;
  question(name: string, input: unknown): unknown;
  /** `id` is for `hangUp`. */
  ownCall(id: number, call: Omit<OwnCall, 'client'>): object;
  hangUp(id: number): void;
  route(path: string): TextAnswer;
  ownFindings(triesWrites: boolean): readonly HealthFinding[];
  health(capability: string, without: readonly string[]): readonly HealthFinding[];
  isServed(capability: string): boolean;
  metrics(labels: Labels): readonly WrittenFamily[];
  metricFamily(name: string): readonly CollectedFamily[];
  loads(): LoadTables[];
  tasks(): TaskRecord[];
  /** See `cpuProfile`. */
  profile(milliseconds: number): string;
  beforeBackup(capability: string): void;
  /** The steps of a `BackupShare`. The first one with an id makes the share. */
  backupGroups(id: number, capability: string, takesStored: boolean): readonly string[];
  backupStep(id: number, step: 'quiet' | 'prepare'): BackupReply<readonly string[]>;
  /** Fails unless it still has these groups. */
  backupCapture(id: number, groups: readonly string[]): BackupReply<readonly PartHead[]>;
  /** Goes to the next run of a part. Undefined: there is none. */
  backupRun(id: number, part: number): BackupReply<{ readonly stamp: string | undefined } | undefined>;
  backupPiece(id: number): BackupReply<Uint8Array | undefined>;
  backupEnd(id: number): void;
}

export interface ParentCalls {
  log(level: keyof Log, message: string, facts?: LogFacts): void;
  audit: Audit;
  /** In group 0. When they return, the worker has the rows. */
  read(): { readonly failure: ReadBarrierFailure | undefined; readonly clusterVersion: number };
  submit(command: StateCommand, caller: Caller | undefined): { readonly kind: string };
  send(
    to: MemberId,
    lane: Lane,
    pieces: readonly Uint8Array[],
    group: GroupNumber,
    isUrgent: boolean | undefined,
  ): void;
  routeTo(member: MemberId): object | undefined;
  judgeStream(request: Buffer): StreamVerdict | undefined;
  /** Opens a stream to this member itself. The socket comes as a `HandedSocket`. */
  dialOwn(id: number, name: string): void;
  ask(member: string, name: string, input: unknown, timeoutMs: number): unknown;
  ownCall(call: Omit<OwnCall, 'client'>): object;
  serveStream(name: string): void;
  serveQuestion(name: string): void;
  serveCalls(service: string): void;
  serveRoute(route: Omit<TextRoute, 'answer'>): void;
  /** See `Listeners.ports`. */
  listens(ports: Record<string, readonly number[]>): void;
  watchDisk(directory: string, group: string | undefined): void;
  /** At least once a second. */
  copies(copies: readonly CopyFacts[]): void;
  /** See `Damage`. */
  damaged(part: 'journal' | 'state', message: string, group: string | undefined): void;
}
