/** One member of a replicated machine, without sockets, files or timers of its own. `replicate()` and the simulator both run it. */
import {
  allMembers,
  type Clock,
  createPaxosCore,
  createRaftCore,
  type Disk,
  describeJournalError,
  type JournalOptions,
  type Lane,
  type MemberId,
  openReplica,
  Proposals,
  type ProtocolName,
  type Replica,
  type ReplicaEvent,
  type ReplicaOpenOptions,
  type ReplicaOpenResult,
  simpleMembership,
  type Transport,
  clusterId as toClusterId,
  memberId as toMemberId,
} from '@synod/consensus';
import { lifeOf } from '@synod/consensus/journal/identity.ts';
import type { MemberFailure } from '@synod/coordination/members/member-commands.ts';
import type { Reachable } from '@synod/coordination/service/quorum-care.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { livesInLog } from '@synod/runtime/start/awaiting-state.ts';
import { findMissingEntry } from '@synod/runtime/start/damage.ts';
import type { MemberIdentity } from '@synod/runtime/start/identity-file.ts';
import { StartFailure } from '@synod/runtime/start/start-failure.ts';
import { type Cancellable, orAborted } from '@synod/sdk/cancellation.ts';
import { noteAppliedEnd, readAppliedEnd } from './applied-end.ts';
import type { AnyMachine } from './machine/application.ts';
import { announcedVersion } from './machine/cluster-record.ts';
import { describeDifference, describeDispute, type StateDifference } from './machine/comparison.ts';
import { encodeBody } from './machine/entries.ts';
import {
  LAGGARD_LOG_BYTES_MAX,
  REMEMBERED_IDS_DEFAULT,
  RETRY_ELECTIONS,
  TICKS_PER_ELECTION,
  TIMEOUT_ELECTIONS,
  WARNINGS_MAX,
} from './machine/limits.ts';
import { errorOf, MachineCalls } from './machine/machine-calls.ts';
import type { MachineImage } from './machine/paced-image.ts';
import { PeerTalk } from './machine/peer-talk.ts';
import type { CommandOutcome } from './machine/remembered-ids.ts';
import { UNUSABLE_MARK } from './machine/state-files.ts';
import { UpgradeTrial } from './machine/upgrade-trial.ts';
import { STALLED, UserMachine } from './machine/user-machine.ts';
import { ReplicaMembership } from './replica-membership.ts';

/** The options of `submit`. */
export interface SubmitOptions extends Cancellable {
  /** Up to 256 characters. A command with an id that the cluster remembers is not applied again, and gets the first result. */
  readonly id?: string | number | undefined;
}

/** The options of `ask`. */
export interface AskOptions extends Cancellable {
  /** Answers from this member's state as it is, also without a majority. The answer may lack acknowledged commands. Default: false. */
  readonly stale?: boolean | undefined;
}

export type MachineMemberEvent =
  | Exclude<ReplicaEvent, { kind: 'fatal' }>
  /** The list of members may have changed. */
  | { readonly kind: 'listChanged' }
  | { readonly kind: 'differs'; readonly difference: StateDifference }
  /** No member stops for it. */
  | { readonly kind: 'digestsDiffer'; readonly difference: StateDifference }
  /** The member takes no more calls. Its owner closes it. */
  | { readonly kind: 'failed'; readonly reason: string; readonly isDifference: boolean };

export interface MachineMemberParts {
  readonly machine: AnyMachine;
  /** For the `open` of a machine on disk. It exists. */
  readonly machineDirectory: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly identity: Pick<MemberIdentity, 'memberId' | 'clusterId' | 'founders'>;
  readonly protocol: ProtocolName;
  /** The owner calls `tick` TICKS_PER_ELECTION times in this time. */
  readonly electionTimeoutMs: number;
  readonly whenDiffers?: 'stop' | 'fetch' | undefined;
  readonly rememberedIds?: number | undefined;
  readonly upgradeTrialMs?: number | undefined;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly transport: Transport;
  readonly peers: () => readonly Reachable[];
  readonly wallClockMs: () => number;
  readonly random: () => number;
  /** See `JournalOptions`. */
  readonly salt: number;
  readonly log: Log;
  readonly observe: (event: MachineMemberEvent) => void;
  readonly replicaOptions?: Pick<
    ReplicaOpenOptions,
    'trimming' | 'segmentBytes' | 'segmentBytesNow' | 'thriftyTimer' | 'check'
  >;
}

