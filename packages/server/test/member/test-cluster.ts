/** Test clusters with temporary directories and free ports, whose members run in this process or in their own. */

import assert from 'node:assert/strict';
import { type ChildProcess, fork } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { serialize } from 'node:v8';
import type { TableMessage } from '@synod/client/test/wire/table-codec.ts';
import { TickWatch } from '@synod/consensus/replica/tick-watch.ts';
import { NO_CORRUPTION_CHECKS } from '@synod/coordination';
import { ANY_WEB_ACCESS } from '@synod/network/http1/web-access.ts';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { RecordedEvents } from '@synod/network/test/recorded-events.ts';
import { Relay } from '@synod/network/test/relay.ts';
import { until } from '@synod/network/test/until.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { foundedClusterId, founderId } from '@synod/runtime/start/founding-ids.ts';
import type { Admission } from '../../src/base/admission/admission.ts';
import type { ConsulHttpSettings } from '../../src/capabilities/consul/consul.ts';
import type { DnsConfig } from '../../src/capabilities/consul/dns/consul-dns.ts';
import type { FileSettings } from '../../src/capabilities/files/doors/door-config.ts';
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import type { SqsSettings } from '../../src/capabilities/queues/model/settings.ts';
import type { ZooKeeperSettings } from '../../src/capabilities/zookeeper/settings/settings.ts';
import type { MemberConfig } from '../../src/host/member-config.ts';
import type { MemberTuning, RunningMember } from '../../src/member/running-member.ts';
import { startMember } from '../../src/member/start-member.ts';
import { EtcdClient } from './etcd-client.ts';
import type { ProcessWord } from './member-process.ts';

/** Small journal files, because a busy disk needs most of a second for one of the usual size; and short waits for refusals. */
export const TEST_TUNING = {
  journalSegmentBytes: 1024 * 1024,
  joinPaces: { answerMs: 30_000, pauseMs: 20, silenceMaxMs: 2_000, unknownMaxMs: 2_000 },
};

/** For a start that must succeed, however long the others need to elect a leader. */
export const PATIENT = { ...TEST_TUNING, joinPaces: { ...TEST_TUNING.joinPaces, silenceMaxMs: 120_000 } };

/** A single member campaigns as soon as it starts, so a long timeout only keeps it the leader while its disk is slow. */
const ALONE_ELECTION_MS = 10_000;
const LOG_LINES_SHOWN = 8;

// A busy machine stalls all members in this process together, and each leader would step down in the middle of a test. So these
// members count only their ticks. Tests of stalls freeze members in processes of their own.
const { ticked } = TickWatch.prototype;
TickWatch.prototype.ticked = function (...facts) {
  ticked.apply(this, facts);
  return false;
};

/** Runs jobs when it ends, like the context of a test. */
export interface Ending {
  after(job: () => unknown): void;
  readonly passed?: boolean;
}

type MemberTls = Pick<MemberConfig, 'clientTls' | 'peerTls'>;

export interface ClusterOptions {
  readonly protocol?: MemberConfig['protocol'];
  readonly size?: number;
  readonly heartbeatMs?: number;
  readonly electionTimeoutMs?: number;
  readonly snapshotCount?: number;
  readonly storeBytesMax?: number;
  readonly httpUrls?: readonly string[];
  readonly metricsUrls?: readonly string[];
  readonly consul?: ConsulHttpSettings;
  readonly sqs?: Partial<SqsSettings>;
  readonly dashboard?: MemberConfig['dashboard'] & {};
  readonly dns?: DnsConfig;
  readonly files?: FileSettings;
  readonly zookeeper?: ZooKeeperSettings;
  /** The settings of further capabilities, by name. */
  readonly capabilities?: MemberConfig['capabilities'];
  readonly backups?: MemberConfig['backups'];
  /** The founders keep their port for clients when they restart. */
  readonly keepsPorts?: boolean;
  readonly autoRepair?: boolean;
  readonly workers?: number;
  readonly memory?: Pick<MemberConfig, 'memoryBytesMax' | 'capabilityThreads'>;
  readonly paces?: MemberConfig['paces'] & {};
  readonly strictReconfiguration?: boolean;
  readonly connectionsMax?: number;
  readonly connectionsPerAddressMax?: number;
  readonly requestsPerSecondMax?: number;
  readonly autoCompaction?: MemberConfig['autoCompaction'];
  readonly corruptionChecks?: Partial<MemberConfig['corruptionChecks']>;
  readonly slowRequests?: MemberConfig['slowRequests'];
  readonly tokens?: MemberConfig['auth']['tokens'];
  /** For members in this process. */
  readonly onHost?: MemberTuning['onHost'];
  /** For the ports for clients and for peers. */
  readonly tls?: MemberConfig['clientTls'] & {};
  /** The TLS of each member, if members differ. */
  readonly tlsOf?: (place: Pick<MemberConfig, 'name' | 'dataDirectory'>) => MemberTls;
}

