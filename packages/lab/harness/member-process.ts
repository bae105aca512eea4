/**
 * A member of a cluster as a real process: starts it with etcd's flags, waits until it serves, stops or kills it. Sends no requests
 * except health checks.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync, readFileSync, statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@synod/network/test/until.ts';
import type { Target } from './target.ts';

/** Synod and etcd both write this line to stderr when they start to serve clients. */
export const READY_LINE = 'ready to serve client requests';
const READY_TIMEOUT_MS = 120_000;
const STOP_TIMEOUT_MS = 15_000;
const LOG_TAIL_LINES = 25;

/** Processes to kill if the test process ends early. */
const running = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

export interface MemberAddress {
  readonly name: string;
  readonly clientPort: number;
  readonly peerPort: number;
  /** Both are 127.0.0.1 by default. */
  readonly clientHost?: string;
  readonly peerHost?: string;
}

export interface MemberOptions extends MemberAddress {
  readonly target: Target;
  readonly dataDir: string;
  readonly logFile: string;
  /**
   * The founding members including this one. For a member that joins: all current members and itself. If empty, the member gets no
   * `--initial-cluster`.
   */
  readonly initialMembers: readonly MemberAddress[];
  readonly clusterToken: string;
  /** The member joins an existing cluster, to which it was added. */
  readonly joins?: boolean;
  /** Undefined: the member gets no such flag, which etcd and earlier releases lack. */
  readonly namespacePortOffset?: number | undefined;
  /** Additional flags after those that this class sets. */
  readonly extraFlags: readonly string[];
  /** Words before the command, such as `setpriv --reuid=…`. */
  readonly commandPrefix: readonly string[];
}

export interface ExitedMember {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

const peerUrl = ({ peerHost = '127.0.0.1', peerPort }: MemberAddress): string =>
  `http://${peerHost}:${peerPort}`;

export class MemberProcess {
  readonly options: MemberOptions;
  /** If set, `endpoint` is this port of a namespace, and no longer the cluster's. */
  namespacePort: number | undefined;
  /** The end of the latest start. */
  exited: Promise<ExitedMember> = Promise.resolve({ code: null, signal: null });
  /** The process of the latest start. */
  private child: ChildProcess | undefined;
  /** Offset in the log file at which the log of the latest start begins, in bytes. */
  private logOffset = 0;

  constructor(options: MemberOptions) {
    this.options = options;
  }

  get name(): string {
    return this.options.name;
  }

  /** `host:port`, as etcdctl expects it. */
  get endpoint(): string {
    return this.namespacePort === undefined ? this.ownEndpoint : this.endpointOf(this.namespacePort);
  }

  get endpointPort(): number {
    return Number(this.endpoint.split(':').at(-1));
  }

  get ownEndpoint(): string {
    return `${this.options.clientHost ?? '127.0.0.1'}:${this.options.clientPort}`;
  }

  /** Of the namespace with this port. */
  endpointOf(port: number): string {
    const { clientHost = '127.0.0.1', namespacePortOffset = 0 } = this.options;
    return `${clientHost}:${port + namespacePortOffset}`;
  }

  get clientUrl(): string {
    return `http://${this.endpoint}`;
  }

  get peerUrl(): string {
    return peerUrl(this.options);
  }

  get processId(): number {
    if (this.child?.pid === undefined) throw new Error(`${this.name} is not running`);
    return this.child.pid;
  }

  get isRunning(): boolean {
    return this.child !== undefined && this.child.exitCode === null && this.child.signalCode === null;
  }

  /** The member's output to stdout and stderr, by default since its latest start. */
  log(offset = this.logOffset): string {
    if (!existsSync(this.options.logFile)) return '';
    return readFileSync(this.options.logFile).subarray(offset).toString();
  }

  logTail(): string {
    return this.log().trimEnd().split('\n').slice(-LOG_TAIL_LINES).join('\n');
  }

  /** Starts the process without waiting until it serves. `flags` replace those that follow from the options. */
  spawn(flags: readonly string[] = this.flags()): void {
    if (this.isRunning) throw new Error(`${this.name} is running already`);
    const { options } = this;
    this.logOffset = existsSync(options.logFile) ? statSync(options.logFile).size : 0;
    const log = openSync(options.logFile, 'a');
    const [command, ...rest] = [
      ...options.commandPrefix,
      options.target.command,
      ...options.target.leadingArguments,
      ...flags,
    ];
    const child = spawn(command!, rest, { stdio: ['ignore', log, log], env: environment() });
    closeSync(log);
    running.add(child);
    this.child = child;
    this.exited = Promise.race([
      once(child, 'exit').then(([code, signal]) => ({ code, signal }) as ExitedMember),
      once(child, 'error').then(([error]) => {
        throw new Error(`${command} could not be started: ${(error as Error).message}`);
      }),
    ]).finally(() => running.delete(child));
    this.exited.catch(() => {});
  }

