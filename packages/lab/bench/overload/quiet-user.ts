/** The user who must not notice a flood. It sends small requests at a fixed rate, whether or not answers come, and holds a lock. */
import { setTimeout as sleep } from 'node:timers/promises';
import { LatencyHistogram } from '../latency-histogram.ts';
import { Client, type Visitor } from './client.ts';
import { LOCK_SECONDS, type Scenario } from './scenarios/scenario.ts';

/** Reads and writes take turns. */
const INTERVAL_MS = 10;
const RENEWALS_A_TTL = 3;
/** A request without an answer after this time is lost. */
const PATIENCE_MS = 5_000;

let locksTaken = 0;

export class QuietUser {
  /** Requests and renewals that failed. */
  lost = 0;
  lastFailure = '';
  private readonly scenario: Scenario;
  /** In one session of ZooKeeper, each request would wait for the one before it. */
  private readonly clients: Readonly<Record<'read' | 'write' | 'lock', Client>>;
  private renewals: NodeJS.Timeout | undefined;

  constructor(scenario: Scenario, visitor: Visitor) {
    this.scenario = scenario;
    this.clients = { read: new Client(visitor), write: new Client(visitor), lock: new Client(visitor) };
  }

  /** Whether a write is answered in time. */
  isServed(): Promise<boolean> {
    return this.attempt(() => this.scenario.write(this.clients.write));
  }

  /** The result tells whether the lock is still held. */
  async lock(): Promise<() => Promise<boolean>> {
    await this.scenario.read(this.clients.read);
    const renew = await this.scenario.lock(this.clients.lock, `lock-${++locksTaken}`);
    this.renewals = setInterval(() => this.attempt(renew), (1_000 * LOCK_SECONDS) / RENEWALS_A_TTL);
    return () => this.attempt(renew);
  }

  /** Sends until `end` settles. Resolves to the p99 in milliseconds. A lost request counts with the time until it was lost. */
  async p99Until(end: Promise<unknown>): Promise<number> {
    const latencies = new LatencyHistogram();
    const sent: Promise<unknown>[] = [];
    const timer = setInterval(() => {
      const [startedMs, kind] = [performance.now(), sent.length % 2 === 0 ? 'read' : 'write'] as const;
      const done = this.attempt(() => this.scenario[kind](this.clients[kind]));
      sent.push(done.then(() => latencies.record(1000 * (performance.now() - startedMs))));
    }, INTERVAL_MS);
    await end.finally(() => clearInterval(timer));
    await Promise.all(sent);
    return latencies.percentile(0.99) / 1000;
  }

  close(): void {
    clearInterval(this.renewals);
    for (const client of Object.values(this.clients)) client.close();
  }

  private async attempt(request: () => Promise<unknown>): Promise<boolean> {
    const late = sleep(PATIENCE_MS, `no answer within ${PATIENCE_MS} ms`, { ref: false });
    const answered = request().then(
      () => undefined,
      (error: Error) => error.message,
    );
    const failure = await Promise.race([answered, late]);
    if (failure === undefined) return true;
    this.lost++;
    this.lastFailure = failure;
    return false;
  }
}
