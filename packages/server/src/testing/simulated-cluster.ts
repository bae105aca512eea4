/**
 * A cluster in memory with simulated time, for the tests of applications. The members, the protocol between them
 * and the client library are the production code. A cluster opens no socket and touches no file.
 */

import type { Endpoint } from '@synod/client/endpoint.ts';
import { FIRST_VERSION } from '@synod/coordination/versions/versions-module.ts';
import type { Synod } from '@synod/sdk';
import { checkChoice } from '@synod/sdk/argument-checks.ts';
import { connectTo } from '@synod/sdk/connect.ts';
import { InvalidError } from '@synod/sdk/errors.ts';
import { SeededRandom } from '@synod/simulator/random/seeded-random.ts';
import { Network } from '@synod/simulator/world/network.ts';
import { Trace } from '@synod/simulator/world/trace.ts';
import { CAPABILITIES } from '../capabilities/list.ts';
import type { StartSimulated } from '../host/contract/simulation.ts';
import { ELECTION_TIMEOUT_MS, MemoryMember } from './memory-member.ts';
import { ClientLink, connectOver } from './simulated-socket.ts';
import { SimulatedTime } from './simulated-time.ts';

/** What `simulateCluster()` takes. */
export interface SimulationOptions {
  /** How many members the cluster has, from 1 to 9. They are called `m1`, `m2` and so on. 3 by default. */
  readonly members?: number;
  /** Decides elections and delays: the same seed and the same calls give the same history. 1 by default. */
  readonly seed?: number;
  /** How the members agree. Default: `raft`. */
  readonly protocol?: 'raft' | 'paxos';
  /** The simulated date at the start, which schedules go by. 1 January 2030, 00:00 UTC by default. */
  readonly date?: Date;
}

/** What `cluster.connect()` takes. */
export interface SimulatedClientOptions {
  /** For `disconnect` and `reconnect`. `client1`, `client2` and so on by default. */
  readonly name?: string;
  /** The members that it uses, by name, the preferred one first. Default: all. */
  readonly endpoints?: string | readonly string[];
  /** As for `connect()`, but in simulated time. */
  readonly timeoutMs?: number;
  /** As for `connect()`. */
  readonly prefix?: string | undefined;
}

/** A link between two members, or between a client and a member. */
interface NamedLink {
  readonly ends: readonly [string, string];
  isCut: boolean;
}

const MEMBERS_MAX = 9;
const VERSION_POLL_MS = 10;
const START_DATE = new Date('2030-01-01T00:00:00Z');
/** After a fault, members elect a leader and clients find it within this time. */
const RECOVERY_MS = 5 * ELECTION_TIMEOUT_MS;

/**
 * Starts a cluster with a simulated network, disks and time. Resolves when it has a leader and all members serve clients.
 * @throws InvalidError if an option is not valid
 * @example
 * const cluster = await simulateCluster({ seed: 7 });
 * const synod = await cluster.connect();
 * const lock = await synod.lock('deploy');
 * cluster.kill('m2');
 * cluster.kill('m3');
 * await cluster.pass(30_000);
 * console.log(lock.signal.aborted); // true
 * await cluster.close();
 */
export async function simulateCluster(options: SimulationOptions = {}): Promise<SimulatedCluster> {
  const capabilities = await Promise.all(CAPABILITIES.flatMap(({ simulated }) => simulated?.() ?? []));
  const cluster = new SimulatedCluster(options, capabilities);
  // The SDK loads these when they are first used, which takes real time: the order of events could differ from run to run.
  await Promise.all([
    import('@synod/sdk/barrier.ts'),
    import('@synod/sdk/configuration.ts'),
    import('@synod/sdk/queue-worker.ts'),
    import('@synod/sdk/schedule.ts'),
    import('@synod/sdk/services.ts'),
  ]);
  await cluster.started();
  return cluster;
}

/** A cluster in this process, made by `simulateCluster()`. */
export class SimulatedCluster implements AsyncDisposable {
  readonly seed: number;
  /** The names of the members. */
  readonly members: readonly string[];
  private readonly time: SimulatedTime;
  private readonly network: Network;
  private readonly nodes: MemoryMember[] = [];
  /** By name. Undefined while the client connects. */
  private readonly clients = new Map<string, Synod | undefined>();
  private links: NamedLink[] = [];
  private readonly notes: string[] = [];
  private isClosed = false;

