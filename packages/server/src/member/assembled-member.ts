/** Assembles a member from its parts and runs it. What one part needs of another is passed in here, as a port or a callback. */

import type { Duplex } from 'node:stream';
import {
  assert,
  GROUP_ZERO,
  type GroupNumber,
  type Lane,
  type MemberId,
  type Replica,
  memberId as toMemberId,
} from '@synod/consensus';
import {
  AgreedTransport,
  ConnectedOutputs,
  type CoordinationMachine,
  createMachine,
  observersModule,
} from '@synod/coordination';
import { grantRepair } from '@synod/coordination/control/grant-repair.ts';
import { updateOwnUrls } from '@synod/coordination/control/recovery/list-changes.ts';
import type { MemberRecovery } from '@synod/coordination/control/recovery/member-recovery.ts';
import { addressOf } from '@synod/network/sockets/socket-url.ts';
import { CertificateFailure } from '@synod/network/tls/pem-file.ts';
import { replicaObserver } from '@synod/runtime/log/replica-log.ts';
import { AwaitingState, livesInLog } from '@synod/runtime/start/awaiting-state.ts';
import { Damage, markOutdated, Superseded } from '@synod/runtime/start/damage.ts';
import type { MemberIdentity } from '@synod/runtime/start/identity-file.ts';
import { PeerBook } from '@synod/runtime/start/peer-book.ts';
import { keepIdentity } from '@synod/runtime/start/settle-identity.ts';
import { ConfigurationFault, StartFailure } from '@synod/runtime/start/start-failure.ts';
import type { ClusterFacts } from '@synod/runtime/transport/cluster-question.ts';
import { withoutFoundingFlags } from '@synod/runtime/transport/handshake.ts';
import {
  PeerTransport,
  type PeerTransportOptions,
  type TransportObserver,
} from '@synod/runtime/transport/peer-transport.ts';
import type { RecentLog } from '../base/log/recent-log.ts';
import type { MemberMetrics } from '../base/metrics/member-metrics.ts';
import { forgetAwaitedState, isStateAwaited } from '../engine/storage/replaced-state.ts';
import { MemberCalls } from '../host/member-calls.ts';
import type { MemberConfig } from '../host/member-config.ts';
import type { WebTokenKeys } from '../host/tokens/web-token-kind.ts';
import { reportSnapshot, transportObserver } from './events.ts';
import type { LoadedProtocols } from './load-protocols.ts';
import { DISK_GROUP } from './member-disk.ts';
import type { ObserverLife } from './observer-life.ts';
import { OldCopyCheck, REPORTS_GROUP } from './old-copy-check.ts';
import { type OpenedReplica, openMemberReplica } from './open-member-replica.ts';
import { failStart, openRecovery, recoverAtStart } from './open-recovery.ts';
import { RepairProgress } from './repair-progress.ts';
import type { MemberLife, RepairHistory } from './repairing-member.ts';
import type { MemberTuning, RunningMember } from './running-member.ts';
import { ServingMember } from './serving-member.ts';
import type { MemberStorage } from './storage.ts';
import { listening } from './take-places.ts';

interface MemberParts {
  readonly config: MemberConfig;
  readonly protocols: LoadedProtocols;
  readonly identity: MemberIdentity;
  readonly log: RecentLog;
  readonly metrics: MemberMetrics;
  readonly storage: MemberStorage;
  readonly tuning: MemberTuning;
  readonly history: RepairHistory;
}

/** How a member or an observer treats its peers. */
type PeerTerms = Pick<
  PeerTransportOptions,
  'standing' | 'knownLife' | 'clusterFacts' | 'grantRepair' | 'onReceive'
> &
  Pick<TransportObserver, 'refused'>;

