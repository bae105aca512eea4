/**
 * A running member without a platform: connects the replica and the state machine with the service, leases, watches
 * and background work, and passes events between them. The server runs it over sockets, files and timers, and the
 * simulator in simulated time.
 */

import {
  allMembers,
  GROUP_ZERO,
  isUrgentCall,
  type Lane,
  MalformedBytes,
  type MemberId,
  Proposals,
  type ProposalsOptions,
  type Replica,
} from '@synod/consensus';
import { isNamedCorrupt } from '../alarms/alarm.ts';
import {
  HASH_ANSWER_MAX_MS,
  REQUEST_RETRY_ELECTIONS,
  REQUEST_TIMEOUT_BASE_MS,
  REQUEST_TIMEOUT_ELECTIONS,
} from '../limits.ts';
import type { Command, CommandResult } from '../machine/commands.ts';
import type { CoordinationMachine } from '../machine/machine.ts';
import type { ProposalOrigin } from '../machine/machine-api.ts';
import { observersModule } from '../observers/observers-module.ts';
import type { AutoCompaction } from '../service/auto-compaction.ts';
import { CorruptionChecks, handOver } from '../service/corruption-checks/corruption-checks.ts';
import { KeyspaceHashCalls } from '../service/corruption-checks/keyspace-hash-calls.ts';
import { ExpiryTime } from '../service/expiry-time.ts';
import { LeaderCalls } from '../service/leader-calls.ts';
import { LeaderLeases } from '../service/leader-leases.ts';
import { LeaderMoves } from '../service/leader-moves.ts';
import type { OutputReceivers } from '../service/machine-outputs.ts';
import { MemberChanges } from '../service/member-changes.ts';
import { type MemberMeasurements, NOTHING_MEASURED } from '../service/member-measurements.ts';
import { MemberService } from '../service/member-service.ts';
import { MembershipKeeper } from '../service/membership-keeper.ts';
import { PeerCalls } from '../service/peer-calls.ts';
import { PieceQueue } from '../service/piece-queue.ts';
import { LeaderPlacement, type PlacementMove } from '../service/placement/leader-placement.ts';
import { DEFAULT_LEADER_RANK, type Hindrance } from '../service/placement/voter-report.ts';
import { VoterReports } from '../service/placement/voter-reports.ts';
import type { ServiceFailure } from '../service/service-api.ts';
import { SimpleTokens } from '../service/simple-tokens.ts';
import type { SpaceGuard } from '../service/space-guard.ts';
import { StateBackups } from '../service/state-backups.ts';
import { StateHashes } from '../service/state-hashes.ts';
import { VersionAgreement } from '../service/version-agreement.ts';
import { HubPump } from '../service/watch-streams.ts';
import { WriteWatch } from '../service/write-watch.ts';
import { MEMBER_CALLER } from '../state/caller.ts';
import type { AuthChange, LeaseChange } from '../state/state-changes.ts';
import type { StateResult } from '../state/state-module.ts';
import {
  isPlainLearner,
  type KeyEvent,
  type KeySpan,
  type MemberFacts,
  type Revision,
} from '../state/values.ts';
import { treeModule } from '../tree/tree-module.ts';
import { WatchHub } from '../watches/watch-hub.ts';
import type { CoordinationMemberParts } from './coordination-member-parts.ts';
import { LeaderlessNotice } from './leaderless-notice.ts';
import { ModuleLeadership } from './module-leadership.ts';
import { ObserverWork } from './observer-work.ts';
import { Publication } from './publication.ts';
import { SessionWork } from './session-work.ts';
import { makeAutoCompaction, makeSpaceGuard, makeUpkeep, type SpaceWorkParts } from './space-work.ts';
import type { Upkeep } from './upkeep.ts';

/** After this many election timeouts without a leader, a member counts as cut off. */
const CUT_OFF_ELECTIONS = 3;

