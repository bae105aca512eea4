/** Namespaces in a running member: their calls, health and backups. The rest loads with the first namespace. */

import { type NamespaceRecords, namespacesModule } from '@synod/coordination/namespaces/namespaces-module.ts';
import type { BackupShare, BackupUnderWay } from '../contract/backup.ts';
import type { RunningCapability } from '../contract/capability.ts';
import { type HealthFinding, warning } from '../host/health.ts';
import type { KeptNamespaces, NamespaceQuestion } from './kept-namespaces.ts';
import { NAMESPACE_QUESTION, ROUTE_STREAM } from './limits.ts';
import { NAMESPACES, NamespaceShare } from './namespace-backup.ts';
import type { NamespaceSurroundings } from './namespace-surroundings.ts';

export class Namespaces implements RunningCapability {
  private readonly around: NamespaceSurroundings;
  private readonly records: NamespaceRecords;
  private kept: KeptNamespaces | undefined;
  private isServing = false;
  private isStopped = false;

  constructor(around: NamespaceSurroundings) {
    const { host, cluster } = around;
    this.around = around;
    this.records = cluster.state(namespacesModule);
    host.calls.auditAs(NAMESPACES, {
      reads: /^(list|fill)$/,
      fields: /^(name|protocol|port|copies|quotaBytes|requestsPerSecondMax|root|isOpen)$/,
    });
    host.calls.serve(NAMESPACES, async (call) =>
      (await import('./namespace-calls.ts')).answerNamespaceCall(around, call),
    );
    host.members.serve<NamespaceQuestion>(NAMESPACE_QUESTION, async (question) =>
      (await this.load()).answer(question),
    );
    host.streams.serve(ROUTE_STREAM, (stream, from) => {
      if (this.kept === undefined) stream.destroy();
      else this.kept.takeRouted(stream, from).catch(() => stream.destroy());
    });
    host.checks.ofMember.push(() => this.kept?.findings() ?? []);
    host.checks.ofCluster.push(() => this.restoreFindings());
  }

  async listen(): Promise<void> {}

  /** From now on this member's list is as new as it was at its start, so no deleted namespace returns (H9). */
  serve(): void {
    const review = (): void => {
      if (this.isStopped || (this.kept === undefined && this.records.list().length === 0)) return;
      void this.load().then(
        (kept) => kept.review(),
        () => {},
      );
    };
    this.isServing = true;
    this.records.listeners.add(() => setImmediate(review));
    review();
  }

  backup(underWay: BackupUnderWay): BackupShare {
    return new NamespaceShare(this.around, underWay);
  }

  async shutDown(): Promise<void> {
    await this.kept?.shutDown();
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.kept?.stop();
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

  private async load(): Promise<KeptNamespaces> {
    const { KeptNamespaces } = await import('./kept-namespaces.ts');
    if (this.isStopped || !this.isServing) throw new Error('the member starts or stops');
    this.kept ??= new KeptNamespaces(this.around);
    return this.kept;
  }
}
