/** A namespace at one of its hosts, for as long as the copy is open: its protocol, its clients, and what it takes from group 0. */

import type { Socket } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { MEMBER_CALLER } from '@synod/coordination';
import { keyspaceModule } from '@synod/coordination/keyspace/keyspace-module.ts';
import {
  type Namespace,
  type NamespaceCommand,
  namespacesModule,
} from '@synod/coordination/namespaces/namespaces-module.ts';
import { dismiss } from '@synod/network/sockets/dismissal.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import type { GroupState, PlacedGroup, ServedCopy } from '../../engine/groups/groups-api.ts';
import type { Protocol } from '../../host/host.ts';
import type { OldSecret, Revocation } from '../../host/old-secrets.ts';
import { OwnCallError } from '../../host/own-calls.ts';
import { isServiceFailure, read, submit } from '../../host/service-calls.ts';
import type { SharedRate } from '../../host/shared-rate.ts';
import { type PassedAnswer, type PassedCall, serveUndo, UNDO_CALLS } from '../undo/serve-undo.ts';
import { IDLE_DISMISSED_MS, POLL_MS } from './limits.ts';
import { type NamespaceHost, namespaceHost } from './namespace-host.ts';
import type { NamespaceParts } from './namespace-parts.ts';
import { namespaceUrls, portAt } from './namespace-port.ts';
import { namespaceSecrets } from './namespace-secrets.ts';

/** What outlasts a copy. */
export interface NamespaceKeeper {
  /** As group 0 has it now. */
  readonly namespace: Namespace;
  readonly quotaBytes: number;
  readonly placed: PlacedGroup;
  readonly rate: SharedRate;
}

export class ServedNamespace implements ServedCopy {
  readonly state: GroupState;
  private readonly around: NamespaceParts;
  private readonly keeper: NamespaceKeeper;
  /** With the member that has passed each on, or this one. */
  private readonly clients = new Map<Socket, string>();
  private running: { readonly host: NamespaceHost; readonly protocol: Protocol } | undefined;
  private isLeaving = false;
  private isBusy = false;
  /** The last one that is done here. A rotation repeats it while another part fails, and it interrupts watches. */
  private revoked: Revocation | undefined;

  constructor(around: NamespaceParts, keeper: NamespaceKeeper, state: GroupState) {
    this.around = around;
    this.keeper = keeper;
    this.state = state;
    state.closing.addEventListener('abort', () => this.end());
    this.review();
  }

  get takesClients(): boolean {
    return this.running !== undefined && !this.isLeaving;
  }

  /** Whether the last password that the operator has given is in force. */
  get hasRoot(): boolean {
    return (
      (this.keeper.namespace.root?.edition ?? 0) <= this.state.machine.state(namespacesModule).rootEdition
    );
  }

  /** Only while it takes clients. */
  accept(socket: Socket, from: string): void {
    const { host, protocol } = this.running!;
    this.clients.set(socket, from);
    socket.once('close', () => this.clients.delete(socket));
    if (protocol.acceptLocal === undefined) host.listeners.accept(socket);
    else protocol.acceptLocal(socket);
  }

  /** What fails is tried again at the next review. */
  review(): void {
    const { host } = this.around;
    if (this.isLeaving) return;
    this.state.setQuota(this.keeper.quotaBytes);
    if (this.isBusy || host.config.isWitness || this.keeper.namespace.stage !== 'serving') return;
    this.isBusy = true;
    this.catchUp()
      .catch(({ message }: Error) => host.groups.takeDown(this.keeper.namespace.group, message))
      .finally(() => {
        this.isBusy = false;
      });
  }

  /** @returns whether all history is compacted now */
  async compact(): Promise<boolean> {
    const { service } = this.state;
    const current = await read(service, keyspaceModule, true, ({ revision }) => revision);
    if (isServiceFailure(current)) return false;
    await submit(
      service,
      keyspaceModule,
      { module: 'keyspace', kind: 'compact', revision: current },
      MEMBER_CALLER,
    );
    return service.compactRevision >= current;
  }

  /** For the cluster's root. */
  async undo({ action, input }: PassedCall): Promise<PassedAnswer[]> {
    if (this.running === undefined) return [];
    try {
      return [
        {
          output: await this.running.host.calls.call({
            service: UNDO_CALLS.name,
            action,
            input,
            caller: MEMBER_CALLER,
          }),
        },
      ];
    } catch (error) {
      if (!(error instanceof OwnCallError)) throw error;
      return [{ status: error.status, message: error.message }];
    }
  }