  /** @internal Use `simulateCluster()`. */
  constructor(
    { members = 3, seed = 1, protocol = 'raft', date = START_DATE }: SimulationOptions,
    capabilities: readonly StartSimulated[],
  ) {
    check({ members, seed, date });
    checkChoice('protocol', protocol, ['raft', 'paxos']);
    this.seed = seed;
    this.time = new SimulatedTime(date.getTime(), () => this.nodes.some(({ isWatched }) => isWatched));
    const { queue } = this.time;
    this.network = new Network(queue, seed, new Trace(() => queue.nowMs, undefined));
    const around = {
      seed,
      protocol,
      time: this.time,
      network: this.network,
      members: this.nodes,
      capabilities,
      note: (text: string) => this.note(text),
      isCalm: () => this.isCalm,
    };
    for (let place = 0; place < members; place++) {
      const node = new MemoryMember(`m${place + 1}`, place, around);
      for (const other of this.nodes) this.links.push(new MemberLink(this.network, other, node));
      this.nodes.push(node);
      this.network.join(node);
    }
    this.members = this.nodes.map(({ name }) => name);
    this.time.settle(RECOVERY_MS);
    for (const node of this.nodes) node.start();
  }

  /** @internal */
  async started(): Promise<void> {
    await this.time.awaited(Promise.all(this.nodes.map(({ serving }) => serving)));
    // The cluster version rises only while all members run. A test that kills one before would have no queues.
    while (this.nodes.some(({ clusterVersion }) => clusterVersion === FIRST_VERSION))
      await this.time.pass(VERSION_POLL_MS);
  }

  /** The simulated date. */
  get now(): Date {
    return new Date(this.time.dateMs);
  }

  /** The name of the member that leads, or undefined while there is none. */
  get leader(): string | undefined {
    const leading = this.nodes.flatMap(({ name, member }) => {
      const status = member?.replica.status();
      return status?.role === 'leader' ? [{ name, epoch: status.epoch }] : [];
    });
    return leading.sort((a, b) => b.epoch - a.epoch)[0]?.name;
  }

  /** Starts, elections and faults so far, each with its simulated time. Print it when a test fails. */
  get history(): readonly string[] {
    return this.notes;
  }

  /** Connects a client. Give its `synod` to the code under test. @throws SynodError as `connect()` does */
  async connect(options: SimulatedClientOptions = {}): Promise<Synod> {
    this.checkOpen();
    const { name = `client${this.clients.size + 1}`, endpoints = this.members, timeoutMs, prefix } = options;
    const nodes = [endpoints].flat().map((endpoint) => this.member(endpoint));
    if (this.clients.has(name) || this.members.includes(name))
      throw new InvalidError(`The name '${name}' is taken`, 'Give each client a name of its own.');
    const links = new Map(this.nodes.map((node) => [node, this.linkTo(node, name)]));
    this.clients.set(name, undefined);
    this.links.push(...links.values());
    try {
      const synod = await connectTo(
        nodes.map((node) => this.endpointOf(node, links.get(node)!)),
        { clock: this.time.clientClock, prefix, ...(timeoutMs === undefined ? {} : { timeoutMs }) },
      );
      this.clients.set(name, synod);
      return synod;
    } catch (error) {
      this.clients.delete(name);
      this.links = this.links.filter(({ ends }) => !ends.includes(name));
      throw error;
    }
  }

  /** Lets simulated time pass: leases end, elections take place, schedules run. */
  async pass(milliseconds: number): Promise<void> {
    this.checkOpen();
    if (!(milliseconds >= 0 && milliseconds < Number.POSITIVE_INFINITY))
      throw new InvalidError(`${milliseconds} ms cannot pass`, 'Give a number of milliseconds, 0 or more.');
    await this.time.pass(milliseconds);
  }

  /**
   * Cuts the link between two members, or between a client and a member. With one name, cuts all links of that member or client.
   * The cut is silent: as in a real network, the others notice only that no answer comes.
   */
  disconnect(name: string, from?: string): void {
    this.setCut(this.linksOf(name, from), true, from === undefined ? name : `${name} from ${from}`);
  }

  /** Mends what `disconnect` cut. */
  reconnect(name: string, from?: string): void {
    this.setCut(this.linksOf(name, from), false, from === undefined ? name : `${name} to ${from}`);
  }

  /** Mends all links. Killed members stay down until `restart`. */
  heal(): void {
    this.setCut(this.links, false, 'everything');
  }

  /** Ends a member's process without warning. What it acknowledged is on its disk. */
  kill(member: string): void {
    this.checkOpen();
    this.member(member).kill();
    this.disturbed();
  }

  /** Starts a killed member again, from its disk. Kills it before if it runs. */
  restart(member: string): void {
    this.checkOpen();
    const node = this.member(member);
    node.kill();
    node.start();
    this.disturbed();
  }

