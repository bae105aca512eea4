/** What Linux tells about a server's processes and files. Other systems tell nothing. */
import { execFile } from 'node:child_process';
import { existsSync, globSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { readdir, readFile, readlink } from 'node:fs/promises';
import { basename } from 'node:path';
import type { SystemAccount } from './programs.ts';

const BOOT_ID = '/proc/sys/kernel/random/boot_id';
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

/**
 * Names the page cache that holds the unsynced writes to a directory. The name changes when the machine boots, when the
 * volume is mounted anew, and when the directory is a copy. Undefined: the system does not tell.
 */
export function pageCacheOf(directory: string): string | undefined {
  if (!existsSync(BOOT_ID) || !existsSync(directory)) return undefined;
  const { dev, ino } = statSync(directory, { bigint: true });
  const device = `/sys/dev/block/${(dev >> 8n) & 0xfffn}:${(dev & 0xffn) | ((dev >> 12n) & 0xfff00n)}`;
  // ext4 and XFS create this entry at each mount of the volume. A new container sees the same entry.
  const mounts = existsSync(device) ? globSync(`/sys/fs/{ext4,xfs}/${basename(realpathSync(device))}`) : [];
  return [readFileSync(BOOT_ID, 'utf8').trim(), dev, ino, ...mounts.map((path) => statSync(path).ino)].join();
}
