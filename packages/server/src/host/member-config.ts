/** The checked configuration of one member. */

import type { Endpoint } from '@synod/client/endpoint.ts';
import type { ProtocolName } from '@synod/consensus';
import type { AutoCompactionPlan, CorruptionCheckPlan } from '@synod/coordination';
import type { MemberPaces } from '@synod/coordination/member/paces.ts';
import type { WebAccess } from '@synod/network/http1/web-access.ts';
import type { CertificatePaths, TlsConfig } from '@synod/network/tls/tls-config.ts';
import type { LogConfig } from '../base/log/open-log.ts';
import type { SlowRequestBounds } from '../base/log/slow-requests.ts';
import type { ClientTls } from './port-tls.ts';
import type { TokenOptions } from './tokens/web-token-options.ts';

export interface Founder {
  /** 16 hex digits. */
  readonly id: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
}

export interface BackupSettings {
  readonly schedule?: BackupPlan | undefined;
  /** An older backup, or none, is a warning of health. Undefined: there is no such warning. */
  readonly ageMsMax?: number | undefined;
}

export interface BackupPlan {
  /** An absolute path, or an address of S3. */
  readonly target: string;
  /** Secret. Those of Amazon's clients. */
  readonly variables: Readonly<Record<string, string | undefined>>;
  readonly intervalMs: number;
  /** As given, and checked. */
  readonly retention: string;
  /** All data of the backups is read again within this time. 0: nothing is verified. */
  readonly verifyPeriodMs: number;
  /** Absolute. Empty: the backups are not encrypted. */
  readonly keyFile: string;
  /** Secret. What the key file had at the start, if it could be read. */
  readonly passphrases: readonly string[];
}

/** A rotation adds a line to a managed member's `file`. Each thread reads that itself, with `currentPassphrases`. */
export type Passphrases = readonly string[] | { readonly file: string; known: readonly string[] };

