/**
 * Puts an init above a command that is process 1, as in a container. Process 1 must reap the orphans of PostgreSQL, which Node
 * cannot do. It also ignores its own SIGKILL, which ends a stop that hangs.
 */
import { existsSync } from 'node:fs';

/** A shell reaps every orphan while it waits. A terminal sends Ctrl-C to both processes, and a second one would stop a member at once. */
export const SHELL_INIT = `exec 3<&0; "$@" <&3 3<&- & child=$!
for name in TERM HUP QUIT USR1 USR2; do trap "again=1; kill -$name $child" $name; done
trap 'again=1; test -t 0 || kill -INT $child' INT
while again=; wait $child; status=$?; test -n "$again"; do :; done
exit $status`;

/** The image has the first. */
const INITS = [
  ['/usr/bin/tini', '--'],
  ['/sbin/tini', '--'],
  ['/bin/sh', '-c', SHELL_INIT, 'synod-init'],
] as const;

/** Returns only if there is no init, or if this process would lose the channel to its parent. */
export function restartBelowInit(): void {
  const { execPath, execArgv, argv, env } = process;
  const init = INITS.find(([program]) => existsSync(program));
  if (init === undefined || process.connected) return;
  try {
    process.execve?.(init[0], [...init, execPath, ...execArgv, ...argv.slice(1)], env);
  } catch {
    // Node's permission model may forbid it. The command still works.
  }
}
