/** What the etcd protocol reports about itself: watches, health checks and promotions of learners. */
import type { Alarm } from '@synod/coordination';
import { Counts, DISK_BOUNDS, Distribution, type Labels } from '@synod/runtime/metrics/distribution.ts';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import { alarmName } from '../calls/alarm-names.ts';
import type { EtcdObserver } from '../calls/etcd-observer.ts';
import { ETCD_DEFAULTS } from '../calls/limits.ts';

export interface EtcdSources {
  readonly alarms: () => readonly Alarm[];
  readonly clientBytes: () => { readonly received: number; readonly sent: number };
}

/** Adds the metrics that are read at a scrape. */
export function addEtcdFacts(families: MetricFamilies, { alarms, clientBytes }: EtcdSources): void {
  const { serverVersion, clusterVersion } = ETCD_DEFAULTS;
  families.fact('etcd_server_version', 'The version that clients are told.', {
    server_version: serverVersion,
  });
  families.fact('etcd_cluster_version', 'The version of the cluster.', {
    cluster_version: clusterVersion.split('.', 2).join('.'),
  });
  families.gauges(
    'etcd_debugging_server_alarms',
    'Active alarms, by the member they are about: 1 each.',
    () =>
      alarms().map(({ member, kind }) => [{ server_id: member, alarm_type: alarmName(kind) }, 1] as const),
  );
  families.counter(
    'etcd_network_client_grpc_received_bytes_total',
    'Bytes received from clients.',
    () => clientBytes().received,
  );
  families.counter(
    'etcd_network_client_grpc_sent_bytes_total',
    'Bytes sent to clients.',
    () => clientBytes().sent,
  );
}

export class EtcdMetrics implements EtcdObserver {
  readonly rangeAnswered: EtcdObserver['rangeAnswered'];
  private eventsSent = 0;
  private eventsHeld = 0;
  private readonly responses = new Distribution(DISK_BOUNDS);
  private readonly perEvent = new Distribution(DISK_BOUNDS);
  private readonly answers = new Distribution(DISK_BOUNDS);
  private readonly progress = new Distribution(DISK_BOUNDS);
  private promotions = 0;
  private readonly failedPromotions = new Counts((reason) => ({ Reason: reason }));
  private healthy = 0;
  private unhealthy = 0;
  /** The key is type, name and status, separated by blanks. */
  private readonly checks = new Counts((key) => {
    const [type = '', name = '', status = ''] = key.split(' ');
    return { type, name, status };
  });
  /** The last result of each check, by type and name. */
  private readonly lastChecks = new Map<string, readonly [Labels, number]>();

  constructor(families: MetricFamilies, rangeAnswered: EtcdObserver['rangeAnswered']) {
    this.rangeAnswered = rangeAnswered;
    families.counter('etcd_debugging_mvcc_events_total', 'Events sent to watchers.', () => this.eventsSent);
    families.gauge(
      'etcd_debugging_mvcc_pending_events_total',
      'Events that wait for clients to read them.',
      () => this.eventsHeld,
    );
    families.histogram(
      'etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds',
      'How long a response with events blocks its watch stream.',
      this.responses,
    );
    families.histogram(
      'etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds',
      'How long a response with events blocks its watch stream, divided by the number of events.',
      this.perEvent,
    );
    families.histogram(
      'etcd_debugging_server_watch_send_loop_control_stream_duration_seconds',
      'How long it takes to tell a client that a watch was created or cancelled.',
      this.answers,
    );
    families.histogram(
      'etcd_debugging_server_watch_send_loop_progress_duration_seconds',
      'How long a round of bookmarks takes for one watch stream.',
      this.progress,
    );
    families.counter(
      'etcd_server_learner_promote_successes',
      'Learners that this member was asked to promote and that became voters.',
      () => this.promotions,
    );
    families.counters(
      'etcd_server_learner_promote_failures',
      'Promotions that this member refused, by reason.',
      () => this.failedPromotions,
    );
    families.counter(
      'etcd_server_health_success',
      'Answers of /health that report a healthy member.',
      () => this.healthy,
    );
    families.counter(
      'etcd_server_health_failures',
      'Answers of /health that report an unhealthy member.',
      () => this.unhealthy,
    );
    families.gauges(
      'etcd_server_healthcheck',
      'The last result of each check of /livez and /readyz: 1 or 0.',
      () => this.lastChecks.values(),
    );
    families.counters(
      'etcd_server_healthchecks_total',
      'Checks of /livez and /readyz, by result.',
      () => this.checks,
    );
  }

  watchEventsSent(events: number, milliseconds: number): void {
    this.eventsSent += events;
    this.responses.observe(milliseconds / 1000);
    this.perEvent.observe(milliseconds / 1000 / events);
  }

  watchEventsHeld(change: number): void {
    this.eventsHeld += change;
  }

  watchAnswered(milliseconds: number): void {
    this.answers.observe(milliseconds / 1000);
  }

  watchProgressTold(milliseconds: number): void {
    this.progress.observe(milliseconds / 1000);
  }

  learnerPromoted(): void {
    this.promotions++;
  }

  learnerNotPromoted(reason: string): void {
    this.failedPromotions.add(reason);
  }

  healthTold(isHealthy: boolean): void {
    if (isHealthy) this.healthy++;
    else this.unhealthy++;
  }

  checked(type: string, name: string, isWell: boolean): void {
    this.checks.add(`${type} ${name} ${isWell ? 'success' : 'error'}`);
    this.lastChecks.set(`${type} ${name}`, [{ type, name }, isWell ? 1 : 0]);
  }
}
