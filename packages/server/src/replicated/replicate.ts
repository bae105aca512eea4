/**
 * `synod/consensus`: replicates an application's own state over Raft or Multi-Paxos. The application gives four functions; the
 * journal, snapshots, elections and linearizable reads are the ones that Synod's server uses.
 */

import { randomBytes } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { type MemberId, memberId as toMemberId } from '@synod/consensus';
import { THRIFTY_INTERVAL_MS } from '@synod/consensus/replica/limits.ts';
import { addressOf } from '@synod/network/sockets/socket-url.ts';
import { CertificateFailure } from '@synod/network/tls/pem-file.ts';
import { CLOCK } from '../base/runtime/runtime.ts';
import { libraryError } from '../embedded/library-error.ts';
import { RefusingPeers } from '../embedded/refusing-peers.ts';
import { NodeDisk } from '../engine/storage/node-disk.ts';
import type { ClusterFacts } from '../engine/transport/cluster-question.ts';
import { PeerTransport } from '../engine/transport/peer-transport.ts';
import type { MemberIdentity } from '../member/identity-file.ts';
import { PeerBook } from '../member/peer-book.ts';
import { type IdentityConfig, keepIdentity } from '../member/settle-identity.ts';
import { StartFailure } from '../member/start-failure.ts';
import { listening, takePlaces } from '../member/take-places.ts';
import { type AnyMachine, checkMachine } from './machine/application.ts';
import { TICKS_PER_ELECTION } from './machine/limits.ts';
import type { ReplicatedMachine } from './machine/state-machines.ts';
import { type AskOptions, MachineMember, type SubmitOptions } from './machine-member.ts';
import type { ReplicaMember } from './replica-membership.ts';
import { identityConfigOf, identityOf, type ReplicationOptions } from './replication-options.ts';

export type { StateDifference } from './machine/comparison.ts';
export type {
  ApplyContext,
  Awaitable,
  CommandCodec,
  CommittedCommand,
  DiskMachine,
  MachineFunctions,
  MachineSettings,
  ReplicatedMachine,
} from './machine/state-machines.ts';
export type { AskOptions, SubmitOptions } from './machine-member.ts';
export type { ReplicaMember } from './replica-membership.ts';
export type { ReplicationOptions } from './replication-options.ts';