export class TestMember {
  readonly config: MemberConfig;
  readonly relay: Relay;
  /** The messages of its log, over all restarts. */
  readonly lines = new RecordedEvents<string>();
  /** Both are undefined while it is stopped. */
  running: RunningMember | undefined;
  process: ChildProcess | undefined;
  /** Of its own process. */
  processPorts: RunningMember['protocolPorts'] = {};
  private connected: EtcdClient | undefined;
  private clientPort: number | undefined;

  constructor(config: MemberConfig, relay: Relay) {
    this.config = config;
    this.relay = relay;
    // A failed assertion on members would print and compare whole running members, which takes gigabytes.
    for (const name of Object.keys(this))
      if (name !== 'config') Object.defineProperty(this, name, { enumerable: false });
  }

  /** A client of the running member. */
  get client(): EtcdClient {
    if (this.connected === undefined) throw new Error(`${this.config.name} was not started`);
    return this.connected;
  }

  /** By protocol, wherever the member runs. */
  get ports(): RunningMember['protocolPorts'] {
    return this.running?.protocolPorts ?? this.processPorts;
  }

  /** Connects the relay and a client to the member's ports. */
  isAt(ports: { readonly clientPort: number | undefined; readonly peerPort: number }): void {
    this.relay.targetPort = ports.peerPort;
    if (ports.clientPort === undefined || ports.clientPort === this.clientPort) return;
    this.clientPort = ports.clientPort;
    this.connected?.close();
    this.connected = new EtcdClient(ports.clientPort);
  }

  /** After a restart in this process that has kept the port. */
  reconnect(): void {
    this.connected?.close();
    this.connected = new EtcdClient(this.clientPort!);
  }

  isGone(): void {
    this.running = undefined;
    this.process = undefined;
    this.relay.cut();
    this.connected?.close();
    this.connected = undefined;
    this.clientPort = undefined;
  }
}

export class TestCluster {
  readonly members: TestMember[];
  private readonly directory: string;
  private readonly options: ClusterOptions;
  /** How many members ever had a name. */
  private named: number;
  /** Observers, and members that were removed from the cluster. */
  private readonly former: TestMember[] = [];
  /** Of all members that have run in this process. */
  private readonly admissions: Admission[] = [];

  private constructor(directory: string, members: TestMember[], options: ClusterOptions) {
    this.directory = directory;
    this.options = options;
    this.named = members.length;
    this.members = members;
  }

  /** Creates a cluster without starting it. Everything is removed when the test ends. */
  static async create(ending: Ending, options: ClusterOptions = {}): Promise<TestCluster> {
    const directory = mkdtempSync(join(tmpdir(), 'synod-member-'));
    const relays = Array.from({ length: options.size ?? 3 }, () => new Relay());
    for (const relay of relays) await relay.listen();
    const founders = relays.map((relay, i) => {
      const secureUrl = relay.url.replace('http:', 'https:');
      const { peerTls } = tlsAt({ name: `m${i + 1}`, dataDirectory: '' }, options);
      const url = peerTls === undefined ? relay.url : secureUrl;
      return { id: founderId([url], directory), name: `m${i + 1}`, peerUrls: [url] };
    });
    const cluster = new TestCluster(
      directory,
      relays.map(
        (relay, i) => new TestMember(configOf(join(directory, `m${i + 1}`), founders, i, options), relay),
      ),
      options,
    );
    if (options.keepsPorts)
      for (const { config } of cluster.members) {
        const [port] = await freePorts(1);
        Object.assign(config, {
          listenClientUrls: config.listenClientUrls.map((url) => url.replace(/0$/, `${port}`)),
        });
      }
    ending.after(() => {
      if (ending.passed === false) cluster.printLogs();
      return cluster.remove();
    });
    return cluster;
  }

