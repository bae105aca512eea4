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
  private missingEvents = 0;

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
          this.missingEvents -= events.length;
        },
        onEnd: () => {},
      });
      for (let left = WATCHERS / CONNECTIONS; left > 0; left--)
        stream.send({ create_request: { key: `${this.prefix}/${count++ % this.keyCount}` } });
    }
    await until(() => this.createdCount === WATCHERS);
  }

  /** Resolves when every watcher has all its events. */
  async notify(seconds: number): Promise<void> {
    const eventsAPut = WATCHERS / this.keyCount;
    const putsASecond = EVENTS_A_SECOND / eventsAPut;
    const startMs = performance.now();
    for (let count = 1; count <= seconds * putsASecond; count++) {
      this.missingEvents += eventsAPut;
      await this.clients[count % CONNECTIONS]!.call(RPC.put, {
        key: `${this.prefix}/${count % this.keyCount}`,
        value: 'data',
      });
      await sleep(Math.max(0, startMs + (count * 1000) / putsASecond - performance.now()));
    }
    await until(() => this.missingEvents <= 0);
  }

  close(): void {
    for (const client of this.clients) client.close();
  }
}