  /** Starts the process and waits until it has logged the ready line and `/health` reports a healthy member. */
  async start(timeoutMs: number = READY_TIMEOUT_MS): Promise<void> {
    this.spawn();
    await this.untilServing(timeoutMs);
  }

  async untilServing(timeoutMs: number = READY_TIMEOUT_MS): Promise<void> {
    await this.until('it serves', () => this.log().includes(READY_LINE) && this.isHealthy(), timeoutMs);
  }

  async untilLogged(words: string | RegExp = READY_LINE): Promise<void> {
    await this.until(`it logs ${words}`, () => this.log().search(words) >= 0);
  }

  /** Fails with the end of the log if the member ends first, or the time is over. */
  async until(
    what: string,
    isSo: () => boolean | Promise<boolean>,
    withinMs = READY_TIMEOUT_MS,
  ): Promise<void> {
    const whileRunning = async (): Promise<boolean> => {
      if (await isSo()) return true;
      if (!this.isRunning) throw new Error(`ended before ${what}`);
      return false;
    };
    await until(what, whileRunning, { withinMs }).catch((error: Error) => {
      throw new Error(`${this.name}: ${error.message}\n${this.logTail()}`);
    });
  }

  async isHealthy(): Promise<boolean> {
    try {
      const response = await fetch(`${this.clientUrl}/health`, { signal: AbortSignal.timeout(2_000) });
      const body = (await response.json()) as { health?: unknown };
      return response.ok && body.health === 'true';
    } catch {
      return false;
    }
  }

  /** Sends SIGTERM and waits. If the member does not end in time, kills it and throws an error. */
  async stop(): Promise<ExitedMember> {
    return this.end('SIGTERM');
  }

  /** Sends SIGKILL and waits. */
  async kill(): Promise<ExitedMember> {
    return this.end('SIGKILL');
  }

  /** Waits until the member ends by itself. */
  async untilExit(timeoutMs: number): Promise<ExitedMember> {
    const late = sleep(timeoutMs, undefined, { ref: false }).then(() => {
      throw new Error(`${this.name} still runs after ${timeoutMs} ms:\n${this.logTail()}`);
    });
    return Promise.race([this.exited, late]);
  }

  private async end(signal: 'SIGTERM' | 'SIGKILL'): Promise<ExitedMember> {
    if (!this.isRunning) return this.exited;
    this.child?.kill(signal);
    try {
      return await this.untilExit(STOP_TIMEOUT_MS);
    } catch (error) {
      this.child?.kill('SIGKILL');
      await this.exited;
      throw error;
    }
  }

  flags(): string[] {
    const { options } = this;
    const ownUrl = `http://${this.ownEndpoint}`;
    return [
      ['--name', options.name],
      ['--data-dir', options.dataDir],
      // A witness shows its health where another member serves clients.
      options.extraFlags.includes('--witness=true')
        ? ['--listen-metrics-urls', ownUrl]
        : ['--listen-client-urls', ownUrl, '--advertise-client-urls', ownUrl],
      options.namespacePortOffset === undefined
        ? []
        : [`--namespace-port-offset=${options.namespacePortOffset}`],
      ['--listen-peer-urls', this.peerUrl],
      ['--initial-advertise-peer-urls', this.peerUrl],
      options.initialMembers.length === 0
        ? []
        : [
            '--initial-cluster',
            options.initialMembers.map((member) => `${member.name}=${peerUrl(member)}`).join(','),
          ],
      ['--initial-cluster-token', options.clusterToken],
      ['--initial-cluster-state', options.joins === true ? 'existing' : 'new'],
      ['--heartbeat-interval', '100'],
      ['--election-timeout', '1000'],
      options.extraFlags,
    ].flat();
  }
}

/** The environment without variables that would configure the member or Node's test runner. */
function environment(): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(
    ([name]) => !name.startsWith('ETCD') && !name.startsWith('NODE_TEST'),
  );
  return Object.fromEntries(kept);
}

/** The flags of `synod backup restore` for a founding member. */
export function restoreFlags(options: MemberOptions): string[] {
  return [
    `--consensus=${options.target.name === 'synod-paxos' ? 'paxos' : 'raft'}`,
    `--name=${options.name}`,
    `--data-dir=${options.dataDir}`,
    `--initial-cluster=${options.initialMembers.map((member) => `${member.name}=${peerUrl(member)}`)}`,
    `--initial-cluster-token=${options.clusterToken}`,
    `--initial-advertise-peer-urls=${peerUrl(options)}`,
  ];
}
