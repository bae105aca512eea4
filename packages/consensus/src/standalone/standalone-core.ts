/**
 * A consensus core behind the interface of `synod/cores`. It takes over the duties that an owner could get wrong: it holds messages
 * back until their writes are durable, holds reads back until the state has caught up, and keeps the snapshot with the log.
 */
import { MalformedBytes } from '../bytes/malformed.ts';
import { ByteReader } from '../bytes/reader.ts';
import { ByteWriter } from '../bytes/writer.ts';
import type { ProtocolName } from '../core/core.ts';
import { coreTiming } from '../core/core-options.ts';
import type { Effect, LogRecord, SnapshotMeta } from '../core/effects.ts';
import type { Input } from '../core/inputs.ts';
import type { PeerMessage } from '../core/messages.ts';
import { PaxosCore } from '../paxos/paxos-core.ts';
import { RaftCore } from '../raft/raft-core.ts';
import { HeldSends } from '../replica/core-stepper.ts';
import { unreachable } from '../vocabulary/assert.ts';
import { simpleMembership } from '../vocabulary/membership.ts';
import {
  epoch,
  logIndex,
  type MemberId,
  memberId,
  NO_INDEX,
  NO_TICKET,
  type Ticket,
} from '../vocabulary/numbers.ts';
import type { LogCore, LogCoreOptions, LogCoreStatus, LogEffect, LogMembers } from './log-core.ts';
import { encodeWrite, readWrites, type StoredWrites, type WriteAuthor } from './stored-writes.ts';

/** The first byte of a message. A new format takes new codes. */
const MESSAGE_CODES: Readonly<Record<ProtocolName, number>> = { raft: 1, paxos: 2 };

const NO_IMAGE: Uint8Array = new Uint8Array(0);

export class StandaloneCore implements LogCore {
  private readonly core: RaftCore | PaxosCore;
  private readonly author: WriteAuthor;
  private readonly electionTimeoutTicks: number;
  private readonly effects: LogEffect[] = [];
  private readonly heldSends = new HeldSends();
  /** Confirmed reads that wait for the state to reach their index. */
  private readonly heldReads: Extract<Effect, { kind: 'readable' }>[] = [];
  /** What the log begins after. It is part of every checkpoint, like `hardState`. */
  private snapshot: { readonly meta: SnapshotMeta; readonly image: Uint8Array };
  private hardState: Uint8Array | undefined;
  /** The owner's ticket of the newest write. Monotonic and durable. */
  private lastTicket: number;
  /** The core's ticket for each of the owner's that is not durable yet. They differ, because the core knows nothing of checkpoints. */
  private readonly coreTickets = new Map<number, Ticket>();
  /** Snapshots that count as on their way, so that none is sent again meanwhile. */
  private readonly transfers = new Map<MemberId, { ticksLeft: number }>();
  /** The effects so far bring the state up to here. Monotonic. */
  private appliedIndex = NO_INDEX;
  private lastToken = 0;

  constructor(protocol: ProtocolName, options: LogCoreOptions) {
    const { random, electionTimeoutTicks } = options;
    const id = engineId(options.id);
    if (typeof random !== 'function') throw new TypeError('`random` must be a function, such as Math.random');
    if (
      electionTimeoutTicks !== undefined &&
      !(Number.isInteger(electionTimeoutTicks) && electionTimeoutTicks >= 2)
    )
      throw new RangeError(
        `\`electionTimeoutTicks\` must be a whole number from 2, not ${electionTimeoutTicks}`,
      );
    this.author = { protocol, id: options.id };
    const stored = storedOf(this.author, options);
    const settings = {
      id,
      random,
      protocolRecovered: stored,
      ...(electionTimeoutTicks && { electionTimeoutTicks }),
    };
    // A ballot is written before it is used, so the next start after its use has a higher ticket (P3).
    this.core =
      protocol === 'raft'
        ? new RaftCore(settings)
        : new PaxosCore({ ...settings, incarnation: stored.lastTicket + 1 });
    this.electionTimeoutTicks = coreTiming(settings).electionTimeoutTicks;
    this.snapshot = { meta: stored.snapshot, image: stored.image };
    this.hardState = stored.hardState;
    this.lastTicket = stored.lastTicket;
    if (this.lastTicket === 0) this.checkpoint();
    if (stored.snapshot.index > 0) this.restore();
    this.collect(NO_IMAGE);
  }

  tick(): void {
    for (const [to, transfer] of this.transfers) {
      if (--transfer.ticksLeft > 0) continue;
      this.transfers.delete(to);
      // Whether it arrived is unknown. The leader probes, and finds out.
      this.step({ kind: 'snapshotSent', to, index: this.snapshot.meta.index });
    }
    this.step({ kind: 'tick' });
  }

