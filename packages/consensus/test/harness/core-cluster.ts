/**
 * Cores of one protocol in one process. Messages are delivered, writes become durable and entries are applied only when
 * the test says so. The protocol's watch checks every step.
 */
import assert from 'node:assert/strict';
import type { ConsensusCore, RecoveredLog } from '../../src/core/core.ts';
import type { Effect, LogRecord, SnapshotMeta } from '../../src/core/effects.ts';
import type { Input } from '../../src/core/inputs.ts';
import type { PeerMessage } from '../../src/core/messages.ts';
import { type Membership, type QuorumSizes, simpleMembership } from '../../src/vocabulary/membership.ts';
import { epoch, logIndex, type MemberId, NO_TICKET, type Ticket } from '../../src/vocabulary/numbers.ts';
import { type EntryRule, MemberDisk } from './member-disk.ts';
import { idOf } from './member-names.ts';
import type { Oracle, Watch } from './watch.ts';

/** Something in the network: a message, or a snapshot that is being transferred. */
export type Parcel =
  | {
      readonly kind: 'message';
      readonly from: MemberId;
      readonly to: MemberId;
      readonly message: PeerMessage;
    }
  | {
      readonly kind: 'snapshot';
      readonly from: MemberId;
      readonly to: MemberId;
      readonly life: number;
      readonly ask: Extract<Effect, { kind: 'sendSnapshot' }>;
    };

type MessageParcel = Extract<Parcel, { kind: 'message' }>;
type SnapshotParcel = Extract<Parcel, { kind: 'snapshot' }>;

interface PendingWrite {
  readonly ticket: Ticket;
  readonly records: readonly LogRecord[];
}

export interface Member<Core extends ConsensusCore> {
  readonly id: MemberId;
  core: Core;
  alive: boolean;
  life: number;
  readonly disk: MemberDisk;
  writes: PendingWrite[];
  durableTicket: Ticket;
  /** Messages that wait for a write. */
  waiting: { readonly after: Ticket; readonly parcel: MessageParcel }[];
  /** Entries handed out and not yet reported as applied. */
  handedOut: number;
  lastApplied: number;
  /** The last snapshot that arrived. No other one replaces it while it is being restored. */
  received: SnapshotMeta | undefined;
  restoring: boolean;
}

export interface ClusterOptions {
  readonly voters: readonly number[];
  readonly learners?: readonly number[];
  /** Members that exist but belong to no membership yet. */
  readonly spares?: readonly number[];
  readonly quorum?: QuorumSizes;
  readonly random: () => number;
  readonly electionTimeoutTicks?: number;
  /** Called with every effect, for printing. */
  readonly onEffect?: (id: MemberId, effect: Effect) => void;
  /** Whether every message passes through the codec. */
  readonly encoded?: boolean;
}

/** What a protocol supplies. */
export interface ClusterProtocol<Core extends ConsensusCore, Seen extends Oracle> {
  readonly entryRule: EntryRule;
  readonly newCore: (id: MemberId, life: number, recovered: RecoveredLog) => Core;
  /** Called once, before any member exists. */
  newWatch(members: ReadonlyMap<MemberId, Member<Core>>, founding: Membership): Watch<Core, Seen>;
}

export class CoreCluster<Core extends ConsensusCore, Seen extends Oracle = Oracle> {
  readonly members = new Map<MemberId, Member<Core>>();
  /** In the order sent. */
  network: Parcel[] = [];
  private readonly options: ClusterOptions;
  private readonly protocol: ClusterProtocol<Core, Seen>;
  private readonly watch: Watch<Core, Seen>;
  private lastToken = 0;

  constructor(options: ClusterOptions, protocol: ClusterProtocol<Core, Seen>) {
    this.options = options;
    this.protocol = protocol;
    const { voters, learners = [], spares = [], quorum } = options;
    const membership: Membership = {
      ...simpleMembership({ voters: voters.map(idOf), learners: learners.map(idOf) }),
      ...(quorum === undefined ? {} : { quorum }),
    };
    const genesis: SnapshotMeta = { index: logIndex(0), epoch: epoch(0), membership };
    this.watch = protocol.newWatch(this.members, membership);
    for (const name of [...voters, ...learners, ...spares]) {
      const id = idOf(name);
      const disk = new MemberDisk(genesis, protocol.entryRule);
      this.members.set(id, {
        id,
        core: protocol.newCore(id, 1, disk.recovered()),
        alive: true,
        life: 1,
        disk,
        writes: [],
        durableTicket: NO_TICKET,
        waiting: [],
        handedOut: 0,
        lastApplied: 0,
        received: undefined,
        restoring: false,
      });
    }
  }

