/**
 * A cluster of real processes on free ports, with its own temporary directory. `destroy` removes the directory unless
 * `SYNOD_INTEROP_KEEP=1`, which keeps the logs of a failure.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { freePorts, freePortsFrom } from '@synod/network/test/free-ports.ts';
import { until } from '@synod/network/test/until.ts';
import { type MemberAddress, type MemberOptions, MemberProcess } from './member-process.ts';
import { SYNOD_MAIN } from './paths.ts';
import { removeData } from './remove-data.ts';
import { type Target, target as targetOfThisRun } from './target.ts';

export interface ClusterOptions {
  readonly target?: Target;
  readonly memberCount?: number;
  readonly extraFlags?: readonly string[];
  /** For `createNamespace`: member i, from 0, has the port offset 10 i. */
  readonly hasNamespaces?: boolean;
  /** Flags of single members, by their place from 0. */
  readonly flagsOf?: (place: number) => readonly string[];
  /** Where single members run, by their place from 0. Default: on the loopback interface. */
  readonly machineAt?: (place: number) => Pick<MemberOptions, 'clientHost' | 'peerHost' | 'commandPrefix'>;
  /** The cluster's directory is created here. Default: the system's temporary directory. */
  readonly parentDirectory?: string;
  /** Name of a member → data directory in another place, for instance on a small disk. */
  readonly dataDirectories?: Readonly<Record<string, string>>;
}

export interface EndpointStatus {
  readonly endpoint: string;
  readonly memberId: string;
  readonly leaderId: string;
  readonly revision: number;
}

const LEADER_TIMEOUT_MS = 20_000;
const STATUS_TIMEOUT_MS = 5_000;
const PORT_STEP = 10;
/** A namespace's ports are free for so many members, also those that join later. */
const MEMBERS_MAX = 10;

export class Cluster {
  readonly directory: string;
  /** `recruit` adds members. A test that removes a member from the cluster must remove it here too. */
  readonly members: MemberProcess[];
  readonly observers: MemberProcess[] = [];
  private readonly extraFlags: readonly string[];

  private constructor(directory: string, members: MemberProcess[], extraFlags: readonly string[] = []) {
    this.extraFlags = extraFlags;
    this.directory = directory;
    this.members = members;
  }

  /** Prepares a cluster without starting its processes. */
  static async prepare(options: ClusterOptions = {}): Promise<Cluster> {
    const target = options.target ?? targetOfThisRun;
    const directory = mkdtempSync(join(options.parentDirectory ?? tmpdir(), `${target.name}-interop-`));
    const count = options.memberCount ?? 3;
    const ports = await freePorts(2 * count);
    const addresses: MemberAddress[] = Array.from({ length: count }, (_, at) => ({
      name: `m${at + 1}`,
      clientPort: ports[2 * at]!,
      peerPort: ports[2 * at + 1]!,
      ...options.machineAt?.(at),
    }));
    const members = addresses.map(
      (address, at) =>
        new MemberProcess({
          commandPrefix: [],
          ...address,
          namespacePortOffset: options.hasNamespaces ? PORT_STEP * at : undefined,
          target,
          dataDir: options.dataDirectories?.[address.name] ?? join(directory, address.name),
          logFile: join(directory, `${address.name}.log`),
          initialMembers: addresses,
          clusterToken: `interop-${directory.slice(-6)}`,
          extraFlags: [...(options.extraFlags ?? []), ...(options.flagsOf?.(at) ?? [])],
        }),
    );
    return new Cluster(directory, members, options.extraFlags);
  }

  static async start(options: ClusterOptions = {}): Promise<Cluster> {
    const cluster = await Cluster.prepare(options);
    try {
      await cluster.startAll();
    } catch (error) {
      await cluster.destroy();
      throw error;
    }
    return cluster;
  }

  /** Prepares a new member with an empty data directory. Neither adds it to the cluster nor starts it. */
  async recruit(name: string, changes: Partial<MemberOptions> = {}): Promise<MemberProcess> {
    const [clientPort, peerPort] = await freePorts(2);
    const address: MemberAddress = { name, clientPort: clientPort!, peerPort: peerPort! };
    const offsets = this.members.flatMap(({ options }) => options.namespacePortOffset ?? []);
    const recruit = new MemberProcess({
      ...this.members[0]!.options,
      ...address,
      dataDir: join(this.directory, name),
      logFile: join(this.directory, `${name}.log`),
      initialMembers: [...this.members.map(({ options }) => options), address],
      joins: true,
      namespacePortOffset: offsets.length === 0 ? undefined : Math.max(...offsets) + PORT_STEP,
      ...changes,
    });
    this.members.push(recruit);
    return recruit;
  }

