/**
 * Warnings about a directory that a member uses: others can enter it, or its file system does not guarantee what the
 * member relies on.
 */
import { statfsSync, statSync } from 'node:fs';

/** By the type that statfs reports on Linux (linux/magic.h). Other systems use other numbers. */
const NETWORK_FILE_SYSTEMS: Readonly<Record<number, string>> = {
  26985: 'NFS',
  20859: 'SMB',
  4283649346: 'SMB',
  4266872130: 'SMB',
  16914839: '9P',
  1397113167: 'AFS',
  1799439955: 'AFS',
  1937076805: 'Coda',
  22092: 'NCP',
  2020557398: 'a shared folder of VirtualBox',
};
const FUSE = 0x65735546;
const MEMORY_FILE_SYSTEMS: ReadonlySet<number> = new Set([0x01021994, 0x858458f6]);

/** Returns sentences for the log. `name` says what the directory is for. */
export function directoryConcerns(name: string, directory: string): string[] {
  const fileSystem = process.platform === 'linux' ? fileSystemConcern(statfsSync(directory).type) : undefined;
  return [
    permissionConcern(directory, statSync(directory).mode),
    fileSystem && `${name} ${directory} is on ${fileSystem}`,
  ].filter((concern) => concern !== undefined);
}

/** This is etcd's text, which its users know. */
function permissionConcern(directory: string, mode: number): string | undefined {
  // Kubernetes opens a volume to the pod's own group, with the setgid bit, and would do so again after a chmod.
  if ((mode & 0o077) === 0 || (mode & 0o7777) === 0o2770) return undefined;
  return `check file permission: directory "${directory}" exist, but the permission is "${permissionText(mode)}". The recommended permission is "drwx------" to prevent possible unprivileged access to the data: chmod 700 ${directory}`;
}

function permissionText(mode: number): string {
  const bits = [...'rwxrwxrwx'].map((letter, place) => ((mode >> (8 - place)) & 1 ? letter : '-'));
  return `d${bits.join('')}`;
}

/** Completes the sentence "DIRECTORY is on …". `type` comes from statfs on Linux. */
export function fileSystemConcern(type: number): string | undefined {
  const number = type >>> 0;
  const network = NETWORK_FILE_SYSTEMS[number];
  if (network !== undefined)
    return `${network}, a file system of the network: a lost server ends or stalls this member, locks and syncs may not hold what they promise, and two hosts may have it at once. Use a local disk`;
  if (number === FUSE)
    return 'a file system outside the kernel (FUSE): it may not keep locks, maps and syncs as a local disk does. Use one if this data matters';
  if (MEMORY_FILE_SYSTEMS.has(number)) return 'a file system in memory: nothing of it outlives this machine';
  return undefined;
}
