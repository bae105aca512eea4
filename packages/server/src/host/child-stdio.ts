/**
 * Starts programs without the member's files. LMDB opens its stores so that children inherit them, which would let PostgreSQL
 * or a check's script write to a store past all permissions. A child would also keep the space of a store that was
 * defragmented. Node cannot close a descriptor for a child, only replace it.
 */
import { type ChildProcess, type IOType, type SpawnOptions, spawn } from 'node:child_process';
import { closeSync, fstatSync, openSync, readdirSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { ignoreTimeout } from '@synod/coordination/waiting/waits.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { UNREF } from '@synod/runtime/time/waiting.ts';

const LAST_WORDS_MS = 500;

export function spawnWithoutFiles(
  program: string,
  args: readonly string[],
  options: SpawnOptions & { readonly stdio: readonly (IOType | 'ipc' | number)[] },
): ChildProcess {
  if (process.platform === 'win32') return spawn(program, args, options);
  const files = readdirSync('/dev/fd').map(Number).filter(isFile);
  const nothing = openSync('/dev/null', 'r');
  const stdio = Array.from(
    { length: Math.max(options.stdio.length - 1, ...files) + 1 },
    (_, at) => options.stdio[at] ?? (files.includes(at) ? nothing : 'ignore'),
  );
  try {
    return spawn(program, args, { ...options, stdio });
  } finally {
    closeSync(nothing);
  }
}

function isFile(descriptor: number): boolean {
  try {
    return fstatSync(descriptor).isFile();
  } catch {
    // It was closed meanwhile.
    return false;
  }
}

/** Logs what the process writes, and resolves to how it has ended. */
export async function endOfChild(child: ChildProcess, log: Log): Promise<string> {
  const { promise: ending, resolve } = Promise.withResolvers<string>();
  child.on('exit', (code, signal) => resolve(signal === null ? `exit code ${code}` : `signal ${signal}`));
  child.on('error', ({ message }) => child.pid === undefined && resolve(message));
  if (!child.stderr) return await ending;
  let firstError = '';
  const lines = createInterface({ input: child.stderr }).on('line', (line) => {
    firstError ||= /^(\w*Error\b|FATAL ERROR)/.test(line) ? `: ${line}` : '';
    if (line.trim() !== '') log.error('a worker wrote to its standard error', { line });
  });
  const written = new Promise((closed) => lines.on('close', closed));
  const how = await ending;
  // A program that it has started may keep the pipe open.
  await UNREF.withTimeout(written, LAST_WORDS_MS, 'the last words').catch(ignoreTimeout);
  child.stderr.destroy();
  return how + firstError;
}
