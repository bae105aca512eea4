/**
 * Starts programs without the member's files. LMDB opens its stores so that children inherit them, which would let PostgreSQL
 * or a check's script write to a store past all permissions. A child would also keep the space of a store that was
 * defragmented. Node cannot close a descriptor for a child, only replace it.
 */
import { type ChildProcess, type IOType, type SpawnOptions, spawn } from 'node:child_process';
import { closeSync, fstatSync, openSync, readdirSync } from 'node:fs';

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
