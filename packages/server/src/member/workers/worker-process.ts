/** Keeps one worker running: starts its process, takes it through the member's phases, and starts it again when it ends. */
import type { ChildProcess } from 'node:child_process';
import { getCompileCacheDir } from 'node:module';
import type { Socket } from 'node:net';
import { getPriority, setPriority } from 'node:os';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { lengthOfAll } from '@synod/consensus';
import { giveSocket } from '@synod/network/sockets/socket-pair.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { backoff } from '@synod/runtime/time/waiting.ts';
import { CallChannel, type ChannelLetter, type LocalCalls } from '../../engine/threads/call-channel.ts';
import { endOfChild, spawnWithoutFiles } from '../../host/child-stdio.ts';
import {
  CROSSING_ERRORS,
  type HandedSocket,
  type ParentCalls,
  type WorkerCalls,
  type WorkerPhase,
  type WorkerStart,
} from './worker-calls.ts';

/** About a third of the member's share of a processor. */
const NICENESS = 5;
/** The pause before a worker starts again doubles from the first to the last value. */
const RESTART_FIRST_MS = 100;
const RESTART_LAST_MS = 30_000;
/** A worker speaks every second. After this long without a word it counts as down. */
const SILENT_AFTER_MS = 5_000;
/** After this long it is ended. It may take a while to open a large store. */
const SILENCE_MS_MAX = 60_000;
/** A longer pause between two ticks is the member's own, and does not count as silence. */
const TICK_MS_MAX = 1_000;
const STOP_MS_MAX = 30_000;
/** Of messages that a worker has not taken yet. Beyond it, messages of groups are dropped, as on a full link. */
const UNSENT_BYTES_MAX = 64 * 2 ** 20;

export interface WorkerProcessParts {
  readonly log: Log;
  readonly served: LocalCalls<ParentCalls>;
  readonly start: () => WorkerStart;
  /** The process has ended without being asked to. */
  readonly ended: (why: string) => void;
  readonly fellSilent: () => void;
}

interface Run {
  readonly child: ChildProcess;
  readonly channel: CallChannel<WorkerCalls>;
  readonly exited: Promise<void>;
  /** The end of the phases that it was told to enter. */
  entered: Promise<void>;
  unsentBytes: number;
  /** The time since its last word. Undefined: it has ended. */
  silenceMs: number | undefined;
  /** Why this member has killed it. */
  verdict?: string;
}

export class WorkerProcess {
  restartCount = 0;
  /** Defined from an unexpected end until the next process has entered all phases. */
  trouble: string | undefined;
  private readonly parts: WorkerProcessParts;
  private readonly phases: WorkerPhase[] = [];
  private run: Run | undefined;
  private restart: NodeJS.Timeout | undefined;
  private readonly pauses = backoff(RESTART_FIRST_MS, RESTART_LAST_MS);
  private endedMs = Number.NEGATIVE_INFINITY;
  private tickedMs = performance.now();
  private isStopping = false;

  constructor(parts: WorkerProcessParts) {
    this.parts = parts;
  }

  /** Its calls reject while no process runs. Undefined before the first phase. */
  get channel(): CallChannel<WorkerCalls> | undefined {
    return this.run?.channel;
  }

  get isSilent(): boolean {
    return (this.run?.silenceMs ?? 0) > SILENT_AFTER_MS;
  }

  /** Whether it takes more messages that may be lost. */
  get hasRoom(): boolean {
    return this.run !== undefined && this.run.unsentBytes < UNSENT_BYTES_MAX;
  }

  /** Rejects with a message for the operator. A later process enters the phase too. */
  enter(phase: WorkerPhase): Promise<void> {
    this.run ??= this.spawn();
    const { run } = this;
    if (phase === 'handOver') this.isStopping = true;
    this.phases.push(phase);
    run.entered = run.entered.then(() => run.channel.remote.enter(phase));
    // The member's start waits for the phases before this one.
    if (phase === 'serve') run.entered.then(() => giveWay(run.child)).catch(() => {});
    return run.entered;
  }

  /** Not for a socket of TLS. */
  handOver(message: HandedSocket, socket: Socket): void {
    giveSocket(this.run!.child, message, socket);
  }