export class CoordinationMember implements OutputReceivers {
  readonly replica: Replica;
  readonly machine: CoordinationMachine;
  /** Identifies this start of the member: the incarnation in the origins of its proposals. */
  readonly life: number;
  readonly proposals: Proposals<readonly CommandResult[]>;
  readonly hub: WatchHub;
  /** What every protocol calls. */
  readonly service: MemberService;
  readonly simpleTokens: SimpleTokens;
  readonly voterReports: VoterReports;
  readonly placement: LeaderPlacement;
  readonly space: SpaceGuard;
  /** Undefined in a group other than 0. */
  readonly observers: ObserverWork | undefined;
  private readonly parts: CoordinationMemberParts;
  private readonly pump: HubPump;
  private readonly calls: PeerCalls;
  private readonly leaderCalls: LeaderCalls;
  private readonly leaderMoves: LeaderMoves;
  private readonly memberChanges: MemberChanges;
  private readonly membershipKeeper: MembershipKeeper;
  private readonly hashes: StateHashes;
  private readonly backups: StateBackups;
  private readonly expiryTime: ExpiryTime;
  private readonly leaseKeeper: LeaderLeases;
  /** Undefined if the state has no tree. */
  private readonly sessionWork: SessionWork | undefined;
  private readonly moduleLeadership: ModuleLeadership;
  readonly versionAgreement: VersionAgreement;
  readonly upkeep: Upkeep;
  private readonly publication: Publication;
  private readonly autoCompaction: AutoCompaction | undefined;
  private readonly corruption: CorruptionChecks;
  private readonly writes = new WriteWatch();
  private readonly leaderless: LeaderlessNotice;
  /** The leader that the replica reported last. */
  private leader: MemberId | undefined;
  private wayUp: MemberId | undefined;
  private leaderlessTicks = 0;
  private stopped = false;
  /** The member takes part in consensus. Before that, it only exchanges questions with other members. Monotonic. */
  private begun = false;

  constructor(parts: CoordinationMemberParts) {
    const { id, replica, machine, clock, transport, paces } = parts;
    this.parts = parts;
    this.replica = replica;
    this.machine = machine;
    const { incarnation, life } = replica.status();
    this.life = parts.observing?.life ?? life;
    const timeoutTicks = (): number => this.timeoutTicks;
    const retryTicks = (): number => REQUEST_RETRY_ELECTIONS * replica.electionTimeoutTicks;
    this.proposals = new Proposals({
      replica: this.proposer(),
      member: id,
      incarnation: this.life,
      timeoutTicks,
      retryTicks,
    });
    this.hub = new WatchHub(machine.history, paces.watchLimits);
    this.pump = new HubPump(this.hub, (job) => clock.defer(job), paces.catchUpRowsATurn);
    this.calls = new PeerCalls({
      incarnation,
      timeoutTicks: retryTicks,
      send: (to, bytes) => transport.send(to, 'call', bytes, GROUP_ZERO, isUrgentCall(bytes)),
    });
    const leader = (): MemberId | undefined => this.leader;
    const parent = parts.observing && (() => this.wayUp);
    this.leaderCalls = new LeaderCalls({ self: id, calls: this.calls, leader, parent, timeoutTicks });
    this.voterReports = parts.voterReports ?? this.makeVoterReports();
    this.placement = this.makePlacement();
    this.leaderMoves = this.makeLeaderMoves();
    this.memberChanges = this.makeMemberChanges();
    this.membershipKeeper = new MembershipKeeper({ ...parts, submit: this.submitAsMember });
    const pieces = new PieceQueue((job) => clock.defer(job));
    const { nowMs, measurements } = this;
    this.hashes = new StateHashes({ machine, pieces, nowMs, measurements });
    this.backups = new StateBackups({ machine, storedBytes: this.storedBytes });
    const stallMs = (paces.stallTicks ?? Number.POSITIVE_INFINITY) * parts.tickMs;
    this.expiryTime = new ExpiryTime({ replica, machine, nowMs, stallMs });
    const spaceParts: SpaceWorkParts = {
      ...parts,
      nowMs,
      storedBytes: this.storedBytes,
      leads: () => this.leader === id,
      submit: this.submitAsMember,
      reclaim: (done) => this.upkeep.reclaim(done),
    };
    this.space = makeSpaceGuard(spaceParts);
    this.sessionWork = this.makeSessionWork();
    this.service = this.makeService();
    this.observers = this.makeObserverWork();
    this.simpleTokens = new SimpleTokens({
      ttlMs: parts.simpleTokenTtlMs,
      nowMs,
      authRevision: () => machine.auth.revision,
    });
    this.leaseKeeper = this.makeLeaseKeeper(pieces);
    this.moduleLeadership = this.makeModuleLeadership();
    this.versionAgreement = this.makeVersionAgreement();
    parts.agreedTransport.connect(this.versionAgreement);
    this.publication = new Publication((command, completion) =>
      this.service.submit(command, completion, MEMBER_CALLER),
    );
    this.upkeep = makeUpkeep({ ...parts, measurements, hub: this.hub }, () => {
      this.hub.rowsWritten();
      this.pump.wake();
    });
    this.autoCompaction = makeAutoCompaction(spaceParts);
    this.corruption = this.makeCorruptionChecks();
    this.leaderless = new LeaderlessNotice({
      peers: parts.peers,
      notify: (facts) => parts.observe({ kind: 'leaderless', ...facts }),
    });
  }

