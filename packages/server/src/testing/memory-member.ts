/**
 * One member of a simulated cluster: the production member on a disk, a store and a network in memory. It can be killed and
 * started again, and keeps what was durable.
 */
import type { Duplex } from 'node:stream';
import {
  type ConsensusCore,
  clusterId,
  createPaxosCore,
  createRaftCore,
  type MemberId,
  memberId,
  openReplica,
  type RecoveredLog,
  type Replica,
  type ReplicaEvent,
  simpleMembership,
  type Transport,
} from '@synod/consensus';
import {
  AgreedTransport,
  ConnectedOutputs,
  type CoordinationMachine,
  CoordinationMember,
  createMachine,
  MemoryBackend,
  NO_CORRUPTION_CHECKS,
  SHIPPED_PACES,
} from '@synod/coordination';
import { SeededRandom } from '@synod/simulator/random/seeded-random.ts';
import type { Network } from '@synod/simulator/world/network.ts';
import { SimulatedDisk } from '@synod/simulator/world/simulated-disk.ts';
import type { StartSimulated } from '../host/contract/simulation.ts';
import { type ClientPort, openClientPort } from './client-port.ts';
import { SimulatedCapabilities } from './simulated-capabilities.ts';
import type { SimulatedTime } from './simulated-time.ts';

export type SimulatedProtocol = 'raft' | 'paxos';

/** What the members of a cluster share. */
export interface MemoryMemberParts {
  readonly seed: number;
  readonly protocol: SimulatedProtocol;
  readonly time: SimulatedTime;
  readonly network: Network;
  /** All members, in the order of their places in the network. */
  readonly members: readonly MemoryMember[];
  readonly capabilities: readonly StartSimulated[];
  /** Adds a line to the history. */
  readonly note: (text: string) => void;
  /** Nothing is wrong and nothing is being elected. */
  readonly isCalm: () => boolean;
}

/** A member's defaults, as `synod start` has them. */
const TICK_MS = 100;
/**
 * In a calm cluster heartbeats change nothing. With fewer of them, long times pass faster. After a whole election timeout without a
 * tick, a leader would step down.
 */
const CALM_TICK_MS = 900;
const ELECTION_TICKS = 10;
export const ELECTION_TIMEOUT_MS = TICK_MS * ELECTION_TICKS;
const COMMAND_BYTES_MAX = 2 * 1024 * 1024;
const TOKEN_TTL_MS = 300_000;
const SEGMENT_BYTES = 1024 * 1024;
/** How long a commit of the store takes. */
const COMMIT_MS = 5;
const CLUSTER_ID = clusterId('00000000000051c1');

interface Life {
  readonly machine: CoordinationMachine;
  readonly member: CoordinationMember;
  readonly port: ClientPort;
  readonly capabilities: SimulatedCapabilities;
}

export class MemoryMember {
  readonly name: string;
  readonly place: number;
  readonly id: MemberId;
  private readonly around: MemoryMemberParts;
  private readonly random: SeededRandom;
  private readonly disk: SimulatedDisk;
  private readonly backend: MemoryBackend;
  /** Undefined while the member is down or opens its journal. */
  private life: Life | undefined = undefined;
  /** Rises with each start and each end. Jobs planned under another number do nothing. */
  private lifeNumber = 0;
  /** A tick planned under another number does nothing. */
  private tickNumber = 0;
  isRunning = false;
  /** It has applied everything that was committed before it started. */
  isServing = false;
  /** Resolves when it serves for the first time. */
  readonly serving: Promise<void>;
  private tellServing!: () => void;

  constructor(name: string, place: number, around: MemoryMemberParts) {
    this.name = name;
    this.place = place;
    this.id = idOf(place);
    this.around = around;
    this.serving = new Promise((resolve) => (this.tellServing = resolve));
    this.random = new SeededRandom(around.seed, `member ${place}`);
    const { queue } = around.time;
    const later = (delayMs: number, job: () => void): void => this.later(delayMs, job);
    this.disk = new SimulatedDisk({ random: this.random, nowMs: () => queue.nowMs, later });
    this.backend = new MemoryBackend((job) => later(COMMIT_MS, job), Number.POSITIVE_INFINITY);
  }

  get member(): CoordinationMember | undefined {
    return this.life?.member;
  }

  /** A watch or a worker waits here. */
  get isWatched(): boolean {
    return this.life !== undefined && this.life.member.hub.streamCount + this.life.capabilities.underWay > 0;
  }

  start(): void {
    if (this.isRunning) return;
    const { around } = this;
    this.isRunning = true;
    const lifeNumber = ++this.lifeNumber;
    around.note(`${this.name} starts`);
    const outputs = new ConnectedOutputs();
    const machine = createMachine({ backend: this.backend, founders: founders(around), outputs });
    const network = around.network.transportOf(this.place);
    const transport = new AgreedTransport(network);
    openReplica(
      {
        disk: this.disk,
        clock: this.clock,
        transport,
        machine,
        observer: { observe: (event) => this.observe(event) },
        electionTimeoutTicks: ELECTION_TICKS,
        tickMs: TICK_MS,
        identity: {
          protocol: around.protocol,
          clusterId: CLUSTER_ID,
          memberId: this.id,
          foundingMembership: simpleMembership({
            voters: around.members.map(({ id }) => id),
            learners: [],
          }),
        },
        salt: around.seed & 0x7fffffff,
        segmentBytes: SEGMENT_BYTES,
        makeCore: (recovered, incarnation) => this.makeCore(recovered, incarnation),
      },
      (result) => {
        if (lifeNumber !== this.lifeNumber) return;
        if (!result.ok) throw new Error(`${this.name} cannot open its journal: ${result.error.kind}`);
        this.begin(result.replica, { machine, outputs, network, transport });
      },
    );
  }