/** One member of a replicated state, made by `replicate()`. */
export interface ReplicatedState<Command, Result, Query, Answer> extends AsyncDisposable {
  /**
   * Resolves with a copy of the result of `apply` when a majority has the command on disk. Rejects with the error that `apply` threw.
   * @throws OutcomeUnknownError if no result came in time: the command may have taken effect, or may still
   */
  submit(command: Command, options?: SubmitOptions): Promise<Result>;
  /** Asks this member's state, once it has everything that was answered anywhere before. */
  ask(query: Query, options?: AskOptions): Promise<Answer>;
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

/**
 * Opens this member of a replicated state. Resolves when it has its data and takes part; commands wait for a majority.
 * @throws InvalidError if the options do not fit together, or do not fit the data directory or the cluster
 */
export async function replicate<Command, Result, Query, Answer, Saved>(
  machine: ReplicatedMachine<Command, Result, Query, Answer, Saved>,
  options: ReplicationOptions,
): Promise<ReplicatedState<Command, Result, Query, Answer>> {
  checkMachine(machine);
  const config = identityConfigOf(options);
  try {
    return await opened(machine, config, options.electionTimeoutMs ?? ELECTION_TIMEOUT_MS);
  } catch (error) {
    if (!(error instanceof StartFailure || error instanceof CertificateFailure)) throw error;
    throw libraryError(
      { message: error.message.replace(/synod member add \S+ --peer-urls=(\S+)/, "`addMember('$1')`") },
      error,
    );
  }
}

async function opened<Command, Result, Query, Answer>(
  machine: AnyMachine,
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
    const member = new ReplicatedMember<Command, Result, Query, Answer>(machine, {
      config,
      identity,
      disk,
      electionTimeoutMs,
      release,
    });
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

class ReplicatedMember<Command, Result, Query, Answer>
  implements ReplicatedState<Command, Result, Query, Answer>
{
  readonly failed: Promise<string>;
  private readonly parts: MemberParts;
  private readonly id: MemberId;
  private readonly member: MachineMember;
  private readonly peers: PeerBook;
  private readonly transport: PeerTransport;
  private readonly tickMs: number;
  private announceFailure: (reason: string) => void = () => undefined;
  private timer: NodeJS.Timeout | undefined;
  private closing: Promise<void> | undefined;

  constructor(machine: AnyMachine, parts: MemberParts) {
    const { config, identity, electionTimeoutMs } = parts;
    this.parts = parts;
    this.id = toMemberId(identity.memberId);
    this.tickMs = electionTimeoutMs / TICKS_PER_ELECTION;
    this.failed = new Promise((resolveFailure) => {
      this.announceFailure = resolveFailure;
    });
    const machineDirectory = join(config.dataDirectory, 'machine');
    mkdirSync(machineDirectory, { recursive: true, mode: 0o700 });
    this.transport = this.makeTransport();
    const warn = (message: string): void => process.emitWarning(message);
    this.member = new MachineMember({
      machine,
      machineDirectory,
      identity,
      electionTimeoutMs,
      name: config.name,
      peerUrls: config.advertisePeerUrls,
      protocol: config.protocol,
      disk: parts.disk,
      clock: CLOCK,
      transport: this.transport,
      peers: () => this.transport.traffic(),
      wallClockMs: () => Date.now(),
      random: Math.random,
      salt: randomBytes(4).readUInt32LE(),
      log: { debug: () => undefined, info: () => undefined, warn, error: warn },
      replicaOptions: { thriftyTimer: (job) => setTimeout(job, THRIFTY_INTERVAL_MS) },
      observe: (event) => {
        if (event.kind === 'listChanged') this.transport.setPeers(this.peers.addresses());
        if (event.kind === 'failed') this.announceFailure(event.reason);
      },
    });
    const { directory } = this.member.state;
    this.peers = new PeerBook({ self: this.id, directory, acquaintances: identity.acquaintances });
  }

  get leader(): string | undefined {
    const leader = this.member.replica?.status().leader;
    return leader === undefined ? undefined : this.peers.nameOf(leader);
  }

  get members(): readonly ReplicaMember[] {
    return this.member.membership!.list();
  }

  /** Resolves when the member takes part. */
  async open(): Promise<void> {
    const { config, identity } = this.parts;
    try {
      await listening(
        'peers',
        config.advertisePeerUrls,
        this.transport.listen(config.advertisePeerUrls.map(addressOf)),
      );
      await this.member.open();
      keepIdentity(config.dataDirectory, identity);
    } catch (error) {
      await this.transport.close();
      throw error;
    }
    this.transport.start(this.member.replica!.status().life);
    this.transport.setPeers(this.peers.addresses());
    this.timer = setInterval(() => this.member.tick(), this.tickMs);
  }

  submit(command: Command, options?: SubmitOptions): Promise<Result> {
    return this.member.submit(command, options) as Promise<Result>;
  }

  ask(query: Query, options?: AskOptions): Promise<Answer> {
    return this.member.ask(query, options) as Promise<Answer>;
  }

  async addMember(address: string): Promise<void> {
    this.member.refuseIfEnded();
    await this.member.membership!.add(address);
  }

  async removeMember(nameOrAddress: string): Promise<void> {
    this.member.refuseIfEnded();
    await this.member.membership!.remove(nameOrAddress);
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
    try {
      await this.member.close();
    } finally {
      await this.transport.close();
      this.parts.release();
    }
  }

  private wasRemoved(): void {
    this.member.end('was removed from the cluster');
    this.announceFailure(
      `this member was removed from the cluster. To let it in again: delete ${this.parts.config.dataDirectory}, add it with \`addMember\`, and open it with \`joins: true\`.`,
    );
  }

  private makeTransport(): PeerTransport {
    const { config, identity } = this.parts;
    const refusing = new RefusingPeers(
      () => this.peers.addresses().size + 1,
      (reason) => this.announceFailure(`${reason}. Give every member the same \`peers\`.`),
    );
    return new PeerTransport({
      ...(config.peerTls === undefined ? {} : { tls: config.peerTls }),
      id: this.id,
      clusterId: identity.clusterId,
      peers: new Map(),
      ownUrls: config.advertisePeerUrls,
      standing: (peer) => this.peers.standing(peer),
      onIntroduced: (peer, urls) => {
        if (this.peers.introduce(peer, urls)) this.transport.setPeers(this.peers.addresses());
      },
      clusterFacts: () => this.clusterFacts(),
      onReceive: (from, lane, bytes) => {
        // A peer may rely on data that this member lost with an earlier disk. So it is ignored until it has accepted this life.
        if (this.transport.isWelcomeAt(from)) this.member.receive(from, lane, bytes);
      },
      onUnreachable: (peer) => this.member.replica?.peerUnreachable(peer),
      takesPeers: () => this.member.replica !== undefined,
      knownLife: (peer) => this.member.knownLife(peer),
      onDisowned: (reason) => this.announceFailure(reason),
      onRemoved: () => this.wasRemoved(),
      onRefused: (peer, refusal) => refusing.refused(this.peers.nameOf(peer) ?? peer, refusal),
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
    if (this.member.membership === undefined) return undefined;
    const { config, identity } = this.parts;
    return {
      clusterId: identity.clusterId,
      protocol: config.protocol,
      founders: identity.founders,
      members: this.member.state.directory.list().map(({ id, name, peerUrls }) => ({ id, name, peerUrls })),
    };
  }
}
