/**
 * Runs one core over the ports: passes inputs in and carries out its effects, in order. A message leaves only when the
 * write whose ticket it carries is durable. The core decides, and the state machine interprets the commands.
 */
import type { ConsensusCore } from '../core/core.ts';
import type { Effect, LogRecord } from '../core/effects.ts';
import { sendMessage } from '../core/links.ts';
import type { PeerMessage } from '../core/messages.ts';
import type {
  AnyStateMachine,
  Clock,
  Disk,
  DiskError,
  Lane,
  Observer,
  StateImage,
  Transport,
} from '../core/ports.ts';
import type { Journal } from '../journal/journal.ts';
import { DiskFailure, describeDiskError } from '../journal/journal-error.ts';
import { Feed, type FeedOptions } from '../observer/feed.ts';
import { assert, unreachable } from '../vocabulary/assert.ts';
import type { Membership, MembershipChange } from '../vocabulary/membership.ts';
import {
  GROUP_ZERO,
  type GroupNumber,
  type LogIndex,
  type MemberId,
  NO_INDEX,
  type Ticket,
} from '../vocabulary/numbers.ts';
import { CoreStepper, DurableLog, HeldSends } from './core-stepper.ts';
import { DiskRoom } from './disk-room.ts';
import { AwaitedState, MachineDriver, type MachineDriverPorts } from './machine-driver.ts';
import { PatienceGauge } from './patience-gauge.ts';
import { PeerInbox } from './peer-inbox.ts';
import { type ProposalBatch, ProposalQueue } from './proposal-queue.ts';
import { ReadBarrier } from './read-barrier.ts';
import type {
  ReadBarrierFailure,
  ReplicaActivity,
  ReplicaApi,
  ReplicaStatus,
  RequestDelay,
} from './replica-api.ts';
import { SnapshotExchange } from './snapshot-exchange.ts';
import { ThriftySends } from './thrifty-sends.ts';
import { TickWatch } from './tick-watch.ts';
import { LogTrimmer, TRIMMING_DEFAULTS, type TrimmingOptions } from './trimming.ts';

export interface ReplicaOptions extends Pick<MachineDriverPorts, 'mayHoldTwoStates'> {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly transport: Transport;
  /** The group of the core and the journal. Default: group 0. */
  readonly group?: GroupNumber;
  readonly machine: AnyStateMachine;
  readonly observer: Observer;
  readonly electionTimeoutTicks: number;
  /** Milliseconds between two ticks, as intended by the owner. */
  readonly tickMs: number;
  readonly trimming?: Partial<TrimmingOptions>;
  /** The state machine lost its state. Nothing is applied until another member has sent one. Default: false. */
  readonly awaitsState?: boolean;
  /** Whether to send this member's state to members that lost theirs. Default: true. */
  readonly mayGiveState?: () => boolean;
  /** Whether the disk has room for a snapshot file. A member that needs one waits until it has. Default: true. */
  readonly hasRoomForSnapshot?: () => boolean;
  /** The free disk below which the owner takes no more writes. Default: 0. */
  readonly floorBytes?: () => number;
  /** A timer of much less than a tick. With it, a busy leader sends in batches to followers that its quorum does not need. */
  readonly thriftyTimer?: (job: () => void) => void;
}

export class Replica implements ReplicaApi {
  private readonly core: ConsensusCore;
  private readonly journal: Journal;
  private readonly options: ReplicaOptions;
  private readonly group: GroupNumber;
  private readonly queue: ProposalQueue;
  private readonly reads: ReadBarrier;
  private readonly inbox: PeerInbox;
  private readonly driver: MachineDriver;
  private readonly snapshots: SnapshotExchange;
  private readonly trimmer: LogTrimmer;
  private readonly awaitedState: AwaitedState;
  private readonly heldSends = new HeldSends();
  private readonly thrifty: ThriftySends | undefined;
  private readonly stepper: CoreStepper;
  /** Whether `endTurn` is running. It flushes the journal itself. */
  private endingTurn = false;
  /** Whether `endTurn` is scheduled. */
  private turnScheduled = false;
  /** The payloads of the `propose` input that is running. */
  private proposing: ProposalBatch | undefined;
  private readonly durable: DurableLog;
  /** The index that was last reported to the core as applied. Monotonic. */
  private appliedIndex: LogIndex;
  private appliedAtTick = NO_INDEX;
  /** Whether the leader was told of readers since the last tick. */
  private hasHurried = false;
  /** The last entry written under the present leader. */
  private receivedIndex = NO_INDEX;
  /** Whether such entries wait, and none was applied between the last two ticks. */
  private isLogStuck = false;
  private leader: MemberId | undefined;
  private readonly isObserver: boolean;
  private parent: MemberId | undefined;
  private feed: Feed | undefined;
  private membership: Membership;
  private readonly ticks: TickWatch;
  private readonly patience: PatienceGauge;
  /** The owner stopped the replica, or it failed. It takes no more inputs. */
  private ended = false;

