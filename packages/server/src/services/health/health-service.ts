/** Offers the verdict to commands, pages, Prometheus and other members. The code that finds it is loaded when one first asks. */

import type { ControlPorts } from '@synod/coordination/control/ports.ts';
import { CAPABILITY_FINDINGS } from '@synod/coordination/control/survey.ts';
import type { HealthVerdict } from '@synod/dashboard/glance/verdict.ts';
import { JSON_TYPE, sendText, sendWhole } from '@synod/network/http1/text-answers.ts';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import type { RunningCapability } from '../../host/contract/capability.ts';
import { CLUSTER_HEALTH_ROUTE, type ClusterHealth, type HealthQuestion } from '../../host/health.ts';
import type { Host } from '../../host/host.ts';
import type { HttpRoute, RouteHandler } from '../../host/http/http-routes.ts';
import { OwnCallError, textsIn } from '../../host/own-calls.ts';
import { Uplink } from '../../host/uplink.ts';
import { HEALTH_CALLS } from './declared-calls.ts';

/** `recent` and the metrics start a new verdict when the last one is this old. */
const REFRESH_MS = 1_000;
/** `recent` waits for the new one when the last one is this old. */
const OUTDATED_MS = 10_000;
/** The route needs no rights, and each verdict asks all members. */
const ROUTE_REQUESTS_MAX = 8;

export interface HealthSources {
  readonly host: Host;
  readonly ports: ControlPorts;
  readonly capabilities: ReadonlyMap<string, RunningCapability>;
}

export class HealthService implements ClusterHealth {
  readonly route: HttpRoute = {
    ...CLUSTER_HEALTH_ROUTE,
    handler: (...request) => void this.answerRoute(...request),
  };
  readonly uplink: Uplink;
  private readonly sources: () => HealthSources;
  private last: { readonly verdict: HealthVerdict; readonly atMs: number } | undefined;
  private refreshing: Promise<HealthVerdict> | undefined;
  private routeRequests = 0;

  constructor(host: Pick<Host, 'calls' | 'members' | 'metrics'>, sources: () => HealthSources) {
    this.sources = sources;
    host.calls.serve(HEALTH_CALLS, () => ({
      judge: ({ without, triesWrites }, call) =>
        this.judge({
          without: without === undefined ? [] : textsIn(call, 'without'),
          triesWrites: triesWrites === true,
        }),
    }));
    host.members.serve(
      CAPABILITY_FINDINGS,
      ({ name, without }) => sources().capabilities.get(name)?.health?.(without) ?? [],
    );
    this.uplink = new Uplink(host.members, host.calls, () => placeInTree(sources()));
    addPlacementMetrics(host.metrics, () => sources().ports);
    // A scrape must not wait for other members. So it shows the verdict that the scrape before it started.
    host.metrics.gauges('synod_health_findings', 'Findings of `synod health`, by severity.', () => {
      // A thousand scraped observers must not each have the cluster judged.
      if (this.isObserver) return [];
      this.refreshIfDue();
      const findings = this.last?.verdict.findings;
      if (findings === undefined) return [];
      return ['failure', 'degraded', 'warning'].map((severity) => [
        { severity },
        findings.filter((one) => one.severity === severity).length,
      ]);
    });
  }

  async recent(): Promise<HealthVerdict> {
    this.refreshIfDue();
    return this.last !== undefined && this.ageMs < OUTDATED_MS ? this.last.verdict : await this.refresh();
  }

  diskTrouble(): string | undefined {
    const slow = this.sources().ports.cluster.voterReports.slowDisk;
    return (
      slow &&
      `a sync takes ${Math.round(slow.syncMs)} ms, and ${Math.round(slow.quorumSyncMs)} ms at a majority of the voters`
    );
  }

  private get isObserver(): boolean {
    return this.sources().host.config.observe !== undefined;
  }

  private get ageMs(): number {
    return performance.now() - (this.last?.atMs ?? Number.NEGATIVE_INFINITY);
  }

  private refreshIfDue(): void {
    if (this.ageMs > REFRESH_MS)
      this.refresh().catch(({ message }: Error) =>
        this.sources().host.log.warn('the health of the cluster could not be judged', { error: message }),
      );
  }

  private refresh(): Promise<HealthVerdict> {
    this.refreshing ??= this.judge({ without: [] }).finally(() => {
      this.refreshing = undefined;
    });
    return this.refreshing;
  }

  async judge(question: HealthQuestion): Promise<HealthVerdict> {
    const { host, ports } = this.sources();
    const { without } = question;
    const verdict = this.isObserver
      ? await (await import('./observer-verdict.ts')).verdictAtObserver(host, question)
      : await (await import('./judge.ts')).judge(host, ports, question);
    if (without.length === 0) this.last = { verdict, atMs: performance.now() };
    return verdict;
  }

  private async answerRoute(...[, response, { query }]: Parameters<RouteHandler>): Promise<void> {
    if (this.routeRequests >= ROUTE_REQUESTS_MAX)
      return sendText(response, 429, 'too many ask at once: try again\n');
    const parameters = new URLSearchParams(query);
    const unknown = [...parameters.keys()].find((name) => name !== 'without' && name !== 'without-self');
    if (unknown !== undefined)
      return sendText(response, 400, 'the parameters are without and without-self\n');
    const without = parameters.getAll('without').flatMap((list) => list.split(','));
    if (parameters.has('without-self')) without.push(this.sources().host.service.memberId);
    this.routeRequests++;
    try {
      const verdict = await this.judge({ without });
      const { version, isOk } = verdict;
      // Findings name addresses and directories.
      const shown = this.sources().host.service.authEnabled ? { version, isOk } : verdict;
      sendWhole(response, isOk ? 200 : 503, { 'content-type': JSON_TYPE }, JSON.stringify(shown));
    } catch (error) {
      sendText(response, error instanceof OwnCallError ? 400 : 500, `${(error as Error).message}\n`);
    } finally {
      this.routeRequests--;
    }
  }
}

function placeInTree({ host, ports: { cluster } }: HealthSources) {
  const self = host.service.memberId;
  const { source } = cluster.replica.status();
  const next = source === undefined ? self : source.parent;
  return { self, next: next !== undefined && host.reaches(next) ? next : undefined };
}

/** The metrics about what places the leader, and about its moves. */
function addPlacementMetrics(metrics: MetricFamilies, ports: () => ControlPorts): void {
  const reports = () => ports().cluster.voterReports;
  metrics.gauge('synod_leader_rank', 'The value of --leader-rank.', () => reports().rank);
  metrics.gauge('synod_disk_is_slow', '1 while the disk is much slower than those of a majority.', () =>
    Number(reports().slowDisk !== undefined),
  );
  metrics.gauge('synod_election_timeout_seconds', 'The election timeout in force in group 0.', () => {
    const { cluster, tickMs } = ports();
    return (cluster.replica.electionTimeoutTicks * tickMs) / 1_000;
  });
  metrics.counters(
    'synod_leader_moves_total',
    'Transfers of the leadership of group 0 that this member has begun by itself.',
    () => [...ports().cluster.placement.moveCounts].map(([reason, count]) => [{ reason }, count]),
  );
}