  receive(from: number, bytes: Uint8Array): void {
    const { protocol, codec } = this.core;
    const reader = new ByteReader(checkedBytes(bytes, 'a message'));
    if (reader.u8() !== MESSAGE_CODES[protocol])
      throw new MalformedBytes(
        `member ${from} sent no message of ${protocol}. All members must run one protocol`,
      );
    const message = codec.decode(reader.bytes());
    const image = reader.bytes();
    reader.end();
    this.step({ kind: 'message', from: engineId(from), message }, image);
  }

  propose(commands: readonly Uint8Array[]): ReturnType<LogCore['propose']> {
    const payloads = Array.from(commands, (command) => checkedBytes(command, 'each command of the list'));
    if (payloads.length === 0) return undefined;
    return this.step({ kind: 'propose', payloads }).find((effect) => effect.kind === 'rejected')?.reason;
  }

  read(): number {
    this.step({ kind: 'read', token: ++this.lastToken });
    return this.lastToken;
  }

  durable(ticket: number): void {
    if (!(ticket <= this.lastTicket))
      throw new RangeError(`no write has the ticket ${ticket}. Pass that of a \`write\` effect`);
    let reached = NO_TICKET;
    for (const [owners, cores] of this.coreTickets) {
      if (owners > ticket) break;
      this.coreTickets.delete(owners);
      reached = cores;
    }
    this.heldSends.release(reached, (to, message) => this.send(to, message));
    this.step({ kind: 'durable', ticket: reached });
  }

  compact(index: number, snapshot: Uint8Array): void {
    const image = checkedBytes(snapshot, 'a snapshot');
    if (!Number.isInteger(index) || index > this.appliedIndex)
      throw new RangeError(`index ${index} is not applied. Pass that of an \`apply\` effect`);
    if (index <= this.snapshot.meta.index) return;
    this.snapshot = { meta: this.core.snapshotMeta(logIndex(index)), image };
    this.step({ kind: 'trim', index: logIndex(index) });
    this.checkpoint();
  }

  changeMembers({ voters, learners }: LogMembers): ReturnType<LogCore['changeMembers']> {
    if (voters.length === 0 || voters.some((id) => learners.includes(id)))
      throw new RangeError('name at least one voter, and no member as both voter and learner');
    const change = { voters: voters.map(engineId), learners: learners.map(engineId) };
    const refusal = this.step({ kind: 'changeMembership', change }).find(
      (effect) => effect.kind === 'changeRejected',
    );
    if (refusal === undefined || refusal.reason === 'unchanged') return undefined;
    return refusal.reason === 'notLeader' ? 'notLeader' : 'busy';
  }

  handOver(to: number): void {
    this.step({ kind: 'transferLeadership', to: engineId(to) });
  }

  drain(): LogEffect[] {
    return this.effects.splice(0);
  }

  status(): LogCoreStatus {
    const { leader, epoch, commitIndex, membership, changingMembership } = this.core.status();
    return {
      leader: leader === undefined ? undefined : ownersId(leader),
      epoch,
      commitIndex,
      voters: membership.voters.map(ownersId),
      learners: membership.learners.map(ownersId),
      isChangingMembers: changingMembership,
      logBytes: this.core.logBytes(),
    };
  }

  /** @param image the snapshot that came with a message */
  private step(input: Input, image = NO_IMAGE): Effect[] {
    this.core.step(input);
    return this.collect(image);
  }

  private collect(image: Uint8Array): Effect[] {
    const before = this.appliedIndex;
    const effects = this.core.drain();
    for (const effect of effects) this.translate(effect, image);
    // The owner carries out effects in order, so what is handed out counts as applied.
    if (this.appliedIndex > before) this.step({ kind: 'applied', index: this.appliedIndex });
    for (const read of this.heldReads.splice(0)) {
      if (read.index <= this.appliedIndex) this.endReads(read.tokens, true);
      else this.heldReads.push(read);
    }
    return effects;
  }