  /** Ends the process, as `kill -9` does. */
  kill(): void {
    if (!this.isRunning) return;
    this.around.note(`${this.name} is killed`);
    this.lifeNumber++;
    this.isRunning = false;
    this.isServing = false;
    this.life?.port.destroy();
    this.life?.capabilities.stop();
    this.life = undefined;
    this.disk.endProcess();
    this.backend.crash();
    for (const other of this.around.members) other.peerUnreachable(this.id);
  }

  receive(...message: Parameters<CoordinationMember['receive']>): void {
    this.life?.member.receive(...message);
  }

  peerUnreachable(peer: MemberId): void {
    this.life?.member.peerUnreachable(peer);
  }

  /** Serves a client's connection, or refuses it if the member is down. */
  accept(socket: Duplex): void {
    if (this.life === undefined) socket.destroy();
    else this.life.port.accept(socket);
  }

  private readonly clock = {
    nowMs: (): number => this.around.time.queue.nowMs,
    defer: (job: () => void): void => this.later(0, job),
  };

  private makeCore(protocolRecovered: RecoveredLog, incarnation: number): ConsensusCore {
    const options = {
      id: this.id,
      protocolRecovered,
      electionTimeoutTicks: ELECTION_TICKS,
      random: () => this.random.next(),
      initialElectionTicks: 1,
    };
    return this.around.protocol === 'raft'
      ? createRaftCore(options)
      : createPaxosCore({ ...options, incarnation });
  }

  get clusterVersion(): number | undefined {
    return this.life?.machine.clusterVersion;
  }

  private begin(
    replica: Replica,
    parts: {
      readonly machine: CoordinationMachine;
      readonly outputs: ConnectedOutputs;
      readonly network: Transport;
      readonly transport: AgreedTransport;
    },
  ): void {
    const { time } = this.around;
    const member = new CoordinationMember({
      id: this.id,
      clusterId: CLUSTER_ID,
      replica,
      machine: parts.machine,
      backend: this.backend,
      clock: this.clock,
      transport: parts.network,
      agreedTransport: parts.transport,
      peers: () => this.peers(),
      tickMs: TICK_MS,
      electionTimeoutTicks: ELECTION_TICKS,
      leaseExtensionMs: ELECTION_TIMEOUT_MS,
      commandBytesMax: COMMAND_BYTES_MAX,
      storeBytesMax: Number.POSITIVE_INFINITY,
      strictReconfiguration: true,
      learnersMax: 1,
      autoCompaction: undefined,
      corruptionChecks: NO_CORRUPTION_CHECKS,
      simpleTokenTtlMs: TOKEN_TTL_MS,
      paces: { ...SHIPPED_PACES, stallTicks: undefined },
      membersChanged: () => {},
      observe: () => {},
    });
    const note = (text: string): void => this.around.note(`${this.name}: ${text}`);
    const capabilities = new SimulatedCapabilities(member, { ...this.around, note });
    const port = openClientPort({
      ownCalls: capabilities,
      service: member.service,
      simpleTokens: member.simpleTokens,
      clock: time.memberClock,
      electionTimeoutMs: ELECTION_TIMEOUT_MS,
      randomBytes: () => Uint8Array.from({ length: 8 }, () => this.random.below(256)),
    });
    this.life = { member, machine: parts.machine, port, capabilities };
    parts.outputs.connect(member);
    member.begin();
    const { name, peerUrls, clientUrls } = factsOf(this);
    member.publish({ name, peerUrls, clientUrls }, () => {
      this.isServing = true;
      port.serve();
      capabilities.begin();
      this.around.time.reached();
      this.tellServing();
    });
    this.wake();
  }

  /** Ticks at the usual pace again, at once. */
  wake(): void {
    this.tickNumber++;
    this.planTick(TICK_MS * this.random.next());
  }

  private planTick(delayMs: number): void {
    const { tickNumber } = this;
    this.later(delayMs, () => {
      if (tickNumber !== this.tickNumber) return;
      this.life?.member.tick();
      this.planTick(this.around.isCalm() ? CALM_TICK_MS : TICK_MS);
    });
  }

  private later(delayMs: number, job: () => void): void {
    const { lifeNumber } = this;
    this.around.time.queue.after(delayMs, () => {
      if (lifeNumber === this.lifeNumber) job();
    });
  }

  private peers(): { readonly peer: MemberId; readonly connectedSinceMs: number | undefined }[] {
    const { network, members } = this.around;
    return network
      .peersOf(this.place)
      .map((peer, at) =>
        members[at < this.place ? at : at + 1]!.isRunning ? peer : { ...peer, connectedSinceMs: undefined },
      );
  }

  private observe(event: ReplicaEvent): void {
    if (event.kind === 'roleChanged') {
      if (event.role === 'leader') this.around.note(`${this.name} leads in term ${event.epoch}`);
      this.life?.member.roleChanged();
    } else if (event.kind === 'fatal') throw new Error(`${this.name} cannot go on: ${event.reason}`);
  }
}

function idOf(place: number): MemberId {
  return memberId((0xa1 + place).toString(16).padStart(16, '0'));
}

function factsOf({ id, name }: MemoryMember) {
  return {
    id,
    name,
    peerUrls: [`http://${name}:2380`],
    clientUrls: [`http://${name}:2379`],
    isLearner: false,
  };
}

function founders({ members }: MemoryMemberParts) {
  return members.map(factsOf);
}
