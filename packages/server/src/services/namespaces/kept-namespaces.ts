/** The namespaces of one process: follows their list in group 0, and answers the other members about them. */

import type { Socket } from 'node:net';
import type { MemberId } from '@synod/consensus';
import { namespacesModule } from '@synod/coordination/namespaces/namespaces-module.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import { degraded, type HealthFinding } from '../../host/health.ts';
import { KeptNamespace } from './kept-namespace.ts';
import { POLL_MS, REVIEW_MS } from './limits.ts';
import { addNamespaceMetrics } from './namespace-metrics.ts';
import type { NamespaceParts } from './namespace-parts.ts';
import { namespaceUrls } from './namespace-port.ts';
import { ABOUT_KEPT, type NamespaceQuestion, type NamespaceReport } from './namespace-questions.ts';
import { takeRouted } from './routing.ts';
import type { ServedNamespace } from './served-namespace.ts';

export class KeptNamespaces {
  private readonly around: NamespaceParts;
  /** By group. */
  private readonly kept = new Map<string, KeptNamespace>();
  private isEnding = false;

  constructor(around: NamespaceParts) {
    this.around = around;
    around.host.tasks.every('open and close namespaces', REVIEW_MS, () => this.review());
    addNamespaceMetrics(around.host.metrics, this.kept);
  }

  review(): void {
    if (this.isEnding) return;
    const records = this.around.cluster.state(namespacesModule);
    for (const [group, kept] of this.kept) {
      if (records.inGroup(group) !== undefined) continue;
      kept.end();
      this.kept.delete(group);
      this.around.host.log.info('closed a deleted namespace', { namespace: kept.namespace.name });
    }
    for (const namespace of records.list()) {
      if (namespace.stage === 'filling' || !this.around.keeps(namespace.group)) continue;
      const kept = this.kept.get(namespace.group) ?? new KeptNamespace(this.around, namespace);
      this.kept.set(namespace.group, kept);
      kept.review(namespace);
    }
  }

  async answer(question: NamespaceQuestion): Promise<NamespaceReport[]> {
    if (question.kind === 'compact') {
      const kept = this.kept.get(question.group);
      return (await kept?.served?.compact()) ? [this.reportOf(kept!)] : [];
    }
    if (question.kind === 'oldSecrets') {
      const reports = [...this.kept.values()].map(async (kept) => {
        const oldSecrets = await kept.served?.oldSecrets(question);
        return oldSecrets === undefined ? [] : { ...this.reportOf(kept), oldSecrets };
      });
      return (await Promise.all(reports)).flat();
    }
    if (question.kind === 'report') {
      this.review();
      return [...this.kept.values()].map((kept) => this.reportOf(kept));
    }
    for (const { served } of this.kept.values()) void served?.dismiss(question.member);
    return [];
  }

  served(group: string): ServedNamespace | undefined {
    return this.kept.get(group)?.served;
  }

  takeRouted(stream: Socket, from: MemberId): Promise<void> {
    return takeRouted(stream, (group) => {
      const served = this.served(group);
      if (served?.takesClients !== true) return undefined;
      return (socket) => this.around.host.listeners.connections.admit(socket) && served.accept(socket, from);
    });
  }

  findings(): HealthFinding[] {
    return [...this.kept.values()].flatMap(({ namespace: { name }, portProblem }) =>
      portProblem === undefined
        ? []
        : degraded(
            `the namespace ${name} ${portProblem}.`,
            `Free the port, or choose another with \`synod namespace set ${name} --port\`. Members on one machine need \`--namespace-port-offset\`, except in \`synod dev\`.`,
          ),
    );
  }

  /** Ends the connections as a move does, also those that other members serve. */
  async shutDown(): Promise<void> {
    const { members, service } = this.around.host;
    const all = [...this.kept.values()];
    this.isEnding = true;
    for (const kept of all) kept.shut();
    const hosts = new Set(all.flatMap(({ passed, placed }) => (passed.size > 0 ? placed.route : [])));
    const question: NamespaceQuestion = { kind: 'dismiss', member: service.memberId };
    await Promise.allSettled([
      ...all.map(({ served }) => served?.vacate()),
      ...[...hosts].map((id) => members.ask(id, ABOUT_KEPT, question)),
    ]);
    await pollUntil(() => all.every(({ passed }) => passed.size === 0), { everyMs: POLL_MS });
  }

  stop(): void {
    this.isEnding = true;
    for (const kept of this.kept.values()) kept.end();
  }

  private reportOf({ namespace, placed, served, isPortOpen, portProblem }: KeptNamespace): NamespaceReport {
    const { config } = this.around.host;
    const { group, port, root } = namespace;
    const isServed = config.isWitness || !placed.isHost || (served?.takesClients === true && served.hasRoot);
    const service = served?.state.service;
    return {
      group,
      isReady: isPortOpen && isServed && placed.hosts.length > 0,
      port,
      rootEdition: root?.edition ?? 0,
      urls: isPortOpen ? namespaceUrls(config, 'advertiseClientUrls', port) : [],
      portProblem,
      copy: service && {
        isAuthEnabled: service.authEnabled,
        revision: service.revision,
        isFull: service.activeAlarms().some(({ kind }) => kind === 'noSpace'),
        usedBytes: service.status().storeBytesUsed,
      },
    };
  }
}
