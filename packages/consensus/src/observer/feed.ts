/**
 * The parent's side of the observers' tree, at a member or an observer. It sends only entries that this replica has applied (O1),
 * and its core knows nothing of the children, so none of them holds back a commit (O3).
 */
import type { ConsensusCore } from '../core/core.ts';
import type { FeedPeer, SnapshotMeta } from '../core/effects.ts';
import { sendMessage } from '../core/links.ts';
import type { Transport } from '../core/ports.ts';
import { type Entry, entryBytes } from '../vocabulary/entry.ts';
import { GROUP_ZERO, type LogIndex, logIndex, type MemberId } from '../vocabulary/numbers.ts';
import { FedChild } from './fed-child.ts';
import {
  CHILDREN_MAX,
  FRESH_TIMEOUTS,
  LEVELS_MAX,
  MESSAGE_BYTES,
  READS_AT_ONCE,
  SNAPSHOTS_AT_ONCE,
  WORDS_A_TIMEOUT,
} from './limits.ts';
import {
  createFeedCodec,
  type FeedMessage,
  type FeedMessageOf,
  type ParentMessage,
  type Seeker,
  type Word,
} from './messages.ts';

export interface FeedOptions {
  readonly zone: string;
  /** See `Word`. A leader always is. */
  readonly isReluctant: boolean;
  /** Default: `CHILDREN_MAX`. */
  readonly childrenMax?: number | undefined;
  /** See `ObserverOptions`. Undefined: this replica must feed nobody at present. */
  readonly generation: () => number | undefined;
}

export interface FeedPorts {
  readonly core: ConsensusCore;
  readonly transport: Transport;
  readonly tickMs: number;
  /** As configured. */
  readonly electionTimeoutTicks: number;
  readonly patience: { readonly electionTimeoutTicks: number; readonly isBacklogged: boolean };
  readonly machine: { readonly appliedIndex: LogIndex };
  readonly read: (done: (failure: string | undefined) => void) => void;
  readonly snapshots: {
    send(to: MemberId, atLeast: LogIndex, encodeInstall: (meta: SnapshotMeta) => Uint8Array): void;
    isSendingTo(to: MemberId): boolean;
    cancel(to: MemberId): void;
  };
  readonly hasRoomForSnapshot?: () => boolean;
  /** With it, a busy parent sends in batches. */
  readonly thriftyTimer?: (job: () => void) => void;
  /** Asks for a call of `flush` at the end of this turn. */
  readonly wake: () => void;
}

const REFERRALS_MAX = 3;
const KEPT_SHARE = 1 / 8;
const EAGER_TICKS = 2;
const CONFIRMATIONS_A_TIMEOUT = 2;
/** For so many election timeouts after a read, new commits confirm a member as well, and cost the leader nothing. */
const CONFIRMED_BY_COMMITS = 4;

export class Feed {
  readonly codec = createFeedCodec();
  private readonly ports: FeedPorts;
  private readonly options: FeedOptions;
  private readonly children = new Map<MemberId, FedChild>();
  /** That of the children. */
  private generation: number | undefined;
  /** At a member: ticks since a linearizable read last ended, and since any confirmation. */
  private readTicks = Number.POSITIVE_INFINITY;
  private unconfirmedTicks = Number.POSITIVE_INFINITY;
  private isConfirming = false;
  private appliedAtTick = 0;
  private ticksToWord = 0;
  /** A batch has just left. Until the timer fires, only eager children get entries. */
  private isResting = false;
  private readonly questions: (readonly [MemberId, FeedMessageOf<'read'>])[] = [];
  private openReads = 0;
  private announced = '';
  private referralCount = 0;
  /** The last message of entries. Most children get the same one, which is then encoded once. */
  private batch: (FeedMessageOf<'entries'> & { readonly bytes: number }) | undefined;

  constructor(ports: FeedPorts, options: FeedOptions) {
    this.ports = ports;
    this.options = options;
  }

  get childIds(): MemberId[] {
    return [...this.children.keys()];
  }

  get hasChildren(): boolean {
    return this.children.size > 0;
  }

  receive(from: MemberId, message: FeedMessage): void {
    const generation = this.checkGeneration();
    if (message.kind === 'leave') this.drop(from);
    else if (message.kind === 'read') this.read(from, message);
    else if (message.kind !== 'seek' && message.kind !== 'follow') return;
    else if (message.generation !== generation)
      this.send(from, { kind: 'refusal', isOutdated: message.generation < (generation ?? 0) });
    else if (message.kind === 'seek') this.offer(from, message);
    else this.follow(from, message);
  }

  /** A client of this peer waits for entries. @returns whether the peer is a child */
  hurry(peer: MemberId): boolean {
    const child = this.children.get(peer);
    if (child !== undefined) child.eagerTicks = EAGER_TICKS;
    return child !== undefined;
  }