  constructor(core: ConsensusCore, journal: Journal, options: ReplicaOptions) {
    this.core = core;
    this.journal = journal;
    this.options = options;
    this.group = options.group ?? GROUP_ZERO;
    const { lastIndex, appliedIndex, membership, role } = core.status();
    this.isObserver = role === 'observer';
    this.membership = membership;
    this.durable = new DurableLog(lastIndex);
    this.appliedIndex = appliedIndex;
    this.patience = new PatienceGauge({ ...options, group: this.group, self: core.id });
    this.reads = new ReadBarrier(this.patience);
    this.ticks = new TickWatch(options.tickMs, this.patience);
    this.queue = new ProposalQueue(options.transport, this.group);
    this.thrifty = this.thriftySends();
    this.stepper = new CoreStepper({
      core,
      carryOut: (effects) => this.carryOut(effects),
      stepped: (input) => {
        if (input.kind === 'propose') this.proposing = undefined;
        else this.patience.leaderFrames.saw(input);
      },
    });
    const ports: MachineDriverPorts = {
      ...options,
      group: this.group,
      durableTicket: () => this.durable.ticket,
      applied: (index) => this.applied(index),
      restored: (meta) => this.restored(meta.index),
      regained: (index) => this.regained(index),
      failed: (reason) => this.fatal(reason),
    };
    this.driver = new MachineDriver(ports, { awaitsState: options.awaitsState ?? false, appliedIndex });
    const room = new DiskRoom(options, journal);
    this.snapshots = this.snapshotExchange(room);
    this.inbox = new PeerInbox({
      codec: core.codec,
      observer: options.observer,
      consensus: (from, message) => this.stepper.run({ kind: 'message', from, message }),
      relayed: (from, payloads, hops) => this.relay(from, payloads, hops),
      feed: () => this.feed,
      snapshot: (from, message) => this.withDisk(() => this.snapshots.receive(from, message)),
    });
    this.trimmer = new LogTrimmer({
      ...options,
      core,
      journal,
      options: { ...TRIMMING_DEFAULTS, ...options.trimming },
      appliedIndex: () => this.appliedIndex,
      snapshots: this.snapshots,
      room,
      trimmed: (index) => this.trimmed(index),
      failed: (reason) => this.fatal(reason),
    });
    this.awaitedState = new AwaitedState({
      self: core.id,
      patience: this.patience,
      status: () => core.status(),
      arrivedBytes: () => this.snapshots.arrivedBytes,
      ask: (member) => this.snapshots.request(member, this.appliedIndex),
      transferLeadership: (to) => this.transferLeadership(to),
    });
    journal.attach({
      durable: (reached) => this.becameDurable(reached),
      failed: (error) => this.diskFailed(error),
      synced: (bytes, milliseconds) => this.synced(bytes, milliseconds),
    });
    this.snapshots.removeStale();
    this.stepper.begin();
  }

  /** From now on, observers may take this replica as their parent. */
  openFeed(options: FeedOptions): void {
    const { core, patience, snapshots } = this;
    assert(core.entryAt !== undefined && this.group === GROUP_ZERO, 'a feed has the entries of group 0');
    const wake = (): void => this.scheduleTurn();
    const hasRoomForSnapshot = () => snapshots.canSend;
    this.feed = new Feed(
      {
        ...this.options,
        core,
        patience,
        snapshots,
        hasRoomForSnapshot,
        read: (done) => this.read(done),
        wake,
      },
      options,
    );
  }

  /** The observers that this replica feeds. */
  get children(): MemberId[] {
    return this.feed?.childIds ?? [];
  }

  /** The next stop on the way to the leader: the leader itself, or an observer's parent. */
  get wayUp(): MemberId | undefined {
    return this.isObserver ? this.leader && this.parent : this.leader;
  }

