/** The checked configuration of one member. */

import type { ProtocolName } from '@synod/consensus';
import type { AutoCompactionPlan, CorruptionCheckPlan } from '@synod/coordination';
import type { WebAccess } from '@synod/network/http1/web-access.ts';
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import type { DnsConfig } from '../capabilities/consul/dns/consul-dns.ts';
import type { DoorConfig } from '../capabilities/files/doors/door-config.ts';
import type { PostgresSettings } from '../capabilities/postgres/settings/settings.ts';
import type { SqsSettings } from '../capabilities/queues/model/settings.ts';
import type { ZooKeeperSettings } from '../capabilities/zookeeper/settings/settings.ts';
import type { DashboardSettings } from '../dashboard/calls/dashboard-config.ts';
import type { LogConfig } from '../log/open-log.ts';
import type { SlowRequestBounds } from '../log/slow-requests.ts';
import type { TokenOptions } from '../tokens/web-token-options.ts';
import type { DiscoveryConfig } from './discovery-service.ts';

export interface Founder {
  /** 16 hex digits. */
  readonly id: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
}

export interface MemberConfig {
  readonly name: string;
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
  /** Undefined: do not keep or serve files. */
  readonly files?: DoorConfig;
  readonly sqs: SqsSettings;
  /** Secret. The first one encrypts new access keys. Empty: this member can neither make nor check any. */
  readonly accessKeyPassphrases: readonly string[];
  /** Undefined: do not serve the dashboard. */
  readonly dashboard?: DashboardSettings;
  /** Undefined: do not serve Consul's clients. */
  readonly consul?: {
    readonly listenUrls: readonly string[];
    readonly datacenter: string;
    /** All of Consul's keys are below this prefix. */
    readonly kvPrefix: string;
    /** What this member's node says about its machine. */
    readonly nodeMeta: readonly { readonly name: string; readonly value: string }[];
    /** Whether services on other machines get nodes of their own. */
    readonly hasNodesForClients: boolean;
    /** What health checks may connect to: addresses, ranges, and the word `network`. */
    readonly checkTargets: readonly string[];
    readonly allowsScriptChecks: boolean;
  };
  /** Undefined: do not run PostgreSQL. */
  readonly postgres?: PostgresSettings;
  /** Undefined: do not answer DNS. */
  readonly dns?: NonNullable<DnsConfig['dns']>;
  /** The addresses of the protocols that are off by default; also in their own settings. */
  readonly listenExtraUrls?: readonly string[];
  /** Undefined: ZooKeeper clients are not served. */
  readonly zookeeper?: ZooKeeperSettings;
  /** How often the leader deletes containers and TTL znodes that are no longer used. Undefined: as shipped. */
  readonly znodeReapIntervalMs?: number;
  readonly advertisePeerUrls: readonly string[];
  readonly advertiseClientUrls: readonly string[];
  /** For all https:// addresses for clients; undefined without TLS. */
  readonly clientTls?: TlsConfig;
  readonly peerTls?: TlsConfig;
  /** Whether a member without data founds a new cluster or joins an existing one. */
  readonly initialClusterState: 'new' | 'existing';
  /** Continue alone with this member's data, because the other members are lost. */
  readonly forceNewCluster: boolean;
  /** Repair a damaged journal or store from the other members. */
  readonly autoRepair: boolean;
  /** Refuse membership changes that endanger the quorum. */
  readonly strictReconfiguration: boolean;
  /** The maximum number of learners. */
  readonly learnersMax: number;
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
  /** Include histograms of call durations in the metrics. */
  readonly timesCalls: boolean;
  readonly slowRequests: SlowRequestBounds;
  readonly log: LogConfig;
}

export interface AuthConfig {
  readonly tokens: TokenOptions;
  /** A simple token expires when it was not used for this time. */
  readonly simpleTokenTtlMs: number;
  readonly bcryptCost: number;
}
