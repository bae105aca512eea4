/** What a member does for all namespaces, whichever process keeps them: their calls, health and backups. */

import { type NamespaceRecords, namespacesModule } from '@synod/coordination/namespaces/namespaces-module.ts';
import type { BackupShare, BackupUnderWay } from '../../host/contract/backup.ts';
import type { RunningCapability } from '../../host/contract/capability.ts';
import { type HealthFinding, warning } from '../../host/health.ts';
import { NAMESPACE_CALLS } from './declared-calls.ts';
import { NamespaceShare } from './namespace-backup.ts';
import type { ManagingParts } from './namespace-parts.ts';
import { ABOUT_NEW } from './namespace-questions.ts';
import type { NewNamespaces } from './new-namespaces.ts';

export class NamespaceService implements RunningCapability {
  private readonly around: ManagingParts;
  private readonly records: NamespaceRecords;
  private founding: NewNamespaces | undefined;
  private isServing = false;

  constructor(around: ManagingParts) {
    const { host, cluster } = around;
    this.around = around;
    this.records = cluster.state(namespacesModule);
    host.calls.serve(NAMESPACE_CALLS, async () =>
      (await import('./namespace-calls.ts')).namespaceActions(around),
    );
    host.members.serve(ABOUT_NEW, async (question) => {
      const { NewNamespaces } = await import('./new-namespaces.ts');
      if (!this.isServing) throw new Error('the member starts or stops');
      this.founding ??= new NewNamespaces(around);
      return await this.founding.answer(question);
    });
    host.checks.ofCluster.push(() => this.restoreFindings());
  }

  async listen(): Promise<void> {}

  serve(): void {
    this.isServing = true;
    this.records.listeners.add(() => setImmediate(() => this.founding?.review()));
  }

  backup(underWay: BackupUnderWay): BackupShare {
    return new NamespaceShare(this.around, underWay);
  }

  async stop(): Promise<void> {
    this.isServing = false;
    await this.founding?.stop();
  }

  private restoreFindings(): HealthFinding[] {
    return this.records
      .list()
      .flatMap(({ name, stage }) =>
        stage === 'serving'
          ? []
          : warning(
              `The namespace ${name} is being restored, and serves nobody yet.`,
              stage === 'filling'
                ? `If \`synod namespace restore\` has ended, run \`synod namespace delete ${name}\` and restore it again.`
                : '`synod group list` shows how its copies spread.',
            ),
      );
  }
}
