/** The metrics of this protocol on the member's page, with the names of ZooKeeper's own Prometheus exporter. */
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import type { AnswerTimes } from '../statistics/traffic.ts';
import type { ServerFacts } from './server-facts.ts';

/** The numbers of `mntr` that are metrics, too. */
const GAUGES: Readonly<Record<string, string>> = {
  avg_latency: 'Average time from a request to its answer, in milliseconds.',
  max_latency: 'Longest time from a request to its answer, in milliseconds.',
  min_latency: 'Shortest time from a request to its answer, in milliseconds.',
  num_alive_connections: 'Connections of ZooKeeper clients.',
  outstanding_requests: 'Requests of ZooKeeper clients that are not answered.',
  znode_count: 'Znodes in the tree.',
  watch_count: 'Watches of ZooKeeper clients at this member.',
  ephemerals_count: 'Ephemeral znodes in the tree.',
  approximate_data_size: 'Bytes of the paths and the data of all znodes.',
  quorum_size: 'Members with a vote.',
  leader_uptime: 'Milliseconds since this member became the leader; only there.',
  learners: 'Members that follow this leader; only there.',
  synced_followers: 'Members with a vote that follow this leader; only there.',
  synced_observers: 'Members without a vote that follow this leader; only there.',
  uptime: 'Milliseconds since this member started.',
  open_file_descriptor_count: 'Open files and sockets.',
  max_file_descriptor_count: 'The limit of open files and sockets.',
  global_sessions: 'Sessions of ZooKeeper clients in the cluster.',
  packets_received: 'Frames received from ZooKeeper clients.',
  packets_sent: 'Frames sent to ZooKeeper clients.',
};

/** One scrape reads all numbers, which takes a walk over the sessions. */
const READ_AGAIN_AFTER_MS = 500;

export function addServerMetrics(
  families: MetricFamilies,
  facts: ServerFacts,
  { reads, updates }: AnswerTimes,
): void {
  families.histogram('readlatency', 'Times from a reading request to its answer, in milliseconds.', reads);
  families.histogram(
    'updatelatency',
    'Times from a changing request to its answer, in milliseconds.',
    updates,
  );
  let known: Record<string, string | number> = {};
  let readMs = Number.NEGATIVE_INFINITY;
  const monitored = (): Record<string, string | number> => {
    const nowMs = performance.now();
    if (nowMs - readMs > READ_AGAIN_AFTER_MS) {
      readMs = nowMs;
      facts.describe(
        (tree) => facts.monitor(tree),
        (numbers) => {
          known = numbers ?? {};
        },
      );
    }
    return known;
  };
  for (const [name, help] of Object.entries(GAUGES))
    families.gauges(name, help, () => {
      const value = monitored()[name];
      return typeof value === 'number' ? [[{}, value]] : [];
    });
  families.counter(
    'auth_failed_count',
    'Refused authentications of ZooKeeper clients.',
    facts.sources.authFailures,
  );
}
