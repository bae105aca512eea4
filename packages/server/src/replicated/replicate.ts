/**
 * `synod/consensus`: replicates an application's own state over Raft or Multi-Paxos. The application gives four functions; the
 * journal, snapshots, elections and linearizable reads are the ones that Synod's server uses.
 */

import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { isAsyncFunction } from 'node:util/types';
import {
  allMembers,
  type ConsensusCore,
  createPaxosCore,
  createRaftCore,
  describeJournalError,
  type MemberId,
  openReplica,
  type ProposalFailure,
  Proposals,
  type Replica,
  type ReplicaOpenResult,
  simpleMembership,
  clusterId as toClusterId,
  memberId as toMemberId,
} from '@synod/consensus';
import { addressOf } from '@synod/network/sockets/socket-url.ts';
import { CertificateFailure } from '@synod/network/tls/pem-file.ts';
import { toJson } from '@synod/sdk/argument-checks.ts';
import {
  ClosedError,
  ExhaustedError,
  InvalidError,
  OutcomeUnknownError,
  type SynodError,
  TimeoutError,
} from '@synod/sdk/errors.ts';
import { type Cancellable, orAborted } from '@synod/sdk/requests.ts';
import { CLOCK } from '../base/runtime/runtime.ts';
import { libraryError } from '../embedded/library-error.ts';
import { RefusingPeers } from '../embedded/refusing-peers.ts';
import { NodeDisk } from '../engine/storage/node-disk.ts';
import type { ClusterFacts } from '../engine/transport/cluster-question.ts';
import { PeerTransport } from '../engine/transport/peer-transport.ts';
import { livesInLog } from '../member/awaiting-state.ts';
import type { MemberIdentity } from '../member/identity-file.ts';
import { PeerBook } from '../member/peer-book.ts';
import { type IdentityConfig, keepIdentity } from '../member/settle-identity.ts';
import { StartFailure } from '../member/start-failure.ts';
import { listening, takePlaces } from '../member/take-places.ts';
import { type ReplicaMember, ReplicaMembership } from './replica-membership.ts';
import { identityConfigOf, identityOf, type ReplicationOptions } from './replication-options.ts';
import { type Applied, type MachineFunctions, memberCommandBody, UserMachine } from './user-machine.ts';

export type { ReplicaMember } from './replica-membership.ts';
export type { ReplicationOptions } from './replication-options.ts';
export type { MachineFunctions } from './user-machine.ts';

const FUNCTIONS = ['apply', 'read', 'save', 'load'] as const;

/** One member of a replicated state, made by `replicate()`. */
export interface ReplicatedState<Command, Result, Query, Answer> extends AsyncDisposable {
  /**
   * Resolves with a copy of the result of `apply` when a majority has the command on disk. Rejects with the error that `apply` threw.
   * @throws OutcomeUnknownError if no result came in time: the command may have taken effect, or may still
   */
  submit(command: Command, options?: Cancellable): Promise<Result>;
  /** Asks this member's state, once it has everything that was answered anywhere before. */
  ask(query: Query, options?: Cancellable): Promise<Answer>;
  /** The name of the leader, as far as this member knows. */
  readonly leader: string | undefined;
  /** The members, as far as this one knows. */
  readonly members: readonly ReplicaMember[];
  /**
   * Lets a new member join. Start it afterwards, with this address in its `peers`, `joins: true` and an empty data directory. It
   * votes as soon as it has caught up.
   * @throws InvalidError if the members that run would be no majority of the larger cluster
   */
  addMember(address: string): Promise<void>;
  /**
   * Removes a member, by its name or its address. Resolves when no majority needs it any more, so that its machine can be destroyed.
   * The member itself learns it by `failed`.
   * @throws InvalidError if the other members that run would be no majority
   */
  removeMember(nameOrAddress: string): Promise<void>;
  /** Resolves with the reason if this member cannot go on, for example because its disk fails or because it was removed. */
  readonly failed: Promise<string>;
  /** Leaves the cluster to the others until this member is opened again. */
  close(): Promise<void>;
}

const ELECTION_TIMEOUT_MS = 1_000;
const TICKS_PER_ELECTION = 10;
/** A command without a result fails after so many election timeouts, and is sent again after fewer. */
const TIMEOUT_ELECTIONS = 7;
const RETRY_ELECTIONS = 2;
/** The longest command, as JSON. All members have to receive it within an election timeout. */
const COMMAND_BYTES_MAX = 8 * 1024 * 1024;

/**
 * Opens this member of a replicated state. Resolves when it has its data and takes part; commands wait for a majority.
 * @throws InvalidError if the options do not fit together, or do not fit the data directory or the cluster
 */
