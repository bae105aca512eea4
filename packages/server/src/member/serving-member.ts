/** A member from its first tick to its last answer: its service, its capabilities, and its time. */

import { type Duplex, duplexPair } from 'node:stream';
import {
  assert,
  type GroupNumber,
  type Lane,
  type MemberId,
  type Replica,
  memberId as toMemberId,
} from '@synod/consensus';
import {
  type AgreedTransport,
  askAMember,
  type CoordinationMachine,
  CoordinationMember,
  type CoordinationMemberParts,
  MEMBER_CALLER,
} from '@synod/coordination';
import { TIME } from '@synod/coordination/control/cluster-clock.ts';
import { type MemberControl, openControl } from '@synod/coordination/control/member-control.ts';
import type { MemberRecovery } from '@synod/coordination/control/recovery/member-recovery.ts';
import { Tasks } from '@synod/coordination/waiting/tasks.ts';
import { ignoreTimeout } from '@synod/coordination/waiting/waits.ts';
import { cannotListen } from '@synod/runtime/start/cannot-listen.ts';
import { Damage } from '@synod/runtime/start/damage.ts';
import type { MemberIdentity } from '@synod/runtime/start/identity-file.ts';
import type { PeerBook } from '@synod/runtime/start/peer-book.ts';
import { StartFailure } from '@synod/runtime/start/start-failure.ts';
import { CLOCK, NODE_RUNTIME } from '@synod/runtime/time/runtime.ts';
import { withTimeout } from '@synod/runtime/time/waiting.ts';
import type { PeerTransport } from '@synod/runtime/transport/peer-transport.ts';
import { Admission } from '../base/admission/admission.ts';
import type { DiskFloor } from '../base/disk/disk-floor.ts';
import { StoreShrinker } from '../base/disk/store-shrinker.ts';
import type { RecentLog } from '../base/log/recent-log.ts';
import { addObserverMetrics, type MemberMetrics } from '../base/metrics/member-metrics.ts';
import type { PasswordHasher } from '../base/passwords/password-hasher.ts';
import { collectGarbage, memoryUse } from '../base/runtime/memory-use.ts';
import type { GroupParts, SharedSettings } from '../engine/groups/group-parts.ts';
import { HostedGroups } from '../engine/groups/hosted-groups.ts';
import { MemberGroups } from '../engine/groups/member-groups.ts';
import { containerMemory } from '../host/container-memory.ts';
import type { RunningCapability } from '../host/contract/capability.ts';
import { degraded, HealthChecks, type HealthFinding, taskFindings } from '../host/health.ts';
import type { Host, Protocol } from '../host/host.ts';
import { HttpRoutes } from '../host/http/http-routes.ts';
import { Listeners } from '../host/listeners.ts';
import { Loads } from '../host/loads.ts';
import type { MemberCalls } from '../host/member-calls.ts';
import type { MemberConfig } from '../host/member-config.ts';
import { memoryLimitOf, memoryOfThread } from '../host/memory-limit.ts';
import { type OwnCall, OwnCalls } from '../host/own-calls.ts';
import { follower } from '../host/service-calls.ts';
import { tokensOf } from '../host/tokens/group-tokens.ts';
import type { WebTokenKeys } from '../host/tokens/web-token-kind.ts';
import { OBSERVER_CALL_MS } from '../host/uplink.ts';
import { ACCESS_KEY_CALLS } from '../services/access-keys/declared-calls.ts';
import { MemberBackups } from '../services/backup/taking/member-backups.ts';
import { controlPorts } from '../services/control/control-ports.ts';
import { GROUP_CALLS, RECOVER_CALLS, recoverActions } from '../services/control/declared-calls.ts';
import { serveUpgrade, UPGRADE_CALLS } from '../services/control/upgrade-calls.ts';
import { serveDiagnostics } from '../services/diagnostics/diagnostics.ts';
import { OBSERVER_CALLS } from '../services/health/declared-calls.ts';
import { HealthService } from '../services/health/health-service.ts';
import { serveImports } from '../services/imports/serve-imports.ts';
import { NAMESPACES } from '../services/namespaces/namespace-backup.ts';
import type { ManagingParts } from '../services/namespaces/namespace-parts.ts';
import { NamespaceService } from '../services/namespaces/namespace-service.ts';
import { Namespaces } from '../services/namespaces/namespaces.ts';
import { serveUndo } from '../services/undo/serve-undo.ts';
import { watchAssertions } from './assertion-watch.ts';
import { connectMetrics } from './connect-metrics.ts';
import { ContainerBudget } from './container-budget.ts';
import { memberObserver } from './events.ts';
import { handOver, within } from './hand-over.ts';
import { groupParts, showGroups } from './host-groups.ts';
import { DRAIN_TIMEOUT_MS, HANDOVER_TIMEOUT_MS, SHUTDOWN_TIMEOUT_MS } from './limits.ts';
import type { LoadedProtocols } from './load-protocols.ts';
import { MemberClock } from './member-clock.ts';
import { DISK_GROUP, diskFindings, openDiskFloor } from './member-disk.ts';
import { passwordHasher, sharedSettings } from './member-settings.ts';
import { MemoryWatch } from './memory-watch.ts';
import type { ObserverLife } from './observer-life.ts';
import { openAudit } from './open-audit.ts';
import { ReleaseTrial } from './release-trial.ts';
import type { MemberTuning } from './running-member.ts';
import type { MemberStorage } from './storage.ts';
import type { WorkerPool } from './workers/worker-pool.ts';

