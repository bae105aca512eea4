/**
 * The members of a replicated state: who they are, and how they come and go while it runs. The rules are those of the server
 * (docs/internals/spec/membership.md): the list of members is part of the state, and the leader makes the consensus follow it.
 */
import {
  type LogIndex,
  type MemberId,
  type ProposalFailure,
  type Replica,
  successorOf,
} from '@synod/consensus';
import type { MemberCommand, MemberFailure } from '@synod/coordination/members/member-commands.ts';
import type { MemberDirectory } from '@synod/coordination/members/member-directory.ts';
import { MembershipKeeper } from '@synod/coordination/service/membership-keeper.ts';
import { type Danger, QuorumCare, type Reachable } from '@synod/coordination/service/quorum-care.ts';
import type { MemberFacts } from '@synod/coordination/state/values.ts';
import { readUrl } from '@synod/runtime/addresses/urls.ts';
import { InvalidError, SynodError } from '@synod/sdk/errors.ts';

/** One of the members, as `members` lists them. */
export interface ReplicaMember {
  /** Undefined until the member has started for the first time. */
  readonly name: string | undefined;
  /** Where it listens for the others. */
  readonly address: string;
  /** False while a new member catches up, and for one that was added with `votes: false`. */
  readonly votes: boolean;
}

export interface ReplicaMembershipParts {
  readonly self: MemberId;
  readonly machine: { readonly directory: MemberDirectory; readonly appliedIndex: LogIndex };
  readonly replica: Replica;
  readonly peers: () => readonly Reachable[];
  readonly random: () => number;
  readonly nowMs: () => number;
  readonly electionTimeoutTicks: number;
  readonly tickMs: number;
  /** Calls back when the command was applied, or could not be. */
  readonly propose: (
    command: MemberCommand,
    done: (failure: ProposalFailure | undefined, refusal: MemberFailure | undefined) => void,
  ) => void;
  readonly errorOf: (failure: ProposalFailure) => SynodError;
}

/** Something that is checked at every tick until it is true or too late. */
interface Wait {
  readonly isOver: () => boolean;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
  readonly lateError: () => Error;
  ticksLeft: number;
}

/** How long a change waits until it endangers no quorum. Members count as healthy five seconds after they connected. */
const CARE_MS = 10_000;
/** How long a removal waits until no quorum needs the member. */
const REMOVAL_MS = 30_000;
/** The leader sends the whole log to each of them. */
const NON_VOTERS_MAX = 16;
/** In election timeouts: one for the successor to catch up, and one for its election. */
export const HAND_OVER_ELECTIONS = 2;

export class ReplicaMembership {
  private readonly parts: ReplicaMembershipParts;
  private readonly keeper: MembershipKeeper;
  private waits: Wait[] = [];

  constructor(parts: ReplicaMembershipParts) {
    this.parts = parts;
    this.keeper = new MembershipKeeper({
      machine: parts.machine,
      replica: parts.replica,
      electionTimeoutTicks: parts.electionTimeoutTicks,
      submit: (command, done) => parts.propose(command, done),
    });
  }

  list(): ReplicaMember[] {
    const { voters } = this.parts.replica.status().membership;
    return this.parts.machine.directory.list().map(({ id, name, peerUrls }) => ({
      name: name === '' ? undefined : name,
      address: peerUrls.join(),
      votes: voters.some((voter) => voter === id),
    }));
  }

  async add(address: string, { votes = true }: { readonly votes?: boolean } = {}): Promise<void> {
    const url = readUrl(String(address));
    if (typeof url !== 'string')
      throw new InvalidError(
        `No member can have this address: ${url.problem}`,
        'Write it as http://host:port.',
      );
    if (this.parts.machine.directory.list().some(({ peerUrls }) => peerUrls.includes(url))) throw taken(url);
    if (votes) await this.untilSafe(`add a member at ${url}`, (care) => care.addingVoter());
    const refusal = await this.change({
      module: 'members',
      kind: 'add',
      id: Array.from({ length: 16 }, () => Math.floor(this.parts.random() * 16).toString(16)).join(''),
      peerUrls: [url],
      isLearner: !votes,
      learnersMax: NON_VOTERS_MAX,
    });
    if (refusal?.code === 'tooManyLearners')
      throw new InvalidError(
        `The cluster has ${NON_VOTERS_MAX} members without a vote already`,
        'Remove or promote one first.',
      );
    // Somebody else may have added it meanwhile.
    if (refusal !== undefined) throw taken(url);
  }

