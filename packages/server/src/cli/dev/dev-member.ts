/** One member of `synod dev`, as a child process. Reports its state and its output; dev.ts decides about restarts. */
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import type { Backoff } from '@synod/coordination/waiting/waits.ts';
import { backoff } from '@synod/runtime/time/waiting.ts';
import { READY_MESSAGE, REMOVED_MESSAGE } from '../../terminal/process/notify-parent.ts';
import { MEMBER_RUNTIME, missingFlags } from '../../terminal/process/runtime-settings.ts';
import { type LogLine, mayBeReason, readLogLine } from './log-line.ts';

export interface DevMemberEvents {
  ready(): void;
  line(line: LogLine): void;
  /** The process ended without being asked to. */
  died(end: MemberEnd): void;
}

export interface MemberEnd {
  /** The exit code or signal. */
  readonly how: string;
  /** The last error that the process printed; '' if none. */
  readonly reason: string;
  /** The member was removed from the cluster, so it must not be restarted. */
  readonly wasRemoved: boolean;
  /** The process exited by itself and never served. */
  readonly couldNotStart: boolean;
}

const MAIN_FILE = fileURLToPath(new URL('../../synod.js', import.meta.url));
/** After this time, a member that was asked to stop is killed. */
const STOP_TIMEOUT_MS = 15_000;

export class DevMember {
  private readonly flags: readonly string[];
  private readonly events: DevMemberEvents;
  private child: ChildProcess | undefined;
  private gone: Promise<void> = Promise.resolve();
  /** True once any process of this member served. */
  private hasServed = false;
  private wasRemoved = false;
  private lastError = '';
  private stopping = false;

  constructor(flags: readonly string[], events: DevMemberEvents) {
    this.flags = flags;
    this.events = events;
  }

  start(): void {
    if (this.stopping) return;
    this.lastError = '';
    const nodeFlags = missingFlags(MEMBER_RUNTIME.flags, process.env['NODE_OPTIONS']);
    const child = spawn(
      process.execPath,
      [...nodeFlags, '--disable-warning=ExperimentalWarning', MAIN_FILE, 'start', ...this.flags],
      {
        stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
        // Its own process group, so that Ctrl-C reaches only the parent, which stops the members.
        detached: true,
        env: { ...MEMBER_RUNTIME.environment, ...environment() },
      },
    );
    this.child = child;
    for (const stream of [child.stdout!, child.stderr!])
      createInterface({ input: stream }).on('line', (text) => this.heard(readLogLine(text)));
    child.on('message', (message) => {
      if (message === REMOVED_MESSAGE) this.wasRemoved = true;
      if (message !== READY_MESSAGE) return;
      this.hasServed = true;
      this.events.ready();
    });
    this.gone = new Promise((resolve) => {
      // `close`, unlike `exit`, comes after all output was read.
      child.on('close', (code, signal) => {
        this.child = undefined;
        resolve();
        this.ended(code, signal);
      });
      child.on('error', (error) => {
        this.lastError = error.message;
      });
    });
  }

  async stop(): Promise<void> {
    this.stopping = true;
    const { child } = this;
    if (child === undefined) return;
    child.kill('SIGTERM');
    const late = setTimeout(() => child.kill('SIGKILL'), STOP_TIMEOUT_MS);
    await this.gone;
    clearTimeout(late);
  }

  kill(): void {
    this.stopping = true;
    this.child?.kill('SIGKILL');
  }

  private heard(line: LogLine): void {
    if (mayBeReason(line)) this.lastError = line.message;
    this.events.line(line);
  }

  private ended(code: number | null, signal: NodeJS.Signals | null): void {
    if (this.stopping) return;
    this.events.died({
      how: signal === null ? `exit code ${code}` : `signal ${signal}`,
      reason: this.lastError,
      wasRemoved: this.wasRemoved,
      couldNotStart: !this.hasServed && signal === null,
    });
  }
}

/** Leaves out variables that configure a member, and systemd's socket: the parent notifies systemd for the whole cluster. */
function environment(): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !name.startsWith('ETCD_') && name !== 'NOTIFY_SOCKET'),
  );
}

/** The pauses before a member that has died starts again. Reset them when it has served. */
export const restartDelays = (): Backoff => backoff(1_000, 30_000);
