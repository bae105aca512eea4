/**
 * Runs the installed package on several versions of Node, which come from npm. `SYNOD_NODE_VERSIONS="22 26.1.0"` chooses them. The default
 * outside CI is `all`: the oldest that works, the newest of each kept-up version, and two that are too old.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { application, cluster, root, run, tarball } from './installed-package.ts';

const { engines } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
  engines: { node: string };
};
const oldest = engines.node.replace('>=', '');
const chosen = process.env['SYNOD_NODE_VERSIONS'] ?? (process.env['CI'] === undefined ? 'all' : '');
const versions =
  chosen === 'all' ? ['18', '20', oldest, '22', '24', 'latest'] : (chosen.match(/[^\s,]+/g) ?? []);

const HELLO = `import { connect } from 'synod';
const synod = await connect(process.argv[2]);
await synod.put('greeting', 'hello');
console.log((await synod.get('greeting')).value);
await synod.close();
`;

const EMBEDDED = `import { openMember } from 'synod/embedded';
const member = await openMember({ dataDirectory: 'embedded-' + process.version });
await member.synod.put('inside', 'yes');
console.log((await member.synod.get('inside')).value);
await member.close();
`;

test('the package runs on every version of Node that it supports', async (context) => {
  if (versions.length === 0) return context.skip('none is chosen by SYNOD_NODE_VERSIONS');
  const directory = application(context, tarball(context));
  for (const version of versions)
    await context.test(`Node ${version}`, (inner) => tryVersion(inner, directory, version));
});

async function tryVersion(context: TestContext, directory: string, version: string): Promise<void> {
  const node = join(application(context, `node@${version}`), 'node_modules', 'node', 'bin', 'node');
  const found = run(directory, node, '--version').trim();
  context.diagnostic(`is ${found}`);
  const synod = join(directory, 'node_modules', 'synod', 'dist', 'synod.js');
  if (isOlder(found.slice(1), oldest)) {
    const { status, stderr } = spawnSync(node, [synod, 'dev'], { encoding: 'utf8' });
    assert.equal(status, 1);
    assert.equal(
      stderr,
      `synod needs Node.js ${oldest} or newer, and this is ${found}: https://nodejs.org\n`,
    );
    return;
  }
  const endpoint = await cluster(context, directory, node);
  run(directory, node, synod, '--endpoints', endpoint, 'put', 'from', found);
  assert.equal(run(directory, node, synod, '--endpoints', endpoint, 'get', 'from'), `from\n${found}\n`);
  writeFileSync(join(directory, 'hello.js'), HELLO);
  assert.equal(run(directory, node, 'hello.js', endpoint), 'hello\n');
  writeFileSync(join(directory, 'embedded.js'), EMBEDDED);
  assert.equal(run(directory, node, 'embedded.js'), 'yes\n');
}

function isOlder(version: string, than: string): boolean {
  return version.localeCompare(than, 'en', { numeric: true }) < 0;
}
