/** Watchers that are spread evenly over servers. etcd's `benchmark` gives most of its streams to the servers that it reaches first. */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseEndpoint } from '@synod/client/endpoint.ts';
import { EtcdClient } from '@synod/client/etcd-client.ts';
import { RPC } from '@synod/client/rpc.ts';
import { until } from '@synod/network/test/until.ts';

const CONNECTIONS = 400;
const WATCHERS = 20_000;
const EVENTS_A_SECOND = 100_000;
const TIMEOUT_MS = 60_000;

export class EvenWatchers {
  private readonly clients: readonly EtcdClient[];
  private readonly keyCount: number;
  private readonly prefix = performance.now();
  private createdCount = 0;
  /** By client, while its stream lasts. */
  private readonly eventCounts = new Map<EtcdClient, number>();

  constructor(endpoints: readonly string[], keyCount: number) {
    this.keyCount = keyCount;
    this.clients = Array.from(
      { length: CONNECTIONS },
      (_, at) =>
        new EtcdClient({
          endpoints: [parseEndpoint(endpoints[at % endpoints.length]!)!],
          dialTimeoutMs: TIMEOUT_MS,
          commandTimeoutMs: TIMEOUT_MS,
          keepaliveTimeMs: TIMEOUT_MS,
          keepaliveTimeoutMs: TIMEOUT_MS,
          user: undefined,
          tls: {
            authorities: undefined,
            certificate: undefined,
            key: undefined,
            isVerified: true,
            isDefault: false,
          },
        }),
    );
  }

  async open(): Promise<void> {
    let count = 0;
    for (const client of this.clients) {
      const stream = await client.stream(RPC.watch, {
        onMessage: ({ created, events }) => {
          this.createdCount += Number(created);
          this.eventCounts.set(client, (this.eventCounts.get(client) ?? 0) + events.length);
        },
        onEnd: () => this.eventCounts.delete(client),
      });
      for (let left = WATCHERS / CONNECTIONS; left > 0; left--)
        stream.send({ create_request: { key: `${this.prefix}/${count++ % this.keyCount}` } });
    }
    await until(() => this.createdCount === WATCHERS);
  }

  /** Call it once. Waits for all events, and resolves to the number of streams that a server has ended instead. */
  async notify(seconds: number): Promise<number> {
    const eventsAPut = WATCHERS / this.keyCount;
    const putsASecond = EVENTS_A_SECOND / eventsAPut;
    const startMs = performance.now();
    for (let count = 1; count <= seconds * putsASecond; count++) {
      await this.clients[count % CONNECTIONS]!.call(RPC.put, {
        key: `${this.prefix}/${count % this.keyCount}`,
        value: 'data',
      });
      await sleep(Math.max(0, startMs + (count * 1000) / putsASecond - performance.now()));
    }
    const due = (seconds * EVENTS_A_SECOND) / CONNECTIONS;
    await until(() => [...this.eventCounts.values()].every((count) => count >= due));
    return CONNECTIONS - this.eventCounts.size;
  }

  close(): void {
    for (const client of this.clients) client.close();
  }
}
