/** The paths that a member or an agent uses, and the lines with which its unit waits for their mounts. */
import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import type { LastStart } from '../../terminal/process/last-start.ts';
import { unitWord } from './unit-words.ts';

/** The kernel and systemd make these before any service starts, or for a login. */
const NOT_WAITED_FOR = /^\/($|(proc|sys|dev|run)(\/(?!media\/)|$))/;
const LIST_FLAGS = ['cert-file', 'key-file', 'log-outputs'];

/** The paths in the flags whose names match, made absolute. */
export function pathsOfFlags({ flags, workingDirectory, environment }: LastStart, names: RegExp): string[] {
  return flags.flatMap((word, at) => {
    const [, name = '', text = flags[at + 1] ?? ''] = /^--([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
    if (!names.test(name) || text.includes('://')) return [];
    return pathsIn(name, text).map((path) =>
      resolve(
        workingDirectory,
        path.replace(/^~(?=\/|$)/, () => environment?.['HOME'] ?? '~'),
      ),
    );
  });
}

function pathsIn(flag: string, text: string): string[] {
  if (flag.endsWith('-bin')) return text.split(delimiter).filter(Boolean);
  return (LIST_FLAGS.includes(flag) ? text.split(',') : [text]).filter(Boolean);
}

/**
 * Without the mount of a directory with `data`, the member would take it for lost, so it does not start.
 * It waits for the mounts of the `others` too, but starts without one that fails, and outlasts one that goes.
 */
export function mountLines(
  { data, others }: { readonly data: readonly string[]; readonly others: readonly string[] },
  points: readonly string[] = mountPoints(),
): string {
  const own = withLinkTargets([...data, ...data.flatMap(linksIn)]);
  const required = [...own, ...points.filter((point) => own.some((path) => isIn(point, path)))];
  const used = withLinkTargets(others);
  const holds = (point: string, paths: readonly string[]) => paths.some((path) => isIn(path, point));
  const wanted = points
    .filter((point) => !NOT_WAITED_FOR.test(point) && holds(point, used) && !holds(point, required))
    .map(mountUnit);
  const line = (key: string, words: string[]) =>
    words.length ? `${key}=${[...new Set(words)].join(' ')}\n` : '';
  return line('RequiresMountsFor', required.map(unitWord)) + line('Wants', wanted) + line('After', wanted);
}

/** Those that are mounted now, and those that will be at the next boot. */
function mountPoints(): string[] {
  return ['/proc/self/mounts', '/etc/fstab']
    .filter(existsSync)
    .flatMap((table) => [...readFileSync(table, 'utf8').matchAll(/^[ \t]*[^\s#]+[ \t]+(\/\S*)/gm)])
    .map(([, point]) =>
      point!.replace(/\\([0-7]{3})/g, (_, code) => String.fromCharCode(Number(`0o${code}`))),
    )
    .map((point) => resolve(point));
}

/** As `systemd-escape --path --suffix=mount`. */
function mountUnit(point: string): string {
  const escaped = (sign: string) => Buffer.from(sign).toString('hex').replace(/../g, '\\x$&');
  return `${point
    .slice(1)
    .replace(/^\.|[^\w:./]/gu, escaped)
    .replaceAll('/', '-')}.mount`;
}

function isIn(path: string, directory: string): boolean {
  return join(path, '/').startsWith(join(directory, '/'));
}

function withLinkTargets(paths: readonly string[]): string[] {
  return paths.flatMap((path) => (existsSync(path) ? [path, realpathSync(path)] : path));
}

/** An operator may have moved a part of the data to another disk. */
function linksIn(directory: string): string[] {
  if (!existsSync(directory)) return [];
  return readdirSync(directory, { withFileTypes: true })
    .filter((entry) => entry.isSymbolicLink())
    .map(({ name }) => join(directory, name));
}
