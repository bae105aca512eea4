/** One rehearsal: `synod init --restore --as-copy` in a scratch directory, and the commands that an operator would try the copy with. */

import { type ChildProcess, execFile } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { HealthVerdict } from '@synod/dashboard/glance/verdict.ts';
import { counted } from '@synod/dashboard/text/quantities.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import { CAPABILITIES } from '../../../capabilities/list.ts';
import type { CopyReader } from '../../../host/contract/managed.ts';
import { ScratchDirectory } from '../../../host/scratch-directory.ts';
import { spawnWatched } from '../../../host/watchdog.ts';
import { capabilitiesIn } from '../../../member/managed/cluster-settings.ts';
import { PORT_COUNT } from '../../../member/managed/limits.ts';
import { homeFiles, MemberHome } from '../../../member/managed/member-home.ts';
import { tryAddresses } from '../../../member/take-places.ts';
import type { BackupManifest } from '../../../services/backup/repository/manifest.ts';
import { NAMESPACES, type NamespaceFacts } from '../../../services/namespaces/namespace-backup.ts';
import { badArguments } from '../../../terminal/commands/command-failure.ts';
import { EXIT_USAGE } from '../../../terminal/process/exit-codes.ts';

export interface RehearsalOrder {
  readonly manifest: BackupManifest;
  /** Those of `synod init` that name the backup and its key, and the user's own. */
  readonly flags: readonly string[];
  /** Of a member that may share the disk. */
  readonly floorBytes: number;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly interrupted: AbortSignal;
  readonly progress: (doing: string) => void;
}

export interface RehearsalResult {
  /** Until the copy was healthy. */
  readonly tookMs: number;
  /** By capability. */
  readonly found: Readonly<Record<string, string>>;
}

const SYNOD = fileURLToPath(new URL('../../../synod.js', import.meta.url));
const LOOPBACK = '127.0.0.1';
const LOOK_MS = 200;
/** Below the ports that systems give to outgoing connections. */
const BASE_PORTS = [20_000, 32_000] as const;
const PORT_ATTEMPTS = 50;
/** PostgreSQL replays its WAL after the unpacking, and more slowly. So the patience grows with the backup. */
const PATIENCE = { leastMs: 60_000, timesUnpacking: 20 };

/** Leaves nothing behind. Rejects with a message for the operator: with CommandFailure if the flags are wrong. */
export async function rehearse(order: RehearsalOrder): Promise<RehearsalResult> {
  const scratch = new ScratchDirectory('synod-rehearsal');
  let copy: Copy | undefined;
  try {
    scratch.checkRoom(order.floorBytes, order.manifest.bytes);
    copy = new Copy(order, scratch, await freePorts(order.manifest));
    return await copy.tryOut();
  } finally {
    await copy?.end();
    await scratch.remove();
  }
}

class Copy {
  private readonly order: RehearsalOrder;
  private readonly scratch: ScratchDirectory;
  private readonly directory: string;
  private readonly member: ChildProcess;
  private readonly closed: Promise<void>;
  private readonly ending = new AbortController();
  private isReady = false;
  private lastWords = '';

  constructor(order: RehearsalOrder, scratch: ScratchDirectory, portFlags: readonly string[]) {
    this.order = order;
    this.scratch = scratch;
    this.directory = join(scratch.path, 'data');
    // A backup of `synod start` does not tell which of these were on.
    const inGroupZero = CAPABILITIES.flatMap(({ name, isServedByObservers }) =>
      isServedByObservers ? name : [],
    );
    const own = [
      '--as-copy',
      `--address=${LOOPBACK}`,
      `--data-dir=${this.directory}`,
      `--with=${inGroupZero}`,
    ];
    this.member = spawnWatched(
      [process.execPath, SYNOD, 'init', ...portFlags, ...order.flags, ...own],
      'KILL',
      {
        env: environmentOfCopy(order.environment),
        outputs: ['pipe', 'pipe'],
      },
    );
    // It writes its next steps there when it is ready. Its log goes to the other pipe.
    this.member.stdout?.on('data', () => (this.isReady = true));
    createInterface({ input: this.member.stderr! }).on('line', (line) => {
      this.lastWords = line;
      if (/^\d+ %$/.test(line)) order.progress(`restores the backup: ${line}`);
    });
    this.closed = new Promise((resolve) => this.member.once('close', () => resolve(this.ending.abort())));
  }

