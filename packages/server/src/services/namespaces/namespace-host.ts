/** The host through which a capability serves one namespace. Nothing in it gives a client a way to the cluster (NS1). */

import type { Socket } from 'node:net';
import { observersModule } from '@synod/coordination';
import { STATUS } from '@synod/network/grpc/status.ts';
import { sendText } from '@synod/network/http1/text-answers.ts';
import { portOf } from '@synod/network/sockets/socket-url.ts';
import { withFacts } from '@synod/runtime/log/log.ts';
import { MetricsPage } from '../../base/metrics/metrics-page.ts';
import type { GroupState } from '../../engine/groups/groups-api.ts';
import { CLUSTER_HEALTH_ROUTE, HealthChecks } from '../../host/health.ts';
import type { Host } from '../../host/host.ts';
import { type HttpRoute, HttpRoutes } from '../../host/http/http-routes.ts';
import { type Listener, Listeners, type SocketTaker } from '../../host/listeners.ts';
import { OwnCallError, OwnCalls } from '../../host/own-calls.ts';
import { follower } from '../../host/service-calls.ts';
import type { SharedRate } from '../../host/shared-rate.ts';
import { tokensOf } from '../../host/tokens/group-tokens.ts';
import { BACKUP_CALLS } from '../backup/taking/declared-calls.ts';
import { serveImports } from '../imports/serve-imports.ts';
import type { NamespaceParts } from './namespace-parts.ts';

export interface NamespaceHost extends Host {
  readonly listeners: PortlessListeners;
}

export function namespaceHost(
  { host, webTokenKeys }: NamespaceParts,
  { name, group, rate }: { readonly name: string; readonly group: string; readonly rate: SharedRate },
  state: GroupState,
): NamespaceHost {
  const { service, machine, closing } = state;
  const { config, audit, health } = host;
  const log = withFacts(host.log, { namespace: name });
  const metrics = host.metrics.part({ namespace: name }, closing);
  const elsewhere = `this is the port of the namespace ${name}. Ask at the cluster's own port`;
  const refuse = (): never => {
    throw new OwnCallError(STATUS.failedPrecondition, elsewhere);
  };
  const calls = new OwnCalls(() => service);
  calls.elsewhere = () => elsewhere;
  serveImports(calls, service);
  // `synod snapshot save` asks which groups its snapshot lacks.
  calls.passOn(BACKUP_CALLS, async ({ action }) => (action === 'groups' ? { groups: [] } : refuse()));
  const noVerdict: HttpRoute = {
    ...CLUSTER_HEALTH_ROUTE,
    handler: (_, response) => sendText(response, 404, `${elsewhere}\n`),
  };
  return {
    namespace: { name, rate },
    config: {
      ...config,
      listenClientUrls: [],
      listenClientHttpUrls: [],
      listenMetricsUrls: [],
      get storeBytesMax() {
        return service.status().storeBytesMax || Number.POSITIVE_INFINITY;
      },
    },
    service,
    time: host.time,
    follow: follower(service, closing),
    clusterVersion: () => machine.clusterVersion,
    serving: Promise.resolve(),
    admission: host.admission.within(name),
    listeners: new PortlessListeners({ log, tls: undefined, limits: config, openFilesMax: () => 0 }),
    observers: {
      roster: machine.state(observersModule),
      isEnrolled: false,
      survey: (done) => done({ sightings: [], absent: [] }),
    },
    checks: new HealthChecks(),
    health: {
      judge: async () => refuse(),
      recent: async () => refuse(),
      get uplink() {
        return refuse();
      },
      diskTrouble: () => health.diskTrouble(),
      route: noVerdict,
    },
    log,
    audit: audit && ((entry) => audit({ ...entry, namespace: name })),
    metrics,
    metricsPage: new MetricsPage(metrics),
    routes: new HttpRoutes(),
    calls,
    passwords: host.passwords.withoutLoginKeys(),
    tokens: tokensOf(webTokenKeys, state, host.time, group),
    failed: (reason) => host.groups.takeDown(group, reason),
    rangeAnswered: () => {},
    // No client reaches these. Each is named, so that a new part of the host needs a decision here.
    reaches: host.reaches,
    links: host.links,
    groups: host.groups,
    streams: host.streams,
    members: host.members,
    disk: host.disk,
    loads: host.loads,
    tasks: host.tasks,
  };
}

/** Opens nothing, and gives the capability the connections that the namespace's port has taken. */
export class PortlessListeners extends Listeners {
  private taker: SocketTaker | undefined;

  override async openSockets(_: unknown, urls: readonly string[], taker: SocketTaker): Promise<Listener> {
    this.taker = taker;
    return { ports: urls.map(portOf), close() {} };
  }

  accept(socket: Socket): void {
    if (this.taker?.admits?.(socket) !== false) this.taker?.accept(socket);
  }
}
