/** What `synod` says when it cannot go on: one line, and no password. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scratchDirectory } from '@synod/runtime/test/scratch-directory.ts';
import { withoutPasswords } from '../../src/base/log/disclosure.ts';
import { run } from './synod-process.ts';

test('passwords are hidden in URLs, also in malformed ones', () => {
  for (const [given, shown] of [
    ['no "http://ann:s3cret@host/x"', 'no "http://ann:***@host/x"'],
    ['postgres://ann:s3/c@r#et@host:1/db', 'postgres://ann:***@host:1/db'],
    ['http://a:2379,http://:s3cret@b:2379', 'http://a:2379,http://:***@b:2379'],
    ['postgres://host/db?sslpassword=s3cret&user=ann', 'postgres://host/db?sslpassword=***&user=ann'],
    ['http://[::1]:2379 and ann@host', 'http://[::1]:2379 and ann@host'],
  ] as const)
    assert.equal(withoutPasswords(given), shown);
});

for (const line of [
  'start --advertise-client-urls http://ann:s3cret@localhost/path',
  'start --backup-target ftp://ann:s3cret@localhost/path',
  'get a --endpoints ftp://ann:s3cret@localhost:1',
  'dev --members http://ann:s3cret@localhost',
  'services --address ftp://ann:s3cret@localhost:x',
  'import-consul --from ftp://ann:s3cret@localhost:x --to localhost:1',
  'import-znodes --from ftp://ann:s3cret@localhost:x --to localhost:1',
  'postgres status --url ftp://ann:s3cret@localhost:x',
])
  test(`the error of "${line}" has no password`, async (context) => {
    const { code, stdout, stderr } = await run(context, line.split(' '));
    assert.notEqual(code, 0);
    assert.doesNotMatch(stdout + stderr, /s3cret/);
  });

const preload = (code: string) => ({
  NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(code)}`,
});
const NO_LMDB = `process.getBuiltinModule('module').registerHooks({
  resolve(name, context, next) { if (name === 'lmdb') throw new Error('No native build\\nwas found'); return next(name, context); } })`;

for (const [system, environment, words] of [
  [
    'Node 23.1',
    preload(`Object.defineProperty(process.versions, 'node', { value: '23.1.0' })`),
    /23.6 and newer/,
  ],
  ['a Node without TypeScript', { NODE_OPTIONS: '--no-experimental-strip-types' }, /runs TypeScript/],
  ['a system without LMDB', preload(NO_LMDB), /lmdb, does not load on .*No native build\)/],
] as const)
  test(`on ${system}, a member says in one line that it cannot run`, async (context) => {
    const { code, stderr } = await run(
      context,
      ['start', '--data-dir', scratchDirectory(context)],
      environment,
    );
    assert.equal(code, 1);
    assert.match(stderr, words);
    assert.equal(stderr.trim().split('\n').length, 1);
  });