  drop(child: MemberId): void {
    if (this.children.delete(child)) this.ports.snapshots.cancel(child);
  }

  snapshotSent(to: MemberId, index: LogIndex): void {
    const child = this.children.get(to);
    if (child !== undefined && index > child.sentIndex) child.sent(index, 0);
  }

  tick(): void {
    const { transport, tickMs, patience, machine } = this.ports;
    // A read waits for entries that are still arriving.
    if (!(this.isConfirming && patience.isBacklogged)) this.unconfirmedTicks++;
    const hasCommitted = machine.appliedIndex > this.appliedAtTick;
    this.appliedAtTick = machine.appliedIndex;
    if (++this.readTicks < CONFIRMED_BY_COMMITS * patience.electionTimeoutTicks && hasCommitted)
      this.unconfirmedTicks = 0;
    if (!this.hasChildren) return;
    this.checkGeneration();
    for (const child of this.children.values()) {
      child.tick(tickMs, transport.isBacklogged?.(child.id) === true);
      if (child.isGone) this.drop(child.id);
    }
    this.confirm();
    this.ticksToWord--;
    this.announce();
  }

  /** Sends all children the word: at once if the leader or the path has changed, and otherwise when it is due. */
  announce(): void {
    if (!this.hasChildren) return;
    const word = this.word();
    const news = `${word.leader} ${word.epoch} ${word.path}`;
    if (news === this.announced && this.ticksToWord > 0) return;
    this.ticksToWord = Math.floor(this.ports.electionTimeoutTicks / WORDS_A_TIMEOUT);
    this.announced = news;
    const message = { kind: 'word', word } as const;
    for (const id of this.children.keys()) this.send(id, message);
  }

  flush(): void {
    if (!this.hasChildren) return;
    const { core, thriftyTimer, wake } = this.ports;
    const { appliedIndex, trimmedIndex } = core.status();
    this.checkGeneration();
    this.readForChildren();
    for (const child of this.children.values()) {
      if (child.sentIndex < trimmedIndex) this.sendSnapshot(child.id, trimmedIndex);
      else if (!this.isResting || child.eagerTicks > 0) this.sendEntries(child, appliedIndex);
    }
    if (this.batch === undefined) return;
    this.batch = undefined;
    if (this.isResting || thriftyTimer === undefined) return;
    this.isResting = true;
    thriftyTimer(() => {
      this.isResting = false;
      wake();
    });
  }

  private sendEntries(child: FedChild, upTo: LogIndex): void {
    while (child.sentIndex < upTo && child.hasRoom) {
      if (this.batch?.entries[0]?.index !== child.sentIndex + 1) {
        const entries: Entry[] = [];
        let bytes = 0;
        for (let index = child.sentIndex + 1; index <= upTo && bytes < MESSAGE_BYTES; index++) {
          const entry = this.ports.core.entryAt!(logIndex(index))!;
          entries.push(entry);
          bytes += entryBytes(entry);
        }
        this.batch = { kind: 'entries', entries, bytes };
      }
      const batch = this.batch!;
      child.sent(batch.entries.at(-1)!.index, batch.bytes);
      this.send(child.id, batch);
    }
  }

  private sendSnapshot(to: MemberId, atLeast: LogIndex): void {
    const { snapshots } = this.ports;
    const receivers = this.childIds.filter((id) => snapshots.isSendingTo(id));
    if (receivers.length < SNAPSHOTS_AT_ONCE && !receivers.includes(to))
      snapshots.send(to, atLeast, (meta) => this.codec.encode({ kind: 'snapshot', meta } as ParentMessage));
  }

  private offer(to: MemberId, seek: Seeker): void {
    const { leader, source } = this.ports.core.status();
    const word = this.word();
    this.confirm();
    // A member without children is not confirmed yet. The seeker asks again.
    if (source === undefined && leader !== word.leader) return;
    const hasRoom = this.hasRoomFor(to, seek) && word.path.length <= LEVELS_MAX && source?.isSilent !== true;
    const suits = hasRoom && !word.isReluctant;
    const referrals = word.path.length < LEVELS_MAX ? this.referrals(to, seek.zone, suits) : [];
    this.send(to, { kind: 'offer', word, hasRoom, referrals });
  }

  /** Children in the seeker's zone, so that the log enters a zone once. Others only if this parent does not suit. All take turns. */
  private referrals(seeker: MemberId, zone: string, suits: boolean): FeedPeer[] {
    const all = [...this.children.values()].filter(({ id, said }) => id !== seeker && said.address !== '');
    const near = all.filter(({ said }) => said.zone === zone);
    const far = suits ? [] : all.filter(({ said }) => said.zone !== zone);
    const turn = this.referralCount++;
    const some = (children: FedChild[], count: number): FedChild[] =>
      children.slice(0, count).map((_, at) => children[(turn + at) % children.length]!);
    return [...some(near, REFERRALS_MAX), ...some(far, near.length > 0 ? 1 : REFERRALS_MAX)].map(
      ({ id, said }) => ({ id, address: said.address }),
    );
  }

