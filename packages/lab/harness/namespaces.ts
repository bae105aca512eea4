/** Machines as network namespaces on a bridge without a route out. A process that `UNSHARE` starts makes them, and they end with it. */
import { execFileSync } from 'node:child_process';
import { succeeds } from './install.ts';

export const UNSHARE: readonly string[] = [
  // unshare ignores Ctrl-C, so it must end with its parent.
  ...['setpriv', '--pdeathsig=KILL', 'unshare'],
  ...(process.getuid?.() === 0 ? [] : ['--map-root-user']),
  ...['--net', '--mount', '--pid', '--mount-proc', '--kill-child'],
];
/** The address of this process on the bridge. */
export const HUB = '10.77.0.100';

/**
 * The words that run a command with its own network, mounts and processes. Empty if the system does not allow that. The network has only
 * the loopback interface, and the kernel removes every process and mount when the command ends.
 */
export function isolation(): readonly string[] {
  const words = [
    'unshare',
    // A user other than root keeps its id, because PostgreSQL does not run as root.
    ...(process.getuid?.() === 0 ? [] : ['--map-current-user', '--keep-caps']),
    ...['--net', '--mount', '--pid', '--mount-proc', '--kill-child'],
    // Bash stays as the first process, which must collect the children of a killed member.
    ...['bash', '-c', 'ip link set lo up && "$@"; exit', 'isolated'],
  ];
  return succeeds([...words, 'true']) ? words : [];
}

export function createHub(): void {
  if (process.pid !== 1) throw new Error('a run may change only its own namespaces: start it with UNSHARE');
  // `ip netns` keeps its names in /run.
  shell(`mount -t tmpfs tmpfs /run
    ip link set lo up
    ip link add hub up type bridge
    ip address add ${HUB}/24 dev hub`);
}

export function connectToHub(name: string, host: string): void {
  shell(`ip netns add ${name}
    ip link add to-${name} up master hub type veth peer name eth0 netns ${name}
    ip -n ${name} address add ${host}/24 dev eth0
    ip -n ${name} link set eth0 up
    ip -n ${name} link set lo up`);
}

export function shell(script: string): void {
  execFileSync('sh', ['-ec', script]);
}
