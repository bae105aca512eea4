/**
 * Starts etcd or Synod with exactly the configuration of a case, and returns whether it serves, with its member list, or refuses to
 * start. Each process has its own directory and its own hosts file, in which `localhost` has an IPv4 and an IPv6 address.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Target } from '../../../harness/target.ts';

export interface Given {
  /** CLIENT and PEER are replaced by two free ports in all texts. */
  readonly flags?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** Path in the working directory → content. */
  readonly files?: Readonly<Record<string, string | { readonly utf16: string }>>;
}

export interface Ports {
  readonly client: number;
  readonly peer: number;
}

export type Outcome =
  | {
      readonly kind: 'serves';
      /** Includes the ids, which are derived from addresses and token. */
      readonly cluster: unknown;
      /** The addresses of `localhost` at which it accepts clients. */
      readonly listensAt: readonly string[];
    }
  | { readonly kind: 'refuses'; readonly exitCode: number | null; readonly log: string };

/** ::1 comes first, as in Debian. */
const HOSTS = '::1 localhost\n127.0.0.1 localhost\n127.0.0.1 m1.test\n';
/** Replaces the system's hosts file by the file in $0, for this process only. */
const WITH_HOSTS = 'mount --bind "$0" /etc/hosts && exec "$@"';

const READY_LINE = 'ready to serve client requests';
const TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 20;

export async function startWith(target: Target, given: Given, ports: Ports): Promise<Outcome> {
  const directory = mkdtempSync(join(tmpdir(), `${target.name}-configuration-`));
  try {
    const member = new GivenProcess(target, given, ports, directory);
    try {
      return await member.outcome(ports);
    } finally {
      await member.kill();
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

class GivenProcess {
  private readonly child: ChildProcess;
  private readonly ended: Promise<number | null>;
  private hasEnded = false;
  private log = '';

  constructor(
    target: Target,
    { flags = [], environment = {}, files = {} }: Given,
    ports: Ports,
    cwd: string,
  ) {
    const placed = (text: string): string =>
      text.replaceAll('CLIENT', `${ports.client}`).replaceAll('PEER', `${ports.peer}`);
    for (const [path, content] of Object.entries(files)) {
      mkdirSync(dirname(join(cwd, path)), { recursive: true });
      if (typeof content === 'string') writeFileSync(join(cwd, path), placed(content));
      else writeFileSync(join(cwd, path), `\ufeff${placed(content.utf16)}`, 'utf16le');
    }
    const hosts = join(cwd, 'hosts');
    writeFileSync(hosts, HOSTS);
    const command = [target.command, ...target.leadingArguments, ...flags.map(placed)];
    const inherited = Object.entries(process.env).filter(([name]) => !/^(ETCD|NODE_TEST)/.test(name));
    const own = Object.entries(environment).map(([name, value]) => [name, placed(value)]);
    this.child = spawn('unshare', ['--map-root-user', '--mount', 'sh', '-c', WITH_HOSTS, hosts, ...command], {
      cwd,
      env: Object.fromEntries([...inherited, ...own]),
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    for (const output of [this.child.stdout!, this.child.stderr!])
      output.on('data', (chunk: Buffer) => {
        this.log += chunk.toString();
      });
    this.ended = new Promise((resolve, reject) => {
      this.child.on('error', reject);
      this.child.on('close', (code) => {
        this.hasEnded = true;
        resolve(code);
      });
    });
  }

  async outcome(ports: Ports): Promise<Outcome> {
    const deadline = performance.now() + TIMEOUT_MS;
    while (!this.hasEnded && !this.log.includes(READY_LINE)) {
      if (performance.now() > deadline) throw new Error(`the member neither serves nor ends:\n${this.log}`);
      await sleep(POLL_INTERVAL_MS);
    }
    // In etcd, a listener may fail shortly after the ready line.
    const cluster = this.hasEnded ? undefined : await memberList(ports.client);
    if (cluster === undefined) return { kind: 'refuses', exitCode: await this.ended, log: this.log };
    const addresses = ['127.0.0.1', '::1'];
    const listens = await Promise.all(addresses.map((host) => isListenedAt({ host, port: ports.client })));
    return { kind: 'serves', cluster, listensAt: addresses.filter((_, at) => listens[at]) };
  }

  async kill(): Promise<void> {
    this.child.kill('SIGKILL');
    await this.ended;
  }
}

/** The member list, without header fields that differ between members or answers. Undefined if there is no answer. */
async function memberList(port: number): Promise<unknown> {
  try {
    const url = `http://127.0.0.1:${port}/v3/cluster/member/list`;
    const response = await fetch(url, { method: 'POST', body: '{}', signal: AbortSignal.timeout(10_000) });
    const { header, members } = (await response.json()) as {
      readonly header: { readonly cluster_id: string; readonly member_id: string };
      readonly members: readonly unknown[];
    };
    return { clusterId: header.cluster_id, memberId: header.member_id, members };
  } catch {
    return undefined;
  }
}

function isListenedAt(place: { readonly host: string; readonly port: number }): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(place);
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', () => resolve(false));
  });
}
