/** Where the compile cache is stored. Other users must not be able to write there, since Node runs its contents. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  copyFileSync,
  mkdirSync,
  readdirSync,
  realpathSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { scratchDirectory } from '@synod/runtime/test/scratch-directory.ts';

const SOURCE = fileURLToPath(new URL('../../src/compile-cache.js', import.meta.url));

/** A copy of the code with a home directory, to see where it puts its cache. */
class Installation {
  readonly directory: string;
  readonly besideCode: string;
  readonly home: string;

  constructor(context: TestContext) {
    this.directory = realpathSync(scratchDirectory(context));
    this.besideCode = join(this.directory, 'code', '.cache');
    this.home = join(this.directory, 'home');
    mkdirSync(join(this.directory, 'code', 'src'), { recursive: true });
    mkdirSync(this.home);
    copyFileSync(SOURCE, join(this.directory, 'code', 'src', 'compile-cache.mjs'));
  }

  /** Relative to the installation; '' if there is no cache. */
  cacheDirectory(environment: Readonly<Record<string, string | undefined>> = {}, first = ''): string {
    const code = `${first}; await import('./code/src/compile-cache.mjs');
      console.log(process.getBuiltinModule('node:module').getCompileCacheDir() ?? '');`;
    const printed = execFileSync(process.execPath, ['--input-type=module', '--eval', code], {
      cwd: this.directory,
      env: { HOME: this.home, ...environment },
      encoding: 'utf8',
    });
    return printed.trim().replace(`${this.directory}/`, '');
  }
}

test('is beside the code, readable only by its owner', (context) => {
  const installation = new Installation(context);
  assert.match(installation.cacheDirectory(), /^code\/\.cache\/synod\/v/);
  assert.equal(statSync(join(installation.besideCode, 'synod')).mode & 0o777, 0o700);
});

test('is in the home directory if the code’s directory is not writable; without a home there is no cache', (context) => {
  const installation = new Installation(context);
  writeFileSync(installation.besideCode, 'a file, so that no directory can be made here');
  assert.match(installation.cacheDirectory(), /^home\/\.cache\/synod\/v/);
  assert.match(
    installation.cacheDirectory({ XDG_CACHE_HOME: join(installation.home, 'mine') }),
    /^home\/mine\/synod\/v/,
  );
  assert.equal(installation.cacheDirectory({ HOME: join(installation.besideCode, 'none') }), '');
});

test('follows NODE_COMPILE_CACHE and NODE_DISABLE_COMPILE_CACHE', (context) => {
  const installation = new Installation(context);
  const chosen = join(installation.home, 'chosen');
  assert.match(installation.cacheDirectory({ NODE_COMPILE_CACHE: chosen }), /^home\/chosen\/v/);
  assert.equal(installation.cacheDirectory({ NODE_DISABLE_COMPILE_CACHE: '1' }), '');
});

const AS_ROOT = { skip: process.getuid?.() !== 0 && 'only root can act as other users' };
const NAMELESS = 12_345;

test('a user without a name or a home runs without a cache', AS_ROOT, (context) => {
  const installation = new Installation(context);
  chmodSync(installation.directory, 0o755);
  assert.equal(installation.cacheDirectory({ HOME: undefined }, `process.setuid(${NAMELESS})`), '');
});

test('root leaves nothing in the directories of another user', AS_ROOT, (context) => {
  const installation = new Installation(context);
  const code = dirname(installation.besideCode);
  for (const directory of [code, installation.home]) chownSync(directory, NAMELESS, NAMELESS);
  assert.equal(installation.cacheDirectory(), '');
  assert.deepEqual([readdirSync(code), readdirSync(installation.home)], [['src'], []]);
});