  tick(): void {
    const { run, isSilent: wasSilent, tickedMs } = this;
    this.tickedMs = performance.now();
    if (run?.silenceMs === undefined) return;
    run.silenceMs += Math.min(this.tickedMs - tickedMs, TICK_MS_MAX);
    if (run.silenceMs > SILENCE_MS_MAX) kill(run, `it gave no sign for ${SILENCE_MS_MAX / 1000} s`);
    if (wasSilent || !this.isSilent) return;
    this.parts.log.warn('a worker does not answer, and will be started again if that lasts for a minute');
    this.parts.fellSilent();
  }

  /** Resolves when the process is gone. */
  async stop(): Promise<void> {
    this.isStopping = true;
    clearTimeout(this.restart);
    const { run } = this;
    if (run === undefined) return;
    const timer = setTimeout(() => kill(run, 'it did not stop'), STOP_MS_MAX);
    // The worker may end before it answers.
    await run.channel.remote.enter('stop').catch(() => {});
    if (run.child.connected) run.child.disconnect();
    await run.exited;
    clearTimeout(timer);
  }

  private spawn(): Run {
    const { log, served, start } = this.parts;
    const program = fileURLToPath(new URL('../../member-worker.ts', import.meta.url));
    const cache = getCompileCacheDir();
    // The member's settings of V8, but not its inspector or its script.
    const flags = process.execArgv.filter((flag) =>
      /^--(max-|heap-grow|no-parallel|external-|disable-)/.test(flag),
    );
    const child = spawnWithoutFiles(
      process.execPath,
      [...flags, '--disable-warning=ExperimentalWarning', program],
      {
        stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
        serialization: 'advanced',
        env: { ...(cache !== undefined && { NODE_COMPILE_CACHE: dirname(cache) }), ...process.env },
      },
    );
    const post = (letters: ChannelLetter[]): void => {
      const bytes = bytesIn(letters);
      run.unsentBytes += bytes;
      child.send(letters, () => {
        run.unsentBytes -= bytes;
      });
    };
    const channel = new CallChannel<WorkerCalls>({ served, post, errorClasses: CROSSING_ERRORS });
    const { promise: exited, resolve } = Promise.withResolvers<void>();
    const entered = channel.remote.start(start());
    const run: Run = { child, channel, exited, entered, unsentBytes: 0, silenceMs: 0 };
    child.on('message', (letters: ChannelLetter[]) => {
      if (this.isSilent) log.info('a worker answers again');
      run.silenceMs &&= 0;
      channel.receive(letters);
    });
    void endOfChild(child, log).then((why) => {
      this.closed(run, run.verdict ?? why);
      resolve();
    });
    return run;
  }

  private closed(run: Run, why: string): void {
    run.channel.end(new Error(`the worker has ended (${why})`));
    run.silenceMs = undefined;
    if (this.isStopping) return;
    if (performance.now() - this.endedMs >= 2 * RESTART_LAST_MS) this.pauses.reset();
    const pauseMs = this.pauses.next();
    this.endedMs = performance.now();
    this.trouble = why;
    this.parts.log.error('a worker has ended, and will be started again', {
      reason: why,
      'pause-ms': pauseMs,
    });
    this.parts.ended(why);
    this.restart = setTimeout(() => void this.startAgain(), pauseMs);
  }

  private async startAgain(): Promise<void> {
    this.restartCount++;
    const run = this.spawn();
    this.run = run;
    try {
      await Promise.all(this.phases.splice(0).map((phase) => this.enter(phase)));
      this.trouble = undefined;
      this.parts.log.info('a worker runs again');
    } catch (error) {
      kill(run, `it could not start: ${(error as Error).message}`);
    }
  }
}

/** Counts only the arguments that are bytes, such as the messages of groups. */
function bytesIn(letters: readonly ChannelLetter[]): number {
  const inputs = letters.flatMap((letter) => (letter[0] === 'call' ? letter[3] : []));
  return lengthOfAll(inputs.filter((input) => input instanceof Uint8Array));
}

function kill(run: Run, verdict: string): void {
  run.verdict ??= verdict;
  run.child.kill('SIGKILL');
}

function giveWay({ pid }: ChildProcess): void {
  try {
    if (pid !== undefined) setPriority(pid, getPriority() + NICENESS);
  } catch {
    // The priority is about the lowest already, or a filter of system calls forbids this.
  }
}
