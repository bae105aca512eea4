/** A crash image: the files that a member finds when the power returns. */
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { type DiskChange, ROOT } from './recording.ts';

/** Contents by relative path, each directory before what is in it. */
export type Image = ReadonlyMap<string, Buffer | 'directory'>;

/** Lock files, process ids and the mark of the journal's end. Images that differ only in them count as one. */
export function isNeverSynced(path: string): boolean {
  return /synod\.(lock|pid)|-lock$|journal\.end$/.test(path);
}

export function digestOf(image: Image): string {
  const hash = createHash('sha1');
  for (const path of [...image.keys()].sort()) {
    const contents = image.get(path)!;
    if (!isNeverSynced(path)) hash.update(`${path} ${contents.length} `).update(contents);
  }
  return hash.digest('base64');
}

/** Replaces the directory. */
export function writeImage(image: Image, directory: string): void {
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory);
  for (const [name, contents] of image) {
    const path = join(directory, name);
    if (contents === 'directory') mkdirSync(path, { mode: 0o700 });
    else writeFileSync(path, contents, { mode: 0o600 });
    // After a reboot, the file is older than any process that happens to have the id in it.
    if (name.endsWith('.pid')) utimesSync(path, 0, 0);
  }
}

export function readImage(directory: string): Image {
  const read = (path: string) => (statSync(path).isDirectory() ? 'directory' : readFileSync(path));
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort();
  return new Map(names.map((name) => [name, read(join(directory, name))]));
}

/** The changes that make this image from an empty directory. */
export function* changesOf(image: Image): Generator<DiskChange> {
  const files = new Map([['.', ROOT]]);
  for (const [path, bytes] of image) {
    const file = files.size;
    files.set(path, file);
    const to = { directory: files.get(dirname(path))!, name: basename(path) };
    yield { kind: 'name', file, isDirectory: bytes === 'directory', to };
    if (bytes !== 'directory') yield { kind: 'write', file, offset: 0, bytes };
  }
}
