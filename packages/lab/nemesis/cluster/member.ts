/** A member on its machine, across restarts: its flags, its current process, and an operator's calls to it. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseEndpoint } from '@synod/client/endpoint.ts';
import { EtcdClient } from '@synod/client/etcd-client.ts';
import type { PartialMessage } from '@synod/client/protobuf/message-type.ts';
import type { Rpc } from '@synod/client/rpc.ts';
import { type Access, byCertificate, everythingOn, urlAt } from '../../harness/everything-on.ts';
import { ROOT } from '../../harness/paths.ts';
import { removeData } from '../../harness/remove-data.ts';
import { readTls } from '../../harness/stores/store.ts';
import { WebClient } from '../../harness/stores/web-client.ts';
import { type Target, targetNamed } from '../../harness/target.ts';
import { Life } from './life.ts';
import type { Address, Machine } from './machines.ts';
import type { Watchdog } from './watchdog.ts';

/** What all members of a run share. */
export interface Setting {
  readonly consensus: string;
  readonly everything: boolean;
  readonly access: Access;
  readonly nodeArguments: readonly string[];
  readonly memberFlags: readonly string[];
  readonly directory: string;
  readonly watchdog: Watchdog;
}

export interface Origin {
  /** For `--initial-cluster`. */
  readonly machines: readonly Machine[];
  readonly joins: boolean;
  /** It is an observer of these machines. */
  readonly observes?: boolean;
  readonly release: Target;
}

export const THIS_RELEASE = targetNamed('synod');
export const urlOf = ({ host, port }: Address, access: Access): string => urlAt(`${host}:${port}`, access);

const COMPILE_CACHE = join(ROOT, 'node_modules/.cache/synod');
const FLAG_OF_EVERYTHING = /^--(listen-)?(sqs|s3|files|postgres|dashboard)-/;
const CALL_TIMEOUT_MS = 3_000;
/** Numbers the log files of a run. */
let starts = 0;

export class Member {
  readonly machine: Machine;
  readonly name: string;
  readonly dataDirectory: string;
  /** 16 hex digits. The cluster keeps it up to date, because a repair can change it. */
  id = '';
  /** The code that the next start runs. */
  release: Target;
  /** The latest process. */
  life: Life;
  /** Matters only for a start without data. */
  origin: Origin;
  private readonly setting: Setting;

  /** Starts the first process. */
  constructor(machine: Machine, origin: Origin, setting: Setting) {
    this.machine = machine;
    this.name = machine.name;
    this.dataDirectory = join(machine.disk, 'data');
    this.release = origin.release;
    this.origin = origin;
    this.setting = setting;
    this.life = this.start();
  }

  get clientUrl(): string {
    return urlAt(this.machine.addresses.client, this.setting.access);
  }

  /** Does not wait until the member serves. */
  start(environment: Readonly<Record<string, string>> = {}): Life {
    const { machine, release, setting } = this;
    const cache = release === THIS_RELEASE ? COMPILE_CACHE : join(setting.directory, 'compile-cache');
    const variables = Object.entries({ NODE_COMPILE_CACHE: cache, ...environment });
    const preload = `--import=${import.meta.resolve('./preload.ts')}`;
    this.life = new Life(
      {
        name: this.name,
        target: {
          ...release,
          leadingArguments: [...setting.nodeArguments, preload, ...release.leadingArguments],
        },
        commandPrefix: [...machine.commandPrefix, 'env', ...variables.map((pair) => pair.join('='))],
        dataDir: this.dataDirectory,
        logFile: join(setting.directory, `${this.name}-${String(++starts).padStart(4, '0')}.log`),
        clusterToken: 'nemesis',
        joins: this.origin.joins,
        // The extra flags override the addresses.
        clientPort: 0,
        peerPort: 0,
        initialMembers: [],
        extraFlags: [
          ...this.flags(),
          ...setting.memberFlags,
          ...(release === THIS_RELEASE ? ['--upgrade-trial=0'] : []),
        ],
      },
      setting.watchdog,
    );
    return this.life;
  }

  /**
   * Uses a new connection, which no earlier fault has touched. Signs in by a certificate, because a password needs a leader.
   * @throws CallFailure
   */
  async call<Request, Response>(
    rpc: Rpc<Request, Response>,
    request?: PartialMessage<Request>,
    timeoutMs = CALL_TIMEOUT_MS,
  ): Promise<Response> {
    const { access } = this.setting;
    const { ca, cert, key } = readTls(byCertificate(access)) ?? {};
    const client = new EtcdClient({
      endpoints: [parseEndpoint(this.clientUrl)!],
      dialTimeoutMs: timeoutMs,
      commandTimeoutMs: timeoutMs,
      keepaliveTimeMs: timeoutMs,
      keepaliveTimeoutMs: timeoutMs,
      user: undefined,
      tls: { authorities: ca, certificate: cert, key, isVerified: true, isDefault: false },
    });
    return client.call(rpc, request).finally(() => client.close());
  }

  /** Undefined if the member does not answer. */
  async metric(name: string): Promise<number | undefined> {
    const web = new WebClient(this.machine.addresses.client, byCertificate(this.setting.access));
    const answer = web.send('GET /metrics', {}).then(
      ({ text }) => text,
      () => '',
    );
    const page = await Promise.race([answer, sleep(CALL_TIMEOUT_MS, '')]).finally(() => web.close());
    const value = new RegExp(`^${name} (.+)$`, 'm').exec(page)?.[1];
    return value === undefined ? undefined : Number(value);
  }

  deleteData(): Promise<void> {
    return removeData(this.dataDirectory);
  }

  toString(): string {
    return this.name;
  }

  private flags(): string[] {
    const { addresses, peer, proxy } = this.machine;
    const { access, consensus, everything } = this.setting;
    const { machines, observes } = this.origin;
    return [
      ...everythingOn(addresses, access).filter((flag) => everything || !FLAG_OF_EVERYTHING.test(flag)),
      `--consensus=${consensus}`,
      ...(observes
        ? ['--zone=edge', `--observe=${machines.map((other) => urlOf(other.proxy, access))}`]
        : [`--initial-cluster=${machines.map((other) => `${other.name}=${urlOf(other.proxy, access)}`)}`]),
      `--listen-peer-urls=${urlOf(peer, access)}`,
      `--initial-advertise-peer-urls=${urlOf(proxy, access)}`,
      // Clients sign in again after every fault.
      '--bcrypt-cost=4',
      // Consul's clients are then treated alike with and without namespaces.
      '--consul-client-nodes=false',
      '--snapshot-count=200',
      '--corrupt-check-time=15s',
      '--auto-compaction-mode=revision',
      '--auto-compaction-retention=50000',
    ];
  }
}
