/**
 * Client requests that change the list of members. Refuses changes that would endanger the quorum, submits the
 * others, and answers once the consensus has adopted the change where the client depends on that.
 */
import {
  ByteReader,
  ByteWriter,
  isVoter,
  MalformedBytes,
  type MemberId,
  memberId,
  type ReplicaApi,
  readHexId,
  type Ticks,
  ticksNow,
  writeHexId,
} from '@synod/consensus';
import type { CommandResult, Failure } from '../machine/commands.ts';
import type { Machine } from '../machine/machine-api.ts';
import type { MemberCommand } from '../members/member-commands.ts';
import { askAMember } from '../observers/observers-module.ts';
import type { Caller } from '../state/caller.ts';
import type { LeaderCalls } from './leader-calls.ts';
import { METHOD } from './peer-calls.ts';
import { QuorumCare, type Reachable } from './quorum-care.ts';
import type {
  Completion,
  MembersChanged,
  NewMember,
  ServiceErrorCode,
  ServiceFailure,
} from './service-api.ts';

export type MemberChangeCompletion = Completion<MembersChanged | Failure | ServiceFailure>;

/** The groups beside this one that follow its list of members. Members are given by id. */
export interface OtherGroups {
  /** Whether one has use for a removed member, which then keeps running. */
  need(member: string): boolean;
  /** Whether one would lose its quorum or data if a removed member were destroyed now. */
  dependOn(member: string): boolean;
  /** `done` gets why the member must not be removed now, if there is a reason. */
  objectToRemoval(member: string, done: (objection: string | undefined) => void): void;
}

export interface MemberChangesParts {
  readonly self: MemberId;
  readonly machine: Pick<Machine, 'directory' | 'revision'>;
  readonly replica: Pick<ReplicaApi, 'status'>;
  readonly leaderCalls: LeaderCalls;
  readonly peers: () => readonly Reachable[];
  readonly nowMs: () => number;
  readonly submit: (
    command: MemberCommand,
    completion: Completion<CommandResult | ServiceFailure>,
    caller: Caller | undefined,
  ) => void;
  /** Whether changes that endanger the quorum are refused. */
  readonly isStrict: boolean;
  readonly learnersMax: number;
  readonly otherGroups?: OtherGroups | undefined;
  /** How long a request waits until the consensus has adopted the change. */
  readonly timeoutTicks: Ticks;
}

/** A request that waits until the consensus has adopted the change. */
interface Waiting {
  readonly isDone: () => boolean;
  readonly answer: MembersChanged;
  readonly completion: MemberChangeCompletion;
  ageTicks: number;
}

/** The leader's answer about a learner. Numbers are part of the peer protocol. */
const READINESS = ['ready', 'lagging', 'notFound'] as const;
type Readiness = (typeof READINESS)[number];

/** The share of the leader's log that a learner needs to get a vote, as in etcd. */
const READY_SHARE = 0.9;

export class MemberChanges {
  private readonly parts: MemberChangesParts;
  private waiting: Waiting[] = [];

  constructor(parts: MemberChangesParts) {
    this.parts = parts;
    parts.leaderCalls.serve(METHOD.learnerReadiness, {
      read: (bytes) => readHexId(new ByteReader(bytes)),
      answer: (id, answer) => answer(this.readinessHere(id)),
    });
  }

  add({ id, peerUrls, isLearner }: NewMember, completion: MemberChangeCompletion, caller?: Caller): void {
    const danger = this.danger((care) => (isLearner ? care.addingLearner() : care.addingVoter()));
    if (danger !== undefined) completion.complete(failure(danger));
    else {
      const { learnersMax } = this.parts;
      this.submit(
        { module: 'members', kind: 'add', id, peerUrls, isLearner, learnersMax },
        completion,
        caller,
      );
    }
  }

  /** Answered once the member may be destroyed. A member that removes itself answers at once. */
  remove(id: string, completion: MemberChangeCompletion, caller?: Caller): void {
    const { self, machine, isStrict, otherGroups } = this.parts;
    const isKnown = machine.directory.member(id) !== undefined;
    const danger = isKnown ? this.danger((care) => care.removing(id)) : undefined;
    const proceed = (objection?: string): void => {
      if (objection !== undefined) completion.complete({ ...failure('unhealthy'), detail: objection });
      else
        this.submit(
          { module: 'members', kind: 'remove', id },
          completion,
          caller,
          () => id === self || this.mayGo(id),
        );
    };
    if (danger !== undefined) completion.complete(failure(danger));
    else if (isKnown && isStrict && otherGroups !== undefined) otherGroups.objectToRemoval(id, proceed);
    else proceed();
  }

  update(id: string, peerUrls: readonly string[], completion: MemberChangeCompletion, caller?: Caller): void {
    this.submit({ module: 'members', kind: 'update', id, peerUrls }, completion, caller);
  }