  async promote(which: string): Promise<void> {
    const { id, name, isLearner } = this.find(which);
    if (!isLearner) return;
    await this.untilSafe(`promote ${which}`, (care) => (name === '' ? care.addingVoter() : care.promoting()));
    const refusal = await this.change({ module: 'members', kind: 'promote', id });
    if (refusal?.code === 'memberNotFound')
      throw new InvalidError(`${which} was removed meanwhile`, 'Add it again with `addMember`.');
  }

  /** Resolves when `which` leads. Without it, any other member will do. */
  async handOver(which?: string): Promise<void> {
    const { self, replica, tickMs } = this.parts;
    const wanted = which === undefined ? undefined : (this.find(which).id as MemberId);
    const before = replica.status();
    if (wanted === undefined ? before.role !== 'leader' : before.leader === wanted) return;
    const successor = this.successor(wanted);
    const failure = (): Error =>
      new SynodError(
        'TIMEOUT',
        `${this.nameOf(successor)} did not take over the leadership`,
        'See in `status()` that it is connected and has caught up, and try again.',
      );
    replica.transferLeadership(successor);
    const isOver = (): boolean => {
      const { role, transferring, leader } = replica.status();
      return !this.isConnected(successor) || (role === 'leader' ? !transferring : leader !== undefined);
    };
    await this.until(isOver, HAND_OVER_ELECTIONS * replica.electionTimeoutTicks * tickMs, failure);
    const { leader = self } = replica.status();
    if (wanted === undefined ? leader === self : leader !== wanted) throw failure();
  }

  private successor(wanted: MemberId | undefined): MemberId {
    const status = this.parts.replica.status();
    if (status.role !== 'leader')
      throw new InvalidError(
        'Only the leader can hand over',
        status.leader === undefined
          ? 'Wait until there is one.'
          : `Call \`handOver\` at ${this.nameOf(status.leader)}.`,
      );
    if (wanted !== undefined && !status.membership.voters.includes(wanted))
      throw new InvalidError(
        `${this.nameOf(wanted)} does not vote, so it cannot lead`,
        'Name a member that votes.',
      );
    const isFit = (id: MemberId): boolean => id === (wanted ?? id) && this.isConnected(id);
    // Just after the leader has checked its quorum, no follower counts as active.
    const successor = successorOf(status, isFit) ?? status.membership.voters.find(isFit);
    if (successor !== undefined) return successor;
    throw new InvalidError(
      wanted === undefined ? 'No other voter is connected' : `${this.nameOf(wanted)} is not connected`,
      'Start the member that is to lead, and try again.',
    );
  }

  private isConnected(id: MemberId): boolean {
    return this.parts
      .peers()
      .some(({ peer, connectedSinceMs }) => peer === id && connectedSinceMs !== undefined);
  }

  private nameOf(id: MemberId): string {
    return this.parts.machine.directory.member(id)?.name || id;
  }

  /** For a survivor that was forced to be the only voter: makes the list say the same. */
  async removeOthers(): Promise<void> {
    const { self, machine } = this.parts;
    await this.change({ module: 'members', kind: 'promote', id: self });
    if (machine.directory.member(self) === undefined)
      throw new InvalidError(
        'This member was removed from the cluster',
        'Recover from another survivor, or restore a backup.',
      );
    for (const { id } of [...machine.directory.list(), ...machine.directory.leaving()])
      if (id !== self)
        for (const kind of ['remove', 'retire'] as const) await this.change({ module: 'members', kind, id });
  }