  /** The leader that this member follows, or itself. */
  get knownLeader(): MemberId | undefined {
    return this.leader;
  }

  /** Leases that this member renewed and leases that expired while it led, for metrics. */
  get leaseTally(): { readonly renewedCount: number; readonly expiredCount: number } {
    return this.leaseKeeper;
  }

  /** Starts to take part in consensus. */
  begin(): void {
    this.begun = true;
    this.roleChanged();
  }

  /**
   * Compares this member's data with that of the others. Call it before `begin`. `done` gets false if the member must
   * not serve. Until it begins, the other members treat it as not started.
   */
  checkBeforeServing(done: (isSound: boolean) => void): void {
    this.corruption.checkBeforeServing(this.timeoutTicks, done);
  }

  /** One tick of the cluster's clock. The owner calls it after all received messages are handled (pitfall 37). */
  tick(): void {
    if (this.stopped) return;
    if (!this.begun) {
      this.calls.tick();
      this.corruption.tick();
      return;
    }
    this.replica.tick();
    this.leaderlessTicks = this.leader === undefined ? this.leaderlessTicks + 1 : 0;
    this.service.tick(this.replica.activity);
    this.proposals.tick();
    this.calls.tick();
    this.leaderCalls.tick();
    this.leaderMoves.tick();
    if (this.parts.voterReports === undefined) this.voterReports.tick();
    this.placement.tick();
    this.membershipKeeper.tick();
    this.memberChanges.tick();
    this.expiryTime.tick();
    const { untilMs } = this.expiryTime;
    this.leaseKeeper.tick(untilMs);
    this.sessionWork?.tick(untilMs);
    this.moduleLeadership.tick(untilMs);
    this.observers?.tick();
    this.versionAgreement.tick();
    this.space.tick();
    this.simpleTokens.tick();
    this.upkeep.tick();
    this.publication.tick();
    this.autoCompaction?.tick();
    this.corruption.tick();
    this.leaderless.tick(this.parts.clock.nowMs(), this.leader !== undefined);
    this.writes.tick(this.machine.appliedIndex, this.proposals.pendingCount > 0, this.parts.clock.nowMs());
    this.pump.wake();
  }

  /** Publishes this member's name and addresses. `done` is called once they are in the log. */
  publish(facts: Pick<MemberFacts, 'name' | 'peerUrls' | 'clientUrls'>, done: () => void): void {
    const told = (): void => {
      if (this.stopped) return;
      if (this.parts.observing !== undefined) this.proposals.resubmit();
      done();
    };
    if (this.parts.observing !== undefined) this.observers!.enrol(facts, told);
    else this.publication.begin({ module: 'members', kind: 'publish', id: this.parts.id, ...facts }, told);
  }

  receive(from: MemberId, lane: Lane, bytes: Uint8Array): void {
    if (lane === 'call') this.receiveCall(from, bytes);
    else if (this.begun) this.replica.receive(from, lane, bytes);
  }

