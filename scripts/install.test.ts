/** The install before every npm script, with a stand-in for npm, on systems where the pinned Node does not run. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { type TestContext, test } from 'node:test';

const INSTALLS =
  'mkdir -p node_modules/.bin node_modules/node/bin; cp package-lock.json node_modules/.package-lock.json';
const WITHOUT_BUILD = `case "$*" in *--ignore-scripts*) ${INSTALLS};; *) echo "npm error path $PWD/node_modules/node" >&2; exit 1;; esac`;
const WITH_FOREIGN_BUILD = `${INSTALLS}; touch node_modules/.bin/node node_modules/node/bin/node`;

function cloneWith(t: TestContext, npm: string) {
  const root = mkdtempSync(join(tmpdir(), 'synod install '));
  t.after(() => rmSync(root, { recursive: true }));
  const script = join(root, 'scripts/install-if-missing.mjs');
  cpSync(join(import.meta.dirname, 'install-if-missing.mjs'), script);
  writeFileSync(join(root, 'package-lock.json'), '{ "packages": {} }');
  writeFileSync(join(root, 'npm'), `#!/bin/sh\n${npm}`, { mode: 0o755 });
  const env = { PATH: root + delimiter + process.env['PATH'] };
  const install = (...flags: string[]): string => {
    const { status, stderr } = spawnSync(process.execPath, [...flags, script], { env, encoding: 'utf8' });
    return `${status}: ${stderr}`;
  };
  return { root, install };
}

for (const [what, npm] of Object.entries({
  'has no build': WITHOUT_BUILD,
  'does not run': WITH_FOREIGN_BUILD,
}))
  test(`if the pinned Node ${what}, an installed Node that runs TypeScript serves`, (t) => {
    const { root, install } = cloneWith(t, npm);
    assert.match(install(), /^0: .*uses your Node/s);
    assert.ok(!existsSync(join(root, 'node_modules/.bin/node')));
    assert.equal(install(), '0: ');
    assert.match(install('--no-experimental-strip-types'), /^1: .*Install Node 24/s);
  });

test('another failure of npm is shown', (t) => {
  assert.match(
    cloneWith(t, 'echo no network >&2; exit 1').install(),
    /^1: .*no network.*The install failed/s,
  );
});