  /** Undefined: this member does not lead, or has not finished. */
  async oldSecrets(wanted: Revocation): Promise<OldSecret[] | undefined> {
    const {
      running,
      state: { service },
    } = this;
    if (running === undefined || !this.hasRoot || service.status().leader !== service.memberId)
      return undefined;
    const revocation = isDeepStrictEqual(wanted, this.revoked) ? { keyId: wanted.keyId } : wanted;
    const ofUsers = await namespaceSecrets(this.around.host, service, this.keeper.namespace, revocation);
    const left = ofUsers?.concat((await running.protocol.oldSecrets?.(revocation)) ?? []);
    if (left !== undefined && wanted.revokes !== undefined) this.revoked = wanted;
    return left;
  }

  async vacate(): Promise<void> {
    this.isLeaving = true;
    const idle = setTimeout(() => {
      this.running?.host.listeners.shutDown();
      void this.running?.protocol.shutDown?.();
    }, IDLE_DISMISSED_MS);
    await this.dismiss().finally(() => clearTimeout(idle));
  }

  /** Ends the clients that came through a member, or all. Resolves when they are gone, which those with a watch never are. */
  async dismiss(from?: string): Promise<void> {
    const leaving = [...this.clients].flatMap(([socket, member]) =>
      (from ?? member) === member ? socket : [],
    );
    for (let untold = leaving; leaving.some(({ destroyed }) => !destroyed); await sleep(POLL_MS))
      untold = untold.filter((socket) => !socket.destroyed && !dismiss(socket));
  }

  private async catchUp(): Promise<void> {
    for (let command = this.nextCommand(); command !== undefined; command = this.nextCommand()) {
      const { kind } = await submit(this.state.service, namespacesModule, command, MEMBER_CALLER);
      if (kind !== 'namespacesChanged' || this.isLeaving) return;
    }
    // NS3: no client comes before root.
    if (this.running === undefined) await this.begin();
  }

  /** Each host lists itself, because only it knows its port. The leader takes the others out (H6). */
  private nextCommand(): NamespaceCommand | undefined {
    const { config, service } = this.around.host;
    const { namespace, placed } = this.keeper;
    const { directory } = this.state.machine;
    const module = 'namespaces';
    if (!this.hasRoot) return { module, kind: 'setRoot', root: namespace.root! };
    if (!placed.isHost) return undefined;
    const id = service.memberId;
    const clientUrls = namespaceUrls(config, 'advertiseClientUrls', namespace.port);
    const host = { id, name: config.name, peerUrls: config.advertisePeerUrls, clientUrls };
    const { name, peerUrls, clientUrls: listed } = directory.member(id) ?? {};
    if (!isDeepStrictEqual({ id, name, peerUrls, clientUrls: listed }, host))
      return { module, kind: 'listHost', host };
    // A leader that is cut off from group 0 may not know the newest hosts.
    if (this.state.service.status().leader !== id || !service.hasLeader) return undefined;
    const former = directory.list().find((member) => !placed.hosts.some((one) => one === member.id));
    return former && { module, kind: 'unlistHost', id: former.id };
  }

  private async begin(): Promise<void> {
    const { config } = this.around.host;
    const { namespace, rate } = this.keeper;
    const support = this.around.protocols.get(namespace.protocol);
    const serve = await support?.load(config.capabilities[support.capability]);
    if (serve === undefined || this.isLeaving) return;
    const host = namespaceHost(this.around, { ...namespace, rate }, this.state);
    serveUndo(host, this.state.closing);
    const own = namespaceUrls(config, 'listenClientUrls', namespace.port);
    // A member with only Unix sockets still serves what others pass on.
    const urls = own.length > 0 ? own : [`http://localhost:${portAt(config, namespace.port)}`];
    const protocol = serve(host, urls);
    await protocol.listen();
    this.running = { host, protocol };
    if (this.isLeaving) return this.end();
    protocol.serve?.();
    host.log.info('serves a namespace');
  }

  private end(): void {
    this.isLeaving = true;
    this.running?.host.listeners.close();
    void this.running?.protocol.stop();
    this.running = undefined;
    for (const socket of this.clients.keys()) socket.destroy();
  }
}