  private follow(from: MemberId, said: FeedMessageOf<'follow'>): void {
    if (!this.hasRoomFor(from, said)) {
      this.dismiss(from);
      return;
    }
    if (this.isFullFor(from, said)) this.dismiss(this.givesWayTo(said)!);
    const child = this.children.get(from);
    if (child?.said.life === said.life) child.acknowledged(said);
    else {
      this.children.set(from, new FedChild(from, said));
      this.send(from, { kind: 'word', word: this.word() });
    }
    this.ports.wake();
  }

  private dismiss(child: MemberId): void {
    this.drop(child);
    this.send(child, { kind: 'refusal', isOutdated: false });
  }

  private isFullFor(id: MemberId, { zone }: Seeker): boolean {
    return !this.children.has(id) && this.children.size >= this.placesFor(zone);
  }

  /** A child that cannot feed others gives way to one that can. Otherwise a tree that is full of leaves could never grow. */
  private givesWayTo({ address }: Seeker): MemberId | undefined {
    if (address === '' || this.word().path.length >= LEVELS_MAX) return undefined;
    return [...this.children.values()].find(({ said }) => said.address === '')?.id;
  }

  private hasRoomFor(id: MemberId, seeker: Seeker): boolean {
    const { core, snapshots, hasRoomForSnapshot } = this.ports;
    if (this.isFullFor(id, seeker) && this.givesWayTo(seeker) === undefined) return false;
    return (
      seeker.lastIndex >= core.status().trimmedIndex ||
      snapshots.isSendingTo(id) ||
      hasRoomForSnapshot?.() !== false
    );
  }

  /** A member keeps its last places for zones that it does not feed yet, such as the leader's. */
  private placesFor(zone: string): number {
    const { childrenMax = CHILDREN_MAX } = this.options;
    if (zone === '' || this.ports.core.status().source !== undefined) return childrenMax;
    const isFed = [...this.children.values()].some(({ said }) => said.zone === zone);
    return childrenMax - (isFed ? Math.floor(childrenMax * KEPT_SHARE) : 0);
  }

  private read(from: MemberId, question: FeedMessageOf<'read'>): void {
    if (!this.hurry(from)) return;
    this.questions.push([from, question]);
    this.ports.wake();
  }

  /** One read serves all questions that have arrived before it (O2). */
  private readForChildren(): void {
    if (this.questions.length === 0 || this.openReads >= READS_AT_ONCE) return;
    const { read, machine, wake } = this.ports;
    const questions = this.questions.splice(0);
    this.openReads++;
    read((failure) => {
      this.openReads--;
      if (this.questions.length > 0) wake();
      if (failure !== undefined) return;
      this.checkGeneration();
      for (const [from, { life, request }] of questions)
        if (this.hurry(from))
          this.send(from, { kind: 'readable', life, request, index: machine.appliedIndex });
    });
  }

  /** A member may hear a leader that has lost its quorum, or apply nothing. A linearizable read rules out both (O5). */
  private confirm(): void {
    const { core, patience, read } = this.ports;
    if (this.isConfirming || this.unconfirmedTicks * CONFIRMATIONS_A_TIMEOUT < patience.electionTimeoutTicks)
      return;
    if (core.status().source !== undefined) return;
    this.isConfirming = true;
    read((failure) => {
      this.isConfirming = false;
      if (failure !== undefined) return;
      this.readTicks = 0;
      this.unconfirmedTicks = 0;
    });
  }

  private word(): Word {
    const { core, patience, tickMs } = this.ports;
    const { role, epoch, leader, commitIndex, source } = core.status();
    const timeoutMs = Math.ceil(patience.electionTimeoutTicks * tickMs);
    const staleMs = FRESH_TIMEOUTS * timeoutMs;
    const ageMs = Math.min(staleMs, Math.ceil(source?.ageMs ?? this.unconfirmedTicks * tickMs));
    return {
      path: [...(source?.path ?? []), core.id],
      epoch,
      leader: ageMs < staleMs ? leader : undefined,
      commitIndex,
      ageMs,
      timeoutMs,
      zone: this.options.zone,
      isReluctant: role === 'leader' || this.options.isReluctant,
    };
  }

  /** Children of an earlier generation get nothing more (O6). */
  private checkGeneration(): number | undefined {
    const generation = this.options.generation();
    if (generation !== this.generation) for (const id of this.childIds) this.drop(id);
    this.generation = generation;
    return generation;
  }

  private send(to: MemberId, message: ParentMessage): void {
    sendMessage(this.ports.transport, to, 'consensus', GROUP_ZERO, this.codec, message);
  }
}