export interface ServingMemberParts {
  readonly config: MemberConfig;
  readonly protocols: LoadedProtocols;
  readonly identity: MemberIdentity;
  readonly tuning: MemberTuning;
  readonly peers: PeerBook;
  readonly log: RecentLog;
  readonly metrics: MemberMetrics;
  readonly machine: CoordinationMachine;
  readonly replica: Replica;
  readonly transport: PeerTransport;
  /** The replica sends through it. */
  readonly agreedTransport: AgreedTransport;
  readonly members: MemberCalls;
  readonly storage: MemberStorage;
  readonly electionTicks: number;
  /** Undefined: tokens are simple ones. */
  readonly webTokenKeys: WebTokenKeys | undefined;
  readonly failed: (reason: string) => void;
  readonly damaged: (damage: Damage) => void;
  readonly ticked: () => void;
  readonly recovery: MemberRecovery;
  readonly observing: ObserverLife | undefined;
  /** Stops the member, and starts it again in this process. */
  readonly restart: () => void;
}

export class ServingMember {
  readonly member: CoordinationMember;
  readonly groups: MemberGroups;
  readonly control: MemberControl;
  readonly disk: DiskFloor;
  readonly listeners: Listeners;
  readonly capabilities: ReadonlyMap<string, RunningCapability>;
  private readonly parts: ServingMemberParts;
  private readonly id: MemberId;
  private readonly time: MemberClock;
  private readonly trial: ReleaseTrial;
  private readonly memory: MemoryWatch | undefined;
  private readonly ownGroups: HostedGroups;
  private readonly workers: WorkerPool | undefined;
  private readonly host: Host;
  private isServing = false;
  private readonly passwords: PasswordHasher;
  private readonly health: HealthService;
  private readonly protocols: readonly Protocol[];
  private readonly serving = Promise.withResolvers<void>();
  private readonly stopped = new AbortController();
  private timer: NodeJS.Timeout | undefined;
  readonly memoryBytes = (): number => this.memory?.privateBytes ?? 0;

