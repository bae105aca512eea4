/**
 * One client. It sends one request after the other to the member that it is connected to, remembers its leases and the
 * revisions it saw, and passes every answer to the checkers.
 */
import {
  type Command,
  type CommandResult,
  type Failure,
  type Key,
  key,
  type LeaseId,
  type RangeQuery,
  type RangeResult,
  type Revision,
  type TransactionCommand,
  revision as toRevision,
} from '@synod/coordination';
import type {
  Completion,
  CoordinationService,
  LeaseRenewed,
  LeaseTimeToLive,
  ServiceFailure,
} from '@synod/coordination/service/service-api.ts';
import type { ClientOperations } from '../checkers/client-operations.ts';
import type { LeaseTimes } from '../checkers/lease-times.ts';
import type { SimulatedMember } from '../members/simulated-member.ts';
import type { ReferenceKeyspace } from '../model/reference-keyspace.ts';
import { require } from '../model/rule-broken.ts';
import type { SeededRandom } from '../random/seeded-random.ts';
import type { EventQueue } from '../world/event-queue.ts';
import { GROUP_ZERO_NAME, type Trace } from '../world/trace.ts';
import { CommandMaker } from './commands.ts';
import { drawKind, type Mix, type OperationKind } from './mix.ts';
import { Registers } from './registers.ts';
import { Watching } from './watching.ts';

export interface ClientParts {
  readonly number: number;
  readonly queue: EventQueue;
  readonly trace: Trace;
  readonly random: SeededRandom;
  readonly mix: Mix;
  readonly members: readonly SimulatedMember[];
  readonly operations: ClientOperations;
  readonly leaseTimes: LeaseTimes;
  readonly keyspace: ReferenceKeyspace;
}

type LeaseAnswer = LeaseRenewed | LeaseTimeToLive | Failure | ServiceFailure;

/** The operation under way. */
interface Current {
  /** Called if no answer will come. */
  readonly lost: () => void;
}

const RETRY_MS = 200;
const LEASE_SECONDS_MIN = 2;
/** The longest TTL that clients ask for. */
export const LEASE_SECONDS_MAX = 12;

export class Client {
  private readonly parts: ClientParts;
  private readonly maker: CommandMaker;
  private readonly actions: Readonly<Record<OperationKind, (member: SimulatedMember) => void>>;
  readonly watching: Watching;
  readonly registers: Registers;
  private place: number;
  private current: Current | undefined;
  private readonly leases: LeaseId[] = [];
  /** By key, the newest modification revision seen. */
  private readonly seen = new Map<Key, number>();
  /** The newest revision seen on this connection (C5). */
  private connectionRevision = 0;
  private newestRevision = 1;
  private stopped = false;

  constructor(parts: ClientParts) {
    this.parts = parts;
    this.maker = new CommandMaker(parts.random, parts.mix, parts.number);
    this.watching = new Watching(parts, this.maker);
    this.registers = new Registers(parts.number, parts.random, this.maker);
    this.place = parts.random.below(parts.members.length);
    this.actions = this.makeActions();
  }

  start(): void {
    this.parts.queue.after(this.parts.random.between(0, 2_000), () => this.next());
  }

  /** The client finishes its operation and begins no other. */
  stop(): void {
    this.stopped = true;
  }

  get isIdle(): boolean {
    return this.current === undefined;
  }

  /** The member at this place stopped, so the outcome of an operation under way there is unknown. */
  memberEnded(place: number): void {
    if (place !== this.parts.members[this.place]!.place) return;
    this.connectionRevision = 0;
    if (this.current === undefined) return;
    this.current.lost();
    this.end();
  }

  private next(): void {
    if (this.stopped) return;
    const { random, mix, members } = this.parts;
    if (random.chance(mix.wander)) this.reconnect();
    const member = members[this.place]!;
    if (member.life === undefined) {
      this.reconnect();
      this.parts.queue.after(RETRY_MS * random.next(), () => this.next());
      return;
    }
    this.actions[drawKind(random, mix)](member);
  }

  private reconnect(): void {
    this.place = this.parts.random.below(this.parts.members.length);
    this.connectionRevision = 0;
  }

  private end(): void {
    this.current = undefined;
    const { queue, random, mix } = this.parts;
    queue.after(1 + random.below(mix.thinkMaxMs), () => this.next());
  }