  submit(payload: Uint8Array): boolean {
    if (this.ended) return false;
    const taken = this.queue.submit(payload);
    this.scheduleTurn();
    return taken;
  }

  withdraw(payload: Uint8Array): void {
    this.queue.withdraw(payload);
  }

  read(done: (failure: ReadBarrierFailure | undefined) => void): void {
    if (this.ended) {
      done('stopped');
      return;
    }
    this.reads.add(done);
    this.scheduleTurn();
  }

  hurry(): void {
    const { leader } = this;
    // A leader holds nothing back while the log stands still.
    if (this.hasHurried || this.appliedIndex === this.appliedAtTick) return;
    if (this.ended || this.isObserver || leader === undefined || leader === this.core.id) return;
    this.hasHurried = true;
    this.queue.forward(leader, []);
  }

  receive(from: MemberId, lane: Lane, bytes: Uint8Array): void {
    if (this.ended) return;
    if (this.thrifty === undefined) this.inbox.receive(from, lane, bytes);
    else this.thrifty.receive(from, () => this.inbox.receive(from, lane, bytes));
  }

  peerUnreachable(peer: MemberId): void {
    this.feed?.drop(peer);
    this.stepper.run({ kind: 'unreachable', peer });
  }

  tick(): void {
    if (this.ended) return;
    const followers = (): number => (this.leader === this.core.id ? this.core.status().progress.length : 0);
    if (this.ticks.ticked(this.options.clock.nowMs(), followers)) this.stepper.run({ kind: 'stalled' });
    const patience = this.patience.tick({
      membership: this.membership,
      isWriting: this.durable.askedTicket > this.durable.ticket,
      snapshotFrom: this.snapshots.receivingFrom,
      snapshotAdvances: this.snapshots.takeProgress(),
      source: this.isObserver ? this.core.status().source : undefined,
    });
    this.stepper.run(patience === undefined ? { kind: 'tick' } : { kind: 'tick', patience });
    this.isLogStuck = this.receivedIndex > this.appliedIndex && this.appliedIndex === this.appliedAtTick;
    this.appliedAtTick = this.appliedIndex;
    this.hasHurried = false;
    this.reads.tick(this.leader !== undefined);
    this.feed?.tick();
    this.withDisk(() => this.snapshots.tick());
    if (this.driver.awaitsState) this.awaitedState.tick();
    this.queue.retry();
    this.scheduleTurn();
  }

  transferLeadership(to: MemberId): void {
    this.thrifty?.hurry(to);
    this.stepper.run({ kind: 'transferLeadership', to });
  }

  changeMembership(change: MembershipChange): void {
    this.stepper.run({ kind: 'changeMembership', change });
  }

  /** For a member that is about to give up its state, and keeps its journal. `done` is called whatever the result. */
  trimAll(done: () => void): void {
    if (this.driver.isIdle && !this.ended) this.trimmer.trimAll(done);
    else done();
  }

  /** As the option `awaitsState`, for an asynchronous machine that gives up its state at the end of a batch. */
  awaitState(): void {
    this.driver.awaitState();
  }

  status(): ReplicaStatus {
    return {
      ...this.core.status(),
      durableIndex: this.durable.index,
      incarnation: this.journal.incarnation,
      life: this.journal.life,
      snapshotFailure: this.snapshots.failure,
      stopped: this.ended,
    };
  }

  /** The election timeout in force: the configured one, or more on a slow network or disk. */
  get electionTimeoutTicks(): number {
    return this.patience.electionTimeoutTicks;
  }

  get distanceFactor(): number {
    return this.patience.distanceFactor;
  }

  get delay(): RequestDelay | undefined {
    if (this.patience.isBacklogged) return 'link';
    return this.isLogStuck ? 'log' : undefined;
  }

  /** How long this replica's disk takes for a small write, or has taken for the current one if that is longer. 0 if it is idle. */
  get syncMs(): number {
    return this.patience.syncMs;
  }

  get activity(): ReplicaActivity {
    return {
      lateHeartbeats: this.ticks.lateHeartbeats,
      ...this.reads.counts,
      ...this.snapshots.transfers,
      isRestoring: this.driver.isRestoring,
    };
  }

  stop(done: () => void): void {
    this.end();
    this.journal.close(done);
  }

  private carryOut(effects: readonly Effect[]): void {
    for (const effect of effects) if (!this.ended) this.carryOutOne(effect);
  }

