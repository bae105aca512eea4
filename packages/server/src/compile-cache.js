/**
 * Switches on Node's compile cache: without it a process spends most of its start on stripping types and compiling.
 * Plain JavaScript, because loading Node's type stripper takes longer than a whole client command, and only a cache
 * that is already on can avoid that.
 */
import { accessSync, constants, existsSync, mkdirSync, statSync } from 'node:fs';
import { enableCompileCache, getCompileCacheDir } from 'node:module';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';

/**
 * Where the cache may lie, best first. Node runs what is in it, so no other user may be able to write there: beside the code,
 * where a writer could change the code itself, and in the home directory. Node's own default is a directory under /tmp that any
 * user can create first. Not in `node_modules`: an unreadable directory of that name stops the imports of other users.
 */
const PARENTS = [
  () => join(import.meta.dirname, '..', '.cache'),
  () => process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'),
];

// With NODE_COMPILE_CACHE in the environment the cache is already on, in that directory.
if (getCompileCacheDir() === undefined) PARENTS.some(enableIn);

/** @param {() => string} parent */
function enableIn(parent) {
  try {
    const directory = join(parent(), 'synod');
    if (!isOwn(directory)) return false;
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    accessSync(directory, constants.W_OK);
    enableCompileCache(directory);
    return true;
  } catch {
    // The cache is optional. A user may have no home, or no right to write.
    return false;
  }
}

/**
 * Whether the nearest directory that exists is this user's. Root must leave nothing in the directories of others.
 * @param {string} path
 * @returns {boolean}
 */
function isOwn(path) {
  if (!existsSync(path)) return path !== dirname(path) && isOwn(dirname(path));
  return process.geteuid === undefined || statSync(path).uid === process.geteuid();
}