export interface MemberConfig {
  readonly name: string;
  /** The name of its site. */
  readonly zone?: string;
  /** It votes in every group, and serves no clients. */
  readonly isWitness?: true;
  /** It is an observer. Then the settings for founding or joining a cluster do not count, and it may have no peer URLs. */
  readonly observe?: ObserveConfig;
  /** How many child processes run its other groups. Undefined: none. */
  readonly workers?: number;
  /** Its cluster was made by `synod init`. */
  readonly isManaged?: true;
  /** It starts nothing that acts on other machines, because it may be a copy of a cluster that does. */
  readonly isIsolated?: true;
  /** It can go back to former settings. So the start should fail for settings that would only fail later. */
  readonly isTryingSettings?: boolean;
  /** Its data directory had no member before this start. */
  readonly isFirstStart?: boolean;
  /** An absolute path. */
  readonly dataDirectory: string;
  /** An absolute path; undefined: inside the data directory. */
  readonly journalDirectory?: string;
  readonly listenPeerUrls: readonly string[];
  readonly listenClientUrls: readonly string[];
  /** HTTP/1.1-only addresses. If given, `listenClientUrls` serve gRPC only; if empty (usual), they serve both. */
  readonly listenClientHttpUrls: readonly string[];
  /** Extra addresses for metrics and health only; usually empty. */
  readonly listenMetricsUrls: readonly string[];
  /** Added to the port of each namespace, for members that share a machine. Default: 0. */
  readonly namespacePortOffset?: number;
  /** The settings of the capabilities that are on, by name. */
  readonly capabilities: Readonly<Record<string, unknown>>;
  /** The TCP addresses in these settings, and the dashboard's. */
  readonly listenExtraUrls?: readonly string[];
  /** How many of these capabilities serve their clients in a thread of their own. Default: 0. */
  readonly capabilityThreads?: number;
  /** What the capabilities change of the shipped paces. */
  readonly paces?: Partial<MemberPaces>;
  /** The text of the flags that all members should agree on, for `synod health`. */
  readonly sharedFlags?: Readonly<Record<string, string>>;
  /** Secret. The first one encrypts new access keys. Empty: this member can neither make nor check any. */
  readonly accessKeyPassphrases: Passphrases;
  readonly backups: BackupSettings;
  /** Undefined: do not serve the dashboard. */
  readonly dashboard?: DashboardSettings;
  readonly advertisePeerUrls: readonly string[];
  readonly advertiseClientUrls: readonly string[];
  /** For all https:// addresses for clients; undefined without TLS. */
  readonly clientTls?: ClientTls;
  readonly peerTls?: TlsConfig;
  /** Whether a member without data founds a new cluster or joins an existing one. */
  readonly initialClusterState: 'new' | 'existing';
  /** Continue alone with this member's data, because the other members are lost. */
  readonly forceNewCluster: boolean;
  /** For `forceNewCluster`: the groups that may begin empty. */
  readonly givenUpGroups?: readonly string[];
  /** The members have moved to the addresses that `founders` has for their names. */
  readonly updatesPeerUrls?: boolean;
  /** Repair a damaged journal or store from the other members. */
  readonly autoRepair: boolean;
  /** Refuse membership changes that endanger the quorum. */
  readonly strictReconfiguration: boolean;
  /** The maximum number of learners. */
  readonly learnersMax: number;
  /** `--leader-rank`. Default: `DEFAULT_LEADER_RANK`. */
  readonly leaderRank?: number;
  /**
   * 16 hex digits each, derived from the founders as in etcd. Used only by a member without data that founds its cluster. With
   * `discovery`, `clusterId` is that of a cluster that this member founds alone.
   */
  readonly memberId: string;
  readonly clusterId: string;
  /** The members in --initial-cluster, including this one. */
  readonly founders: readonly Founder[];
  /** The service that knows the founders; undefined: use `founders`. */
  readonly discovery?: DiscoveryConfig;
  readonly protocol: ProtocolName;
  readonly heartbeatMs: number;
  readonly electionTimeoutMs: number;
  readonly initialElectionTickAdvance: boolean;
  readonly preVote: boolean;
  /** Number of applied entries after which the log is trimmed. */
  readonly snapshotCount: number;
  /** The store's quota; infinity: none. */
  readonly storeBytesMax: number;
  /** The floor of free space on each disk. Undefined: it follows from the disk's size. */
  readonly diskFloorBytes?: number;
  /** How long the member runs a new release before it lets the cluster version rise. Infinity: until an operator does. */
  readonly upgradeTrialMs: number;
  /** Undefined: no automatic compaction. */
  readonly autoCompaction: AutoCompactionPlan | undefined;
  readonly corruptionChecks: CorruptionCheckPlan & {
    /** Compare data with the other members before serving clients. */
    readonly atStart: boolean;
  };
  readonly requestBytesMax: number;
  readonly transactionOperationsMax: number;
  readonly concurrentStreamsMax: number;
  /** Maximum number of client connections. Undefined: as many as the limit on open files allows. */
  readonly connectionsMax: number | undefined;
  /** Maximum per client address; infinity: no limit. */
  readonly connectionsPerAddressMax: number;
  /** With its workers. Undefined: the limit of the container or the machine. */
  readonly memoryBytesMax?: number;
  /** Maximum per connection; infinity: no limit. */
  readonly requestsPerSecondMax: number;
  readonly keepalive: {
    /** The member closes connections of clients that ping more often. */
    readonly minTimeMs: number;
    /** How often the member pings an idle client; infinity: never. */
    readonly intervalMs: number;
    /** Close the connection if a ping gets no answer for this time. */
    readonly timeoutMs: number;
  };
  readonly watchProgressIntervalMs: number;
  readonly auth: AuthConfig;
  /** Serve the JSON gateway over HTTP/1.1. */
  readonly jsonGateway: boolean;
  /** Which web pages and host names may be used over HTTP/1.1. */
  readonly webAccess: WebAccess;
  /** On the addresses for clients. */
  readonly gatewayAccess: WebAccess;
  /** Include histograms of call durations in the metrics. */
  readonly timesCalls: boolean;
  readonly slowRequests: SlowRequestBounds;
  readonly log: LogConfig;
  /** An absolute path, `stdout` or `stderr`. Undefined: there is no audit log. */
  readonly auditLog?: string;
}

export interface ObserveConfig {
  /** Peer URLs of members. At least one. */
  readonly urls: readonly string[];
  /** It lives and ends with an application. So it leaves the roster when it stops, and is soon forgotten when it is absent. */
  readonly isTransient?: true;
}

export interface AuthConfig {
  readonly tokens: TokenOptions;
  /** A simple token expires when it was not used for this time. */
  readonly simpleTokenTtlMs: number;
  readonly bcryptCost: number;
}

export interface DiscoveryConfig {
  /** Never empty. The IDs of the cluster and its members depend on it. */
  readonly token: string;
  /** At least one. */
  readonly endpoints: readonly Endpoint[];
  readonly dialTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  readonly user: { readonly name: string; readonly password: string } | undefined;
  readonly tls: {
    readonly authoritiesFile?: string;
    /** The client certificate for the service. */
    readonly certificate?: CertificatePaths;
    readonly isVerified: boolean;
    /** True if endpoints without a scheme use TLS. */
    readonly isSecureByDefault: boolean;
  };
}

export interface DashboardSettings {
  readonly listenUrls: readonly string[];
  /** Names in lower case under which browsers reach the dashboard, besides the member's own. */
  readonly hosts: readonly string[];
  /** What visitors may do besides reading, if their roles permit it too. */
  readonly allowed: readonly DashboardAction[];
}

export type DashboardAction = 'edit' | 'backup';