  /** Starts all members in this process, and waits until they are ready. */
  static async started(ending: Ending, options: ClusterOptions = {}): Promise<TestCluster> {
    const cluster = await TestCluster.create(ending, options);
    await cluster.startAll();
    return cluster;
  }

  async startAll(): Promise<void> {
    const begun = await Promise.all(this.members.map((member) => this.start(member)));
    await Promise.all(begun.map(({ ready }) => ready));
  }

  /** Starts a member in this process. It serves clients when its `ready` resolves. */
  async start(member: TestMember, paces: MemberTuning = TEST_TUNING): Promise<RunningMember> {
    const onHost: MemberTuning['onHost'] = (host, control) => {
      this.admissions.push(host.admission);
      (this.options.onHost ?? paces.onHost)?.(host, control);
    };
    const tuning = { ...paces, onHost };
    const log = logInto(member.lines);
    const running = await startMember(CAPABILITIES, member.config, log, tuning);
    member.running = running;
    const isThere = (): void => {
      if (member.running === running)
        member.isAt({ clientPort: running.clientPorts[0], peerPort: running.peerPorts[0]! });
    };
    isThere();
    void running.failed.then((reason) => member.lines.push(`cannot go on: ${reason}`));
    // After a repair the member has other ports.
    log.info = (message) => {
      member.lines.push(message);
      if (/^(started$|the state of this member was set aside)/.test(message)) setImmediate(isThere);
    };
    // A member that compares its data first opens the clients' port only afterwards.
    if (running.clientPorts.length === 0) void running.ready.then(isThere);
    return running;
  }

  /** Starts a damaged member, and waits until it votes again. */
  async startRepaired(member: TestMember): Promise<void> {
    const isEnd = (line: string): boolean => line.startsWith('repaired:');
    const repaired = member.lines.until(isEnd, member.lines.count(isEnd) + 1);
    const { failed, removed } = await this.start(member, PATIENT);
    const end = await Promise.race([repaired, failed, removed]);
    if (!isEnd(end)) throw new Error(end);
  }

