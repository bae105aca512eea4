/**
 * etcd's HTTP/1.1 routes: the JSON gateway, health and readiness checks, the version that Kubernetes reads, metrics, and Go's debug
 * variables.
 */

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import { JSON_TYPE, refusesMethod, sendText, sendWhole } from '@synod/network/http1/text-answers.ts';
import type { Admission } from '../../base/admission/admission.ts';
import { type MetricsPage, SCRAPE } from '../../base/metrics/metrics-page.ts';
import type { HttpRoute, RouteHandler } from '../../host/http/http-routes.ts';
import { type EtcdObserver, UNOBSERVED } from './calls/etcd-observer.ts';
import type { RpcTable } from './calls/rpc.ts';
import type { GatewayObserver, JsonGateway } from './gateway/gateway.ts';
import { health, PROBES, type ProbeRequest, probe } from './probes.ts';

export interface RouteOptions {
  readonly serverVersion: string;
  readonly clusterVersion: string;
  readonly requestBytesMax: number;
  readonly metrics: Pick<MetricsPage, 'send'>;
  /** Whether the JSON gateway is served, under `/v3/`. */
  readonly jsonGateway: boolean;
  /** Whether a client's certificate signs in at the gateway. */
  readonly commonNameIsUser?: boolean;
  /** The calls of the gateway, which are gRPC's too. */
  readonly methods: RpcTable;
  readonly admission: Admission;
  readonly observer?: GatewayObserver | undefined;
  readonly etcdObserver?: EtcdObserver;
  readonly diskTrouble?: ProbeRequest['diskTrouble'];
}

export function etcdRoutes(service: CoordinationService, options: RouteOptions): readonly HttpRoute[] {
  const routes: HttpRoute[] = [
    ...healthRoutes(service, options),
    { path: '/version', handler: (request, response) => sendVersion(options, request, response) },
    { path: '/debug/vars', handler: (request, response) => sendVariables(service, request, response) },
  ];
  return options.jsonGateway ? [...routes, ...gatewayRoutes(options)] : routes;
}

/** The gateway loads at its first request. */
function gatewayRoutes(options: RouteOptions): readonly HttpRoute[] {
  let gateway: Promise<JsonGateway> | undefined;
  const serve: RouteHandler = (request, response, { path }) => {
    gateway ??= import('./gateway/gateway.ts').then((loaded) => new loaded.JsonGateway(options));
    gateway.then(
      (loaded) => request.destroyed || loaded.serve(path.replace(/^\/v3beta\//, '/v3/'), request, response),
      ({ message }: Error) => sendText(response, 500, `the JSON gateway cannot be loaded: ${message}\n`),
    );
  };
  return [
    { path: '/v3/', handler: serve },
    // Clients of etcd 3.3 use this path.
    { path: '/v3beta/', handler: serve },
    {
      path: '/v3',
      handler: (_, response) => response.writeHead(301, { location: '/v3/', 'content-length': 0 }).end(),
    },
    {
      path: '/openapi.json',
      handler: (request, response) => sendOpenApi(options.serverVersion, request, response),
    },
  ];
}

/** Metrics and health only, for addresses that give no access to the cluster's data. */
export function healthRoutes(
  service: CoordinationService,
  {
    metrics,
    admission,
    diskTrouble,
    etcdObserver: observer = UNOBSERVED,
  }: Pick<RouteOptions, 'metrics' | 'admission' | 'diskTrouble' | 'etcdObserver'>,
): readonly HttpRoute[] {
  const routes: HttpRoute[] = [
    {
      path: '/health',
      handler: (request, response, { query }) =>
        health({ service, observer, query: new URLSearchParams(query), request, response }),
    },
    {
      path: '/metrics',
      handler: (_, response) => void metrics.send(response, admission.overHttp(SCRAPE, response)),
    },
  ];
  for (const kind of ['livez', 'readyz'] as const)
    for (const check of [undefined, ...PROBES[kind]])
      routes.push({
        path: check === undefined ? `/${kind}` : `/${kind}/${check}`,
        handler: (request, response, { query }) =>
          probe(
            { service, observer, diskTrouble, query: new URLSearchParams(query), request, response },
            kind,
            check,
          ),
      });
  return routes;
}

function sendJson(response: ServerResponse, value: unknown): void {
  sendWhole(response, 200, { 'content-type': JSON_TYPE }, JSON.stringify(value));
}

function sendVersion(options: RouteOptions, request: IncomingMessage, response: ServerResponse): void {
  if (refusesMethod(request, response)) return;
  sendJson(response, {
    etcdserver: options.serverVersion,
    etcdcluster: options.clusterVersion,
    storage: options.clusterVersion,
  });
}

/** Leaves out the command line, which etcd shows to everyone, because it may hold secrets. */
function sendVariables(
  service: CoordinationService,
  request: IncomingMessage,
  response: ServerResponse,
): void {
  if (refusesMethod(request, response)) return;
  const { leader, term, commitIndex, appliedIndex, isLearner } = service.status();
  sendJson(response, {
    memstats: process.memoryUsage(),
    'raft.status': {
      id: service.memberId,
      term,
      commit: commitIndex,
      applied: appliedIndex,
      lead: leader ?? '0',
      raftState: leader === service.memberId ? 'StateLeader' : isLearner ? 'StateLearner' : 'StateFollower',
    },
  });
}

function sendOpenApi(version: string, request: IncomingMessage, response: ServerResponse): void {
  if (refusesMethod(request, response)) return;
  void import('./openapi.ts').then(({ openApiDocument }) => sendJson(response, openApiDocument(version)));
}
