/** Finds the files that the user of a unit cannot read. */
import { spawnSync } from 'node:child_process';

/** Another process changes its user, because this one could not change back in full. It takes the groups that systemd would give. */
const PROBE = `
const [uid, gid] = process.argv.slice(1, 3).map(Number);
if (process.getuid() !== uid) {
  const user = child_process.spawnSync('id', ['-G', String(uid)], { encoding: 'utf8' }).stdout ?? '';
  process.setgroups((user.match(/\\d+/g) ?? []).map(Number));
  process.setgid(gid);
  process.setuid(uid);
}
const isDenied = (path) => { try { fs.accessSync(path, fs.constants.R_OK) } catch ({ code }) { return code === 'EACCES' } };
JSON.stringify(process.argv.slice(3).filter(isDenied))`;

/** A missing file does not count. Empty if this process can neither be nor become that user. */
export function deniedTo(
  { uid, gid }: { readonly uid: number; readonly gid: number },
  paths: readonly string[],
): string[] {
  const words = ['--print', PROBE, `${uid}`, `${gid}`, ...paths];
  const { status, stdout } = spawnSync(process.execPath, words, { encoding: 'utf8' });
  return status === 0 ? JSON.parse(stdout) : [];
}