  /** Waits until all members have left the first cluster version. */
  async upgraded(): Promise<void> {
    for (const { running } of this.members) {
      const metrics = async () => (await fetch(`http://127.0.0.1:${running!.clientPorts[0]}/metrics`)).text();
      while (!/^synod_cluster_version (?!1$)/m.test(await metrics()))
        await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }

  /** Starts a member in its own process, and waits until it is ready. */
  async startProcess(member: TestMember): Promise<void> {
    const path = join(import.meta.dirname, 'member-process.ts');
    const child = fork(path, [serialize([member.config, TEST_TUNING]).toString('base64')], {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    member.process = child;
    await new Promise<void>((resolve, reject) => {
      child.on('exit', () => reject(new Error('the process ended before the member was ready')));
      child.on('message', (word: ProcessWord) => {
        if (word.kind === 'log') member.lines.push(word.message);
        else if (word.kind === 'started') member.isAt(word);
        else {
          member.processPorts = word.ports;
          resolve();
        }
      });
    });
  }

  async startProcesses(): Promise<void> {
    await Promise.all(this.members.map((member) => this.startProcess(member)));
  }

  /** Adds a new member to the cluster by asking `asked`, without starting it. */
  async add(asked: TestMember, isLearner = false): Promise<TestMember> {
    const relay = new Relay();
    await relay.listen();
    const request = { peerURLs: [relay.url], isLearner };
    const { member } = await asked.client.call('Cluster', 'MemberAdd', request).catch((error: unknown) => {
      relay.close();
      throw error;
    });
    const id = ((member as TableMessage)['ID'] as bigint).toString(16).padStart(16, '0');
    const name = `m${++this.named}`;
    const others = this.members.map(({ config, relay: { url } }) => ({
      id: config.memberId,
      name: config.name,
      peerUrls: [url],
    }));
    const named = [...others, { id, name, peerUrls: [relay.url] }];
    const config = configOf(join(this.directory, name), named, others.length, this.options);
    const added = new TestMember({ ...config, initialClusterState: 'existing' }, relay);
    this.members.push(added);
    return added;
  }

  /** Prepares an observer, without starting it. */
  async observer(name: string, changes: Partial<MemberConfig> = {}): Promise<TestMember> {
    const relay = await new Relay().listen();
    const place = [{ id: founderId([relay.url], name), name, peerUrls: [relay.url] }];
    const config = configOf(join(this.directory, `o${++this.named}`), place, 0, {
      electionTimeoutMs: 500,
      ...this.options,
    });
    const observe = { urls: this.members.flatMap((member) => member.config.advertisePeerUrls) };
    const observer = new TestMember(
      { ...config, protocol: 'raft', founders: [], observe, ...changes },
      relay,
    );
    this.former.push(observer);
    return observer;
  }

  /** Removes a member from the cluster by asking `asked`. The removed member keeps running. */
  async removeMember(asked: TestMember, member: TestMember): Promise<void> {
    await asked.client.call('Cluster', 'MemberRemove', { ID: BigInt(`0x${member.config.memberId}`) });
    this.members.splice(this.members.indexOf(member), 1);
    this.former.push(member);
  }

  /** Counts ticks during `work`, as members do. Ticks stop while a busy machine stalls the process. */
  async ticksDuring(work: Promise<unknown>): Promise<number> {
    let ticks = 0;
    const timer = setInterval(() => ticks++, this.members[0]!.config.heartbeatMs);
    await work.finally(() => clearInterval(timer));
    return ticks;
  }

  /** Stops a member gracefully. */
  async stop(member: TestMember): Promise<void> {
    await member.running?.stop();
    member.isGone();
  }

  /** Kills a member's process, and waits until it is gone. */
  async kill(member: TestMember): Promise<void> {
    const { process: child } = member;
    if (child !== undefined && child.exitCode === null && child.signalCode === null)
      await new Promise<void>((resolve) => {
        child.on('exit', () => resolve());
        child.kill('SIGKILL');
      });
    member.isGone();
  }

  /** The leader, as `asked` knows it, and the others. Waits until there is a running leader. */
  async roles(asked: TestMember): Promise<{ leader: TestMember; followers: readonly TestMember[] }> {
    for (;;) {
      const { leader } = await asked.client.status();
      const id = leader === undefined ? '' : (leader as bigint).toString(16).padStart(16, '0');
      const found = this.members.find(({ config }) => config.memberId === id);
      if (found !== undefined && (found.running ?? found.process) !== undefined)
        return { leader: found, followers: this.members.filter((member) => member !== found) };
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }

  /** A test that runs into its timeout does not say what it waited for. */
  private printLogs(): void {
    for (const { config, lines } of [...this.members, ...this.former])
      for (const line of lines.all.slice(-LOG_LINES_SHOWN)) console.error(`${config.name}: ${line}`);
  }

  private async remove(): Promise<void> {
    const all = [...this.members, ...this.former];
    await Promise.all(
      all.map((member) => (member.process === undefined ? this.stop(member) : this.kill(member))),
    );
    for (const { relay } of all) relay.close();
    rmSync(this.directory, { recursive: true, force: true });
    for (const { lines } of all)
      assert.equal(
        lines.count((line) => line.startsWith('an assertion has failed')),
        0,
        'an assertion has failed at a member',
      );
    const unreturned = () =>
      this.admissions.flatMap(({ outstanding }) =>
        Object.entries(outstanding).filter(([, left]) => left !== 0),
      );
    await until(() => unreturned().length === 0).catch(() =>
      assert.fail(`AD16 a budget has not returned to zero: ${unreturned().join('; ')}`),
    );
  }
}

/** A log that adds its messages to `lines`. */
export function logInto(lines: RecordedEvents<string>): { -readonly [Level in keyof Log]: Log[Level] } {
  const line = (message: string): void => lines.push(message);
  return { debug: () => {}, info: line, warn: line, error: line };
}

function tlsAt(place: Pick<MemberConfig, 'name' | 'dataDirectory'>, options: ClusterOptions): MemberTls {
  if (options.tlsOf !== undefined) return options.tlsOf(place);
  return options.tls === undefined ? {} : { clientTls: options.tls, peerTls: options.tls };
}

function configOf(
  dataDirectory: string,
  founders: MemberConfig['founders'],
  i: number,
  options: ClusterOptions,
): MemberConfig {
  const { id, name, peerUrls } = founders[i]!;
  const tls = tlsAt({ name, dataDirectory }, options);
  const listenUrl = (isSecure: boolean): string => `${isSecure ? 'https' : 'http'}://127.0.0.1:0`;
  return {
    name,
    dataDirectory,
    listenPeerUrls: [listenUrl(tls.peerTls !== undefined)],
    listenClientUrls: [listenUrl(tls.clientTls !== undefined)],
    listenClientHttpUrls: options.httpUrls ?? [],
    listenMetricsUrls: options.metricsUrls ?? [],
    ...(options.dashboard === undefined ? {} : { dashboard: options.dashboard }),
    capabilities: {
      keys: {},
      zookeeper: options.zookeeper,
      files: options.files,
      consul: (options.consul ?? options.dns) && { http: options.consul, dns: options.dns },
      ...options.capabilities,
      queues: {
        listenUrls: [],
        region: 'us-east-1',
        account: '000000000000',
        groups: 2,
        allowsUnsigned: false,
        hasCooldowns: false,
        publishesNames: false,
        ...options.sqs,
      },
    },
    backups: options.backups ?? {},
    ...(options.paces && { paces: options.paces }),
    ...(options.workers && { workers: options.workers }),
    ...options.memory,
    accessKeyPassphrases: ['a passphrase that only the tests use'],
    ...tls,
    // As in `synod dev`. Names are not used again, unlike places in the list.
    namespacePortOffset: 10 * (Number(/\d+$/.exec(name)?.[0] ?? 1) - 1),
    advertisePeerUrls: peerUrls,
    advertiseClientUrls: [`http://${name}.test:2379`],
    initialClusterState: 'new',
    forceNewCluster: false,
    autoRepair: options.autoRepair ?? true,
    strictReconfiguration: options.strictReconfiguration ?? true,
    learnersMax: 1,
    memberId: id,
    clusterId: foundedClusterId(founders.map((founder) => founder.id)),
    founders,
    protocol: options.protocol ?? 'raft',
    heartbeatMs: options.heartbeatMs ?? 50,
    electionTimeoutMs: options.electionTimeoutMs ?? (founders.length === 1 ? ALONE_ELECTION_MS : 500),
    initialElectionTickAdvance: true,
    preVote: true,
    jsonGateway: true,
    webAccess: ANY_WEB_ACCESS,
    gatewayAccess: ANY_WEB_ACCESS,
    snapshotCount: options.snapshotCount ?? 10_000,
    storeBytesMax: options.storeBytesMax ?? 2 * 1024 ** 3,
    autoCompaction: options.autoCompaction,
    upgradeTrialMs: 0,
    corruptionChecks: { ...NO_CORRUPTION_CHECKS, atStart: false, ...options.corruptionChecks },
    requestBytesMax: 1_572_864,
    transactionOperationsMax: 128,
    concurrentStreamsMax: 1_000_000,
    connectionsMax: options.connectionsMax,
    connectionsPerAddressMax: options.connectionsPerAddressMax ?? 10_000,
    requestsPerSecondMax: options.requestsPerSecondMax ?? Number.POSITIVE_INFINITY,
    keepalive: { minTimeMs: 5_000, intervalMs: 7_200_000, timeoutMs: 20_000 },
    watchProgressIntervalMs: 600_000,
    auth: { tokens: options.tokens ?? { kind: 'simple' }, simpleTokenTtlMs: 300_000, bcryptCost: 4 },
    timesCalls: false,
    slowRequests: options.slowRequests ?? {
      applyMs: Number.POSITIVE_INFINITY,
      requestMs: Number.POSITIVE_INFINITY,
    },
    log: { level: 'info', format: 'json', outputs: ['default'] },
  };
}
