/** One namespace at one member, host or not: keeps its group and its port, and finds a host for each connection. */
import { hash } from 'node:crypto';
import type { Socket } from 'node:net';
import { MEMBER_CALLER, placementsModule } from '@synod/coordination';
import { type Namespace, namespacesModule } from '@synod/coordination/namespaces/namespaces-module.ts';
import { type Log, withFacts } from '@synod/runtime/log/log.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import type { PlacedGroup } from '../../engine/groups/groups-api.ts';
import type { Listener } from '../../host/listeners.ts';
import { submit } from '../../host/service-calls.ts';
import { SharedRate } from '../../host/shared-rate.ts';
import { BRIEF_HISTORY, HOST_WAIT_MS, OWN_COPY_WAIT_MS, POLL_MS } from './limits.ts';
import { NAMESPACE_MODULES } from './namespace-backup.ts';
import type { NamespaceParts } from './namespace-parts.ts';
import { openNamespacePort } from './namespace-port.ts';
import { routeTo } from './routing.ts';
import { type NamespaceKeeper, ServedNamespace } from './served-namespace.ts';

export class KeptNamespace implements NamespaceKeeper {
  namespace: Namespace;
  readonly placed: PlacedGroup;
  readonly rate = new SharedRate();
  /** The connections that wait for a host, or are piped to one. */
  readonly passed = new Set<Socket>();
  /** Why the port is not open. */
  portProblem: string | undefined;
  private readonly around: NamespaceParts;
  private readonly log: Log;
  private copy: ServedNamespace | undefined;
  private door: { readonly port: number; readonly listener: Listener } | undefined;
  private isOpeningPort = false;
  private isShut = false;

  constructor(around: NamespaceParts, namespace: Namespace) {
    const { config, groups, service, log } = around.host;
    const { name, group } = namespace;
    this.around = around;
    this.namespace = namespace;
    this.log = withFacts(log, { namespace: name });
    this.placed = groups.keepPlaced({
      name: group,
      modules: NAMESPACE_MODULES,
      ownSettings: {
        clusterId: hash('sha256', `${service.clusterId} ${group}`).slice(0, 16),
        // The quota may have changed when the copy opens, and `serve` sets it.
        storeBytesMax: Number.POSITIVE_INFINITY,
        autoCompaction: around.protocols.get(namespace.protocol)?.readsHistory
          ? config.autoCompaction
          : (config.autoCompaction ?? BRIEF_HISTORY),
        corruptionChecks: config.corruptionChecks,
      },
      serve: (state) => {
        this.copy = new ServedNamespace(around, this, state);
        return this.copy;
      },
    });
    this.placed.listeners.add(() => this.served?.review());
  }

  get quotaBytes(): number {
    return this.namespace.quotaBytes || this.around.host.config.storeBytesMax;
  }

  get served(): ServedNamespace | undefined {
    return this.copy?.state.closing.aborted === false ? this.copy : undefined;
  }

  get isPortOpen(): boolean {
    return this.door?.port === this.namespace.port;
  }

  review(namespace: Namespace): void {
    this.namespace = namespace;
    this.rate.set(namespace.requestsPerSecondMax);
    this.served?.review();
    if (namespace.stage === 'spreading') this.endRestore();
    else if (!this.isPortOpen && !this.isOpeningPort && !this.isShut) void this.openPort();
  }

  /** Takes no new connections. */
  shut(): void {
    this.isShut = true;
    this.door?.listener.close();
  }

  /** The group's closing ends the clients of this member's own copy. */
  end(): void {
    this.shut();
    for (const socket of this.passed) socket.destroy();
  }

  /** NS6: a restored namespace takes no write that only one member would have. */
  private endRestore(): void {
    const { host, cluster } = this.around;
    const { group } = this.namespace;
    const placements = cluster.state(placementsModule);
    const takers = placements.takers();
    // A member that is down gets its copy later.
    const running = Math.max(2, takers.filter(({ id }) => host.reaches(id)).length);
    const wanted = Math.min(placements.copiesOf(group), takers.length, running);
    const { stage = 'settled' } = placements.of(group) ?? {};
    if (this.served === undefined || stage !== 'settled' || this.placed.hosts.length < wanted) return;
    const command = { module: 'namespaces', kind: 'change', group, stage: 'serving' } as const;
    void submit(host.service, namespacesModule, command, MEMBER_CALLER);
  }

  private async openPort(): Promise<void> {
    const { namespace } = this;
    this.isOpeningPort = true;
    this.door?.listener.close();
    this.door = undefined;
    try {
      const listener = await openNamespacePort(this.around, namespace, (socket) => this.accept(socket));
      this.door = { port: namespace.port, listener };
      this.portProblem = undefined;
      if (this.isShut) listener.close();
      else if (listener.ports.length > 0)
        this.log.info('opened the port of a namespace', { port: listener.ports[0] });
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.portProblem)
        this.log.warn('the port of a namespace is closed, and is tried again', { error: message });
      this.portProblem = message;
    } finally {
      this.isOpeningPort = false;
    }
  }

  private accept(socket: Socket): void {
    if (this.takes(socket)) return;
    this.passed.add(socket);
    socket.on('error', () => {}).once('close', () => this.passed.delete(socket));
    // A port with and without TLS lets the bytes flow after this call.
    process.nextTick(() => {
      socket.pause();
      void this.findHost(socket);
    });
  }

  private takes(socket: Socket): boolean {
    const { served } = this;
    if (served?.takesClients !== true) return false;
    served.accept(socket, this.around.host.service.memberId);
    return true;
  }

  private async findHost(socket: Socket): Promise<void> {
    const { group } = this.namespace;
    const { streams } = this.around.host;
    const beganMs = performance.now();
    for (
      let waitedMs = 0;
      waitedMs < HOST_WAIT_MS && !socket.destroyed;
      waitedMs = performance.now() - beganMs
    ) {
      if (this.takes(socket)) {
        this.passed.delete(socket);
        return void socket.resume();
      }
      if (!this.placed.isHost || waitedMs > OWN_COPY_WAIT_MS)
        for (const member of this.placed.route)
          if (!streams.isSilent(member) && (await routeTo(streams, { member, group }, socket))) return;
      await sleep(Math.max(POLL_MS, waitedMs / 4));
    }
    socket.destroy();
  }
}
