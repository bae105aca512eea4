/**
 * An observer behind the ConsensusCore interface. It decides nothing: it takes committed entries from a parent, and asks that
 * parent for the index of a read. So it is the same for Raft and Multi-Paxos (docs/internals/spec/observers.md).
 */
import type { ConsensusCore, CoreStatus, ProtocolName } from '../core/core.ts';
import { type CoreOptions, coreTiming } from '../core/core-options.ts';
import type { Effect, SnapshotMeta } from '../core/effects.ts';
import type { Input } from '../core/inputs.ts';
import { Outbox, RoleReport } from '../core/outbox.ts';
import { type Patience, Timeouts } from '../core/timeouts.ts';
import { ForwardedReads } from '../reads/forwarded-reads.ts';
import { unreachable } from '../vocabulary/assert.ts';
import type { Entry } from '../vocabulary/entry.ts';
import { type Epoch, epoch, type LogIndex, logIndex, type MemberId } from '../vocabulary/numbers.ts';
import { FRESH_TIMEOUTS, MESSAGE_BYTES, WORDS_A_TIMEOUT } from './limits.ts';
import { type ChildMessage, createFeedCodec, type FeedMessage } from './messages.ts';
import { ObservedLog } from './observed-log.ts';
import { ParentTie } from './parent-tie.ts';

export interface ObserverOptions extends CoreOptions {
  /** That of the cluster. */
  readonly protocol: ProtocolName;
  /** That of the cluster when this observer's log began. A forced new cluster has a higher one (O6). */
  readonly generation: number;
  readonly tickMs: number;
  /** Empty: any parent is near. */
  readonly zone: string;
  /** See `FeedPeer`. Empty: it takes no children. */
  readonly address: string;
  /** The members at which a search for a parent begins. */
  readonly members: () => readonly MemberId[];
}

export function createObserverCore(options: ObserverOptions): ObserverCore {
  return new ObserverCore(options);
}

export class ObserverCore implements ConsensusCore {
  readonly protocol: ProtocolName;
  readonly id: MemberId;
  readonly codec = createFeedCodec();
  private readonly options: ObserverOptions;
  private readonly outbox = new Outbox<ChildMessage>();
  private readonly log: ObservedLog;
  private readonly tie: ParentTie;
  private readonly timeouts: Timeouts;
  private readonly reads: ForwardedReads;
  private readonly roleReport: RoleReport;
  private readonly life: number;
  private readonly followTicks: number;
  /** The highest that a parent has named. */
  private epoch: Epoch;
  private ticksSinceFollow = 0;
  /** `ObservedLog.releasedBytes` at the last `follow`. */
  private acknowledgedBytes = 0;
  /** The end of the log when a gap was last reported. */
  private gapIndex: LogIndex | undefined;
  /** Ticks in which committed entries were missing, and none was applied. */
  private stuckTicks = 0;
  private toldPeers = '';

  constructor(options: ObserverOptions) {
    const { generation, zone, address } = options;
    this.options = options;
    this.protocol = options.protocol;
    this.id = options.id;
    this.log = new ObservedLog(options.protocolRecovered, this.outbox);
    this.timeouts = new Timeouts(coreTiming(options));
    this.followTicks = Math.floor(this.timeouts.electionTicks / WORDS_A_TIMEOUT);
    this.life = Math.floor(options.random() * 2 ** 48);
    this.reads = new ForwardedReads(this.life);
    this.epoch = this.log.start.epoch;
    this.roleReport = new RoleReport('observer', this.epoch);
    this.tie = new ParentTie({
      ...options,
      timeouts: this.timeouts,
      ask: (to) =>
        this.outbox.send(to, { kind: 'seek', generation, zone, address, lastIndex: this.log.lastIndex }),
      moved: (former) => this.moved(former),
    });
  }

  step(input: Input): void {
    this.handle(input);
    this.log.releaseDurable();
    this.outbox.endStep();
    this.epoch = epoch(Math.max(this.epoch, this.tie.word?.epoch ?? 0));
    if (this.roleReport.tell(this.outbox, 'observer', this.epoch, this.leader)) this.failReads();
  }

  drain(): Effect[] {
    return this.outbox.drain();
  }

  status(): CoreStatus {
    const { log, tie } = this;
    return {
      role: 'observer',
      epoch: this.epoch,
      leader: this.leader,
      commitIndex: this.commitIndex,
      appliedIndex: log.appliedIndex,
      lastIndex: log.lastIndex,
      trimmedIndex: log.start.index,
      membership: log.memberships.latest.membership,
      transferring: false,
      changingMembership: false,
      progress: [],
      source: {
        parent: tie.parent?.id,
        isSilent: tie.isSilent,
        path: tie.word?.path ?? [],
        ageMs: tie.ageMs,
        timeoutMs: tie.word?.timeoutMs ?? 0,
      },
    };
  }

  snapshotMeta(index: LogIndex): SnapshotMeta {
    return this.log.metaAt(index);
  }

  entryAt(index: LogIndex): Entry | undefined {
    return this.log.entries.at(index);
  }

  logBytes(): number {
    return this.log.entries.bytes;
  }

