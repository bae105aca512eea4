/** A container may run under a user ID that has no name and no home directory. */
import assert from 'node:assert/strict';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { test } from 'node:test';
import { pathWithHome, usualDirectory } from '../../src/base/flags/home-path.ts';

test('a user without a home directory gets the system’s directory, and a clear error for ~', (t) => {
  t.mock.method(process as { getuid(): number }, 'getuid', () => 12_345);
  const homedir = t.mock.method(os, 'homedir', () => assert.fail('ENOENT'));
  syncBuiltinESMExports();
  t.after(() => {
    homedir.mock.restore();
    syncBuiltinESMExports();
  });
  assert.equal(usualDirectory('data'), '/var/lib/synod/data');
  assert.throws(() => pathWithHome('~/data'), /no home directory. Give the whole path/);
});