  private makeActions(): Readonly<Record<OperationKind, (member: SimulatedMember) => void>> {
    const { maker } = this;
    const { random } = this.parts;
    return {
      put: (member) => this.submit(member, maker.put()),
      leasedPut: (member) =>
        this.submit(member, maker.put(this.leases.length > 0 ? random.pick(this.leases) : undefined)),
      deleteKey: (member) => this.submit(member, maker.deleteRange({ from: maker.key(), to: undefined })),
      deleteSpan: (member) => this.submit(member, maker.deleteRange(maker.span())),
      compareAndSwap: (member) => {
        const of = maker.key();
        this.submit(member, maker.compareAndSwap(of, this.seen.get(of) ?? 0));
      },
      transaction: (member) => this.submit(member, maker.transaction()),
      read: (member) => this.read(member, maker.query({ from: maker.key(), to: undefined }), true),
      readSpan: (member) => this.read(member, maker.query(maker.span()), true),
      staleRead: (member) => this.read(member, maker.query(maker.span()), false),
      pastRead: (member) =>
        this.read(member, maker.query(maker.span(), this.somePastRevision()), random.chance(0.7)),
      compact: (member) =>
        this.submit(member, { module: 'keyspace', kind: 'compact', revision: this.somePastRevision() }),
      grant: (member) => this.grant(member),
      keepAlive: (member) =>
        this.askOfLease(member, (service, id, completion) => service.keepAlive(id, completion)),
      timeToLive: (member) =>
        this.askOfLease(member, (service, id, completion) => service.timeToLive(id, true, completion)),
      revoke: (member) => this.revoke(member),
      lock: (member) => this.lock(member),
      register: (member) => this.useRegister(member),
      watch: (member) => {
        this.watching.act(member);
        this.end();
      },
    };
  }

  private somePastRevision(): Revision {
    return toRevision(Math.max(1, this.newestRevision - this.parts.random.below(20)));
  }

  /** `ended` gets the result; undefined if the outcome is unknown. */
  private submit(
    member: SimulatedMember,
    command: Command,
    ended: (result: CommandResult | undefined) => void = () => {},
  ): void {
    const { operations, trace, number } = this.parts;
    const life = member.life!;
    const { floor } = operations;
    const current: Current = { lost: () => ended(undefined) };
    this.current = current;
    let sequence = 0;
    const complete = (result: CommandResult | ServiceFailure): void => {
      if (this.current !== current) return;
      if (result.kind === 'serviceFailure' || isResultLost(result)) ended(undefined);
      else {
        trace.count(number, sequence, 1);
        if (trace.hasListener)
          trace.say(`client ${number} ${command.kind} answered`, member.inGroup(GROUP_ZERO_NAME));
        const origin = { member: member.id, incarnation: life.life, sequence };
        this.sawRevision(operations.answered(origin, floor, [result]));
        ended(result);
      }
      this.end();
    };
    life.service.submit(command, { complete });
    sequence = life.proposals.lastSequence;
  }

  private read(
    member: SimulatedMember,
    query: RangeQuery,
    linearizable: boolean,
    ended: (result: RangeResult | undefined) => void = () => {},
  ): void {
    const { operations, trace, number } = this.parts;
    const { floor } = operations;
    const current: Current = { lost: () => ended(undefined) };
    this.current = current;
    const { service, machine } = member.life!;
    const complete = (result: RangeResult | Failure | ServiceFailure): void => {
      if (this.current !== current) return;
      if (result.kind === 'serviceFailure') ended(undefined);
      else {
        // The answer comes in the turn in which the state was read.
        const { appliedIndex } = machine;
        trace.count(number, appliedIndex, 0);
        if (trace.hasListener)
          trace.say(`client ${number} read at ${appliedIndex}`, member.inGroup(GROUP_ZERO_NAME));
        operations.read(query, result, appliedIndex, linearizable ? floor : undefined);
        this.sawState(result);
        ended(result.kind === 'range' ? result : undefined);
      }
      this.end();
    };
    if (query.span.to === undefined) service.range(query, linearizable, { complete });
    else service.readTransaction(inTransaction(query), linearizable, { complete: rangeIn(complete) });
  }

  /** C5: revisions never fall within a connection. */
  private sawState(result: RangeResult | Failure): void {
    require(result.revision >= this.connectionRevision, 'C5', () =>
      `client ${this.parts.number} saw ${this.connectionRevision} and then ${result.revision}`);
    this.sawRevision(result.revision);
    if (result.kind !== 'range') return;
    for (const record of result.records) this.seen.set(record.key, record.modRevision);
  }

