/** The pages of ZooKeeper's AdminServer: `GET /commands/NAME` answers with JSON. Commands that change something are left out. */
import type { ServerResponse } from 'node:http';
import type { TreeReading } from '@synod/coordination/tree/tree-reading.ts';
import { JSON_TYPE, sendWhole } from '@synod/network/http1/text-answers.ts';
import type { HttpRoute } from '../../../host/http/http-routes.ts';
import type { ClientConnection } from '../connection/client-connection.ts';
import { shortName } from '../records/opcodes.ts';
import type { ZooKeeperSettings } from '../settings/settings.ts';
import {
  configurationFacts,
  environmentFacts,
  hexOf,
  SERVER_VERSION,
  type ServerFacts,
  shown,
} from './server-facts.ts';

type Page = (facts: ServerFacts, tree: TreeReading, settings: ZooKeeperSettings) => Record<string, unknown>;

interface Command {
  /** All names of it, the main one first. */
  readonly names: readonly string[];
  readonly page: Page;
}

/** @param base the path of the list of commands, such as `/commands` */
export function adminRoutes(facts: ServerFacts, settings: ZooKeeperSettings, base: string): HttpRoute[] {
  return [
    { method: 'GET', path: base, handler: (_, response) => sendList(response, base) },
    {
      method: 'GET',
      path: `${base}/`,
      handler: (_, response, { path }) => answer(response, path.slice(base.length + 1), facts, settings),
    },
  ];
}

function answer(
  response: ServerResponse,
  name: string,
  facts: ServerFacts,
  settings: ZooKeeperSettings,
): void {
  const command = COMMANDS.find(({ names }) => names.includes(name));
  if (command === undefined) {
    send(response, { command: name, error: `Unknown command: ${name}` });
    return;
  }
  const [mainName = name] = command.names;
  facts.describe(
    (tree) =>
      mainName === 'environment' || facts.isServing(settings)
        ? command.page(facts, tree, settings)
        : undefined,
    (content) =>
      send(
        response,
        content === undefined
          ? { command: mainName, error: 'This ZooKeeper instance is not currently serving requests' }
          : { ...content, command: mainName, error: null },
      ),
  );
}

/** As a real server, it answers errors with status 200, too. */
function send(response: ServerResponse, content: Record<string, unknown>): void {
  sendWhole(response, 200, { 'content-type': JSON_TYPE }, `${JSON.stringify(content, null, 2)}\n`);
}

function sendList(response: ServerResponse, base: string): void {
  const links = COMMANDS.map(({ names: [name] }) => `<a href="${base}/${name}">${name}</a><br/>\n`);
  sendWhole(response, 200, { 'content-type': 'text/html; charset=utf-8' }, links.join(''));
}

/** `minSessionTimeout` as `min_session_timeout`. */
function snakeCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

function connectionFacts(connection: ClientConnection): Record<string, unknown> {
  const { socket, traffic, outstanding } = connection;
  return {
    remote_socket_address: `${socket.remoteAddress}:${socket.remotePort}`,
    interest_ops: 1,
    outstanding_requests: outstanding,
    packets_received: traffic.received,
    packets_sent: traffic.sent,
  };
}

function wholeConnectionFacts(connection: ClientConnection): Record<string, unknown> {
  const { traffic, lastOpcode } = connection;
  return {
    ...connectionFacts(connection),
    session_id: hexOf(connection.session),
    last_operation: lastOpcode === undefined ? 'NA' : shortName(lastOpcode),
    established: new Date(connection.establishedMs).toISOString(),
    session_timeout: connection.sessionTimeoutMs,
    last_cxid: hexOf(connection.lastXid >>> 0),
    last_zxid: hexOf(connection.lastZxid),
    last_response_time: traffic.lastAnswerMs,
    last_latency: Math.round(traffic.lastMs),
    min_latency: Math.round(traffic.minMs),
    avg_latency: Math.round(traffic.averageMs),
    max_latency: Math.round(traffic.maxMs),
  };
}

