/**
 * Queues, for clients of Amazon SQS and for Synod's own. A member loads the rest of this folder when it has a port for
 * them, gets a call for them, or sees that the cluster has a queue or topic: every member keeps a copy of every queue.
 */

import { queueDirectoryModule } from '@synod/coordination/queues/queue-directory.ts';
import { topicDirectoryModule } from '@synod/coordination/topics/topic-directory.ts';
import type { BackupShare, BackupUnderWay } from '../../contract/backup.ts';
import type { RunningCapability } from '../../contract/capability.ts';
import type { Host } from '../../host/host.ts';
import { QUEUE_AUDIT_RULES } from './model/audit-rules.ts';
import type { SqsSettings } from './model/settings.ts';
import { QueueBackup } from './queue-backup.ts';
import type { QueueServer } from './queue-server.ts';

export class QueuesOnDemand implements RunningCapability {
  private readonly host: Host;
  private readonly settings: SqsSettings;
  private loading: Promise<QueueServer> | undefined;
  private server: QueueServer | undefined;
  private isStopping = false;

  constructor(host: Host, settings: SqsSettings) {
    this.host = host;
    this.settings = settings;
    host.calls.auditAs('queues', QUEUE_AUDIT_RULES);
    host.calls.serve('queues', async (call) => (await this.load()).answer(call));
  }

  async listen(): Promise<void> {
    if (this.settings.listenUrls.length > 0) await (await this.load()).listen(this.host);
  }

  serve(): void {
    this.host.follow(queueDirectoryModule, (directory) => {
      const loadIfNeeded = (): void => {
        if (directory.facts.lastId > 0) void this.load();
      };
      directory.listeners.add(loadIfNeeded);
      loadIfNeeded();
    });
    this.host.follow(topicDirectoryModule, (directory) => {
      const loadIfNeeded = (): void => {
        if (directory.wasUsed) void this.load();
      };
      directory.listeners.add(loadIfNeeded);
      loadIfNeeded();
    });
  }

  backup(underWay: BackupUnderWay): BackupShare {
    return new QueueBackup({ groups: this.host.groups, broker: () => this.server?.broker }, underWay);
  }

  async shutDown(): Promise<void> {
    this.stop();
  }

  stop(): void {
    this.isStopping = true;
    this.server?.shutDown();
  }

  private load(): Promise<QueueServer> {
    this.loading ??= import('./queue-server.ts').then((loaded) => {
      this.server = new loaded.QueueServer(this.host, this.settings);
      if (this.isStopping) this.server.shutDown();
      return this.server;
    });
    return this.loading;
  }
}