export class AssembledMember implements MemberLife {
  private readonly config: MemberConfig;
  private readonly protocols: LoadedProtocols;
  readonly identity: MemberIdentity;
  private readonly log: RecentLog;
  private readonly metrics: MemberMetrics;
  private readonly storage: MemberStorage;
  private readonly tuning: MemberTuning;
  private readonly id: MemberId;
  private readonly outputs = new ConnectedOutputs();
  private readonly machine: CoordinationMachine;
  private readonly peers: PeerBook;
  private readonly transport: PeerTransport;
  private readonly agreedTransport: AgreedTransport;
  /** Answers from the start, so that the others can tell a member that is not ready from one of an older release. */
  private readonly members: MemberCalls;
  private readonly electionTicks: number;
  /** Undefined until the replica is open and the state is there. */
  private serving: ServingMember | undefined;
  /** Defined while this member waits for another member's state. */
  private awaiting: AwaitingState | undefined;
  /** Undefined until the replica is open. */
  private oldCopyCheck: OldCopyCheck | undefined;
  /** Whether the journal had no entry at the start. */
  private wasEmpty = true;
  private isDamaged = false;
  private hasKnownLeader = false;
  private readonly repairProgress: RepairProgress;
  private readonly recovery: MemberRecovery;
  private readonly observing: ObserverLife | undefined;
  private readonly interruption = Promise.withResolvers<Damage | undefined>();
  readonly interrupted = this.interruption.promise;
  private announceState: () => void = () => {};
  private stopping: Promise<void> | undefined;
  private announceFailure: (reason: string) => void = () => {};
  private announceRemoval: (advice: string) => void = () => {};
  private announceReady: () => void = () => {};
  readonly failed: Promise<string>;
  readonly removed: Promise<string>;
  readonly ready: Promise<void>;

  constructor({ config, protocols, identity, log, metrics, storage, tuning, history }: MemberParts) {
    this.config = config;
    this.protocols = protocols;
    this.identity = identity;
    this.log = log;
    this.metrics = metrics;
    this.storage = storage;
    this.tuning = tuning;
    this.id = toMemberId(identity.memberId);
    this.electionTicks = Math.max(2, Math.round(config.electionTimeoutMs / config.heartbeatMs));
    this.failed = new Promise((resolve) => {
      this.announceFailure = resolve;
    });
    this.removed = new Promise((resolve) => {
      this.announceRemoval = resolve;
    });
    this.ready = new Promise((resolve) => {
      this.announceReady = resolve;
    });
    const founders = identity.founders.map((founder) => ({ ...founder, clientUrls: [], isLearner: false }));
    const { outputs } = this;
    this.machine = storage.load(() =>
      createMachine({ backend: storage.backend, outputs, observer: metrics.applies, founders }),
    );
    const { directory } = this.machine;
    history.members = () => directory.list();
    this.repairProgress = new RepairProgress(identity, history.repaired, log, metrics.repairs);
    const { machine, electionTicks } = this;
    this.recovery = openRecovery({ config, identity, tuning, electionTicks }, machine, log);
    this.peers = new PeerBook({
      self: this.id,
      directory,
      acquaintances: identity.acquaintances,
      isLost: (id) => this.recovery.record.isLost(id),
      moved: config.updatesPeerUrls ? config.founders : [],
      observerName: (id) => machine.state(observersModule).observer(id)?.name,
    });
    this.observing =
      protocols.ObserverLife &&
      new protocols.ObserverLife({
        config,
        identity,
        log,
        paces: tuning.joinPaces,
        peers: this.peers,
        peersChanged: () => this.transport.setPeers(this.peers.addresses()),
        restart: (reason) =>
          reason === undefined ? this.interruption.resolve(undefined) : this.announceDamage(reason),
        failed: (reason) => this.announceFailure(reason),
      });
    this.transport = this.makeTransport();
    this.agreedTransport = new AgreedTransport(this.transport);
    this.members = new MemberCalls(this.id, this.transport.streams);
  }

  private makeTransport(): PeerTransport {
    const { config, identity, log, metrics, tuning, peers } = this;
    const observer = transportObserver(log, (peer) => this.peers.nameOf(peer), metrics.peers);
    const { refused, ...terms } = this.observing ? this.observerTerms(observer) : this.memberTerms(observer);
    return new PeerTransport({
      ...terms,
      ...(config.peerTls === undefined ? {} : { tls: config.peerTls }),
      id: this.id,
      clusterId: identity.clusterId,
      // A forced start declares members lost before it connects.
      get peers() {
        return peers.addresses();
      },
      ownUrls: config.advertisePeerUrls,
      timing: { silentAfterMs: config.electionTimeoutMs },
      onIntroduced: (peer, urls) => {
        if (this.peers.introduce(peer, urls)) this.transport.setPeers(this.peers.addresses());
      },
      // A peer may open a group before this member knows of it.
      hostsGroup: () => true,
      onUnreachable: (peer) => (this.serving ?? this.awaiting)?.peerUnreachable(peer),
      takesPeers: () => (this.serving ?? this.awaiting) !== undefined,
      onDisowned: (reason) => this.disowned(reason),
      onRemoved: () =>
        this.announceRemoval(
          `this member has been removed from the cluster. To let it in again: empty its data directory (${config.dataDirectory}), add it with synod member add unless you have, and start it with --initial-cluster-state existing.`,
        ),
      onRefused: (peer, refusal) => {
        if (!this.peers.isReplaced(peer)) tuning.onRefused?.(peer, refusal);
      },
      observer: {
        ...observer,
        refused,
        connected: (peer) => {
          observer.connected(peer);
          this.oldCopyCheck?.connected(toMemberId(peer));
        },
      },
    });
  }

