/** What Linux tells about a server's processes and files. Other systems tell nothing. */
import { execFile } from 'node:child_process';
import { existsSync, globSync, readFileSync, realpathSync, statfsSync, statSync } from 'node:fs';
import { readdir, readFile, readlink } from 'node:fs/promises';
import { basename } from 'node:path';
import type { SystemAccount } from './programs.ts';

const BOOT_ID = '/proc/sys/kernel/random/boot_id';
const FILE_SYSTEM = { tmpfs: 0x01021994, btrfs: 0x9123683e };
/** The postmaster has the program's path, and its children have titles such as `postgres: checkpointer`. */
const SERVER_TITLE = /^([^\0]*\/)?postgres[:\0]/;

const read = (path: string): Promise<string> => readFile(`/proc/${path}`, 'utf8').catch(() => '');

/** The processes of PostgreSQL that work in a data directory. An operator's shell may be there too, so the name must match. */
export async function serverProcessesIn(data: string): Promise<number[]> {
  const found: number[] = [];
  for (const id of (await readdir('/proc')).filter((name) => /^\d+$/.test(name))) {
    const directory = await readlink(`/proc/${id}/cwd`).catch(() => '');
    if (directory === data && SERVER_TITLE.test(await read(`${id}/cmdline`))) found.push(Number(id));
  }
  return found;
}

/** Changes whenever a child of the process reads or writes, if its title matches. */
export async function workOfChildren(
  parentId: number | undefined,
  title: RegExp,
  account: SystemAccount | undefined,
): Promise<string> {
  const paths: string[] = [];
  for (const id of (await read(`${parentId}/task/${parentId}/children`)).match(/\d+/g) ?? [])
    if (title.test(await read(`${id}/cmdline`))) paths.push(`/proc/${id}/io`);
  if (paths.length === 0) return '';
  // In a container, root may not read the counters of another user.
  const asServer = { cwd: '/', env: { PATH: '/usr/bin:/bin' }, uid: account?.uid, gid: account?.gid };
  return new Promise((resolve) => execFile('cat', paths, asServer, (_error, text) => resolve(text)));
}

/** What the children with this title have written. Lines of the log hardly count. */
export async function mebibytesWritten(...children: Parameters<typeof workOfChildren>): Promise<number> {
  const counts = (await workOfChildren(...children)).match(/(?<=^wchar: )\d+/gm) ?? [];
  return Math.floor(counts.reduce((sum, bytes) => sum + Number(bytes), 0) / 2 ** 20);
}

/**
 * Names the page cache that holds the unsynced writes to a directory. The name changes when the machine boots, when the
 * volume is mounted anew, and when the directory is a copy. Undefined: the system does not tell.
 */
export function pageCacheOf(directory: string): string | undefined {
  if (!existsSync(BOOT_ID) || !existsSync(directory)) return undefined;
  const { dev, ino } = statSync(directory, { bigint: true });
  const { type } = statfsSync(directory);
  const mounts = globSync(mountEntries(type, dev)).map((path) => statSync(path).ino);
  // tmpfs has no disk behind it, so it loses all files or none.
  if (mounts.length === 0 && type !== FILE_SYSTEM.tmpfs) return undefined;
  return [readFileSync(BOOT_ID, 'utf8').trim(), dev, ino, ...mounts].join();
}

/** ext4, XFS and Btrfs create an entry at each mount of a volume. A new container sees the same entry. */
function mountEntries(type: number, dev: bigint): string[] {
  // Its files do not name their device, so all of its volumes count.
  if (type === FILE_SYSTEM.btrfs) return ['/sys/fs/btrfs/*-*'];
  const device = `/sys/dev/block/${(dev >> 8n) & 0xfffn}:${(dev & 0xffn) | ((dev >> 12n) & 0xfff00n)}`;
  return existsSync(device) ? [`/sys/fs/{ext4,xfs}/${basename(realpathSync(device))}`] : [];
}