  /** Sees every member. For tests only. */
  get oracle(): Seen {
    return this.watch.oracle;
  }

  member(id: MemberId): Member<Core> {
    const member = this.members.get(id);
    assert.ok(member !== undefined, `member ${id} exists`);
    return member;
  }

  /** Passes one input to a running member, and checks all invariants before, across and after the step. */
  step(id: MemberId, input: Input): void {
    const member = this.member(id);
    if (!member.alive) return;
    const stepped = this.watch.around(member, input);
    member.core.step(input);
    const effects = member.core.drain();
    stepped(effects);
    this.carryOut(member, effects);
  }

  private carryOut(member: Member<Core>, effects: readonly Effect[]): void {
    for (const effect of effects) {
      this.options.onEffect?.(member.id, effect);
      switch (effect.kind) {
        case 'write':
          member.writes.push(effect);
          break;
        case 'send':
          this.post(member, effect.after, {
            kind: 'message',
            from: member.id,
            to: effect.to,
            message: effect.message,
          });
          break;
        case 'sendSnapshot':
          this.network.push({
            kind: 'snapshot',
            from: member.id,
            to: effect.to,
            life: member.life,
            ask: effect,
          });
          break;
        case 'apply':
          for (const entry of effect.entries) {
            assert.equal(entry.index, member.handedOut + 1, 'R9, P10: applies are contiguous');
            member.handedOut = entry.index;
            // Otherwise a state machine that is durable by itself could get ahead of its journal.
            assert.equal(member.disk.at(entry.index), entry, 'S8: entries are handed out only when durable');
          }
          break;
        case 'restore':
          assert.deepEqual(
            effect.meta,
            member.received,
            'R17: the snapshot restored is the one that arrived last',
          );
          member.handedOut = effect.meta.index;
          member.restoring = true;
          break;
        case 'readable':
          for (const token of effect.tokens)
            this.oracle.reads.readable(`${member.id}:${token}`, effect.index);
          break;
        case 'readFailed':
          for (const token of effect.tokens) this.oracle.reads.failed(`${member.id}:${token}`);
          break;
        case 'membership':
        case 'role':
        case 'rejected':
        case 'changeRejected':
          break;
      }
    }
  }

  private post(member: Member<Core>, after: Ticket, parcel: MessageParcel): void {
    if (after > member.durableTicket) member.waiting.push({ after, parcel });
    else this.release(member, parcel);
  }

  private release(member: Member<Core>, parcel: MessageParcel): void {
    this.watch.leaves(member, parcel.to, parcel.message);
    this.network.push(parcel);
  }

  /** Makes the oldest `count` writes durable and reports them to the core. */
  durable(id: MemberId, count = Number.POSITIVE_INFINITY): void {
    const member = this.member(id);
    if (!member.alive) return;
    const done = member.writes.splice(0, count);
    if (done.length === 0) return;
    for (const write of done) {
      this.persist(member, write);
      // Checked after each write: a message's claims must be true when the write it waited for becomes durable.
      const ready = member.waiting.filter(({ after }) => after <= write.ticket);
      member.waiting = member.waiting.filter(({ after }) => after > write.ticket);
      for (const { parcel } of ready) this.release(member, parcel);
    }
    this.step(id, { kind: 'durable', ticket: member.durableTicket });
  }

  private persist(member: Member<Core>, { ticket, records }: PendingWrite): void {
    for (const record of records) member.disk.write(record);
    member.durableTicket = ticket;
    this.watch.durable(member, records);
  }

  /** Reports all entries handed out as applied. */
  applied(id: MemberId): void {
    const member = this.member(id);
    if (!member.alive || member.handedOut === member.lastApplied) return;
    member.lastApplied = member.handedOut;
    member.restoring = false;
    this.step(id, { kind: 'applied', index: logIndex(member.handedOut) });
  }

  trim(id: MemberId, index: number): void {
    const { alive, core, disk } = this.member(id);
    const { appliedIndex, trimmedIndex } = core.status();
    // The journal drops entries below a snapshot only once that snapshot is durable. An unfinished one does not matter.
    if (!alive || index > appliedIndex || index <= trimmedIndex || disk.at(index) === undefined) return;
    disk.trim(core.snapshotMeta(logIndex(index)));
    this.step(id, { kind: 'trim', index: logIndex(index) });
  }