  /** Closes all clients and ends the cluster. */
  async close(): Promise<void> {
    if (this.isClosed) return;
    this.isClosed = true;
    await Promise.all([...this.clients.values()].map((synod) => synod?.close()));
    for (const node of this.nodes) node.kill();
    this.time.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private get isCalm(): boolean {
    const isWhole = this.nodes.every(({ isServing }) => isServing) && !this.links.some(({ isCut }) => isCut);
    return this.time.isSettled && isWhole && this.leader !== undefined;
  }

  private note(text: string): void {
    this.notes.push(`${(this.time.queue.nowMs / 1000).toFixed(3)} s: ${text}`);
  }

  /** Members notice faults at their usual pace. Time goes on until watches have heard of the consequences, such as ended leases. */
  private disturbed(): void {
    const ttls = this.nodes.flatMap(
      ({ member }) => member?.machine.leases().map(({ ttlSeconds }) => ttlSeconds) ?? [],
    );
    this.time.settle(RECOVERY_MS + 1000 * Math.max(0, ...ttls));
    for (const node of this.nodes) node.wake();
  }

  private setCut(links: readonly NamedLink[], isCut: boolean, what: string): void {
    this.checkOpen();
    const changed = links.filter((link) => link.isCut !== isCut);
    if (changed.length === 0) return;
    for (const link of changed) link.isCut = isCut;
    this.note(`${isCut ? 'disconnected' : 'connected'} ${what}`);
    this.disturbed();
  }

  private linksOf(name: string, other: string | undefined): readonly NamedLink[] {
    for (const end of other === undefined ? [name] : [name, other])
      if (!this.clients.has(end)) this.member(end);
    const found = this.links.filter(
      ({ ends }) => ends.includes(name) && (other === undefined || (other !== name && ends.includes(other))),
    );
    if (other !== undefined && found.length === 0)
      throw new InvalidError(`There is no link between ${name} and ${other}`, 'Name at least one member.');
    return found;
  }

  private linkTo({ name, place }: MemoryMember, client: string): ClientLink {
    const random = new SeededRandom(this.seed, `${client} to ${place}`);
    return new ClientLink(this.time, random, [client, name]);
  }

  private endpointOf(node: MemoryMember, link: ClientLink): Endpoint {
    const refused = (text: string, mayPass: boolean) => ({ kind: 'dialFailure', text, mayPass }) as const;
    const connect = () => {
      if (this.isClosed && !node.isRunning) return refused('the simulated cluster is closed', false);
      // While the link is cut, there is no answer at all.
      if (!node.isRunning && !link.isCut) return refused('connection refused', true);
      return connectOver(link, (socket) => node.accept(socket));
    };
    return { text: node.name, address: { kind: 'local', connect }, isSecure: false };
  }

  private member(name: string): MemoryMember {
    const found = this.nodes.find((node) => node.name === name);
    if (found !== undefined) return found;
    const names = [...this.members, ...this.clients.keys()].join(', ');
    throw new InvalidError(
      `'${name}' is not a member of this cluster`,
      `Its members and clients are: ${names}.`,
    );
  }

  private checkOpen(): void {
    if (this.isClosed)
      throw new InvalidError('This simulated cluster is closed', 'Make a new one with simulateCluster().');
  }
}

class MemberLink implements NamedLink {
  readonly ends: readonly [string, string];
  private readonly network: Network;
  private readonly places: readonly [number, number];

  constructor(network: Network, one: MemoryMember, other: MemoryMember) {
    this.network = network;
    this.ends = [one.name, other.name];
    this.places = [one.place, other.place];
  }

  get isCut(): boolean {
    return this.network.isCut(...this.places);
  }

  set isCut(isCut: boolean) {
    const [one, other] = this.places;
    const change = isCut ? 'cut' : 'mend';
    this.network[change](one, other);
    this.network[change](other, one);
  }
}

function check({ members, seed, date }: Required<Omit<SimulationOptions, 'protocol'>>): void {
  if (!Number.isInteger(members) || members < 1 || members > MEMBERS_MAX)
    throw new InvalidError(
      `A cluster of ${members} members`,
      `Give a whole number from 1 to ${MEMBERS_MAX}.`,
    );
  if (!Number.isSafeInteger(seed) || seed < 0)
    throw new InvalidError(`The seed is ${seed}`, 'Give a whole number, 0 or more.');
  if (Number.isNaN(date.getTime())) throw new InvalidError('`date` is no valid date', 'Give a Date.');
}
