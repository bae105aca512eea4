/** Runs the programs that a release needs: git, npm and GNU tar. */
import { spawnSync } from 'node:child_process';
import { createReadStream, createWriteStream } from 'node:fs';
import { basename, dirname } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';

/** Returns the standard output. */
export function run(directory: string, program: string, ...words: readonly string[]): string {
  const options = { cwd: directory, encoding: 'utf8', maxBuffer: Number.POSITIVE_INFINITY } as const;
  const { status, stdout, stderr, error } = spawnSync(program, words, options);
  if (status === 0) return stdout;
  throw new Error(`"${[program, ...words].join(' ')}" failed:\n${error?.message ?? stdout + stderr}`);
}

/** Writes a .tar.gz that depends only on the names and contents of the files, and on which are executable. */
export async function packDirectory(directory: string, file: string, time: Date): Promise<void> {
  const tar = `${directory}.tar`;
  // The chart links to the files of deploy/monitoring, and Helm takes no links.
  const order = ['--format=gnu', '--sort=name', '--dereference', '--hard-dereference'];
  const owner = ['--owner=0', '--group=0', '--numeric-owner', '--mode=a-s,u=rwX,go=rX'];
  const words = ['--create', `--file=${tar}`, `--mtime=${time.toISOString()}`, ...order, ...owner];
  run(dirname(directory), 'tar', ...words, basename(directory));
  // The pinned Node has its own zlib, while the system's gzip varies.
  await pipeline(createReadStream(tar), createGzip(), createWriteStream(file));
}