  peerUnreachable(peer: MemberId): void {
    if (this.begun) this.replica.peerUnreachable(peer);
    this.calls.abandon(peer);
    this.versionAgreement.linkBroke(peer);
  }

  roleChanged(): void {
    const { role, epoch, leader, hasGivenWay } = this.replica.status();
    if (hasGivenWay && this.leader === this.parts.id) {
      this.voterReports.gaveWay();
      this.parts.observe({ kind: 'gaveWay' });
    }
    const before = this.wayUp;
    this.leader = leader;
    this.wayUp = this.replica.wayUp;
    this.observers?.roleChanged(leader === this.parts.id);
    this.service.roleChanged(leader, epoch, this.isLearner());
    // Questions to the last leader are asked again at once, instead of after their timeout.
    this.proposals.leaderChanged(leader);
    if (role === 'observer' && before !== this.wayUp) this.proposals.resubmit();
    if (before !== undefined && before !== this.wayUp) this.calls.abandon(before);
    this.leaderCalls.leaderChanged();
    this.placement.roleChanged(leader, epoch);
    this.leaderMoves.roleChanged();
    this.leaseKeeper.roleChanged(role === 'leader', epoch);
    this.sessionWork?.keeper.roleChanged(role === 'leader', epoch);
    this.moduleLeadership.roleChanged(role === 'leader', epoch);
  }

  result(origin: ProposalOrigin, results: readonly CommandResult[]): void {
    this.proposals.result(origin, results);
  }

  events(revision: Revision, events: readonly KeyEvent[], deleted?: readonly KeySpan[]): void {
    if (this.hub.watcherCounts.synced > 0) this.replica.hurry();
    this.hub.publish(revision, events, deleted);
    this.pump.wake();
  }

  compacted(revision: Revision): void {
    this.corruption.compacted(revision);
    this.upkeep.releaseHistory();
    this.pump.wake();
  }

  leaseChanged(change: LeaseChange): void {
    this.leaseKeeper.changed(change);
  }

  authChanged(change: AuthChange): void {
    this.simpleTokens.changed(change);
  }

  membersChanged(): void {
    this.service.isLearner = this.isLearner();
    this.parts.membersChanged();
  }

  restored(): void {
    this.simpleTokens.forgetAll();
    this.corruption.restored();
    this.hub.restored();
    this.pump.wake();
    this.membersChanged();
  }

  /** Ends all requests. `done` is called once the replica has finished writing. */
  stop(done: () => void): void {
    this.stopped = true;
    this.upkeep.stop();
    this.pump.stop();
    this.sessionWork?.keeper.stop();
    this.moduleLeadership.stop();
    this.leaderCalls.stop();
    this.leaderMoves.stop();
    this.memberChanges.stop();
    this.hashes.stop();
    this.backups.stop();
    this.proposals.stop();
    this.parts.machine.stop();
    this.replica.stop(done);
  }

  /** Decided by the list of members: a spare, a future voter that is catching up, or a new host of a group serves like a voter. */
  private isLearner(): boolean {
    const { id, machine, replica, voterReports } = this.parts;
    const listed = machine.directory.member(id);
    if (listed !== undefined) return isPlainLearner(listed);
    return voterReports === undefined && replica.status().role === 'learner';
  }

  private isLinked(member: string): boolean {
    const peers = this.parts.peers();
    return peers.some(({ peer, connectedSinceMs }) => peer === member && connectedSinceMs !== undefined);
  }

  /** What an observer proposes before it is enrolled counts as lost, and is submitted again. */
  private proposer(): ProposalsOptions['replica'] {
    const { replica, observing } = this.parts;
    if (observing === undefined) return replica;
    return {
      submit: (payload) => !this.observers!.isEnrolled || replica.submit(payload),
      withdraw: (payload) => replica.withdraw(payload),
      get delay() {
        return replica.delay;
      },
    };
  }

  private makeObserverWork(): ObserverWork | undefined {
    const { parts, calls, leaderCalls, service } = this;
    if (!parts.machine.modules.has(observersModule.name) || parts.voterReports !== undefined)
      return undefined;
    return new ObserverWork({ ...parts, calls, leaderCalls, service });
  }