  private memberTerms(observer: TransportObserver): PeerTerms {
    return {
      standing: (peer) => this.peers.standing(peer),
      knownLife: (peer) => this.machine.latestIncarnation(peer) ?? this.awaiting?.lives.get(peer),
      clusterFacts: () => this.clusterFacts(),
      grantRepair: (request) => this.serving && grantRepair(this.serving.control, request),
      onReceive: (from, ...frame) =>
        this.transport.guests.has(from) ? this.receiveInTree(from, ...frame) : this.receive(from, ...frame),
      refused: (peer, reason) => {
        if (this.peers.isReplaced(peer)) return;
        observer.refused(peer, this.config.isManaged ? withoutFoundingFlags(reason) : reason);
      },
    };
  }

  /** An observer judges no peer, and tells no one about the cluster. */
  private observerTerms(observer: TransportObserver): PeerTerms {
    return {
      standing: () => 'member',
      knownLife: () => undefined,
      clusterFacts: () => undefined,
      onReceive: (...message) => this.receiveInTree(...message),
      refused: (peer, reason) => observer.refused(peer, withoutFoundingFlags(reason)),
    };
  }

  /** No vote passes between an observer and its parent, so neither checks the other's past. */
  private receiveInTree(from: MemberId, lane: Lane, bytes: Uint8Array, group: GroupNumber): void {
    if (this.isDamaged) return;
    if (group === GROUP_ZERO) this.serving?.member.receive(from, lane, bytes);
    else if (group === DISK_GROUP) this.serving?.disk.hear(from, bytes);
  }

  private receive(from: MemberId, lane: Lane, bytes: Uint8Array, group: GroupNumber): void {
    const { oldCopyCheck } = this;
    if (this.isDamaged || oldCopyCheck === undefined || this.recovery.ignores(from, group)) return;
    if (group === REPORTS_GROUP) {
      oldCopyCheck.receive(from, bytes);
      return;
    }
    // A peer may rely on data that this member lost with an earlier disk. So it is ignored until it has accepted this life.
    if (!this.transport.isWelcomeAt(from)) return;
    // Calls are not part of consensus, and an older release can answer only those.
    if (lane !== 'call' && !oldCopyCheck.mayListenTo(from)) return;
    if (group === GROUP_ZERO) (this.serving?.member ?? this.awaiting)?.receive(from, lane, bytes);
    else this.serving?.receive(group, from, lane, bytes);
  }

  disowned(reason: string): void {
    const { dataDirectory } = this.config;
    const message = `${reason}. Give it back its data directory (${dataDirectory}). If that is lost, replace the member: synod member remove, synod member add, and a start with an empty directory and --initial-cluster-state existing.`;
    // An empty directory is not repaired, because the right one may be on a disk that is not mounted.
    if (this.wasEmpty) this.announceFailure(message);
    else if (!this.isDamaged && this.stopping === undefined) {
      markOutdated(dataDirectory, reason, this.log);
      this.announceDamage(new Damage('journal', message));
    }
  }

  private announceDamage(damage: Damage): void {
    this.isDamaged = true;
    this.interruption.resolve(damage);
  }

  get clientPorts(): readonly number[] {
    return this.protocolPorts['clients'] ?? [];
  }

  get httpPorts(): readonly number[] {
    return this.protocolPorts['http'] ?? [];
  }

  get metricsPorts(): readonly number[] {
    return this.protocolPorts['metrics'] ?? [];
  }

  get protocolPorts(): Readonly<Record<string, readonly number[]>> {
    return this.serving?.listeners.ports ?? {};
  }

  get capabilities(): RunningMember['capabilities'] {
    return this.serving?.capabilities ?? new Map();
  }

  get memberNames(): readonly string[] {
    return this.machine.directory.list().map(({ name }) => name);
  }

  connect(): Duplex {
    assert(this.serving !== undefined, 'a client in this process connects to a member that is ready');
    return this.serving.connect();
  }

  get peerPorts(): readonly number[] {
    return this.transport.ports;
  }