  private carryOutOne(effect: Effect): void {
    const { observer } = this.options;
    switch (effect.kind) {
      case 'write':
        this.write(effect.ticket, effect.records);
        return;
      case 'send':
        if (effect.after <= this.durable.ticket) this.send(effect.to, effect.message);
        else this.heldSends.hold(effect);
        return;
      case 'apply':
        this.roundCompleted();
        this.driver.apply(effect.entries);
        return;
      case 'readable':
        this.roundCompleted();
        this.reads.readable(effect.tokens, effect.index, this.options.machine.appliedIndex);
        return;
      case 'readFailed':
        this.reads.failed(effect.tokens);
        return;
      case 'role':
        this.thrifty?.pause();
        this.leader = effect.leader;
        this.receivedIndex = NO_INDEX;
        this.patience.roleChanged(effect.epoch, effect.leader);
        this.queue.retry();
        this.scheduleTurn();
        observer.observe({
          kind: 'roleChanged',
          role: effect.role,
          epoch: effect.epoch,
          leader: effect.leader,
        });
        this.feed?.announce();
        return;
      case 'parents':
        this.parent = effect.parent;
        this.queue.retry();
        this.scheduleTurn();
        observer.observe(effect);
        return;
      case 'outdated':
        observer.observe(effect);
        return;
      case 'rejected':
        if (this.proposing !== undefined) this.queue.refused(this.proposing, effect.reason, effect.leader);
        return;
      case 'changeRejected':
        observer.observe({ kind: 'membershipChangeRejected', reason: effect.reason });
        return;
      case 'membership':
        this.membership = effect.membership;
        observer.observe({
          kind: 'membershipChanged',
          membership: effect.membership,
          index: effect.index,
        });
        return;
      case 'sendSnapshot':
        this.snapshots.send(effect.to, effect.atLeast, (meta) =>
          this.core.codec.encode(effect.install(meta)),
        );
        return;
      case 'abandonSnapshots':
        this.snapshots.abandonSending();
        return;
      case 'restore':
        this.driver.restore(effect.meta, this.durable.askedTicket);
        return;
      default:
        unreachable(effect);
    }
  }

  private write(ticket: Ticket, records: readonly LogRecord[]): void {
    this.journal.append(ticket, records);
    this.receivedIndex = this.durable.asked(ticket, records) ?? this.receivedIndex;
    if (!this.endingTurn) this.scheduleTurn();
  }

  private synced(bytes: number, milliseconds: number): void {
    this.patience.synced(bytes, milliseconds);
    this.options.observer.observe({ kind: 'synced', bytes, milliseconds });
  }

  private becameDurable(reached: Ticket): void {
    if (this.ended) return;
    this.durable.reached(reached);
    this.heldSends.release(reached, (to, message) => this.send(to, message));
    this.stepper.run({ kind: 'durable', ticket: reached });
    if (!this.ended) this.driver.logReached();
  }

  private snapshotExchange(room: DiskRoom): SnapshotExchange {
    const { options, journal } = this;
    return new SnapshotExchange({
      ...options,
      room,
      patience: this.patience,
      group: this.group,
      incarnation: journal.incarnation,
      capture: (partial) => this.capture(partial),
      transferred: (to, index) => {
        this.feed?.snapshotSent(to, index);
        this.stepper.run({ kind: 'snapshotSent', to, index });
      },
      install: (from, message) => this.inbox.receiveConsensus(from, message),
      mayGiveState: options.mayGiveState ?? (() => true),
      wantsState: (index) => this.driver.wantsState() && index >= this.appliedIndex,
      stateArrived: (index) => this.driver.stateArrived(index),
      failed: (error) => this.diskFailed(error),
    });
  }

  private thriftySends(): ThriftySends | undefined {
    const { thriftyTimer } = this.options;
    if (thriftyTimer === undefined) return undefined;
    return new ThriftySends({
      self: this.core.id,
      membership: () => this.membership,
      nowMs: () => this.options.clock.nowMs(),
      send: (to, message) => this.sendNow(to, message),
      afterInterval: thriftyTimer,
    });
  }

  private roundCompleted(): void {
    if (this.leader === this.core.id) this.thrifty?.roundCompleted();
  }

  private send(to: MemberId, message: PeerMessage): void {
    if (this.thrifty === undefined || this.leader !== this.core.id) this.sendNow(to, message);
    else this.thrifty.send(to, message);
  }

