/** A repair leaves the operator's links and mounts where they are, and sets aside what lies on them. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { writeIdentityFile } from '@synod/runtime/start/identity-file.ts';
import { scratchDirectory } from '@synod/runtime/test/scratch-directory.ts';
import { beginReplacement, finishReplacement } from '../../src/member/replace-identity.ts';

const memberId = '1'.repeat(16);
const founders = [{ id: memberId, name: 'a', peerUrls: ['http://a:1'], clientUrls: [], isLearner: false }];
const IDENTITY = { memberId, clusterId: '2'.repeat(16), founders, acquaintances: founders };

function write(directory: string, ...paths: string[]): void {
  for (const path of paths) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), '');
  }
}

function repair(dataDirectory: string): void {
  writeIdentityFile(dataDirectory, IDENTITY);
  beginReplacement({ dataDirectory }, IDENTITY);
  finishReplacement({ dataDirectory });
}

const filesIn = (directory: string) =>
  readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((path) => lstatSync(join(directory, path)).isFile())
    .sort();

for (const linked of ['groups/files-blobs', 'groups', 'journal'])
  test(`a link at ${linked} stays, through two repairs`, (context) => {
    const [data, disk] = [scratchDirectory(context), scratchDirectory(context)];
    mkdirSync(dirname(join(data, linked)), { recursive: true });
    symlinkSync(disk, join(data, linked));
    write(disk, 'lost+found/found');
    for (const name of ['first', 'second']) {
      write(data, `${linked}/00/${name}`, 'groups/queues-1/state.lmdb', 'state.lmdb');
      repair(data);
      assert.ok(lstatSync(join(data, linked)).isSymbolicLink());
      assert.deepEqual(readdirSync(disk).sort(), ['damaged', 'lost+found']);
      assert.deepEqual(filesIn(join(disk, 'damaged/00')), [name]);
      assert.ok(!existsSync(join(data, 'groups/queues-1')));
      assert.ok(readdirSync(join(data, 'damaged')).includes('state.lmdb'));
    }
  });

test('a link stays while its disk is missing', (context) => {
  const data = scratchDirectory(context);
  write(data, 'groups/files/state.lmdb');
  symlinkSync(join(data, 'missing'), join(data, 'groups/files-blobs'));
  repair(data);
  assert.deepEqual(readdirSync(join(data, 'groups')), ['files-blobs']);
});

test('a mount stays, also one of the same file system', (context) => {
  const [data, disk] = [scratchDirectory(context), scratchDirectory(context)];
  write(disk, '00/blob');
  write(data, 'groups/files/state.lmdb', 'groups/files-blobs/below the mount');
  writeIdentityFile(data, IDENTITY);
  writeIdentityFile(data, IDENTITY, 'member.next.json');
  const module = new URL('../../src/member/replace-identity.ts', import.meta.url);
  const program = `(await import('${module}')).finishReplacement({ dataDirectory: '${data}' })`;
  // The mount ends with the process.
  const mounted = (...command: string[]) =>
    spawnSync('unshare', [
      '-rm',
      'sh',
      '-c',
      `mount --bind ${disk} ${data}/groups/files-blobs && "$@"`,
      '-',
      ...command,
    ]);
  if (mounted('true').status !== 0) return context.skip('this system lets no test mount a directory');
  assert.equal(mounted(process.execPath, '--input-type=module', '-e', program).status, 0);
  assert.deepEqual(filesIn(disk), ['damaged/00/blob']);
  assert.deepEqual(filesIn(join(data, 'groups')), ['files-blobs/below the mount']);
  assert.deepEqual(filesIn(join(data, 'damaged')), ['groups/files/state.lmdb']);
});