  async tryOut(): Promise<RehearsalResult> {
    const { progress } = this.order;
    const startMs = performance.now();
    progress('restores the backup');
    await this.until(() => existsSync(homeFiles(this.directory).record));
    const patienceMs = PATIENCE.leastMs + PATIENCE.timesUnpacking * (performance.now() - startMs);
    progress('starts the copy');
    if (!(await this.until(() => this.isReady, patienceMs)))
      throw new Error(`the copy does not get ready: ${this.lastWords}`);
    const reader = await this.reader();
    progress('waits until the copy is healthy');
    await this.watching(untilHealthy(reader, patienceMs));
    const tookMs = Math.round(performance.now() - startMs);
    const found: Record<string, string> = {};
    const { settings } = MemberHome.open(this.directory)!.record.setup;
    for (const { name, managed } of capabilitiesIn(CAPABILITIES, settings)) {
      progress(`reads from ${name}`);
      const failed = ({ message }: Error) => Promise.reject(new Error(`${name} cannot be read: ${message}`));
      if (managed !== undefined) found[name] = await this.watching(managed.survey(reader).catch(failed));
    }
    const { namespaces } = JSON.parse(await reader.synod('namespace', 'list', '-w', 'json'));
    if (namespaces.length > 0) found[NAMESPACES] = counted(namespaces.length, 'namespace');
    return { tookMs, found };
  }

  /** The copy's data counts for nothing, so it needs no clean stop. */
  async end(): Promise<void> {
    this.member.kill('SIGKILL');
    await this.closed;
  }

  private async reader(): Promise<CopyReader> {
    const run = async (program: string, args: string[], env: NodeJS.ProcessEnv): Promise<string> => {
      const options = { env, signal: this.ending.signal, maxBuffer: Number.POSITIVE_INFINITY };
      return (await promisify(execFile)(program, args, options)).stdout;
    };
    const script = '. "$0" && exec "$1" -p "JSON.stringify(process.env)"';
    const { admin } = homeFiles(this.directory);
    const variables = JSON.parse(
      await run('/bin/sh', ['-c', script, admin, process.execPath], {
        PATH: this.order.environment['PATH'],
        TMPDIR: this.scratch.path,
      }),
    );
    return {
      variables,
      synod: (...args) =>
        run(process.execPath, [SYNOD, ...args], variables).catch(({ message, stdout, stderr }) =>
          Promise.reject(Object.assign(new Error(stderr?.trim() || message), { stdout })),
        ),
    };
  }

  private async watching<Result>(work: Promise<Result>): Promise<Result> {
    let isDone = false;
    void Promise.allSettled([work]).then(() => (isDone = true));
    await this.until(() => isDone);
    return work;
  }

  private async until(isDone: () => boolean, timeoutMs = Number.POSITIVE_INFINITY): Promise<boolean> {
    const check = (): boolean => {
      if (this.order.interrupted.aborted) throw new Error('interrupted');
      if (this.ending.signal.aborted && this.member.exitCode === EXIT_USAGE)
        throw badArguments(this.lastWords);
      if (this.ending.signal.aborted) throw new Error(`the copy has ended: ${this.lastWords}`);
      this.scratch.checkRoom(this.order.floorBytes);
      return isDone();
    };
    return (await pollUntil(check, { everyMs: LOOK_MS, timeoutMs })) ?? false;
  }
}

/** On a member's machine, variables may give flags. The copy takes only those that name a capability's programs and the like. */
function environmentOfCopy(environment: RehearsalOrder['environment']): NodeJS.ProcessEnv {
  const kept = CAPABILITIES.flatMap(({ flags }) => Object.entries(flags))
    .filter(([, { scope, kind }]) => scope === 'remembered' && kind === 'string')
    .map(([name]) => `ETCD_${name.toUpperCase().replaceAll('-', '_')}`);
  return Object.fromEntries(
    Object.entries(environment).filter(
      ([name]) => kept.includes(name) || !/^(ETCD_|NOTIFY_SOCKET$)/.test(name),
    ),
  );
}

async function untilHealthy({ synod }: CopyReader, patienceMs: number): Promise<void> {
  await synod('health', '--wait', `--wait-timeout=${Math.ceil(patienceMs)}ms`, '-w', 'json').catch(
    (error) => {
      if (!error.stdout) throw error;
      const { findings } = JSON.parse(error.stdout) as HealthVerdict;
      const problems = findings.flatMap(({ severity, problem }) => (severity === 'warning' ? [] : problem));
      throw new Error(`the copy does not become healthy: ${problems.join(' ')}`);
    },
  );
}

/** The original may run on this machine, with the same namespaces. @returns flags of `synod init` */
async function freePorts({ parts }: BackupManifest): Promise<string[]> {
  const ofNamespaces = parts.flatMap(({ capability, facts }) =>
    capability === NAMESPACES ? (facts as NamespaceFacts).port : [],
  );
  for (let attempt = 1; ; attempt++) {
    const base = randomInt(...BASE_PORTS);
    const offset = randomInt(2 ** 16 - Math.max(1, ...ofNamespaces));
    const ports = [...Array(PORT_COUNT).keys()]
      .map((at) => base + at)
      .concat(ofNamespaces.map((port) => port + offset));
    try {
      await tryAddresses(
        [],
        ports.map((port) => `http://${LOOPBACK}:${port}`),
      );
      return [`--base-port=${base}`, `--namespace-port-offset=${offset}`];
    } catch (error) {
      if (attempt === PORT_ATTEMPTS) throw error;
    }
  }
}