  private sendNow(to: MemberId, message: PeerMessage): void {
    const lane = this.isObserver ? 'feed' : 'consensus';
    sendMessage(this.options.transport, to, lane, this.group, this.core.codec, message);
  }

  /** Runs work that reads files. A disk error there stops the replica like any other. */
  private withDisk(work: () => void): void {
    try {
      work();
    } catch (error) {
      if (!(error instanceof DiskFailure)) throw error;
      this.diskFailed(error.diskError);
    }
  }

  private relay(from: MemberId, payloads: readonly Uint8Array[], hops: number): void {
    const isChild = this.feed?.hurry(from) === true;
    if (payloads.length === 0) this.thrifty?.hurry(from);
    else if (!isChild) this.thrifty?.forwarded(from);
    if (isChild && this.leader !== this.core.id) this.queue.passOn(payloads, hops);
    else this.queue.relay(payloads);
    this.scheduleTurn();
  }

  private scheduleTurn(): void {
    if (this.turnScheduled || this.ended) return;
    this.turnScheduled = true;
    this.options.clock.defer(() => this.endTurn());
  }

  /** Runs once a turn, so that the turn has one proposal, one read request and one journal frame. */
  private endTurn(): void {
    this.turnScheduled = false;
    if (this.ended) return;
    this.endingTurn = true;
    if (this.queue.isReady) this.propose(this.queue.take());
    this.queue.sendUp(this.leader === this.core.id ? undefined : this.wayUp);
    this.reads.ask((token) => this.stepper.run({ kind: 'read', token }));
    if (this.queue.isReady) this.scheduleTurn();
    this.endingTurn = false;
    this.journal.flush();
    if (this.feed?.hasChildren) this.withDisk(() => this.feed?.flush());
  }

  private propose(batch: ProposalBatch): void {
    this.proposing = batch;
    const run = (): void =>
      this.stepper.run({ kind: 'propose', payloads: [...batch.local, ...batch.relayed] });
    if (this.thrifty === undefined) run();
    else this.thrifty.propose(batch.local.length > 0, run);
  }

  private applied(index: LogIndex): void {
    this.appliedIndex = index;
    this.reads.applied(this.options.machine.appliedIndex);
    this.queue.retry();
    if (this.queue.isReady || this.feed?.hasChildren) this.scheduleTurn();
    this.stepper.run({ kind: 'applied', index });
    if ('applyAll' in this.options.machine) this.snapshots.mayCapture();
    this.trimmer.consider();
  }

  private restored(index: LogIndex): void {
    this.durable.restored(index);
    this.snapshots.removeStale();
  }

  private regained(index: LogIndex): void {
    this.reads.applied(this.options.machine.appliedIndex);
    this.snapshots.removeStale();
    this.options.observer.observe({ kind: 'stateRegained', index });
  }

  private trimmed(index: LogIndex): void {
    this.stepper.run({ kind: 'trim', index });
    this.snapshots.trimmed(index);
    this.options.observer.observe({ kind: 'trimmed', index });
  }

  /** An image needs the meta of its index, which the core only knows after the `applied` input. */
  private capture(partial: (() => StateImage) | undefined) {
    if (!this.driver.isIdle || this.appliedIndex === NO_INDEX) return undefined;
    if (this.appliedIndex !== this.options.machine.appliedIndex) return undefined;
    if (this.options.machine.isSettled === false) return undefined;
    const meta = this.core.snapshotMeta(this.appliedIndex);
    try {
      return { image: partial?.() ?? this.options.machine.capture(), meta };
    } catch (error) {
      // A machine may write to its store here, so the failure is not only that of the image.
      this.fatal(`the state could not be copied for another member: ${(error as Error).message}`);
      return undefined;
    }
  }

  private diskFailed(error: DiskError): void {
    this.fatal(describeDiskError(error));
  }

  private fatal(reason: string): void {
    if (this.ended) return;
    this.end();
    this.options.observer.observe({ kind: 'fatal', reason });
  }

  private end(): void {
    if (this.ended) return;
    this.ended = true;
    this.feed = undefined;
    this.stepper.stop();
    this.heldSends.clear();
    this.thrifty?.pause();
    this.driver.stop();
    this.trimmer.stop();
    this.snapshots.stop();
    this.reads.stop();
  }
}
