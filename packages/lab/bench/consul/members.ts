/** Three members that serve Consul's API, and what the benchmark asks of them. */
import { Agent, type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { until } from '@synod/network/test/until.ts';
import { Cluster } from '../../harness/cluster.ts';

export const HOST = '127.0.0.1';
const WAIT_MAX_MS = 180_000;

export class ConsulMembers {
  readonly ports: readonly number[];
  readonly processIds: readonly number[];
  private readonly cluster: Cluster;
  private readonly agent = new Agent({ keepAlive: true, maxSockets: 32, timeout: 2_000 });

  private constructor(cluster: Cluster, ports: readonly number[]) {
    this.cluster = cluster;
    this.ports = ports;
    this.processIds = cluster.members.map(({ processId }) => processId);
  }

  static async start(): Promise<ConsulMembers> {
    const ports = await freePorts(3);
    const cluster = await Cluster.start({
      extraFlags: [`--consul-check-targets=${HOST}`, '--max-client-connections-per-address=0'],
      flagsOf: (place) => [`--listen-consul-urls=http://${HOST}:${ports[place]}`],
    });
    return new ConsulMembers(cluster, ports);
  }

  /** A GET, or with a body a PUT. Rejects unless it succeeds. */
  async send(place: number, path: string, body?: unknown): Promise<{ text: string; index: number }> {
    const options = {
      host: HOST,
      port: this.ports[place],
      path,
      agent: this.agent,
      method: body === undefined ? 'GET' : 'PUT',
    };
    const response = await new Promise<IncomingMessage>((resolve, reject) =>
      request(options, resolve).on('error', reject).end(JSON.stringify(body)),
    );
    const said = await text(response);
    if (response.statusCode !== 200) throw new Error(`${path}: ${response.statusCode} ${said}`);
    return { text: said, index: Number(response.headers['x-consul-index']) };
  }

  async logEntries(): Promise<number> {
    const url = `${this.cluster.members[0]!.clientUrl}/v3/maintenance/status`;
    const status = (await (await fetch(url, { method: 'POST', body: '{}' })).json()) as { raftIndex: string };
    return Number(status.raftIndex);
  }

  async end(): Promise<void> {
    this.agent.destroy();
    await this.cluster.destroy();
  }
}

/** Looks once a second. @returns the seconds that it took */
export async function secondsUntil(what: string, isSo: () => Promise<boolean>): Promise<number> {
  const startedMs = performance.now();
  await until(what, isSo, { withinMs: WAIT_MAX_MS, everyMs: 1_000 });
  return (performance.now() - startedMs) / 1000;
}