  private makeVoterReports(): VoterReports {
    const { id, replica, transport, tickMs, leaderRank } = this.parts;
    return new VoterReports({
      self: id,
      rank: leaderRank ?? DEFAULT_LEADER_RANK,
      replica,
      calls: this.calls,
      transport,
      isLinked: (peer) => this.isLinked(peer),
      hindrance: () => this.hindrance(),
      nowMs: this.nowMs,
      tickMs,
    });
  }

  private hindrance(): Hindrance | undefined {
    const { id, machine, isDiskFull } = this.parts;
    if ((machine.directory.standing(id) ?? 'member') !== 'member') return 'removed';
    if (isNamedCorrupt(machine, id)) return 'corrupt';
    if (this.isCutOff) return 'cutOff';
    return isDiskFull?.() ? 'diskFull' : undefined;
  }

  private get isCutOff(): boolean {
    return this.leaderlessTicks > CUT_OFF_ELECTIONS * this.replica.electionTimeoutTicks;
  }

  private makePlacement(): LeaderPlacement {
    const { id, replica, observe } = this.parts;
    const { calls, voterReports: reports, nowMs } = this;
    const moving = (move: PlacementMove): void => observe({ kind: 'movingLeader', ...move });
    return new LeaderPlacement({ self: id, replica, calls, reports, nowMs, moving });
  }

  private makeLeaderMoves(): LeaderMoves {
    return new LeaderMoves({
      self: this.parts.id,
      replica: this.replica,
      timeoutTicks: () => this.timeoutTicks,
      rankOf: (member) => this.voterReports.rankOf(member),
      moved: (to) => this.placement.moves.record(to, 'hand'),
    });
  }

  private makeMemberChanges(): MemberChanges {
    const { id, machine, replica, peers, strictReconfiguration, learnersMax } = this.parts;
    const { leaderCalls, nowMs } = this;
    return new MemberChanges({
      self: id,
      machine,
      replica,
      leaderCalls,
      peers,
      nowMs,
      submit: (command, completion, caller) => this.service.submit(command, completion, caller),
      isStrict: strictReconfiguration,
      learnersMax,
      otherGroups: this.parts.otherGroups,
      timeoutTicks: () => this.timeoutTicks,
    });
  }

  private makeService(): MemberService {
    const { id, clusterId, machine, replica, backend, commandBytesMax } = this.parts;
    const { proposals, hub, leaderCalls, leaderMoves, memberChanges, hashes, backups, space } = this;
    return new MemberService({
      clusterId,
      memberId: id,
      machine,
      replica,
      proposals,
      hub,
      leaderCalls,
      leaderMoves,
      memberChanges,
      sessions: this.sessionWork?.attended,
      hashes,
      backups,
      store: backend,
      space,
      admitToDisk: this.parts.admitToDisk,
      reclaim: (done, isPatient) => this.upkeep.reclaim(done, isPatient),
      nowMs: this.nowMs,
      measurements: this.measurements,
      commandBytesMax,
      wakeHub: () => this.pump.wake(),
      isCutOff: () => this.isCutOff,
      isStalled: () => this.writes.isStalled(this.replica.electionTimeoutTicks * this.parts.tickMs),
    });
  }

  private makeLeaseKeeper(pieces: PieceQueue): LeaderLeases {
    const { machine, leaseExtensionMs, paces } = this.parts;
    return new LeaderLeases({
      machine,
      replica: this.expiryTime,
      leaderCalls: this.leaderCalls,
      nowMs: this.nowMs,
      extensionMs: leaseExtensionMs,
      checkpointIntervalMs: paces.leaseCheckpointIntervalMs,
      expiriesABatch: paces.leaseExpiriesABatch,
      pieces,
      submit: this.submitAsMember,
    });
  }

  private makeSessionWork(): SessionWork | undefined {
    if (!this.machine.modules.has(treeModule.name)) return undefined;
    const { leaderCalls, nowMs } = this;
    const submit: MemberService['submitTo'] = (...request) => this.service.submitTo(...request);
    return new SessionWork({ ...this.parts, rounds: this.expiryTime, leaderCalls, nowMs, submit });
  }