  /** @throws ConfigurationFault if the data directory is of another member */
  checkName(): void {
    const { name, dataDirectory } = this.config;
    const known = this.machine.directory.member(this.id)?.name;
    if (known !== undefined && this.tuning.otherNames?.includes(known) === true)
      throw new ConfigurationFault(
        `the data directory ${dataDirectory} belongs to member ${known}, not ${name}. Each member needs a data directory of its own.`,
      );
  }

  async start(): Promise<void> {
    const { config, identity } = this;
    const awaitsState = this.awaitsState();
    if (awaitsState && this.observing) throw new Superseded('its state was set aside');
    await listening(
      'peers',
      config.listenPeerUrls,
      this.transport.listen(config.listenPeerUrls.map(addressOf)),
    );
    const { tokens } = config.auth;
    const webTokenKeys =
      tokens.kind === 'simple'
        ? undefined
        : await (await import('./web-token-keys.ts')).readWebTokenKeys(tokens);
    await recoverAtStart(this.recovery, {
      config,
      identity,
      machine: this.machine,
      disk: this.storage.disk,
      awaitsState,
    });
    const { replica, entries } = await this.openReplica(awaitsState);
    keepIdentity(config.dataDirectory, identity);
    if (this.observing !== undefined) return await this.run(replica, webTokenKeys);
    this.wasEmpty = replica.status().lastIndex === 0;
    this.oldCopyCheck = new OldCopyCheck({
      machine: this.machine,
      replica,
      hasKnownLeader: () => this.hasKnownLeader,
      connectedPeers: () => this.transport.connectedPeers,
      send: (to, bytes) => this.transport.send(to, 'call', bytes, REPORTS_GROUP),
      found: (evidence) =>
        this.disowned(
          `this member has already been bootstrapped, and its data directory is new or an old copy: ${evidence}`,
        ),
    });
    if (awaitsState) this.inBackground(this.regainState(replica, livesInLog(entries), webTokenKeys));
    else await this.run(replica, webTokenKeys);
  }

  /** True if the state was set aside. If there is one again, it arrived before the mark could be removed. */
  private awaitsState(): boolean {
    const { dataDirectory } = this.config;
    if (!isStateAwaited(dataDirectory)) return false;
    if (this.machine.appliedIndex === 0) return true;
    forgetAwaitedState(dataDirectory);
    return false;
  }

  /** Takes part without serving clients until another member's state is installed, and then runs as usual. */
  private async regainState(
    replica: Replica,
    lives: ReadonlyMap<string, number>,
    webTokenKeys: WebTokenKeys | undefined,
  ): Promise<void> {
    const { config, log } = this;
    const regained = new Promise<void>((resolve) => {
      this.announceState = resolve;
    });
    const awaiting = new AwaitingState({
      replica,
      send: (to, lane, bytes) => this.transport.send(to, lane, bytes),
      tickMs: config.heartbeatMs,
      version: this.machine.modules.version,
      lives,
    });
    this.awaiting = awaiting;
    log.info(
      'the state of this member was set aside: getting it from the other members, and serving no clients until then',
    );
    this.transport.start(replica.status().life);
    await regained;
    if (this.stopping !== undefined) return;
    forgetAwaitedState(config.dataDirectory);
    awaiting.end();
    await this.run(replica, webTokenKeys);
    this.awaiting = undefined;
  }

  private async run(replica: Replica, webTokenKeys: WebTokenKeys | undefined): Promise<void> {
    const { config, log } = this;
    const serving = new ServingMember({
      config,
      protocols: this.protocols,
      identity: this.identity,
      tuning: this.tuning,
      peers: this.peers,
      log,
      metrics: this.metrics,
      machine: this.machine,
      replica,
      transport: this.transport,
      agreedTransport: this.agreedTransport,
      members: this.members,
      storage: this.storage,
      electionTicks: this.electionTicks,
      webTokenKeys,
      failed: (reason) => this.announceFailure(reason),
      damaged: (damage) => this.announceDamage(damage),
      recovery: this.recovery,
      observing: this.observing,
      restart: () => this.interruption.resolve(undefined),
      ticked: () => {
        this.oldCopyCheck?.tick();
        this.repairProgress.tick(replica, serving);
      },
    });
    this.serving = serving;
    this.outputs.connect(serving.member);
    // The list of members may have arrived with another member's state.
    this.transport.setPeers(this.peers.addresses());
    // A state that has just arrived from another member need not be compared with the others'.
    if (config.corruptionChecks.atStart && this.awaiting === undefined) {
      this.transport.start(replica.status().life);
      this.inBackground(this.serveIfSound(serving));
      return;
    }
    await serving.listen();
    if (this.awaiting === undefined) this.transport.start(this.observing?.life ?? replica.status().life);
    this.serve(serving);
  }

