/** Finds the links and mounts with which an operator has put parts of a data directory on other disks. They must stay in place. */
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** Reaches `groups/NAME/PART`. Deeper down there may be millions of files. */
const DEPTH_MAX = 3;

/** The paths of those that have one of `names` or lie below one. A link counts also while its disk is missing. */
export function otherDisksIn(directory: string, names: readonly string[]): string[] {
  const mounts = mountPoints();
  const find = (parent: string, depth: number): string[] =>
    readdirSync(parent, { withFileTypes: true })
      .filter(({ name }) => (depth === 1 ? names.includes(name) : !isForeign(name)))
      .flatMap((entry) => {
        const path = join(parent, entry.name);
        if (!existsSync(path)) return [path];
        const target = statSync(path);
        if (!target.isDirectory()) return [];
        const isOther =
          entry.isSymbolicLink() || target.dev !== statSync(parent).dev || mounts.has(realpathSync(path));
        return [...(isOther ? [path] : []), ...(depth < DEPTH_MAX ? find(path, depth + 1) : [])];
      });
  return find(directory, 1);
}

/** What a repair has set aside on a disk. */
export const DAMAGED_DIRECTORY = 'damaged';

/** Whether an entry of such a disk is no data of the member. */
export function isForeign(name: string): boolean {
  return name === DAMAGED_DIRECTORY || name === 'lost+found';
}

/** Only Linux lists them. Devices do not tell a mount of the same file system, such as a container's volume. */
function mountPoints(): ReadonlySet<string> {
  const table = '/proc/self/mountinfo';
  const lines = existsSync(table) ? readFileSync(table, 'utf8').trim().split('\n') : [];
  const unescaped = (path = ''): string =>
    path.replace(/\\(\d{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8)));
  return new Set(lines.map((line) => unescaped(line.split(' ')[4])));
}