interface Running {
  readonly replica: Replica;
  readonly life: number;
  readonly proposals: Proposals<CommandOutcome>;
  readonly membership: ReplicaMembership;
  readonly talk: PeerTalk;
  readonly calls: MachineCalls;
  readonly trial: UpgradeTrial;
}

export class MachineMember {
  readonly id: MemberId;
  readonly state: UserMachine;
  private readonly parts: MachineMemberParts;
  /** Undefined until `open`. */
  private running: Running | undefined;
  /** The starts of other members in the log, for a member whose state is missing or old. */
  private lives: ReadonlyMap<string, number> = new Map();
  private ticks = 0;
  /** The tick at which this member found its own start in the log. */
  private announcedAt: number | undefined;
  /** Each is logged once. */
  readonly warnings = new Set<string>();
  private hasEnded = false;
  private stopping: Promise<void> | undefined;

  constructor(parts: MachineMemberParts) {
    this.parts = parts;
    this.id = toMemberId(parts.identity.memberId);
    this.state = new UserMachine({
      ...parts,
      founders: parts.identity.founders.map((founder) => ({ ...founder, clientUrls: [], isLearner: false })),
      hasAnnounced: () => this.hasAnnounced,
      applied: (origin, outcome) => this.running?.proposals.result(origin, outcome),
      membersChanged: () => {
        if (this.hasAnnounced) this.state.feed.endReplay();
        parts.observe({ kind: 'listChanged' });
      },
      advanced: () => this.advance(),
      warn: (message) => this.warnOnce(message),
      digestsDiffer: (index, message) => {
        this.warnOnce(message);
        parts.observe({ kind: 'digestsDiffer', difference: { index, what: 'state' } });
      },
      deviationAccepted: (difference) =>
        this.warnOnce(
          `Replaying the log changed ${describeDifference(difference)}, and no majority has the earlier state. ${LIKELY_CAUSES}`,
        ),
      differs: (difference) => this.differs(difference),
      failed: ({ message }) => {
        this.fail(message);
        if (this.running !== undefined) void this.stopReplica();
      },
    });
  }

  /** All three are undefined until `open` has resolved. */
  get replica(): Replica | undefined {
    return this.running?.replica;
  }

  get membership(): ReplicaMembership | undefined {
    return this.running?.membership;
  }

  get trial(): UpgradeTrial | undefined {
    return this.running?.trial;
  }

  /** Why this member's state may not answer now, or undefined. */
  get doubt(): string | undefined {
    return this.running?.calls.doubt;
  }

  get pendingCount(): number {
    return this.running?.proposals.pendingCount ?? 0;
  }

  get journalOptions(): JournalOptions {
    const { disk, clock, salt, protocol, identity } = this.parts;
    const voters = identity.founders.map(({ id }) => toMemberId(id));
    const foundingMembership = simpleMembership({ voters, learners: [] });
    const clusterId = toClusterId(identity.clusterId);
    return { disk, clock, salt, identity: { protocol, clusterId, memberId: this.id, foundingMembership } };
  }

  /** The life by which the cluster knows a peer. */
  knownLife(peer: string): number | undefined {
    return this.state.record.origins.latestIncarnation(peer) ?? this.lives.get(peer);
  }

  /** After a rejection, nothing is left to close. @throws StartFailure or InvalidError */
  async open(): Promise<void> {
    try {
      await this.state.open();
      this.running = this.assemble(await this.openReplica());
    } catch (error) {
      await this.state.close();
      throw error;
    }
    const { whyUnusable } = this.state;
    if (whyUnusable !== undefined)
      this.parts.log.warn(`This member fetches the state of another, because ${whyUnusable}.`);
    const { replica, trial } = this.running;
    trial.start(
      replica.status().lastIndex === 0 && this.parts.identity.founders.some(({ id }) => id === this.id),
    );
  }

  tick(): void {
    if (this.running === undefined || this.stopping !== undefined) return;
    const { replica, proposals, membership, talk, calls, trial } = this.running;
    replica.tick();
    proposals.leaderChanged(replica.wayUp);
    membership.tick();
    talk.tick();
    calls.tick();
    if (!this.hasEnded) trial.tick();
    if (this.state.tick())
      this.parts.log.warn(`Answers wait, because ${STALLED}. If it hangs, end the process.`);
    if (++this.ticks % TICKS_PER_ELECTION === 0) this.state.commitSoon();
  }

  receive(from: MemberId, lane: Lane, bytes: Uint8Array): void {
    if (this.running === undefined || this.stopping !== undefined) return;
    if (lane === 'call') {
      this.running.talk.receive(from, bytes);
      this.running.calls.advance();
    } else this.running.replica.receive(from, lane, bytes);
  }