export async function replicate<Command, Result, Query, Answer, Saved>(
  functions: MachineFunctions<Command, Result, Query, Answer, Saved>,
  options: ReplicationOptions,
): Promise<ReplicatedState<Command, Result, Query, Answer>> {
  const missing = FUNCTIONS.find((name) => typeof functions[name] !== 'function');
  // Without this check, a missing `save` would stop the member only after thousands of commands.
  if (missing !== undefined)
    throw new InvalidError(`The function \`${missing}\` is missing`, `Give all of ${FUNCTIONS.join(', ')}.`);
  const waiting = FUNCTIONS.find((name) => isAsyncFunction(functions[name]));
  if (waiting !== undefined)
    throw new InvalidError(
      `The function \`${waiting}\` is asynchronous`,
      'Remove `async`: its work must be complete before the next command is applied.',
    );
  const config = identityConfigOf(options);
  try {
    return await opened(functions, config, options.electionTimeoutMs ?? ELECTION_TIMEOUT_MS);
  } catch (error) {
    if (!(error instanceof StartFailure || error instanceof CertificateFailure)) throw error;
    throw libraryError(
      { message: error.message.replace(/synod member add \S+ --peer-urls=(\S+)/, "`addMember('$1')`") },
      error,
    );
  }
}

async function opened<Command, Result, Query, Answer, Saved>(
  functions: MachineFunctions<Command, Result, Query, Answer, Saved>,
  config: IdentityConfig,
  electionTimeoutMs: number,
): Promise<ReplicatedState<Command, Result, Query, Answer>> {
  const { dataDirectory, advertisePeerUrls } = config;
  const directories = await takePlaces({
    dataDirectory,
    listenPeerUrls: advertisePeerUrls,
    listenClientUrls: [],
    listenClientHttpUrls: [],
    listenMetricsUrls: [],
  });
  const disk = new NodeDisk(dataDirectory);
  const release = (): void => {
    disk.close();
    directories.release();
  };
  try {
    const identity = await identityOf(config, disk);
    const member = new ReplicatedMember(functions, { config, identity, disk, electionTimeoutMs, release });
    await member.open();
    return member;
  } catch (error) {
    release();
    throw error;
  }
}

interface MemberParts {
  readonly config: IdentityConfig;
  readonly identity: MemberIdentity;
  readonly disk: NodeDisk;
  readonly electionTimeoutMs: number;
  /** Called when the member is closed. */
  readonly release: () => void;
}