  constructor(parts: ServingMemberParts) {
    const { config, identity, transport, storage, observing } = parts;
    this.parts = parts;
    this.id = toMemberId(identity.memberId);
    this.disk = openDiskFloor(parts);
    this.disk.expect(() => storage.backend.pendingBytes);
    this.memory = this.watchMemory();
    const isMemoryFull = (): boolean => this.memory?.isFull === true;
    this.time = this.makeClock();
    this.trial = new ReleaseTrial(config, parts.machine, this.id);
    const settings = {
      ...sharedSettings(parts, this.disk, () => transport.traffic()),
      isMemoryFull,
      time: this.time,
    };
    this.member = new CoordinationMember({
      ...settings,
      ...this.ownSettings(),
      zone: config.zone,
      observing,
      isLinkedInTree: (peer) => transport.reaches(peer as MemberId),
      isInTrial: () =>
        this.trial.leftMs > 0 ||
        this.member.observers?.registrar?.hasLatelyHeardBelow(parts.machine.modules.version) === true,
      mayFeed: () => this.isServing && !parts.recovery.isUnderWay,
      otherGroups: {
        need: (id) => this.control.departures.need(id),
        dependOn: (id) => this.control.departures.dependOn(id),
        objectToRemoval: (id, done) => this.control.departures.objectToRemoval(id, done),
      },
    });
    const around = this.groupParts(settings);
    this.ownGroups = new HostedGroups(around);
    this.groups = new MemberGroups(around, () => [this.ownGroups, ...(this.workers?.workers ?? [])]);
    showGroups(this.groups, parts.members, parts.metrics);
    this.passwords = passwordHasher(config, parts.machine);
    this.listeners = new Listeners({
      log: parts.log,
      tls: config.clientTls,
      limits: config,
      explain: (urls, error) => cannotListen('clients', urls, error),
    });
    const calls = new OwnCalls(() => this.member.service);
    this.health = new HealthService(
      { calls, members: parts.members, metrics: parts.metrics.families },
      () => ({
        host,
        ports: this.control.ports,
        capabilities: this.capabilities,
      }),
    );
    const host: Host = this.makeHost(calls);
    this.host = host;
    this.control = this.makeControl(host);
    this.addChecks(host);
    serveUndo(host, this.stopped.signal);
    watchAssertions(host, this.stopped.signal);
    parts.tuning.onHost?.(host, this.control);
    const { capabilities, inWorkers, dashboard } = parts.protocols;
    const own = capabilities.map(([name, open]) => [name, open(host)] as const);
    const workers = this.makeWorkers();
    this.workers = workers;
    serveDiagnostics(host, parts.log, workers?.workers ?? []);
    this.capabilities = new Map([
      ...inWorkers.map((name) => [name, workers!.standIn(name)] as const),
      ...own,
    ]);
    this.protocols = [
      ...own.map(([, capability]) => capability),
      ...(workers ? [workers] : []),
      ...(observing ? this.asObserver(host) : this.asMember(host)),
      ...(dashboard ? [dashboard(host)] : []),
    ];
  }

  /** An observer has only group 0, and no link to most members. */
  private asObserver({ calls }: Host): Protocol[] {
    const passUp = (call: OwnCall) => this.health.uplink.call(call, OBSERVER_CALL_MS);
    calls.passOn(GROUP_CALLS, passUp);
    calls.passOn(OBSERVER_CALLS, passUp);
    calls.passOn(UPGRADE_CALLS, passUp);
    calls.elsewhere = () => askAMember(this.parts.machine.directory.list());
    return [];
  }

  private asMember(host: Host): Protocol[] {
    const { recovery, transport, restart, protocols } = this.parts;
    const { ports, placer } = this.control;
    const coordinator = recovery.serve({ ports, connectedPeers: () => transport.connectedPeers, restart });
    serveUpgrade(host, ports);
    host.calls.serve(RECOVER_CALLS, () => recoverActions(coordinator));
    host.calls.serve(GROUP_CALLS, async () =>
      (await import('../services/control/group-calls.ts')).groupActions(host, placer, protocols.removable),
    );
    host.calls.serve(OBSERVER_CALLS, async () =>
      (await import('../services/health/observer-list.ts')).observerActions(host),
    );
    const around: ManagingParts = {
      host,
      protocols: this.parts.protocols.ofNamespaces,
      cluster: this.parts.machine,
      webTokenKeys: this.parts.webTokenKeys,
      keeps: () => this.workers === undefined,
      plantGroup: async (planting) => (await import('./restore-group.ts')).plantGroup(this.parts, planting),
    };
    const service = new NamespaceService(around);
    return [
      service,
      new Namespaces(around),
      new MemberBackups(host, new Map(this.capabilities).set(NAMESPACES, service)),
    ];
  }