  /** `--feature-gates=InitialCorruptCheck=true`: compares this member's data with the others' before it serves clients. */
  private async serveIfSound(serving: ServingMember): Promise<void> {
    if (!(await serving.isSound()))
      throw new StartFailure(
        `${this.id} found data inconsistency with peers. The lines above tell who holds what; a member that is wrong is mended by stopping it and "synod rebuild --data-dir ${this.config.dataDirectory}" (its own directory), and then started.`,
      );
    if (this.stopping !== undefined) return;
    await serving.listen();
    this.serve(serving);
  }

  /** Continues the start after `startMember` has resolved, so that the member can be stopped meanwhile. */
  private inBackground(work: Promise<void>): void {
    work.catch((error) => {
      if (!(error instanceof StartFailure || error instanceof CertificateFailure)) throw error;
      this.announceFailure(error.message);
    });
  }

  private serve(serving: ServingMember): void {
    const { config, identity, log } = this;
    serving.begin();
    log.info('started', {
      name: config.name,
      'member-id': identity.memberId,
      'cluster-id': identity.clusterId,
      consensus: config.protocol,
      'data-dir': config.dataDirectory,
      ...(config.journalDirectory === undefined ? {} : { 'dedicated-wal-dir': config.journalDirectory }),
      'listen-client-urls': config.listenClientUrls,
      'listen-peer-urls': config.listenPeerUrls,
    });
    const { ports } = serving.control;
    const ready = (): void => {
      if (config.updatesPeerUrls) ports.inBackground(updateOwnUrls(ports, config.advertisePeerUrls));
      log.info('ready to serve client requests');
      serving.openGroups();
      this.repairProgress.isServing = true;
      this.announceReady();
    };
    serving.publish(() =>
      this.inBackground(this.recovery.beforeServing(ports).then(() => this.stopping ?? ready(), failStart)),
    );
  }

  stop(): Promise<void> {
    this.stopping ??= this.stopOnce();
    return this.stopping;
  }

  /** Releases everything but the storage, after a failed start. */
  async abandon(): Promise<void> {
    await (this.serving === undefined ? this.awaiting?.stop() : this.serving.abandon());
    await this.transport.close();
  }

  private async stopOnce(): Promise<void> {
    this.log.info('stopping');
    if (this.serving === undefined) await this.awaiting?.stop();
    else await (this.isDamaged ? this.serving.abandon() : this.serving.stop());
    this.oldCopyCheck?.tick();
    await this.transport.close();
    await this.storage.close();
    this.log.info('stopped');
  }

  private clusterFacts(): ClusterFacts | undefined {
    if (this.serving === undefined) return undefined;
    const { clusterId, founders } = this.identity;
    return {
      clusterId,
      protocol: this.config.protocol,
      clusterVersion: this.machine.clusterVersion,
      generation: this.serving.offerGeneration(),
      founders,
      members: this.machine.directory.list().map(({ id, name, peerUrls }) => ({ id, name, peerUrls })),
    };
  }

  private openReplica(awaitsState: boolean): Promise<OpenedReplica> {
    const { disk, peers } = this.metrics;
    const observer = replicaObserver(this.log, {
      onFatal: (reason) => this.announceFailure(reason),
      onSynced: (bytes) => disk.journalWritten(bytes),
      onSnapshot: (event) => reportSnapshot(event, disk, peers),
      onMalformed: (from) => peers.receiveFailed(from),
    });
    return openMemberReplica({
      config: this.config,
      identity: this.identity,
      tuning: this.tuning,
      disk: this.storage.disk,
      transport: this.agreedTransport,
      machine: this.machine,
      electionTicks: this.electionTicks,
      memoryBytes: () => this.serving?.memoryBytes() ?? 0,
      peers: this.peers,
      awaitsState,
      stateBytes: () => this.storage.backend.sizes().usedBytes,
      observe: (event) => {
        observer.observe(event);
        if (event.kind === 'roleChanged' && event.leader !== undefined) this.hasKnownLeader = true;
        if (event.kind === 'parents' || event.kind === 'outdated') this.observing?.hear(event);
        if (event.kind === 'roleChanged' || event.kind === 'parents') this.serving?.roleChanged();
        if (event.kind === 'stateRegained') this.announceState();
      },
    });
  }
}
