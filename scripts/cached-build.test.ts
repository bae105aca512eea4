/** The build that `npm start` runs. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { cachedBuild } from './cached-build.ts';

function project(context: TestContext) {
  const root = mkdtempSync(join(tmpdir(), 'synod-build-'));
  context.after(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, 'src'));
  const source = join(root, 'src/main');
  /** Leaves the file's time as it was. */
  const edit = (text: string): void => {
    writeFileSync(source, text);
    utimesSync(source, 1, 1);
  };
  const build = (meanwhile = () => {}) =>
    cachedBuild({
      root,
      sources: ['src'],
      salt: '',
      async build(directory) {
        cpSync(source, join(directory, 'main'));
        meanwhile();
      },
    });
  edit('1');
  return { edit, build };
}

const textIn = (directory: string): string => readFileSync(join(directory, 'main'), 'utf8');

test('a build is used again until a source changes, also if that happens during the build', async (context) => {
  const { edit, build } = project(context);
  assert.equal(await build(), await build(assert.fail));
  edit('2');
  await assert.rejects(build(assert.fail));
  assert.equal(textIn(await build(() => edit('3'))), '3');
  edit('2');
  assert.equal(textIn(await build()), '2');
});

test('an old build stays only while a process uses it', async (context) => {
  const { edit, build } = project(context);
  const old = await build();
  edit('2');
  await build();
  assert.ok(existsSync(old));
  renameSync(`${old}.${process.pid}`, `${old}.${spawnSync('true').pid}`);
  await build();
  assert.ok(!existsSync(old));
});