  async remove(which: string): Promise<void> {
    const { self, machine } = this.parts;
    const leaving = machine.directory.leaving().find((member) => isCalled(member, which));
    const { id } = leaving ?? this.find(which);
    if (leaving === undefined) await this.takeOffList(id, which);
    // The others disconnect a member that has removed itself, so it cannot learn how it ends.
    if (id === self) return;
    await this.until(
      () => machine.directory.standing(id) === 'gone',
      REMOVAL_MS,
      () =>
        new SynodError(
          'TIMEOUT',
          `${which} is off the list of members, but a majority may still need it`,
          'See that a majority of the others runs, and remove it again to wait for the end.',
        ),
    );
  }

  private async takeOffList(id: string, which: string): Promise<void> {
    const others = this.parts.machine.directory.list().filter((member) => member.id !== id);
    if (others.length === 0) throw isLast(which);
    if (others.every(({ isLearner }) => isLearner))
      throw new InvalidError(
        `${which} is the last member that votes`,
        'First give another one a vote with `promoteMember`.',
      );
    await this.untilSafe(`remove ${which}`, (care) => care.removing(id));
    const refusal = await this.change({ module: 'members', kind: 'remove', id });
    if (refusal?.code === 'lastVoter') throw isLast(which);
  }

  tick(): void {
    this.keeper.tick();
    for (const wait of this.waits) wait.ticksLeft--;
    this.endWaits();
  }

  /** Call it after a change of leader or connections, so that nobody waits for the next tick. */
  endWaits(): void {
    if (this.waits.length === 0) return;
    const over = this.waits.filter((wait) => wait.isOver() || wait.ticksLeft <= 0);
    this.waits = this.waits.filter((wait) => !over.includes(wait));
    for (const { isOver, resolve, reject, lateError } of over) isOver() ? resolve() : reject(lateError());
  }

  stop(): void {
    for (const { reject } of this.waits) reject(this.parts.errorOf('stopped'));
    this.waits = [];
  }

  private find(which: string): MemberFacts {
    const members = this.parts.machine.directory.list();
    const found = members.filter((member) => isCalled(member, which));
    if (found.length === 1) return found[0]!;
    throw new InvalidError(
      `${found.length === 0 ? 'There is no member' : 'There are several members'} '${which}'`,
      `The members are ${members.map(({ name, peerUrls }) => `${name || 'one not started yet'} at ${peerUrls}`).join(', ')}.`,
    );
  }

  /** Proposes a change without any check of the quorum. */
  change(command: MemberCommand): Promise<MemberFailure | undefined> {
    return new Promise((resolve, reject) =>
      this.parts.propose(command, (failure, refusal) =>
        failure === undefined ? resolve(refusal) : reject(this.parts.errorOf(failure)),
      ),
    );
  }

  /** Waits until the change leaves a majority of running members. */
  private untilSafe(what: string, look: (care: QuorumCare) => Danger | undefined): Promise<void> {
    const danger = (): Danger | undefined => {
      const { self, machine, peers, nowMs } = this.parts;
      const members = machine.directory.list();
      return look(new QuorumCare({ self, members, peers: peers(), nowMs: nowMs() }));
    };
    return this.until(
      () => danger() === undefined,
      CARE_MS,
      () =>
        new InvalidError(
          `It is not safe to ${what}: ${WHY[danger() ?? 'unhealthy']}`,
          'Start those members, or first remove the ones that are lost for good.',
        ),
    );
  }

  private until(isOver: () => boolean, limitMs: number, lateError: () => Error): Promise<void> {
    if (isOver()) return Promise.resolve();
    return new Promise((resolve, reject) =>
      this.waits.push({
        isOver,
        resolve,
        reject,
        lateError,
        ticksLeft: Math.ceil(limitMs / this.parts.tickMs),
      }),
    );
  }
}

const WHY: Readonly<Record<Danger, string>> = {
  notEnoughStarted: 'too few members have ever started for a majority afterwards',
  unhealthy: 'not all members that it depends on are connected to this one',
};

function isCalled({ name, peerUrls }: MemberFacts, which: string): boolean {
  return name === which || peerUrls.includes(which);
}

function taken(url: string): InvalidError {
  return new InvalidError(`A member has the address ${url} already`, 'Give the new one another address.');
}

function isLast(which: string): InvalidError {
  return new InvalidError(`${which} is the last member`, 'Close it, and delete its data directory.');
}