  /** In an application's process, the memory is the application's business, unless it has given a limit. */
  private watchMemory(): MemoryWatch | undefined {
    const { config, tuning, log, metrics } = this.parts;
    if (!tuning.ownsProcess && config.memoryBytesMax === undefined) return undefined;
    const container = tuning.ownsProcess ? containerMemory(config.memoryBytesMax) : undefined;
    const watch = new MemoryWatch({
      limitBytes: memoryLimitOf(config),
      container: container && new ContainerBudget(container),
      measure: async () => [
        await memoryUse([this.member.replica, ...this.ownGroups.replicas]),
        ...((await this.workers?.memoryUses()) ?? []),
      ],
      heldBytes: () => this.host.admission.clientBytes,
      collectGarbage: async (collection) =>
        void (await Promise.all([this.workers?.collectGarbage(collection), collectGarbage(collection)])),
      log,
    });
    watch.addMetrics(metrics.families);
    return watch;
  }

  private makeControl(host: Host): MemberControl {
    const ports = controlPorts({
      host,
      cluster: this.member,
      copies: this.groups,
      transport: this.parts.transport,
      disk: this.disk,
      capabilities: () => this.capabilities,
      trialLeftMs: () => this.trial.leftMs,
    });
    return openControl(
      ports,
      async () => (await import('../services/health/obstacle-words.ts')).OBSTACLE_WORDS,
    );
  }

  private makeClock(): MemberClock {
    const { config, log, members, machine, observing } = this.parts;
    return new MemberClock(config.dataDirectory, log, {
      members,
      voters: () => machine.directory.list().flatMap(({ id, isLearner }) => (isLearner ? [] : id)),
      askMember: observing && (() => this.health.uplink.ask(TIME, {})),
    });
  }

  private addChecks(host: Host): void {
    host.checks.ofMember.push(
      () => diskFindings(this.disk.ownFigures),
      () => this.memory?.findings() ?? [],
      () => this.cloneFindings(),
      () => this.time.findings(),
      () => taskFindings(host.tasks.troubles),
    );
  }

  private cloneFindings(): HealthFinding[] {
    const { transport, peers } = this.parts;
    return [...transport.clones].map(([id, places]) =>
      degraded(
        `Two processes connect to it as ${peers.nameOf(id) ?? id}, at ${places.join(' and ')}. One has a copy of the other's data directory.`,
        'Stop the copy at once, because two voters with one id can lose writes. Empty its data directory, and let it join as a new member.',
      ),
    );
  }

  private groupParts(settings: SharedSettings): GroupParts {
    const { parts, member: cluster, disk } = this;
    const onMalformed = (from: string): void => parts.metrics.peers.receiveFailed(from);
    return groupParts({
      ...parts,
      cluster,
      settings,
      disk,
      onMalformed,
      memoryBytes: this.memoryBytes,
    });
  }

  private makeWorkers(): WorkerPool | undefined {
    const { parts } = this;
    const { config, protocols, storage, tuning } = parts;
    if (protocols.WorkerPool === undefined) return undefined;
    const workers = new protocols.WorkerPool(config.workers!, {
      ...parts,
      host: this.host,
      cluster: this.member,
      disk: this.disk,
      backend: storage.backend,
      journalSegmentBytes: tuning.journalSegmentBytes,
      capabilities: protocols.inWorkers,
      isMemoryFull: () => this.memory?.isFull === true,
      memoryBytes: this.memoryBytes,
      damaged: (...damage) => parts.damaged(new Damage(...damage)),
    });
    this.ownGroups.elsewhere = (name) => workers.copyOf(name);
    return workers;
  }

  /** What only group 0 has. */
  private ownSettings(): Omit<CoordinationMemberParts, keyof SharedSettings> & Partial<SharedSettings> {
    const { parts } = this;
    const { config, machine, replica, transport, storage, peers } = parts;
    const observe = memberObserver(parts.log, peers, {
      onFatal: parts.failed,
      onMalformed: (from) => parts.metrics.peers.receiveFailed(from),
    });
    return {
      replica,
      machine,
      backend: storage.backend,
      transport,
      agreedTransport: parts.agreedTransport,
      admitToDisk: (bytes, isBulk) => this.disk.admit(undefined, bytes, isBulk),
      autoCompaction: config.autoCompaction,
      corruptionChecks: config.corruptionChecks,
      membersChanged: () => transport.setPeers(peers.addresses()),
      observe: (event) => parts.observing?.takes(event) || observe(event),
      measurements: parts.metrics.requests,
    };
  }