  /** Starts an observer, and waits until it serves. For etcd it starts a gRPC proxy, which has the same use. */
  async addObserver(flags: readonly string[] = []): Promise<MemberProcess> {
    const [clientPort, peerPort] = await freePorts(2);
    const name = `o${this.observers.length + 1}`;
    const observer = new MemberProcess({
      ...this.members[0]!.options,
      name,
      clientPort: clientPort!,
      peerPort: peerPort!,
      dataDir: join(this.directory, name),
      logFile: join(this.directory, `${name}.log`),
      initialMembers: [],
      extraFlags: [...this.extraFlags, `--observe=${this.members.map(({ peerUrl }) => peerUrl)}`, ...flags],
    });
    this.observers.push(observer);
    if (observer.options.target.name !== 'etcd') await observer.start();
    else {
      const own = ['listen-addr', 'advertise-client-url'].map((flag) => `--${flag}=${observer.endpoint}`);
      observer.spawn(['grpc-proxy', 'start', `--endpoints=${this.endpoints}`, ...own]);
      await observer.until('it serves', () => observer.isHealthy());
    }
    return observer;
  }

  /** Needs `hasNamespaces`. Resolves to the namespace's port, for `MemberProcess.endpointOf`, when all members serve it. */
  async createNamespace(name: string, flags: readonly string[] = []): Promise<number> {
    const port = await freePortsFrom(Array.from({ length: MEMBERS_MAX }, (_, at) => PORT_STEP * at));
    await this.synod('namespace', 'create', name, `--port=${port}`, ...flags);
    return port;
  }

  /** Runs a command at the cluster's own ports. Resolves to its output. */
  async synod(...words: string[]): Promise<string> {
    const endpoints = `--endpoints=${this.members.map(({ ownEndpoint }) => ownEndpoint)}`;
    return (await promisify(execFile)(process.execPath, [SYNOD_MAIN, endpoints, ...words])).stdout;
  }

  /** All client endpoints, separated by commas, as etcdctl expects them. */
  get endpoints(): string {
    return this.members.map((member) => member.endpoint).join(',');
  }

  async startAll(timeoutMs?: number): Promise<void> {
    for (const member of this.members) member.spawn();
    await Promise.all(this.members.map((member) => member.untilServing(timeoutMs)));
  }

  async stopAll(): Promise<void> {
    await Promise.all(this.members.map((member) => member.stop()));
  }

  /** `kill -9` of every member at once. */
  async killAll(): Promise<void> {
    await Promise.all([...this.members, ...this.observers].map((member) => member.kill()));
  }

  /** Kills all processes and removes the cluster's directory. */
  async destroy(): Promise<void> {
    await this.killAll();
    const [failure] = this.members.flatMap(
      (member) => /.*an assertion has failed.*/.exec(member.log(0)) ?? [],
    );
    if (process.env['SYNOD_INTEROP_KEEP'] === '1') process.stderr.write(`Kept: ${this.directory}\n`);
    else await removeData(this.directory);
    if (failure !== undefined) throw new Error(`a member has logged: ${failure}`);
  }

  /** The status of each running member that answers. */
  async status(): Promise<EndpointStatus[]> {
    const alive = this.members.filter((member) => member.isRunning);
    const statuses = await Promise.all(alive.map((member) => statusOf(member).catch(() => undefined)));
    return statuses.filter((status) => status !== undefined);
  }

  /** Waits until all running members agree on a leader, and returns it. */
  async leader(): Promise<MemberProcess> {
    const deadline = performance.now() + LEADER_TIMEOUT_MS;
    for (;;) {
      const statuses = await this.status();
      const leaderIds = new Set(statuses.map((status) => status.leaderId));
      const alive = this.members.filter((member) => member.isRunning);
      const leading = statuses.find((status) => status.memberId === status.leaderId);
      const member = this.members.find(({ endpoint }) => endpoint === leading?.endpoint);
      if (leaderIds.size === 1 && statuses.length === alive.length && member) return member;
      if (performance.now() > deadline)
        throw new Error(`no agreement on a leader: ${JSON.stringify(statuses)}`);
      await sleep(50);
    }
  }

  /** Waits until all members have this cluster version of Synod. */
  async untilVersion(version: number): Promise<void> {
    for (const { clientUrl } of this.members)
      await until(
        `cluster version ${version}`,
        async () =>
          (await (await fetch(`${clientUrl}/metrics`)).text()).includes(
            `\nsynod_cluster_version ${version}\n`,
          ),
        { everyMs: 100 },
      );
  }

  async follower(): Promise<MemberProcess> {
    const leader = await this.leader();
    return this.members.find((member) => member !== leader && member.isRunning)!;
  }
}

/** Asks the JSON gateway, so that a cluster needs no client program. The gateway leaves out fields that are 0. */
export async function statusOf({
  clientUrl,
  endpoint,
}: MemberProcess): Promise<EndpointStatus & { readonly term: number }> {
  // A connection to a namespace stays at another host if this member's copy was not open yet.
  const headers = { connection: 'close' };
  const request = { method: 'POST', headers, body: '{}', signal: AbortSignal.timeout(STATUS_TIMEOUT_MS) };
  const response = await fetch(`${clientUrl}/v3/maintenance/status`, request);
  const {
    header,
    leader = '0',
    raftTerm,
  } = (await response.json()) as {
    readonly header: { readonly member_id: string; readonly revision?: string };
    readonly leader?: string;
    readonly raftTerm?: string;
  };
  return {
    endpoint,
    memberId: header.member_id,
    leaderId: leader,
    revision: Number(header.revision ?? 0),
    term: Number(raftTerm ?? 0),
  };
}