  private translate(effect: Effect, image: Uint8Array): void {
    switch (effect.kind) {
      case 'write':
        this.writeForCore(effect.records, image);
        this.coreTickets.set(this.lastTicket, effect.ticket);
        return;
      case 'send':
        if (effect.after === NO_TICKET) this.send(effect.to, effect.message);
        else this.heldSends.hold(effect);
        return;
      case 'apply':
        for (const { kind, index, payload } of effect.entries) {
          if (kind === 'command') this.effects.push({ kind: 'apply', index, command: payload });
          this.appliedIndex = index;
        }
        return;
      case 'restore':
        this.restore();
        return;
      case 'readable':
        this.heldReads.push(effect);
        return;
      case 'readFailed':
        this.endReads(effect.tokens, false);
        return;
      case 'sendSnapshot':
        if (this.transfers.has(effect.to)) return;
        this.transfers.set(effect.to, { ticksLeft: this.electionTimeoutTicks });
        this.send(effect.to, effect.install(this.snapshot.meta), this.snapshot.image);
        return;
      case 'abandonSnapshots':
        this.transfers.clear();
        return;
      // The owner learns of these from a return value or from `status`, and has no observers.
      case 'rejected':
      case 'changeRejected':
      case 'role':
      case 'membership':
      case 'parents':
      case 'outdated':
        return;
      default:
        unreachable(effect);
    }
  }

  private writeForCore(records: readonly LogRecord[], image: Uint8Array): void {
    const before = this.snapshot;
    for (const record of records) {
      if (record.kind === 'hardState') this.hardState = record.state;
      else if (record.kind === 'snapshot') this.snapshot = { meta: record.meta, image };
    }
    if (this.snapshot === before) this.write(records);
    else this.checkpoint();
  }

  /** Writes everything that the core holds, so that no earlier write is needed. */
  private checkpoint(): void {
    const { meta } = this.snapshot;
    const records: LogRecord[] = [{ kind: 'snapshot', meta }];
    if (this.hardState !== undefined) records.push({ kind: 'hardState', state: this.hardState });
    const { lastIndex } = this.core.status();
    for (let index = meta.index + 1; index <= lastIndex; index++) {
      const entry = this.core.entryAt(logIndex(index));
      if (entry !== undefined) records.push({ kind: 'entry', entry });
    }
    this.write(records);
  }

  private write(records: readonly LogRecord[]): void {
    const ticket = ++this.lastTicket;
    const bytes = encodeWrite(this.author, ticket, records, this.snapshot.image);
    this.effects.push({ kind: 'write', ticket, bytes, isCheckpoint: records[0]?.kind === 'snapshot' });
  }

  private send(to: MemberId, message: PeerMessage, image?: Uint8Array): void {
    const writer = new ByteWriter();
    writer.u8(MESSAGE_CODES[this.core.protocol]);
    writer.refer(this.core.codec.encode(message));
    writer.refer(image ?? NO_IMAGE);
    this.effects.push({
      kind: 'send',
      to: ownersId(to),
      bytes: writer.finish(),
      isSnapshot: image !== undefined,
    });
  }

  private restore(): void {
    this.appliedIndex = this.snapshot.meta.index;
    this.effects.push({ kind: 'restore', index: this.appliedIndex, snapshot: this.snapshot.image });
  }

  private endReads(tokens: readonly number[], ok: boolean): void {
    for (const token of tokens) this.effects.push({ kind: 'read', token, ok });
  }
}

function storedOf(author: WriteAuthor, { founders, stored }: LogCoreOptions): StoredWrites {
  if (!(founders?.length > 0)) throw new RangeError('`founders` must name at least one member');
  if (stored === undefined)
    throw new TypeError('`stored` must list what this member wrote. Pass [] at its first start');
  const membership = simpleMembership({ voters: founders.map(engineId), learners: [] });
  const writes = Array.from(stored, (bytes) => checkedBytes(bytes, 'each write of `stored`'));
  try {
    return readWrites(author, writes, { index: NO_INDEX, epoch: epoch(0), membership });
  } catch (error) {
    if (!(error instanceof MalformedBytes)) throw error;
    throw new MalformedBytes(
      `member ${author.id} of ${author.protocol} cannot start from \`stored\`: ${error.message}. ` +
        'Pass its own writes from the last checkpoint on, whole and in order. If they are lost, add a member with a new id',
    );
  }
}

/** `instanceof` would refuse the arrays of another realm. */
function checkedBytes(bytes: Uint8Array, what: string): Uint8Array {
  if (bytes?.[Symbol.toStringTag] !== 'Uint8Array') throw new TypeError(`${what} must be a Uint8Array`);
  return bytes;
}

function engineId(id: number): MemberId {
  if (!Number.isSafeInteger(id) || id < 0)
    throw new RangeError(`a member's id must be a whole number from 0, not ${JSON.stringify(id)}`);
  return memberId(id.toString(16).padStart(16, '0'));
}

function ownersId(id: MemberId): number {
  return Number.parseInt(id, 16);
}