  /** Undefined also while the log stands still, because watches would look healthy and stay silent (O5). */
  private get leader(): MemberId | undefined {
    return this.stuckTicks < FRESH_TIMEOUTS * this.timeouts.electionTicks ? this.tie.leader : undefined;
  }

  /** The parent, if requests can reach a leader through it. */
  private get wayUp(): MemberId | undefined {
    return this.leader && this.tie.parent?.id;
  }

  private get commitIndex(): LogIndex {
    return logIndex(Math.max(this.log.lastIndex, this.tie.word?.commitIndex ?? 0));
  }

  private handle(input: Input): void {
    const { outbox, log, tie } = this;
    switch (input.kind) {
      case 'message':
        this.receive(input.from, input.message as FeedMessage);
        return;
      case 'tick':
        this.tick(input.patience);
        return;
      case 'propose':
        outbox.push({ kind: 'rejected', payloads: input.payloads, reason: 'notLeader', leader: this.wayUp });
        return;
      case 'read':
        this.read([input.token]);
        return;
      case 'durable':
        outbox.becameDurable(input.ticket);
        return;
      case 'applied':
        log.applied(input.index);
        this.stuckTicks = 0;
        if (log.releasedBytes - this.acknowledgedBytes >= MESSAGE_BYTES) this.follow();
        return;
      case 'trim':
        log.trim(input.index);
        return;
      case 'unreachable':
        if (input.peer === tie.parent?.id) tie.linkBroke();
        return;
      case 'changeMembership':
        outbox.push({ kind: 'changeRejected', reason: 'notLeader' });
        return;
      case 'transferLeadership':
      case 'snapshotSent':
      case 'stalled':
        return;
      default:
        unreachable(input);
    }
  }

  /** Entries, snapshots and answers to reads hold also if a former parent sent them. */
  private receive(from: MemberId, message: FeedMessage): void {
    const { outbox, log, tie } = this;
    const isParent = from === tie.parent?.id;
    switch (message.kind) {
      case 'entries':
        if (log.append(message.entries) || !isParent || this.gapIndex === log.lastIndex) return;
        this.gapIndex = log.lastIndex;
        this.follow(true);
        return;
      case 'snapshot':
        log.install(message.meta);
        this.follow();
        return;
      case 'readable':
        outbox.push({ kind: 'readable', tokens: this.reads.answered(message), index: message.index });
        return;
      case 'word':
        if (isParent) tie.heard(message.word);
        break;
      case 'offer':
        tie.search?.answered(from, message);
        break;
      case 'refusal':
        if (message.isOutdated) outbox.push({ kind: 'outdated' });
        if (isParent) tie.moveTo(undefined);
        tie.search?.answered(from);
        break;
      default:
        return;
    }
    tie.endSearchIfOver();
    this.tellPeers();
  }

  private tick(patience: Patience | undefined): void {
    const { timeouts, tie } = this;
    timeouts.adapt(patience);
    if (this.log.appliedIndex >= this.commitIndex) this.stuckTicks = 0;
    else if (!timeouts.isBacklogged(tie.parent?.id)) this.stuckTicks++;
    tie.tick();
    this.tellPeers();
    // Each message wakes the parent. So they are rare, unless something is missing.
    const isWaiting = this.stuckTicks > 1 || tie.wordTicks > this.followTicks + 1;
    if (++this.ticksSinceFollow >= this.followTicks * (isWaiting ? 1 : WORDS_A_TIMEOUT)) this.follow();
    const overdue = this.reads.tick(Math.ceil(timeouts.electionTicks / 2));
    if (overdue.length > 0) this.read(overdue);
  }

  /** Each batch of reads has a question of its own, because the answer to an earlier one may be too old for it (O2). */
  private read(tokens: readonly number[]): void {
    const { wayUp, outbox } = this;
    if (wayUp === undefined) outbox.push({ kind: 'readFailed', tokens, reason: 'noLeader' });
    else outbox.send(wayUp, { kind: 'read', ...this.reads.ask(tokens) });
  }

  /** The owner asks again at once. */
  private failReads(): void {
    const tokens = this.reads.clear();
    if (tokens.length > 0) this.outbox.push({ kind: 'readFailed', tokens, reason: 'noLeader' });
  }

  private moved(former: MemberId | undefined): void {
    if (former !== undefined) this.outbox.send(former, { kind: 'leave' });
    this.gapIndex = undefined;
    this.follow();
    this.failReads();
  }

  private follow(hasGap = false): void {
    const { life, log, tie } = this;
    if (tie.parent === undefined) return;
    const { generation, zone, address, tickMs } = this.options;
    const { lastIndex, appliedIndex } = log;
    const timeoutMs = Math.ceil(this.timeouts.electionTicks * tickMs);
    this.ticksSinceFollow = 0;
    this.acknowledgedBytes = log.releasedBytes;
    this.outbox.send(tie.parent.id, {
      kind: 'follow',
      generation,
      zone,
      lastIndex,
      appliedIndex,
      hasGap,
      life,
      timeoutMs,
      address,
    });
  }

  private tellPeers(): void {
    const { parent, peers } = this.tie;
    const told = `${parent?.id} ${peers.map(({ id }) => id)}`;
    if (told !== this.toldPeers) this.outbox.push({ kind: 'parents', parent: parent?.id, peers });
    this.toldPeers = told;
  }
}