class ReplicatedMember<Command, Result, Query, Answer, Saved>
  implements ReplicatedState<Command, Result, Query, Answer>
{
  readonly failed: Promise<string>;
  private readonly parts: MemberParts;
  private readonly id: MemberId;
  private readonly machine: UserMachine<Command, Result, Query, Answer, Saved>;
  private readonly peers: PeerBook;
  private readonly transport: PeerTransport;
  private readonly tickMs: number;
  private announceFailure: (reason: string) => void = () => undefined;
  /** All undefined until `open`. */
  private replica: Replica | undefined;
  private proposals: Proposals<Applied<Result>> | undefined;
  private membership: ReplicaMembership | undefined;
  private timer: NodeJS.Timeout | undefined;
  /** The starts of other members in the log, for a member whose state was damaged. */
  private lives: ReadonlyMap<string, number> = new Map();
  /** Why this member takes no more commands. */
  private ended: string | undefined;
  private closing: Promise<void> | undefined;

  constructor(functions: MachineFunctions<Command, Result, Query, Answer, Saved>, parts: MemberParts) {
    const { config, identity, electionTimeoutMs } = parts;
    this.parts = parts;
    this.id = toMemberId(identity.memberId);
    this.tickMs = electionTimeoutMs / TICKS_PER_ELECTION;
    this.failed = new Promise((resolveFailure) => {
      this.announceFailure = resolveFailure;
    });
    this.machine = new UserMachine({
      functions,
      file: join(config.dataDirectory, 'state.json'),
      founders: identity.founders.map((founder) => ({ ...founder, clientUrls: [], isLearner: false })),
      applied: (origin, outcome) => this.proposals?.result(origin, outcome),
      membersChanged: () => this.transport?.setPeers(this.peers.addresses()),
    });
    const { directory } = this.machine;
    this.peers = new PeerBook({ self: this.id, directory, acquaintances: identity.acquaintances });
    this.transport = this.makeTransport();
  }

  get leader(): string | undefined {
    const leader = this.replica?.status().leader;
    return leader === undefined ? undefined : this.peers.nameOf(leader);
  }

  get members(): readonly ReplicaMember[] {
    return this.membership!.list();
  }

  /** Resolves when the member takes part. */
  async open(): Promise<void> {
    const { config, identity, electionTimeoutMs } = this.parts;
    try {
      await this.machine.saveFirstState();
      await listening(
        'peers',
        config.advertisePeerUrls,
        this.transport.listen(config.advertisePeerUrls.map(addressOf)),
      );
      this.replica = await this.openReplica();
      keepIdentity(config.dataDirectory, identity);
    } catch (error) {
      await this.transport.close();
      throw error;
    }
    const { replica } = this;
    const { life } = replica.status();
    const proposals = new Proposals<Applied<Result>>({
      replica,
      member: this.id,
      incarnation: life,
      timeoutTicks: () => TIMEOUT_ELECTIONS * replica.electionTimeoutTicks,
      retryTicks: () => RETRY_ELECTIONS * replica.electionTimeoutTicks,
    });
    this.proposals = proposals;
    this.membership = new ReplicaMembership({
      self: this.id,
      machine: this.machine,
      replica,
      peers: () => this.transport.traffic(),
      nowMs: CLOCK.nowMs,
      electionTimeoutTicks: TICKS_PER_ELECTION,
      tickMs: electionTimeoutMs / TICKS_PER_ELECTION,
      propose: (command, done) =>
        proposals.propose(memberCommandBody(command), (failure, applied) =>
          done(failure, applied?.kind === 'members' ? applied.failure : undefined),
        ),
      errorOf,
    });
    this.transport.start(life);
    this.transport.setPeers(this.peers.addresses());
    this.timer = setInterval(() => this.tick(), this.tickMs);
    this.publish();
  }

  /** Makes the name and this start known, so that the others notice if this member comes back without its data. */
  private publish(): void {
    const { name, advertisePeerUrls: peerUrls } = this.parts.config;
    const command = {
      module: 'members',
      kind: 'publish',
      id: this.id,
      name,
      peerUrls,
      clientUrls: [],
    } as const;
    this.proposals!.propose(memberCommandBody(command), (failure) => {
      if (failure === 'timeout') this.publish();
    });
  }

  async submit(command: Command, { signal }: Cancellable = {}): Promise<Result> {
    this.refuseIfEnded();
    signal?.throwIfAborted();
    const body = Buffer.from(toJson('The command', command));
    if (body.length > COMMAND_BYTES_MAX)
      throw new InvalidError(`The command has ${body.length} bytes`, `Keep it below ${COMMAND_BYTES_MAX}.`);
    const result = new Promise<Result>((resolveResult, reject) => {
      this.proposals!.propose(body, (failure, applied) => {
        if (failure !== undefined) reject(errorOf(failure));
        else if (applied!.kind === 'done') resolveResult(copyOf(applied!.result));
        else if (applied!.kind === 'thrown') reject(applied!.error);
        else reject(new OutcomeUnknownError('the command took effect, but its result is gone'));
      });
    });
    return await orAborted(result, signal);
  }

  async ask(query: Query, { signal }: Cancellable = {}): Promise<Answer> {
    this.refuseIfEnded();
    const failure = await orAborted(
      new Promise<string | undefined>((done) => this.replica!.read(done)),
      signal,
    );
    this.refuseIfEnded();
    if (failure !== undefined) throw new TimeoutError(`The read was not confirmed: ${failure}`);
    return await copyOf(this.machine.read(query));
  }

  async addMember(address: string): Promise<void> {
    this.refuseIfEnded();
    await this.membership!.add(address);
  }

  async removeMember(nameOrAddress: string): Promise<void> {
    this.refuseIfEnded();
    await this.membership!.remove(nameOrAddress);
  }

  close(): Promise<void> {
    this.closing ??= this.closeOnce();
    return this.closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async closeOnce(): Promise<void> {
    clearInterval(this.timer);
    this.end('was closed');
    await new Promise<void>((done) => this.replica!.stop(done));
    await this.transport.close();
    await this.machine.idle();
    this.parts.release();
  }

  private end(why: string): void {
    this.ended ??= why;
    this.proposals?.stop();
    this.membership?.stop();
  }

  private refuseIfEnded(): void {
    if (this.ended !== undefined)
      throw new ClosedError(`This member ${this.ended}`, 'Ask another one, or open it again.');
  }

  private wasRemoved(): void {
    this.end('was removed from the cluster');
    this.announceFailure(
      `this member was removed from the cluster. To let it in again: delete ${this.parts.config.dataDirectory}, add it with \`addMember\`, and open it with \`joins: true\`.`,
    );
  }

  private tick(): void {
    this.replica!.tick();
    this.proposals!.leaderChanged(this.replica!.status().leader);
    this.proposals!.tick();
    this.membership!.tick();
  }

  private makeTransport(): PeerTransport {
    const { config, identity } = this.parts;
    const { machine, peers } = this;
    const refusing = new RefusingPeers(
      () => peers.addresses().size + 1,
      (reason) => this.announceFailure(`${reason}. Give every member the same \`peers\`.`),
    );
    return new PeerTransport({
      ...(config.peerTls === undefined ? {} : { tls: config.peerTls }),
      id: this.id,
      clusterId: identity.clusterId,
      peers: peers.addresses(),
      ownUrls: config.advertisePeerUrls,
      standing: (peer) => peers.standing(peer),
      onIntroduced: (peer, urls) => {
        if (peers.introduce(peer, urls)) this.transport.setPeers(peers.addresses());
      },
      clusterFacts: () => this.clusterFacts(),
      onReceive: (from, lane, bytes) => {
        // A peer may rely on data that this member lost with an earlier disk. So it is ignored until it has accepted this life.
        if (this.transport.isWelcomeAt(from)) this.replica?.receive(from, lane, bytes);
      },
      onUnreachable: (peer) => this.replica?.peerUnreachable(peer),
      takesPeers: () => this.replica !== undefined,
      knownLife: (peer) => machine.latestIncarnation(peer) ?? this.lives.get(peer),
      onDisowned: (reason) => this.announceFailure(reason),
      onRemoved: () => this.wasRemoved(),
      onRefused: (peer, refusal) => refusing.refused(peers.nameOf(peer) ?? peer, refusal),
      observer: {
        connected: () => undefined,
        disconnected: () => undefined,
        refused: () => undefined,
        roundTrip: () => undefined,
        malformed: () => undefined,
      },
    });
  }

  /** For members that join. */
  private clusterFacts(): ClusterFacts | undefined {
    if (this.membership === undefined) return undefined;
    const { config, identity } = this.parts;
    return {
      clusterId: identity.clusterId,
      protocol: config.protocol,
      founders: identity.founders,
      members: this.machine.directory.list().map(({ id, name, peerUrls }) => ({ id, name, peerUrls })),
    };
  }

  private async openReplica(): Promise<Replica> {
    const { config, identity, disk } = this.parts;
    const { protocol, dataDirectory } = config;
    const result = await new Promise<ReplicaOpenResult>((done) =>
      openReplica(
        {
          clock: CLOCK,
          disk,
          transport: this.transport,
          machine: this.machine,
          observer: {
            observe: (event) => {
              if (event.kind !== 'fatal') return;
              this.end(`has failed: ${event.reason}`);
              this.announceFailure(event.reason);
            },
          },
          electionTimeoutTicks: TICKS_PER_ELECTION,
          tickMs: this.tickMs,
          identity: {
            protocol,
            clusterId: toClusterId(identity.clusterId),
            memberId: this.id,
            foundingMembership: simpleMembership({
              voters: identity.founders.map(({ id }) => toMemberId(id)),
              learners: [],
            }),
          },
          awaitsState: this.machine.isDamaged,
          salt: randomBytes(4).readUInt32LE(),
          makeCore: (protocolRecovered, incarnation): ConsensusCore => {
            const common = {
              id: this.id,
              protocolRecovered,
              electionTimeoutTicks: TICKS_PER_ELECTION,
              random: Math.random,
            };
            return protocol === 'raft' ? createRaftCore(common) : createPaxosCore({ ...common, incarnation });
          },
        },
        done,
      ),
    );
    if (!result.ok) throw new StartFailure(describeJournalError(result.error));
    const { replica, recovered } = result;
    this.lives = livesInLog(recovered.entries);
    if (!this.machine.isDamaged || allMembers(replica.status().membership).length > 1) return replica;
    await new Promise<void>((done) => replica.stop(done));
    throw new StartFailure(
      `${join(dataDirectory, 'state.json')} is damaged, and no other member has the state. Put back a copy of the whole data directory.`,
    );
  }
}

/** A result may be a part of the state. The next command must not change what the caller got, nor the caller the state. */
async function copyOf<Value>(value: Value): Promise<Value> {
  return typeof value === 'object' ? structuredClone(value) : value;
}

function errorOf(failure: ProposalFailure): SynodError {
  if (failure === 'tooManyProposals') return new ExhaustedError('Too many commands wait for a result');
  return new OutcomeUnknownError(failure === 'stopped' ? 'the member was closed' : 'no result came in time');
}
