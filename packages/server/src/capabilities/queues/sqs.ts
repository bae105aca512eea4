/**
 * Queues, for clients of Amazon SQS and for Synod's own. A member loads the rest of this folder when it has a port for
 * them, gets a call for them, or sees that the cluster has a queue: every member keeps a copy of every queue.
 */
import { type QueueDirectory, queueDirectoryModule } from '@synod/coordination/queues/queue-directory.ts';
import type { Protocol, ProtocolHost, ProtocolPlugin } from '../../host/protocol.ts';
import type { SqsConfig } from './model/settings.ts';
import type { QueueServer } from './queue-server.ts';

/** A member that an alarm calls damaged reads no state. It looks again this often, until the alarm is cleared. */
const DAMAGED_RETRY_MS = 1_000;

export const sqs: ProtocolPlugin<SqsConfig> = { create: (host, config) => new QueuesOnDemand(host, config) };

class QueuesOnDemand implements Protocol {
  readonly urls: readonly string[];
  private readonly host: ProtocolHost;
  private readonly config: SqsConfig;
  private readonly serving = Promise.withResolvers<void>();
  private loading: Promise<QueueServer> | undefined;
  private server: QueueServer | undefined;
  private isStopping = false;

  constructor(host: ProtocolHost, config: SqsConfig) {
    this.host = host;
    this.config = config;
    this.urls = config.sqs.listenUrls;
    host.calls.serve('queues', async (call) => (await this.load()).answer(call));
  }

  get ports(): Readonly<Record<string, readonly number[]>> {
    const listener = this.server?.listener;
    return listener === undefined ? {} : { sqs: listener.ports };
  }

  async listen(): Promise<void> {
    if (this.urls.length > 0) await (await this.load()).listen();
  }

  serve(): void {
    if (this.isStopping) return;
    const complete = (failure: unknown): void => {
      if (failure !== undefined) setTimeout(() => this.serve(), DAMAGED_RETRY_MS).unref();
    };
    this.host.service.ask(queueDirectoryModule, false, (directory) => this.follow(directory), { complete });
  }

  async shutDown(): Promise<void> {
    this.isStopping = true;
    this.server?.shutDown();
  }

  stop(): void {
    void this.shutDown();
    this.server?.listener?.close();
  }

  private follow(directory: QueueDirectory): void {
    const loadIfNeeded = (): void => {
      if (directory.facts.lastId > 0) void this.load();
    };
    directory.listeners.add(loadIfNeeded);
    loadIfNeeded();
    this.serving.resolve();
  }

  private load(): Promise<QueueServer> {
    this.loading ??= import('./queue-server.ts').then((loaded) => {
      this.server = new loaded.QueueServer(this.host, this.config, this.serving.promise);
      if (this.isStopping) this.server.shutDown();
      return this.server;
    });
    return this.loading;
  }
}