  /** Answered once the member is a voter. */
  promote(id: string, completion: MemberChangeCompletion, caller?: Caller): void {
    const { leaderCalls, replica } = this.parts;
    const question = new ByteWriter(8);
    writeHexId(question, id);
    leaderCalls.ask(METHOD.learnerReadiness, question.finish(), readReadiness, (told) => {
      const danger = told === 'ready' ? this.danger((care) => care.promoting()) : undefined;
      if (told === 'lagging') completion.complete(failure('learnerNotReady'));
      else if (told === 'notFound') completion.complete(this.notFound());
      else if (told !== 'ready') completion.complete(failure(told));
      else if (danger !== undefined) completion.complete(failure(danger));
      else {
        const isDone = (): boolean => replica.status().membership.voters.some((voter) => voter === id);
        this.submit({ module: 'members', kind: 'promote', id }, completion, caller, isDone);
      }
    });
  }

  tick(): void {
    if (this.waiting.length === 0) return;
    for (const one of this.waiting) one.ageTicks++;
    for (const { answer, completion } of this.take(({ isDone }) => isDone())) completion.complete(answer);
    for (const { completion } of this.take(({ ageTicks }) => ageTicks > ticksNow(this.parts.timeoutTicks)))
      completion.complete(failure('timeout'));
  }

  stop(): void {
    for (const { completion } of this.take(() => true)) completion.complete(failure('stopped'));
  }

  private submit(
    command: MemberCommand,
    completion: MemberChangeCompletion,
    caller: Caller | undefined,
    isDone: () => boolean = () => true,
  ): void {
    const complete = (result: CommandResult | ServiceFailure): void => {
      if (result.kind === 'failure' || result.kind === 'serviceFailure') completion.complete(result);
      else if (result.kind === 'membersChanged') {
        if (isDone()) completion.complete(result);
        else this.waiting.push({ isDone, answer: result, completion, ageTicks: 0 });
      }
    };
    if (!this.isAtObserver) this.parts.submit(command, { complete }, caller);
    else complete({ ...failure('learner'), detail: askAMember(this.parts.machine.directory.list()) });
  }

  /** An observer has no links by which to judge whether a change endangers the quorum. */
  private get isAtObserver(): boolean {
    return this.parts.replica.status().role === 'observer';
  }

  /** Other groups may keep a removed member for long: one that runs hands over its data, and one that is down is waited for. */
  private mayGo(id: string): boolean {
    const { machine, replica, peers, otherGroups } = this.parts;
    if (machine.directory.standing(id) === 'gone') return true;
    const { membership, changingMembership } = replica.status();
    if (changingMembership || isVoter(membership, memberId(id)) || !otherGroups?.need(id)) return false;
    const isLinked = peers().some(
      ({ peer, connectedSinceMs }) => peer === id && connectedSinceMs !== undefined,
    );
    return !(isLinked && otherGroups.dependOn(id));
  }

  private danger<Found>(look: (care: QuorumCare) => Found): Found | undefined {
    const { self, machine, peers, nowMs, isStrict } = this.parts;
    if (!isStrict || this.isAtObserver) return undefined;
    return look(new QuorumCare({ self, members: machine.directory.list(), peers: peers(), nowMs: nowMs() }));
  }

  /** The readiness of a learner. Undefined: this member does not lead. */
  private readinessHere(id: string): Uint8Array | undefined {
    const { role, progress, lastIndex } = this.parts.replica.status();
    if (role !== 'leader') return undefined;
    const follower = progress.find((one) => one.id === id);
    const hasUpTo = follower?.recentlyActive === true ? follower.matchIndex : 0;
    const isReady = id === this.parts.self || hasUpTo >= lastIndex * READY_SHARE;
    const isMember = this.parts.machine.directory.member(id) !== undefined;
    const readiness: Readiness = isMember ? (isReady ? 'ready' : 'lagging') : 'notFound';
    return Uint8Array.of(READINESS.indexOf(readiness));
  }

  private notFound(): Failure {
    return { kind: 'failure', reason: { code: 'memberNotFound' }, revision: this.parts.machine.revision };
  }

  private take(which: (one: Waiting) => boolean): Waiting[] {
    const taken = this.waiting.filter(which);
    if (taken.length > 0) this.waiting = this.waiting.filter((one) => !taken.includes(one));
    return taken;
  }
}

/** @throws MalformedBytes */
function readReadiness(bytes: Uint8Array): Readiness {
  const readiness = READINESS[new ByteReader(bytes).u8()];
  if (readiness === undefined) throw new MalformedBytes('no such readiness');
  return readiness;
}

function failure(code: ServiceErrorCode): ServiceFailure {
  return { kind: 'serviceFailure', code };
}
