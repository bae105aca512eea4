/** Runs a command under strace, and reads the calls from its output. */
import { execFile, spawnSync } from 'node:child_process';
import { createReadStream } from 'node:fs';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';

/** A call that succeeded. */
export interface SystemCall {
  readonly name: string;
  /** The arguments, with each string replaced by `""`. */
  readonly words: readonly string[];
  readonly strings: readonly Buffer[];
  readonly result: number;
  /** Line numbers. Calls of other threads may lie between them. */
  readonly began: number;
  readonly ended: number;
}

/** Not every architecture has the calls with a question mark. */
const CALLS =
  '?open,openat,close,lseek,write,writev,pwrite64,pwritev,ftruncate,fsync,fdatasync,' +
  '?mkdir,mkdirat,?rename,?renameat,renameat2,?link,linkat,?unlink,unlinkat,?rmdir';

/** A sync in memory takes no time, so nothing would ever overtake it. */
const SYNC_MICROSECONDS = 3_000;
const STRING_BYTES_MAX = 16 * 1024 * 1024;
const UNFINISHED = ' <unfinished ...>';

/** Why nothing can be recorded on this machine, or undefined. */
export function straceObstacle(): string | undefined {
  const { status } = spawnSync('strace', ['-f', '--seccomp-bpf', '-e', 'trace=fsync', 'true']);
  return status === 0
    ? undefined
    : 'crash images need strace 5.3 or later, and permission to trace a child process';
}

export async function trace(command: readonly string[], output: string): Promise<void> {
  const options = [
    ...['-f', '--seccomp-bpf', '-qq', '-xx', '-s', `${STRING_BYTES_MAX}`, '-o', output],
    ...['-e', `trace=${CALLS}`, '-e', `inject=fsync,fdatasync:delay_enter=${SYNC_MICROSECONDS}`],
  ];
  // strace does not see what goes through io_uring.
  await promisify(execFile)('strace', [...options, ...command], {
    env: { ...process.env, UV_USE_IO_URING: '0' },
  });
}

/** In the order in which they returned. */
export async function* readCalls(path: string): AsyncGenerator<SystemCall> {
  const unfinished = new Map<string, { text: string; began: number }>();
  let ended = 0;
  for await (const line of createInterface({ input: createReadStream(path, 'latin1') })) {
    ended++;
    const [prefix, thread, resumed] = /^(\d+) +(<\.\.\. \w+ resumed>)?/.exec(line)!;
    const start = resumed === undefined ? { text: '', began: ended } : unfinished.get(thread!)!;
    let text = start.text + line.slice(prefix.length);
    if (text.endsWith(UNFINISHED)) {
      text = text.slice(0, -UNFINISHED.length);
      // Another thread may get the descriptor before `close` returns, so that call counts from its beginning.
      const isClose = text.startsWith('close(');
      unfinished.set(thread!, { text: isClose ? '' : text, began: ended });
      if (!isClose) continue;
      text += ') = 0';
    }
    const call = parseCall(text);
    if (call !== undefined) yield { ...call, began: start.began, ended };
  }
}

function parseCall(text: string): Omit<SystemCall, 'began' | 'ended'> | undefined {
  const strings: Buffer[] = [];
  const bare = text.replace(/"([^"]*)"/g, (_, hex: string) => {
    strings.push(Buffer.from(hex.replaceAll('\\x', ''), 'hex'));
    return '""';
  });
  const [, name, words, result] = /^(\w+)\((.*)\) += (\d+)/.exec(bare) ?? [];
  return name === undefined
    ? undefined
    : { name, words: words!.split(/, */), strings, result: Number(result) };
}
