/** Keeps this member in the catalogue: its node, its health and, unless it is an observer, the service `consul`. */

import { isDeepStrictEqual } from 'node:util';
import {
  type Catalogue,
  type CatalogueStep,
  catalogueModule,
  MEMBER_CALLER,
  NODE_ALIVE,
  reachability,
  serviceTopic,
} from '@synod/coordination';
import type { ConsulMember } from '../calls/consul-member.ts';
import { memberNode, SERVER_SERVICE, serverService } from './agent-node.ts';

/** After a failure, such as a cluster that has no leader or runs older releases too. */
const RETRY_MS = 500;

export class OwnNode {
  private readonly member: ConsulMember;
  private stopWaiting: (() => void) | undefined;
  private retry: NodeJS.Timeout | undefined;
  private isStopped = false;

  constructor(member: ConsulMember) {
    this.member = member;
  }

  /** Registers the member, and again whenever somebody has removed or changed it. */
  start(): void {
    if (this.isStopped) return;
    this.member.follow(catalogueModule, (catalogue) => this.look(catalogue));
  }

  stop(): void {
    this.isStopped = true;
    this.stopWaiting?.();
    clearTimeout(this.retry);
  }

  private look(catalogue: Catalogue): void {
    this.stopWaiting?.();
    const { nodeName, isObserver } = this.member;
    const isThere =
      isDeepStrictEqual(catalogue.node(nodeName)?.facts, memberNode(this.member)) &&
      catalogue.check(nodeName, NODE_ALIVE) !== undefined &&
      (isObserver || catalogue.service(nodeName, SERVER_SERVICE) !== undefined);
    const topic = isObserver ? 'nodes' : serviceTopic(SERVER_SERVICE);
    if (isThere) this.stopWaiting = catalogue.waiters.wait([topic], () => this.startIn(0));
    else this.register(catalogue);
  }

  private startIn(milliseconds: number): void {
    clearTimeout(this.retry);
    this.retry = setTimeout(() => this.start(), milliseconds);
  }

  private register(catalogue: Catalogue): void {
    const { member } = this;
    const home = member.service.memberId;
    // After a repair, the node and its checks name the id from before.
    const former = catalogue.node(member.nodeName)?.facts.member || home;
    const inherited =
      former === home
        ? []
        : catalogue
            .runChecks()
            .filter(
              ({ facts: { run, node } }) =>
                run?.home === former && (node === member.nodeName || !run.isMovable),
            );
    const steps: readonly CatalogueStep[] = [
      { kind: 'setNode', node: memberNode(member) },
      { kind: 'setCheck', check: reachability(member.nodeName, true), keepsStatus: former === home },
      ...inherited.map(
        ({ facts, modifyIndex: index }): CatalogueStep => ({
          kind: 'setCheck',
          check: { ...facts, run: { ...facts.run!, home } },
          index,
        }),
      ),
      ...(member.isObserver ? [] : [{ kind: 'setService', service: serverService(member) } as const]),
    ];
    member.service.submitTo(
      catalogueModule,
      { module: 'catalogue', kind: 'change', steps },
      { complete: ({ kind }) => this.startIn(kind === 'catalogueChanged' ? 0 : RETRY_MS) },
      MEMBER_CALLER,
    );
  }
}
