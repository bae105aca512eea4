/**
 * Queues, for clients of Amazon SQS and for Synod's own. A member loads the rest of this folder when it has a port for
 * them, gets a call for them, or sees that the cluster has a queue or topic: any member may become a host of its group.
 * With workers, one of them has the port, the calls and the groups of queues. The member keeps the queues of group 0.
 */

import { queueDirectoryModule } from '@synod/coordination/queues/queue-directory.ts';
import { topicDirectoryModule } from '@synod/coordination/topics/topic-directory.ts';
import type { BackupShare, BackupUnderWay } from '../../host/contract/backup.ts';
import type { RunningCapability } from '../../host/contract/capability.ts';
import type { BasicHost } from '../../host/host.ts';
import { HostHolds } from '../../services/backup/taking/backup-holds.ts';
import { QUEUE_AUDIT_RULES } from './model/audit-rules.ts';
import { GROUP_ZERO_STREAM, QUESTION_STREAM } from './model/limits.ts';
import type { SqsSettings } from './model/settings.ts';
import type { QueueServer } from './queue-server.ts';

export class QueuesOnDemand implements RunningCapability {
  private readonly host: BasicHost;
  private readonly settings: SqsSettings;
  private readonly letters: HostHolds;
  private loading: Promise<QueueServer> | undefined;
  private server: QueueServer | undefined;
  private isStopping = false;

  constructor(host: BasicHost, settings: SqsSettings) {
    this.host = host;
    this.settings = settings;
    this.letters = new HostHolds(host, 'hold-letters');
    const name = host.process === 'member' ? GROUP_ZERO_STREAM : QUESTION_STREAM;
    host.streams.serve(name, (stream) => void this.load().then((server) => server.accept(stream)));
    host.calls.declare({ name: 'queues', audit: QUEUE_AUDIT_RULES });
    if (host.process !== 'member')
      host.calls.forward('queues', async (call) => (await this.load()).answer(call));
  }

  async listen(): Promise<void> {
    if (this.settings.listenUrls.length === 0 || this.host.process === 'member') return;
    await (await this.load()).listen(this.host);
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

  async backup(underWay: BackupUnderWay): Promise<BackupShare> {
    const [{ QueueBackup }, { foundedGroups, SpreadBackup }] = await Promise.all([
      import('./queue-backup.ts'),
      import('./spread-backup.ts'),
    ]);
    const { host, letters } = this;
    const parts = { host, letters, broker: () => this.server?.broker };
    const self = host.service.memberId;
    const hostsAll = foundedGroups(host).every((name) => host.groups.hostsOf(name).some((id) => id === self));
    return hostsAll && host.process === undefined
      ? new QueueBackup(parts, underWay)
      : new SpreadBackup(parts, underWay);
  }

  async shutDown(): Promise<void> {
    this.stop();
    await this.server?.untilAnswered();
  }

  stop(): void {
    this.isStopping = true;
    this.server?.stop();
  }

  private load(): Promise<QueueServer> {
    this.loading ??= import('./queue-server.ts').then((loaded) => {
      this.server = new loaded.QueueServer(this.host, this.settings, this.letters);
      if (this.isStopping) this.server.stop();
      return this.server;
    });
    return this.loading;
  }
}
