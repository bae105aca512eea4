/** What this protocol reports about its member to operators: in four-letter words, on the admin server's pages and as metrics. */
import { hostname, release, type } from 'node:os';
import type { MemberFacts } from '@synod/coordination';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import type { TreeReading } from '@synod/coordination/tree/tree-reading.ts';
import { limitOf, openFileCount } from '../../../base/metrics/process-metrics.ts';
import type { ClientConnection } from '../connection/client-connection.ts';
import type { Requester } from '../requests/requester.ts';
import type { TreeAccess } from '../requests/tree-access.ts';
import type { ZooKeeperSettings } from '../settings/settings.ts';
import type { FrameTraffic } from '../statistics/traffic.ts';
import type { WatchTable } from '../watches/watch-table.ts';

/** The ZooKeeper whose protocol this is, as clients are told. Monitoring expects a date behind the number. */
export const SERVER_VERSION = '3.9.5-synod, built on 1970-01-01 00:00 UTC';

export type ServerMode = 'leader' | 'follower' | 'observer' | 'standalone' | 'read-only';

export interface ServerSources {
  readonly service: CoordinationService;
  readonly tree: TreeAccess;
  readonly watches: WatchTable<Requester>;
  readonly connections: ReadonlySet<ClientConnection>;
  readonly traffic: FrameTraffic;
  readonly authFailures: () => number;
  readonly startedMs: number;
  /** Since when this member leads, in milliseconds since 1970; undefined: it does not. */
  readonly leadsSinceMs: () => number | undefined;
  /** 0: none. */
  readonly ports: () => { readonly plain: number; readonly secure: number };
}

export class ServerFacts {
  readonly sources: ServerSources;

  constructor(sources: ServerSources) {
    this.sources = sources;
  }

  /** Whether health checks should count the member as one that answers requests. */
  isServing({ readOnlyMode }: ZooKeeperSettings): boolean {
    return readOnlyMode || this.sources.service.hasLeader;
  }

  /** As this member's own list says. */
  private get members(): readonly MemberFacts[] {
    let members: readonly MemberFacts[] = [];
    this.sources.service.members(false, {
      complete: (answer) => {
        if (answer.kind === 'memberList') members = answer.members;
      },
    });
    return members;
  }

  get mode(): ServerMode {
    const { service } = this.sources;
    if (!service.hasLeader) return 'read-only';
    if (!this.members.some(({ id, isLearner }) => id === service.memberId && !isLearner)) return 'observer';
    if (this.members.length <= 1) return 'standalone';
    return service.status().leader === service.memberId ? 'leader' : 'follower';
  }

  get outstanding(): number {
    let count = 0;
    for (const { outstanding } of this.sources.connections) count += outstanding;
    return count;
  }

  /** Describes the tree once the state is at rest, mostly at once. Undefined: this member cannot read it. */
  describe<Description>(
    describe: (tree: TreeReading) => Description,
    done: (description: Description | undefined) => void,
  ): void {
    let description: Description | undefined;
    this.sources.tree.read(
      false,
      (tree) => {
        description = describe(tree);
      },
      () => done(description),
    );
  }

  /** The keys of `mntr`, without `zk_`. */
  monitor(tree: TreeReading): Record<string, string | number> {
    const { traffic, watches, connections, authFailures, startedMs } = this.sources;
    const leadsSinceMs = this.sources.leadsSinceMs();
    const { mode } = this;
    const voters = this.members.filter(({ isLearner }) => !isLearner).length;
    return {
      version: SERVER_VERSION,
      server_state: mode,
      avg_latency: Number(traffic.averageMs.toFixed(4)),
      max_latency: Math.round(traffic.maxMs),
      min_latency: Math.round(traffic.minMs),
      packets_received: traffic.received,
      packets_sent: traffic.sent,
      num_alive_connections: connections.size,
      outstanding_requests: this.outstanding,
      znode_count: tree.znodeCount,
      watch_count: watches.count,
      ephemerals_count: tree.ephemeralCount,
      approximate_data_size: tree.dataBytes,
      open_file_descriptor_count: openFileCount() ?? 0,
      max_file_descriptor_count: Math.min(limitOf('Max open files') ?? 0, Number.MAX_SAFE_INTEGER),
      global_sessions: countOf(tree.sessions()),
      local_sessions: 0,
      uptime: Date.now() - startedMs,
      auth_failed_count: authFailures(),
      ...(mode === 'standalone' ? {} : { quorum_size: voters }),
      ...(mode === 'leader' && leadsSinceMs !== undefined
        ? { leader_uptime: Date.now() - leadsSinceMs }
        : {}),
      ...(mode === 'leader' ? this.followerCounts() : {}),
    };
  }

  /** ZooKeeper calls all other servers learners, and those without a vote observers. */
  private followerCounts(): Record<string, number> {
    const following = this.sources.service.followers();
    const synced = this.members.filter(({ id }) => following.includes(id));
    const observers = synced.filter(({ isLearner }) => isLearner).length;
    return {
      learners: synced.length,
      synced_followers: synced.length - observers,
      synced_observers: observers,
    };
  }
}

function countOf(items: Iterable<unknown>): number {
  let count = 0;
  for (const _ of items) count++;
  return count;
}

/** The settings that monitoring asks for, by their names in ZooKeeper. */
export function configurationFacts(
  { sources }: ServerFacts,
  settings: ZooKeeperSettings,
): Record<string, string | number> {
  const { plain, secure } = sources.ports();
  const { connectionsPerAddressMax: perAddress } = settings;
  return {
    clientPort: plain,
    secureClientPort: secure,
    tickTime: settings.tickTimeMs,
    maxClientCnxns: Number.isFinite(perAddress) ? perAddress : 0,
    minSessionTimeout: settings.minSessionTimeoutMs,
    maxSessionTimeout: settings.maxSessionTimeoutMs,
  };
}

export function environmentFacts(): Record<string, string> {
  return {
    'zookeeper.version': SERVER_VERSION,
    'host.name': hostname(),
    'os.name': type(),
    'os.arch': process.arch,
    'os.version': release(),
  };
}

/** As ZooKeeper prints ids and zxids. */
export function hexOf(id: string | number): string {
  return `0x${typeof id === 'number' ? id.toString(16) : id.replace(/^0+(?=.)/, '') || '0'}`;
}

/** Paths are latin1 strings of UTF-8 bytes. */
export function shown(path: string): string {
  return Buffer.from(path, 'latin1').toString();
}
