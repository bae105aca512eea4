/** Reads the metrics of the glance from a member's `/metrics`. */
import { get, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { type DialOptions, dial } from '@synod/client/dial.ts';
import type { Endpoint } from '@synod/client/endpoint.ts';
import { GLANCE_METRICS, type MetricReading, type MetricRow } from '@synod/dashboard/glance/member-load.ts';

const WANTED_ROW = new RegExp(
  `^((?:${Object.values(GLANCE_METRICS).join('|')})\\w*)(\\{.*\\})? (\\S+)$`,
  'gm',
);

/** Undefined: the endpoint serves no metrics, for instance because it is for gRPC only. */
export async function scrapeMetrics(
  endpoint: Endpoint,
  options: DialOptions,
): Promise<MetricReading | undefined> {
  const socket = await dial(endpoint, { ...options, protocol: 'http/1.1' });
  if ('kind' in socket) return undefined;
  const host = endpoint.address.kind === 'tcp' ? endpoint.address.host : 'localhost';
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) =>
      get({ host, path: '/metrics', createConnection: () => socket, signal: options.signal }, resolve).on(
        'error',
        reject,
      ),
    );
    return response.statusCode === 200
      ? { atMs: performance.now(), rows: rowsOf(await text(response)) }
      : undefined;
  } catch {
    return undefined;
  } finally {
    socket.destroy();
  }
}

function rowsOf(page: string): MetricRow[] {
  return Array.from(page.matchAll(WANTED_ROW), ([, name, labels = '', value]) => ({
    name: name!,
    labels: Object.fromEntries(
      Array.from(labels.matchAll(/(\w+)="([^"]*)"/g), ([, label, content]) => [label, content]),
    ),
    value: Number(value),
  }));
}
