/** For tests of the package as its users have it: installed from a tarball into an empty directory. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { TestContext } from 'node:test';
import { freeBasePort } from '../packages/server/test/cli/synod-process.ts';

export const root = join(import.meta.dirname, '..');

/** A command of the repository's own packages. */
export const bin = (name: string): string => join(root, 'node_modules', '.bin', name);

/** A directory that is removed at the end of the test. */
export function emptyDirectory(context: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'synod-package-'));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Returns the command's output. If the command fails, throws an error with all of its output. */
export function run(directory: string, command: string, ...args: readonly string[]): string {
  const { status, stdout, stderr, error } = spawnSync(command, args, {
    cwd: directory,
    // With this variable, `node --test` would take itself for a part of this test, and run nothing.
    env: { ...process.env, NODE_TEST_CONTEXT: undefined },
    encoding: 'utf8',
  });
  assert.equal(status, 0, `${command} ${args.join(' ')}: ${error?.message ?? ''}\n${stdout}\n${stderr}`);
  return stdout;
}

/** Creates a git repository of the current files, including uncommitted changes. */
export function repository(context: TestContext): string {
  const directory = emptyDirectory(context);
  const left = new Set(['.cache', '.git', '.synod', 'dist', 'node_modules']);
  cpSync(root, directory, {
    recursive: true,
    verbatimSymlinks: true,
    filter: (path) => !left.has(basename(path)),
  });
  run(directory, 'git', 'init', '--quiet');
  run(directory, 'git', 'add', '--all');
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.invalid'];
  run(directory, 'git', ...author, 'commit', '--quiet', '--no-gpg-sign', '--message', 'As it is');
  return directory;
}

/** Packs the repository as it is. Returns the path of the tarball. `command` is the one of npm that packs. */
export function tarball(context: TestContext, command: readonly string[] = ['pack']): string {
  const directory = emptyDirectory(context);
  run(root, 'npm', ...command, '--loglevel=error', '--pack-destination', directory);
  return join(directory, readdirSync(directory)[0]!);
}

/** Creates an application that has these packages. Returns its directory. */
export function application(context: TestContext, ...packages: readonly string[]): string {
  const directory = emptyDirectory(context);
  const settings = { name: 'application', type: 'module', allowScripts: { node: true } };
  writeFileSync(join(directory, 'package.json'), JSON.stringify(settings));
  install(directory, ...packages);
  return directory;
}

export function install(directory: string, ...packages: readonly string[]): void {
  run(directory, 'npm', 'install', '--no-fund', '--no-audit', '--loglevel=error', ...packages);
}

/**
 * Runs `synod dev` of the package installed in `directory` until the test ends. Returns an endpoint.
 * @param node the executable of Node to run it with
 */
export async function cluster(
  context: TestContext,
  directory: string,
  node: string = process.execPath,
): Promise<string> {
  const port = await freeBasePort(3);
  const command = join(directory, 'node_modules', 'synod', 'dist', 'synod.js');
  const child = spawn(
    node,
    [command, 'dev', '--base-port', String(port), '--data-dir', join(directory, `data-${port}`)],
    { cwd: directory, stdio: ['ignore', 'pipe', 'inherit'] },
  );
  const ended = once(child, 'exit');
  context.after(async () => {
    child.kill('SIGTERM');
    await ended;
  });
  let output = '';
  // `synod dev` ends when it cannot write, so the pipe stays open for its warnings.
  for await (const chunk of child.stdout.iterator({ destroyOnReturn: false })) {
    output += chunk;
    if (output.includes('The cluster is ready')) break;
  }
  assert.match(output, /The cluster is ready/);
  child.stdout.pipe(process.stderr);
  return `http://127.0.0.1:${port}`;
}