  private makeHost(calls: OwnCalls): Host {
    const { config, log, metrics } = this.parts;
    const { service } = this.member;
    calls.serve(ACCESS_KEY_CALLS, async () =>
      (await import('../services/access-keys/access-key-calls.ts')).accessKeyActions(
        service,
        config.accessKeyPassphrases,
      ),
    );
    serveImports(calls, service);
    const loaded = {
      // All of etcd's watches are on this thread, however many others there are.
      admission: new Admission(memoryOfThread(config), undefined, memoryLimitOf(config)),
      listeners: this.listeners,
      passwords: this.passwords,
      metrics: metrics.families,
      checks: new HealthChecks(),
      tasks: new Tasks(NODE_RUNTIME, log),
    };
    return {
      ...loaded,
      loads: new Loads(loaded),
      config,
      process: config.workers ? 'member' : undefined,
      service,
      time: this.time,
      follow: follower(service, this.stopped.signal),
      clusterVersion: () => this.parts.machine.clusterVersion,
      serving: this.serving.promise,
      links: this.member.voterReports,
      reaches: (member) =>
        member === this.id || this.parts.transport.connectedPeers.includes(toMemberId(member)),
      observers: this.member.observers!,
      groups: this.ownGroups,
      streams: this.parts.transport.streams,
      members: this.parts.members,
      health: this.health,
      log,
      audit: openAudit(config, log, metrics.families),
      disk: this.disk,
      metricsPage: metrics.page,
      routes: new HttpRoutes(),
      calls,
      tokens: tokensOf(this.parts.webTokenKeys, this.member, this.time),
      failed: this.parts.failed,
      rangeAnswered: (query, milliseconds, succeeded) =>
        metrics.requests.rangeAnswered(query, milliseconds, succeeded),
    };
  }

  /** A client's end of a connection that no socket is needed for. */
  connect(): Duplex {
    const protocol = this.protocols.find(({ acceptLocal }) => acceptLocal !== undefined);
    assert(protocol?.acceptLocal !== undefined, "a member has the protocol that Synod's own client speaks");
    const [ours, theirs] = duplexPair();
    protocol.acceptLocal(theirs);
    return ours;
  }

  /** Opens the ports for clients. @throws StartFailure, CertificateFailure (as a rejection) */
  async listen(): Promise<void> {
    for (const protocol of this.protocols)
      await protocol.prepare?.().catch((cause: Error) => {
        throw new StartFailure(cause.message, { cause });
      });
    for (const protocol of this.protocols)
      await protocol.listen().catch((cause: Error) => {
        throw protocol === this.workers ? new StartFailure(cause.message, { cause }) : cause;
      });
  }

  /** Starts the ticks, and compares this member's data with the others'. Resolves to false if it must not serve. */
  isSound(): Promise<boolean> {
    this.startTicks();
    return new Promise((resolve) => this.member.checkBeforeServing(resolve));
  }

  /** Starts the ticks and takes part in the cluster. */
  begin(): void {
    connectMetrics(this.parts, this.member);
    addObserverMetrics(this.parts.metrics.families, this.member);
    this.reportRole();
    this.member.begin();
    this.startTicks();
    const { config, protocols } = this.parts;
    protocols.remindOfCertificates?.([config.clientTls, config.peerTls], this.host);
  }

  private startTicks(): void {
    if (this.timer !== undefined) return;
    const shrinker = new StoreShrinker(this.parts.storage.backend, this.parts.log);
    const tick = (): void => {
      if (!this.stopped.signal.aborted) {
        this.disk.tick();
        this.time.tick();
        this.trial.tick();
        void this.memory?.tick(CLOCK.nowMs());
        this.host.admission.isMemoryScarce = this.memory?.isScarce === true;
        shrinker.tick(this.disk.figures(undefined));
      }
      this.member.tick();
      this.ownGroups.tick();
      this.workers?.tick();
      if (this.isServing) this.groups.sweep();
      this.control.placer.tick();
      this.parts.observing?.tick(this.host);
      this.parts.ticked();
    };
    // After a stall, messages that have arrived are handled before the tick (pitfall 37).
    this.timer = setInterval(() => CLOCK.defer(tick), this.parts.config.heartbeatMs);
  }

