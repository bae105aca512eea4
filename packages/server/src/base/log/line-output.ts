/**
 * Writes the lines of a process to standard output, standard error or a file. A write never blocks, even if the
 * reader stops reading. Lines that do not fit into the buffer are dropped and counted, and a notice tells the reader.
 * At the end of the process the last lines are still written, if the reader reads.
 */
import { constants, fstatSync, openSync, statSync } from 'node:fs';
import { isatty } from 'node:tty';
import { FileOutput } from './file-output.ts';
import { WAITING_BYTES_MAX } from './limits.ts';
import { StreamOutput } from './stream-output.ts';
import { WaitingLines } from './waiting-lines.ts';

export interface LineOutput {
  readonly isTerminal: boolean;
  /** `line` must end with a line feed. */
  write(line: string): void;
}

export interface LineOutputOptions {
  /** The notice for the reader that this many lines are missing here. */
  readonly noticeOf: (dropped: number) => string;
  /** Called when the reader has closed its end. Later lines are dropped. */
  readonly onGone?: () => void;
  /** Called for all lines that are dropped, also if no notice can tell of them. */
  readonly onLost?: (count: number) => void;
  readonly waitingBytesMax?: number;
}

export const DESCRIPTORS: Readonly<Record<string, 1 | 2>> = {
  default: 2,
  stderr: 2,
  '/dev/stderr': 2,
  stdout: 1,
  '/dev/stdout': 1,
};

const { O_APPEND, O_CREAT, O_NOCTTY, O_NONBLOCK, O_RDWR, O_WRONLY } = constants;

/** Outputs to finish before the process ends. */
const opened: { finish(): void }[] = [];

/**
 * @param place a path, or the descriptor of standard output or standard error
 * @throws if a file cannot be opened
 */
export function openLineOutput(place: string | 1 | 2, options: LineOutputOptions): LineOutput {
  const descriptor = typeof place === 'string' ? openPath(place) : place;
  const waiting = new WaitingLines(
    options.waitingBytesMax ?? WAITING_BYTES_MAX,
    options.noticeOf,
    options.onLost,
  );
  const output = fstatSync(descriptor).isFile()
    ? new FileOutput(descriptor, waiting)
    : new StreamOutput(typeof place === 'string' ? descriptor : unblocked(place), waiting, options.onGone);
  if (opened.length === 0)
    process.on('exit', () => {
      for (const each of opened) each.finish();
    });
  opened.push(output);
  return { isTerminal: isatty(descriptor), write: (line) => output.write(line) };
}

function openPath(path: string): number {
  // Opened only for writing, a named pipe needs a reader, and breaks when that one ends.
  const access = statSync(path, { throwIfNoEntry: false })?.isFIFO() === true ? O_RDWR : O_WRONLY;
  // Only the owner may read a new file: a log contains keys and users.
  return openSync(path, access | O_APPEND | O_CREAT | O_NONBLOCK | O_NOCTTY, 0o600);
}

/**
 * Opens another descriptor for the same place, whose writes do not block. It must be our own: other processes may
 * share the given one, and Node makes it blocking again when it exits in one of them.
 */
function unblocked(descriptor: 1 | 2): number {
  // Opening Node's stream makes a pipe or a socket non-blocking. That helps output that bypasses this file, such as
  // V8's last messages, and sockets, which cannot be opened again.
  if (!isatty(descriptor)) void (descriptor === 1 ? process.stdout : process.stderr);
  try {
    return openSync(`/proc/self/fd/${descriptor}`, O_WRONLY | O_NONBLOCK | O_NOCTTY);
  } catch {
    return descriptor;
  }
}
