/** What a client command sees of its process: standard streams, the terminal and signals. Tests pass their own. */
import { fstatSync } from 'node:fs';
import { constants, setPriority } from 'node:os';
import { withoutPasswords } from '../../base/log/disclosure.ts';
import { EXIT_FAILED, EXIT_INTERRUPTED } from './exit-codes.ts';

export interface Terminal {
  readonly stdin: AsyncIterable<Uint8Array>;
  readonly isInteractive: boolean;
  out(bytes: Uint8Array): void;
  error(text: string): void;
  /** Shows the progress of a long command, in place of the previous text; '' clears it. Silent unless stderr is a terminal. */
  progress(text: string): void;
  /** Lowers this process's priority, for long work beside members on the same machine. */
  giveWay(): void;
  /** Asks for a password without echoing it. */
  secret(question: string): Promise<string>;
  /** Aborted when the command should end: Ctrl-C, SIGTERM, or the reader of its output is gone. */
  readonly interrupted: AbortSignal;
  /** Ends the command as soon as the reader of its output is gone. For commands that may print nothing for a long time. */
  endWithReader(): Promise<void>;
}

export interface ProcessTerminal extends Terminal {
  /** True once output was lost because its reader is gone. */
  readonly isUnread: boolean;
}

const CLEAR_LINE = '\x1b[K';
const STANDARD_OUTPUT = 1;

export function processTerminal(): ProcessTerminal {
  let controller: AbortController | undefined;
  let isUnread = false;
  let showsProgress = false;
  const readerLeft = (): void => {
    // A command that uses `interrupted` may hold a lock or a lease, and releases it first.
    if (controller === undefined) process.exit(EXIT_FAILED);
    isUnread = true;
    controller.abort();
  };
  process.stdout.on('error', readerLeft);
  process.stderr.on('error', () => undefined);
  const clearProgress = (): void => {
    if (showsProgress) process.stderr.write(`\r${CLEAR_LINE}`);
    showsProgress = false;
  };
  return {
    get stdin() {
      return process.stdin;
    },
    isInteractive: process.stdin.isTTY === true,
    get isUnread() {
      return isUnread;
    },
    out: (bytes) => {
      clearProgress();
      process.stdout.write(bytes);
    },
    error: (text) => {
      clearProgress();
      process.stderr.write(withoutPasswords(text));
    },
    progress: (text) => {
      clearProgress();
      if (text === '' || !process.stderr.isTTY) return;
      process.stderr.write(text);
      showsProgress = true;
    },
    giveWay: () => {
      try {
        setPriority(constants.priority.PRIORITY_BELOW_NORMAL);
      } catch {
        // Some systems do not allow it. The work goes on at normal priority.
      }
    },
    secret: askSecret,
    // Handlers are installed on first use: other commands keep the default and end at once.
    get interrupted() {
      controller ??= abortedBySignals();
      return controller.signal;
    },
    endWithReader: () => whenReaderLeaves(readerLeft),
  };
}

/** Resolves once the reader has taken all output: a pipe buffers 64 KiB, and the rest waits in this process. */
export async function allWritten(): Promise<void> {
  for (const stream of [process.stdout, process.stderr])
    await new Promise<void>((resolve) => stream.write('', () => resolve()));
}

function abortedBySignals(): AbortController {
  const controller = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM'] as const)
    process.on(signal, () => {
      if (controller.signal.aborted) process.exit(EXIT_INTERRUPTED);
      controller.abort();
    });
  return controller;
}

/** Without a terminal, reads a line of standard input. */
async function askSecret(question: string): Promise<string> {
  const { createInterface } = await import('node:readline');
  const { Writable } = await import('node:stream');
  const silent = new Writable({ write: (_chunk, _encoding, done) => done() });
  process.stderr.write(question);
  const { stdin } = process;
  const lines = createInterface({ input: stdin, output: silent, terminal: stdin.isTTY === true });
  return await new Promise((resolve) => {
    lines.once('SIGINT', () => process.exit(EXIT_INTERRUPTED));
    let answer = '';
    lines.once('line', (line) => {
      answer = line;
      lines.close();
    });
    lines.once('close', () => {
      process.stderr.write('\n');
      resolve(answer);
    });
  });
}

/**
 * Calls `react` when the reader of standard output closes its end, even if this process writes nothing: `watch KEY | head -1`
 * must end after one line. Node notices only at the next write. GNU `tail -f` on Linux watches for it, so we start one on our
 * output. Without such a `tail`, the next write ends the command.
 */
async function whenReaderLeaves(react: () => void): Promise<void> {
  if (process.platform !== 'linux' || !fstatSync(STANDARD_OUTPUT).isFIFO()) return;
  const { spawn } = await import('node:child_process');
  // --pid ends `tail` with this process, however that ends. Otherwise `tail` would keep the pipe open, and its reader waiting.
  const tail = spawn('tail', ['-f', `--pid=${process.pid}`, '/dev/null'], {
    stdio: ['ignore', STANDARD_OUTPUT, 'ignore'],
  });
  tail.unref();
  tail.once('error', () => undefined);
  tail.once('exit', (_code, signal) => {
    if (signal === 'SIGPIPE') react();
  });
  process.once('exit', () => tail.kill());
}
