/** One run of a container: PID 1 of its own namespaces, on a read-only root, without capabilities. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { until } from '@synod/network/test/until.ts';

export interface ContainerPlan {
  /** The name of its network namespace. */
  readonly network: string;
  readonly hostname: string;
  /** Parents come first. */
  readonly mounts: readonly Mount[];
  readonly userId: number;
  /** The first is the primary group. */
  readonly groupIds: readonly number[];
  readonly variables: Readonly<Record<string, string>>;
  readonly workingDirectory: string;
  readonly command: readonly string[];
  /** `FILES.log` gets its output. `FILES.exec` becomes a program that runs its arguments in the container. */
  readonly files: string;
}

export interface Mount {
  readonly source: string;
  readonly target: string;
  readonly isWritable?: boolean;
}

export class RunningContainer {
  /** Resolves to the exit code, which is 137 after SIGKILL. */
  readonly ended: Promise<number>;
  /** The parent of the command, outside its namespace of processes. */
  private readonly unshare: ChildProcess;
  private processId = 0;
  private isKilled = false;

  static async start(plan: ContainerPlan): Promise<RunningContainer> {
    const container = new RunningContainer(plan);
    const { pid } = container.unshare;
    const child = () => Number(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'));
    container.processId = await until('the container has a process', child, { everyMs: 2 });
    const enter = ['nsenter', `--target=${container.processId}`, '--all', '--root', '--wd', ...asUser(plan)];
    writeFileSync(`${plan.files}.exec`, `#!/bin/sh\nexec ${quoted(enter)} "$@"\n`, { mode: 0o700 });
    return container;
  }

  private constructor(plan: ContainerPlan) {
    const log = openSync(`${plan.files}.log`, 'a');
    const unshare = [
      'unshare',
      '--mount',
      '--pid',
      '--uts',
      '--ipc',
      '--fork',
      'sh',
      '-ec',
      startScript(plan),
    ];
    this.unshare = spawn('nsenter', [`--net=/run/netns/${plan.network}`, ...unshare], {
      stdio: ['ignore', log, log],
    });
    closeSync(log);
    // Some releases of unshare exit with 1 when their child is killed.
    this.ended = once(this.unshare, 'exit').then(([code]) => (this.isKilled ? 137 : (code ?? 137)));
  }

  get isRunning(): boolean {
    return this.unshare.exitCode === null && this.unshare.signalCode === null;
  }

  signal(signal: 'SIGTERM' | 'SIGKILL'): void {
    this.isKilled ||= signal === 'SIGKILL';
    try {
      if (this.isRunning) process.kill(this.processId, signal);
    } catch {
      // It has just ended.
    }
  }
}

/** Also creates the root directory with its mount points. */
function startScript(plan: ContainerPlan): string {
  const root = mkdtempSync('/run/root-');
  for (const path of ['proc', 'dev', 'tmp', plan.workingDirectory])
    mkdirSync(join(root, path), { recursive: true });
  const binds = plan.mounts.map(({ source, target, isWritable }) => {
    const isFile = statSync(source).isFile();
    mkdirSync(join(root, isFile ? dirname(target) : target), { recursive: true });
    if (isFile) writeFileSync(join(root, target), '');
    return ['mount', '--mkdir', '--bind', '-o', isWritable ? 'rw' : 'ro', source, join(root, target)];
  });
  return [
    ['hostname', plan.hostname],
    ['chmod', '-R', 'a+rX', root],
    ['mount', '--bind', '-o', 'ro', root, root],
    ['mount', '-t', 'proc', 'proc', `${root}/proc`],
    ['mount', '--bind', '/dev', `${root}/dev`],
    ['mount', '-t', 'tmpfs', '-o', 'size=64m', 'shm', `${root}/dev/shm`],
    ...binds,
    ['exec', 'unshare', `--root=${root}`, `--wd=${plan.workingDirectory}`, ...asUser(plan), ...plan.command],
  ]
    .map(quoted)
    .join('\n');
}

function asUser({ userId, groupIds, variables }: ContainerPlan): string[] {
  return [
    ...['setpriv', `--reuid=${userId}`, `--regid=${groupIds[0]}`, `--groups=${groupIds}`],
    ...['--bounding-set=-all', '--inh-caps=-all', '--no-new-privs', 'env', '--ignore-environment'],
    ...Object.entries(variables).map(([name, value]) => `${name}=${value}`),
  ];
}

export function quoted(words: readonly string[]): string {
  return words.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(' ');
}
