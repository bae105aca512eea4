/** Starts programs so that they end with this process, as PostgreSQL's must (PG7). */
import type { ChildProcess, IOType, SpawnOptions } from 'node:child_process';
import { spawnWithoutFiles } from './child-stdio.ts';

/** This process may be killed before it has started the watchdog. So the program waits for a line. */
const HOLD = 'read line && exec "$@" </dev/null';
/** The pipe from this process closes however this process ends, even by SIGKILL. */
const WATCH = 'read line; kill -"$1" "$2"; kill -CONT "$2"';

/** The program gets no input, and no signal from this process's terminal. `outputs` begins with descriptor 1. */
export function spawnWatched(
  command: readonly string[],
  endSignal: 'QUIT' | 'KILL',
  { outputs, ...options }: SpawnOptions & { readonly outputs: readonly (IOType | number)[] },
): ChildProcess {
  const child = spawnWithoutFiles('/bin/sh', ['-c', HOLD, 'synod', ...command], {
    ...options,
    stdio: ['pipe', ...outputs],
    detached: true,
  });
  if (child.pid === undefined) return child;
  const watchdog = spawnWithoutFiles('/bin/sh', ['-c', WATCH, 'synod-watchdog', endSignal, `${child.pid}`], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  // Without a watchdog, the member's next start ends a server that is left.
  watchdog.on('error', () => {});
  child.stdin?.on('error', () => {}).end('\n');
  return child.on('exit', () => watchdog.kill('SIGKILL'));
}