  submit(command: unknown, { id, signal }: SubmitOptions = {}): Promise<unknown> {
    return orAborted(
      this.running!.calls.submit(command, Number.isFinite(id) ? String(id) : id, signal),
      signal,
    );
  }

  ask(query: unknown, { stale, signal }: AskOptions = {}): Promise<unknown> {
    return orAborted(this.running!.calls.ask(query, stale === true), signal);
  }

  /** The whole state, for a backup. `state.adopt` takes its pieces. */
  image({ stale }: Pick<AskOptions, 'stale'> = {}): Promise<MachineImage> {
    return this.running!.calls.image(stale === true);
  }

  /** @throws ClosedError */
  refuseIfEnded(): void {
    this.running?.calls.refuseIfEnded();
  }

  /** Takes no more calls, and goes on voting. @param why continues "This member" */
  end(why: string): void {
    this.hasEnded = true;
    this.state.end();
    this.running?.calls.end(why);
    this.running?.trial.stop(why);
    this.running?.proposals.stop();
    this.running?.membership.stop();
  }

  async close(): Promise<void> {
    this.end('was closed');
    if (this.running !== undefined) await this.stopReplica();
    await this.state.close();
    if (this.running === undefined) return;
    const { life, calls } = this.running;
    await noteAppliedEnd(this.parts.disk, life, Math.max(this.state.appliedIndex, calls.replayIndex));
  }

  private stopReplica(): Promise<void> {
    this.stopping ??= new Promise((done) => this.running!.replica.stop(done));
    return this.stopping;
  }

  private fail(reason: string, isDifference = false): void {
    if (this.hasEnded || this.running === undefined) return;
    this.end(`has failed: ${reason}`);
    this.parts.observe({ kind: 'failed', reason, isDifference });
  }

  private differs(difference: StateDifference): void {
    const { whenDiffers, log, observe } = this.parts;
    const finding = `differs from the others in ${describeDifference(difference)}. ${LIKELY_CAUSES}`;
    const fetches = whenDiffers === 'fetch' || this.state.digests.isDoubtOfLoad;
    if (fetches) {
      log.warn(`This member ${finding} It fetches their state now.`);
      this.state.giveUp(this.state.whyUnusable!);
      this.running!.replica.awaitState();
    }
    observe({ kind: 'differs', difference });
    if (!fetches)
      this.fail(`this member ${finding} When it is opened again, it replaces its state by theirs.`, true);
  }

  private warnOnce(message: string): void {
    if (this.warnings.has(message) || this.warnings.size === WARNINGS_MAX) return;
    this.parts.log.warn(message);
    this.warnings.add(message);
  }

  /** Makes the name, the version and this start known. The others then notice if this member comes back without its data. */
  private announcer(replica: Replica, proposals: Proposals<CommandOutcome>): UpgradeTrial {
    const { name, peerUrls, clock, upgradeTrialMs = 0 } = this.parts;
    return new UpgradeTrial({
      self: this.id,
      own: this.state.values.abilities,
      trialMs: upgradeTrialMs,
      record: this.state.record,
      replica,
      nowMs: () => clock.nowMs(),
      publish: (clientUrls, done) => {
        const command = {
          module: 'members',
          kind: 'publish',
          id: this.id,
          name,
          peerUrls,
          clientUrls,
        } as const;
        proposals.propose(encodeBody({ kind: 'members', command }), done);
      },
    });
  }

  /** Whether the state has this start of the member, and so all that was committed before it. */
  get hasAnnounced(): boolean {
    return (
      this.running !== undefined && this.state.record.origins.latestIncarnation(this.id) === this.running.life
    );
  }

  private advance(): void {
    if (this.running === undefined) return;
    const { talk, calls } = this.running;
    if (this.announcedAt === undefined && this.hasAnnounced) {
      this.announcedAt = this.ticks;
      talk.askClocks();
    }
    talk.sendReport();
    calls.advance();
  }

  /** The first command waits a moment for the clocks of a majority, and for the versions of founders that are just starting. */
  private isIntroduced(talk: PeerTalk): boolean {
    if (this.announcedAt === undefined) return false;
    const { record } = this.state;
    if (this.ticks - this.announcedAt > RETRY_ELECTIONS * TICKS_PER_ELECTION || record.jsonMembers.length > 0)
      return true;
    const isStarting = ({ peer, connectedSinceMs }: Reachable): boolean =>
      connectedSinceMs !== undefined &&
      record.members.some((member) => member.id === peer && announcedVersion(member) === undefined);
    return talk.knowsTime && (record.isPastJson || !this.parts.peers().some(isStarting));
  }