  private useRegister(member: SimulatedMember): void {
    const { registers, maker } = this;
    const { queue } = this.parts;
    const operation = registers.begin(queue.nowMs);
    if (operation.call.kind === 'read')
      this.read(member, maker.wholeQuery(operation.span), true, (result) =>
        registers.ended(operation, queue.nowMs, result),
      );
    else
      this.submit(member, registers.commandOf(operation), (result) =>
        registers.ended(operation, queue.nowMs, result),
      );
  }

  private sawRevision(revision: number): void {
    this.connectionRevision = Math.max(this.connectionRevision, revision);
    this.newestRevision = Math.max(this.newestRevision, revision);
  }

  private grant(member: SimulatedMember): void {
    const id = this.maker.leaseId();
    const ttlSeconds = this.parts.random.whole(LEASE_SECONDS_MIN, LEASE_SECONDS_MAX);
    const sent = this.parts.leaseTimes.now();
    this.submit(member, { module: 'leases', kind: 'grant', id, ttlSeconds }, (result) => {
      if (result?.kind !== 'leaseGranted') return;
      this.leases.push(id);
      this.parts.leaseTimes.granted(id, ttlSeconds, sent);
    });
  }

  private revoke(member: SimulatedMember): void {
    const id = this.leases.pop();
    if (id === undefined) this.grant(member);
    else this.submit(member, { module: 'leases', kind: 'revoke', id, cause: 'asked' });
  }

  /** Sends a request that only the leader's lease clock can answer. */
  private askOfLease(
    member: SimulatedMember,
    ask: (service: CoordinationService, id: LeaseId, completion: Completion<LeaseAnswer>) => void,
  ): void {
    const id = this.leases.at(-1);
    if (id === undefined) {
      this.grant(member);
      return;
    }
    const { leaseTimes, trace, number } = this.parts;
    const sent = leaseTimes.now();
    const current: Current = { lost: () => {} };
    this.current = current;
    const complete = (answer: LeaseAnswer): void => {
      if (this.current !== current) return;
      trace.count(number, answer.kind.length, 0);
      if (trace.hasListener)
        trace.say(`client ${number} lease ${id} ${answer.kind}`, member.inGroup(GROUP_ZERO_NAME));
      if (answer.kind === 'leaseRenewed') leaseTimes.renewed(id, answer.ttlSeconds, sent);
      else if (answer.kind === 'leaseTimeToLive') leaseTimes.reported(id, answer);
      else if (answer.kind === 'failure') {
        this.leases.pop();
        leaseTimes.notFound(id);
      }
      this.end();
    };
    ask(member.life!.service, id, { complete });
  }

  /** Takes the lock, a key attached to a lease, if it is free. Releases it half of the time if the client holds it. */
  private lock(member: SimulatedMember): void {
    const lease = this.leases.at(-1);
    const held = this.seen.get(LOCK);
    if (lease === undefined) this.grant(member);
    else if (held !== undefined && this.parts.random.chance(0.5)) {
      this.seen.delete(LOCK);
      this.submit(member, this.maker.whereCreatedAt(LOCK, held, this.maker.deleteRange(LOCK_SPAN)));
    } else {
      const take = { ...this.maker.put(lease), key: LOCK };
      this.submit(member, this.maker.whereCreatedAt(LOCK, 0, take), (result) => {
        if (result?.kind === 'transaction' && result.succeeded) this.seen.set(LOCK, result.revision);
      });
    }
  }
}

const LOCK = key('lock');
const LOCK_SPAN = { from: LOCK, to: undefined };

/** True if the command took effect but its result is unknown, because the member got that entry as part of a snapshot. */
export function isResultLost(result: CommandResult): boolean {
  return result.kind === 'failure' && result.reason.code === 'duplicateProposal';
}

/** Ranges over several keys are read in transactions, so that the same checks cover both kinds of read. */
function inTransaction(query: RangeQuery): TransactionCommand {
  const range = { module: 'keyspace', kind: 'range', query } as const;
  return { module: 'keyspace', kind: 'transaction', compares: [], success: [range], failure: [] };
}

function rangeIn(complete: (result: RangeResult | Failure | ServiceFailure) => void) {
  return (result: CommandResult | ServiceFailure): void => {
    if (result.kind === 'failure' || result.kind === 'serviceFailure') complete(result);
    else if (result.kind === 'transaction') complete(result.results[0] as RangeResult);
  };
}