  private makeModuleLeadership(): ModuleLeadership {
    const { id, machine } = this.parts;
    return new ModuleLeadership({
      machine,
      replica: this.expiryTime,
      leaderCalls: this.leaderCalls,
      nowMs: this.nowMs,
      reaches: (member) =>
        member === id || this.observers?.registrar?.isPresent(member) || this.isLinked(member),
      submit: (command, done) => {
        const complete = (result: StateResult | ServiceFailure): void =>
          done(result.kind === 'serviceFailure' ? undefined : (result as StateResult));
        this.service.submitTo(machine.modules.named(command.module), command, { complete }, MEMBER_CALLER);
      },
    });
  }

  private makeVersionAgreement(): VersionAgreement {
    const { id, machine, replica, electionTimeoutTicks, observe } = this.parts;
    return new VersionAgreement({
      self: id,
      machine,
      replica,
      calls: this.calls,
      reaches: (peer) => this.parts.isLinkedInTree?.(peer) || this.isLinked(peer),
      versionMax: this.parts.versionMax ?? (() => this.observers?.registrar?.version),
      isInTrial: this.parts.isInTrial ?? (() => false),
      roundTicks: electionTimeoutTicks,
      submit: this.submitAsMember,
      admitted: (peer) => this.parts.agreedTransport.release(peer),
      tooOld: (peer, clusterVersion) => observe({ kind: 'peerTooOld', peer, clusterVersion }),
      releaseUnknown: (peer) => observe({ kind: 'peerReleaseUnknown', peer }),
    });
  }

  private makeCorruptionChecks(): CorruptionChecks {
    const { id, machine, replica, clock, tickMs, corruptionChecks, observe } = this.parts;
    const hashes = new KeyspaceHashCalls({
      calls: this.calls,
      hashes: this.hashes,
      kept: (revision) => this.corruption.kept(revision),
      catchUpWith: (asker, done) => (asker === this.leader ? replica.read(done) : done()),
      others: () => allMembers(replica.status().membership).filter((member) => member !== id),
      isConnected: (member) => this.isLinked(member),
      timeoutTicks: Math.ceil(HASH_ANSWER_MAX_MS / tickMs),
    });
    return new CorruptionChecks({
      plan: corruptionChecks,
      self: id,
      machine,
      hashes,
      nowMs: () => clock.nowMs(),
      leads: () => this.leader === id,
      path: () => (this.wayUp && replica.status().source?.path) ?? [],
      read: (done) => replica.read(done),
      submit: (command) => this.service.submit(command, { complete: () => {} }, MEMBER_CALLER),
      handOver: (isUnfit) => handOver(replica, this.voterReports, isUnfit),
      observe: (event) => observe({ kind: 'corruption', event }),
    });
  }

  private readonly nowMs = (): number => this.parts.clock.nowMs();

  /** Bytes in use in the store, including those that are not committed yet. */
  private readonly storedBytes = (): number =>
    this.parts.backend.sizes().usedBytes + this.parts.backend.pendingBytes;

  /** Submits a command of the member itself, not of a client. */
  private readonly submitAsMember = (
    command: Command,
    done: (result: CommandResult | ServiceFailure) => void,
  ): void => this.service.submit(command, { complete: done }, MEMBER_CALLER);

  /** How long a request may wait. It follows the election timeout in force. */
  private get timeoutTicks(): number {
    const baseTicks = Math.ceil(REQUEST_TIMEOUT_BASE_MS / this.parts.tickMs);
    return baseTicks + REQUEST_TIMEOUT_ELECTIONS * this.replica.electionTimeoutTicks;
  }

  private get measurements(): MemberMeasurements {
    return this.parts.measurements ?? NOTHING_MEASURED;
  }

  private receiveCall(from: MemberId, bytes: Uint8Array): void {
    try {
      this.calls.receive(from, bytes);
    } catch (error) {
      // Invalid bytes from a peer get no answer and do not stop this member.
      if (!(error instanceof MalformedBytes)) throw error;
      this.parts.observe({ kind: 'malformedCall', from, detail: error.message });
    }
  }
}