  private assemble(replica: Replica): Running {
    const { id: self, state } = this;
    const { clock, log, electionTimeoutMs, rememberedIds = REMEMBERED_IDS_DEFAULT } = this.parts;
    const { life } = replica.status();
    const nowMs = (): number => clock.nowMs();
    const proposals = new Proposals<CommandOutcome>({
      replica,
      member: self,
      incarnation: life,
      timeoutTicks: () => TIMEOUT_ELECTIONS * replica.electionTimeoutTicks,
      retryTicks: () => RETRY_ELECTIONS * replica.electionTimeoutTicks,
    });
    const membership = new ReplicaMembership({
      self,
      machine: state,
      replica,
      peers: this.parts.peers,
      random: this.parts.random,
      nowMs,
      electionTimeoutTicks: TICKS_PER_ELECTION,
      tickMs: electionTimeoutMs / TICKS_PER_ELECTION,
      propose: (command, done) =>
        proposals.propose(encodeBody({ kind: 'members', command }), (failure, outcome) =>
          done(failure, outcome?.kind === 'done' ? (outcome.value as MemberFailure | undefined) : undefined),
        ),
      errorOf,
    });
    const talk = new PeerTalk({
      ...this.parts,
      self,
      replica,
      state,
      nowMs,
      propose: (step, done) => proposals.propose(encodeBody(step), done),
      disputed: (index) => log.warn(`Answers wait, because ${describeDispute(index)}.`),
    });
    const calls = new MachineCalls({
      state,
      replica,
      proposals,
      talk,
      rememberedIds,
      isIntroduced: () => this.isIntroduced(talk),
    });
    return { replica, life, proposals, membership, talk, calls, trial: this.announcer(replica, proposals) };
  }

  private async openReplica(): Promise<Replica> {
    const { state } = this;
    const result = await new Promise<ReplicaOpenResult>((done) => openReplica(this.replicaOptions(), done));
    if (!result.ok) {
      if (result.error.kind !== 'stateBehindLog') throw new StartFailure(describeJournalError(result.error));
      state.giveUp('its state file is missing, or older than its log');
      return await this.openReplica();
    }
    const { replica, recovered } = result;
    this.lives = livesInLog(recovered.entries);
    const hasOthers = allMembers(replica.status().membership).some((id) => id !== this.id);
    if (state.whyUnusable === undefined || hasOthers) return replica;
    await new Promise<void>((done) => replica.stop(done));
    const isMarked = this.parts.disk.size(UNUSABLE_MARK) !== undefined;
    throw new StartFailure(
      `${state.whyUnusable}, and no other member has the state. Put back a copy of the whole data directory, or use \`restoreFrom\`.${isMarked ? ` To go on with this state as it is, delete the file ${UNUSABLE_MARK}.` : ''}`,
    );
  }

  private replicaOptions(): ReplicaOpenOptions {
    const { state, id } = this;
    const { clock, transport, protocol, random, electionTimeoutMs, observe, replicaOptions } = this.parts;
    let { salt } = this.parts;
    return {
      ...this.journalOptions,
      ...replicaOptions,
      clock,
      transport,
      machine: state,
      observer: { observe: (event) => (event.kind === 'fatal' ? this.fail(event.reason) : observe(event)) },
      electionTimeoutTicks: TICKS_PER_ELECTION,
      tickMs: electionTimeoutMs / TICKS_PER_ELECTION,
      trimming: { laggardLogBytesMax: LAGGARD_LOG_BYTES_MAX, ...replicaOptions?.trimming },
      awaitsState: state.whyUnusable !== undefined,
      mayGiveState: () => state.whyUnusable === undefined,
      check: (found) => {
        salt = found.salt ?? salt;
        return (
          replicaOptions?.check?.(found) ??
          findMissingEntry(found, Math.max(state.appliedIndex, state.applier.machineIndex))
        );
      },
      makeCore: (recovered, incarnation) => {
        const replayIndex = readAppliedEnd(this.parts.disk, lifeOf({ salt, incarnation }));
        const protocolRecovered = { ...recovered, replayIndex };
        const common = { id, protocolRecovered, electionTimeoutTicks: TICKS_PER_ELECTION, random };
        return protocol === 'raft' ? createRaftCore(common) : createPaxosCore({ ...common, incarnation });
      },
    };
  }
}

const LIKELY_CAUSES =
  'Its code may have changed without a new `machineVersion`, or may depend on more than the commands. `simulateMachine` of synod/testing finds such faults.';