  /** Delivers a parcel. With `keep` it stays in the network, so that it can arrive again. */
  deliver(at: number, keep = false): void {
    const parcel = this.network[at];
    if (parcel === undefined) return;
    if (!keep || parcel.kind === 'snapshot') this.network.splice(at, 1);
    if (parcel.kind === 'snapshot') {
      this.deliverSnapshot(parcel);
      return;
    }
    const message = this.options.encoded === true ? this.reencode(parcel) : parcel.message;
    this.step(parcel.to, { kind: 'message', from: parcel.from, message });
  }

  private reencode({ from, to, message }: MessageParcel): PeerMessage {
    const bytes = this.member(from).core.codec.encode(message);
    return this.member(to).core.codec.decode(bytes.slice());
  }

  private deliverSnapshot(parcel: SnapshotParcel): void {
    const sender = this.member(parcel.from);
    const receiver = this.member(parcel.to);
    if (!sender.alive || sender.life !== parcel.life) return;
    const { appliedIndex, trimmedIndex } = sender.core.status();
    // A member that is restoring a snapshot has no state to send yet.
    if (!receiver.alive || appliedIndex < parcel.ask.atLeast || appliedIndex < trimmedIndex) {
      this.snapshotEnded(parcel, 0);
      return;
    }
    const meta = sender.core.snapshotMeta(appliedIndex);
    if (!receiver.restoring) receiver.received = meta;
    this.step(parcel.to, { kind: 'message', from: parcel.from, message: parcel.ask.install(meta) });
    this.snapshotEnded(parcel, meta.index);
  }

  private snapshotEnded({ from, to, life }: SnapshotParcel, index: number): void {
    if (this.member(from).life === life)
      this.step(from, { kind: 'snapshotSent', to, index: logIndex(index) });
  }

  drop(at: number): void {
    const [parcel] = this.network.splice(at, 1);
    if (parcel?.kind === 'snapshot') this.snapshotEnded(parcel, 0);
  }

  read(id: MemberId): number {
    const token = ++this.lastToken;
    if (!this.member(id).alive) return token;
    this.oracle.reads.asked(`${id}:${token}`, this.oracle.commitIndex);
    this.step(id, { kind: 'read', token });
    return token;
  }

  /** Cuts the power. The oldest `survive` running writes had reached the disk. */
  crash(id: MemberId, survive = 0): void {
    const member = this.member(id);
    if (!member.alive) return;
    member.alive = false;
    for (const write of member.writes.splice(0, survive)) this.persist(member, write);
    member.writes = [];
    member.waiting = [];
    this.watch.stopped(member);
  }

  restart(id: MemberId): void {
    const member = this.member(id);
    if (member.alive) return;
    member.alive = true;
    member.life++;
    member.core = this.protocol.newCore(id, member.life, member.disk.recovered());
    member.durableTicket = NO_TICKET;
    member.handedOut = member.disk.snapshot.index;
    member.lastApplied = member.disk.snapshot.index;
    member.received = undefined;
    member.restoring = false;
    const effects = member.core.drain();
    this.watch.restarted(member, effects);
    this.carryOut(member, effects);
  }

  /** Does everything that can happen without time passing, until nothing is left. */
  settle(reachable: (from: MemberId, to: MemberId, parcel: Parcel) => boolean = () => true): void {
    for (let rounds = 0; rounds < 10_000; rounds++) {
      let busy = false;
      for (const member of this.members.values()) {
        if (!member.alive) continue;
        if (member.writes.length > 0 || member.handedOut !== member.lastApplied) busy = true;
        this.durable(member.id);
        this.applied(member.id);
      }
      const at = this.network.findIndex((parcel) => reachable(parcel.from, parcel.to, parcel));
      if (at >= 0) {
        busy = true;
        this.deliver(at);
      }
      if (!busy) return;
    }
    assert.fail('the cluster does not come to rest');
  }

  /** The newest leader. */
  leader(): MemberId | undefined {
    let newest: { readonly id: MemberId; readonly epoch: number } | undefined;
    for (const { id, alive, core } of this.members.values()) {
      const { role, epoch } = core.status();
      if (alive && role === 'leader' && (newest === undefined || epoch > newest.epoch))
        newest = { id, epoch };
    }
    return newest?.id;
  }
}