function connectionLists(
  { sources }: ServerFacts,
  show: (connection: ClientConnection) => Record<string, unknown>,
): Record<string, unknown> {
  const all = [...sources.connections];
  return {
    connections: all.filter(({ isSecure }) => !isSecure).map(show),
    secure_connections: all.filter(({ isSecure }) => isSecure).map(show),
  };
}

const serverStats: Page = (facts, tree) => {
  const { traffic, connections, service, authFailures, startedMs } = facts.sources;
  const { mode } = facts;
  return {
    version: SERVER_VERSION,
    read_only: mode === 'read-only',
    node_count: tree.znodeCount,
    server_stats: {
      packets_sent: traffic.sent,
      packets_received: traffic.received,
      data_dir_size: service.status().storeBytes,
      last_processed_zxid: tree.zxid,
      outstanding_requests: facts.outstanding,
      server_state: mode,
      avg_latency: traffic.averageMs,
      max_latency: Math.round(traffic.maxMs),
      min_latency: Math.round(traffic.minMs),
      num_alive_client_connections: connections.size,
      uptime: Date.now() - startedMs,
      auth_failed_count: authFailures(),
    },
  };
};

const COMMANDS: readonly Command[] = [
  {
    names: ['configuration', 'conf', 'config'],
    page: (facts, _, settings) =>
      Object.fromEntries(
        Object.entries(configurationFacts(facts, settings)).map(([name, value]) => [snakeCase(name), value]),
      ),
  },
  { names: ['connections', 'cons'], page: (facts) => connectionLists(facts, wholeConnectionFacts) },
  {
    names: ['dirs'],
    page: ({ sources }) => ({ datadir_size: sources.service.status().storeBytes, logdir_size: 0 }),
  },
  {
    names: ['dump'],
    page: (_, tree) => ({
      session_id_to_timeout: Object.fromEntries(
        Array.from(tree.sessions(), ({ id, timeoutMs }) => [hexOf(id), timeoutMs]),
      ),
      session_id_to_ephemeral_paths: Object.fromEntries(
        Array.from(tree.ephemerals(), ({ session, paths }) => [hexOf(session), Array.from(paths, shown)]),
      ),
    }),
  },
  { names: ['environment', 'env', 'envi'], page: () => environmentFacts() },
  { names: ['is_read_only', 'isro'], page: ({ mode }) => ({ read_only: mode === 'read-only' }) },
  {
    names: ['leader', 'lead'],
    page: ({ sources: { service } }) => {
      const { leader } = service.status();
      return { is_leader: leader === service.memberId, leader_id: leader ?? '' };
    },
  },
  { names: ['monitor', 'mntr'], page: (facts, tree) => facts.monitor(tree) },
  { names: ['ruok'], page: () => ({}) },
  { names: ['server_stats', 'srvr'], page: serverStats },
  {
    names: ['stats', 'stat'],
    page: (facts, tree, settings) => ({
      ...serverStats(facts, tree, settings),
      ...connectionLists(facts, connectionFacts),
    }),
  },
  {
    names: ['watches', 'wchc'],
    page: ({ sources: { watches, connections } }) => ({
      session_id_to_watched_paths: Object.fromEntries(
        [...connections]
          .map(
            (connection) => [hexOf(connection.session), [...watches.pathsOf(connection)].map(shown)] as const,
          )
          .filter(([, paths]) => paths.length > 0),
      ),
    }),
  },
  {
    names: ['watches_by_path', 'wchp'],
    page: ({ sources: { watches } }) => ({
      path_to_session_ids: Object.fromEntries(
        [...watches.paths()].map(([path, watchers]) => [
          shown(path),
          [...watchers].map(({ session }) => hexOf(session)),
        ]),
      ),
    }),
  },
  {
    names: ['watch_summary', 'wchs'],
    page: ({ sources: { watches } }) => ({
      num_connections: watches.watcherCount,
      num_paths: watches.pathCount,
      num_total_watches: watches.count,
    }),
  },
];