  /**
   * Tells the cluster this member's name and addresses. Once this member has applied that entry, it has applied everything that was
   * committed before it started, and serves clients.
   */
  publish(done: () => void): void {
    const { name, advertisePeerUrls: peerUrls, advertiseClientUrls: clientUrls } = this.parts.config;
    const serve = (): void => {
      if (this.stopped.signal.aborted || this.isServing) return;
      this.isServing = true;
      if (this.parts.observing === undefined) this.trial.begin(this.member.life);
      this.serving.resolve();
      for (const protocol of this.protocols) protocol.serve?.();
      done();
    };
    if (this.parts.observing !== undefined) this.parts.observing.serveStale = serve;
    this.member.publish({ name, peerUrls, clientUrls }, () => {
      this.time
        .compare()
        .then(this.parts.tuning.beforeServing)
        .then(serve, ({ message }: Error) => this.parts.failed(message));
    });
  }

  /** The member has caught up in group 0. */
  openGroups(): void {
    void this.ownGroups.begin().then(() => this.workers?.begin());
  }

  /** For a message that is not of group 0. */
  receive(group: GroupNumber, from: MemberId, lane: Lane, bytes: Uint8Array): void {
    if (group === DISK_GROUP) {
      this.disk.hear(from, bytes);
      this.workers?.tellAll((worker) => worker.diskFigures(from, bytes));
    } else if (!this.ownGroups.receive(group, from, lane, bytes))
      this.workers?.receive(group, from, lane, bytes);
  }

  peerUnreachable(peer: MemberId): void {
    this.member.peerUnreachable(peer);
    this.ownGroups.peerUnreachable(peer);
    this.workers?.tellAll((worker) => worker.linkBroke(peer));
  }

  roleChanged(): void {
    this.reportRole();
    this.member.roleChanged();
  }

  /** Hands leadership over, finishes open requests while it takes no new ones, and ends. */
  async stop(): Promise<void> {
    this.member.voterReports.hinder('stopping');
    await Promise.all(this.protocols.map((protocol) => protocol.handOver?.()));
    const { links, reaches } = this.host;
    await Promise.all(
      [this.parts.replica, ...this.ownGroups.replicas].map((replica) => handOver(replica, links, reaches)),
    );
    this.listeners.shutDown();
    const clientsGone = Promise.all(this.protocols.map((protocol) => protocol.shutDown?.()));
    await within(DRAIN_TIMEOUT_MS, () => this.member.service.pendingCount === 0);
    // Watches never end by themselves.
    await withTimeout(clientsGone, SHUTDOWN_TIMEOUT_MS, 'the open requests').catch(ignoreTimeout);
    if (this.parts.config.observe?.isTransient && this.member.observers!.isEnrolled) await this.leaveRoster();
    this.time.save();
    this.trial.save();
    await this.abandon();
    const { machine } = this.parts;
    // Not needed for safety, but the next start has less to replay. Does not wait for a large entry.
    if (machine.isSettled) await new Promise<void>((resolve) => machine.persist(() => resolve()));
  }

  /** Ends now, in whatever state the member is. */
  async abandon(): Promise<void> {
    clearInterval(this.timer);
    this.stopped.abort();
    this.host.tasks.stop();
    this.listeners.close();
    await Promise.all(this.protocols.map((protocol) => protocol.stop()));
    await this.ownGroups.close();
    await Promise.all([this.time.saved, this.trial.saved]);
    await this.disk.close();
    await this.passwords.stop();
    await new Promise<void>((resolve) => this.member.stop(resolve));
  }

  /** If that fails, the leader forgets this observer later. */
  private async leaveRoster(): Promise<void> {
    let hasLeft = false;
    this.member.observers!.leave(() => {
      hasLeft = true;
    });
    await within(HANDOVER_TIMEOUT_MS, () => hasLeft || !this.member.service.hasLeader);
  }

  /** The generation for a new observer. The first question has the cluster draw one. */
  offerGeneration(): number | undefined {
    const { service, observers } = this.member;
    if (observers!.generation !== 0) return observers!.generation;
    service.submit(
      { module: 'observers', kind: 'begin', generation: Date.now() },
      { complete() {} },
      MEMBER_CALLER,
    );
    return undefined;
  }

  private reportRole(): void {
    const { role, leader } = this.parts.replica.status();
    this.parts.metrics.roleChanged(role === 'leader', leader);
  }
}
