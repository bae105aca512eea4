/** The namespaces in one process of a member. Their code loads with the first one. */

import { type NamespaceRecords, namespacesModule } from '@synod/coordination/namespaces/namespaces-module.ts';
import type { Protocol } from '../../host/host.ts';
import { UNDO_IN_NAMESPACE } from '../undo/serve-undo.ts';
import type { KeptNamespaces } from './kept-namespaces.ts';
import { ROUTE_STREAM } from './limits.ts';
import type { NamespaceParts } from './namespace-parts.ts';
import { ABOUT_KEPT } from './namespace-questions.ts';

export class Namespaces implements Protocol {
  private readonly around: NamespaceParts;
  private readonly records: NamespaceRecords;
  private kept: KeptNamespaces | undefined;
  private isServing = false;
  private isStopped = false;

  constructor(around: NamespaceParts) {
    const { host, cluster } = around;
    this.around = around;
    this.records = cluster.state(namespacesModule);
    host.members.serve(ABOUT_KEPT, async (question) =>
      this.keepsNone ? [] : (await this.load()).answer(question),
    );
    host.members.serve(UNDO_IN_NAMESPACE, (call) => this.kept?.served(call.group)?.undo(call) ?? []);
    host.streams.serve(ROUTE_STREAM, (stream, from) => {
      if (this.kept === undefined) stream.destroy();
      else this.kept.takeRouted(stream, from).catch(() => stream.destroy());
    });
    host.checks.ofMember.push(() => this.kept?.findings() ?? []);
  }

  async listen(): Promise<void> {}

  /** From now on this member's list is as new as it was at its start, so no deleted namespace returns (H9). */
  serve(): void {
    this.isServing = true;
    this.records.listeners.add(() => setImmediate(() => this.review()));
    this.review();
  }

  review(): void {
    if (this.keepsNone) return;
    // It rejects while the member starts or stops.
    this.load().then(
      (kept) => kept.review(),
      () => {},
    );
  }

  async shutDown(): Promise<void> {
    await this.kept?.shutDown();
  }

  stop(): void {
    this.isStopped = true;
    this.kept?.stop();
  }

  private get keepsNone(): boolean {
    return this.kept === undefined && !this.records.list().some(({ group }) => this.around.keeps(group));
  }

  private async load(): Promise<KeptNamespaces> {
    const { KeptNamespaces } = await import('./kept-namespaces.ts');
    if (this.isStopped || !this.isServing) throw new Error('the member starts or stops');
    this.kept ??= new KeptNamespaces(this.around);
    return this.kept;
  }
}
