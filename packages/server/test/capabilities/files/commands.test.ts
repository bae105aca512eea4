/** `synod files` against a member in this process. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { run } from '../../cli/client/recorded-terminal.ts';
import { serveDoors } from './served-doors.ts';

const { endpoint, s3 } = await serveDoors({ after });
const directory = mkdtempSync(join(tmpdir(), 'synod-files-'));
after(() => rmSync(directory, { recursive: true }));

const synod = (line: string, stdin = '') =>
  run([...line.split(' '), `--endpoints=${endpoint}`, '--command-timeout=60s'], { stdin });

async function files(line: string, stdin = ''): Promise<string> {
  const { code, stdout, stderr } = await synod(`files ${line}`, stdin);
  assert.equal(code, 0, `${line}: ${stdout}${stderr}`);
  return stdout;
}

async function fails(line: string, message: RegExp): Promise<void> {
  const { code, stdout, stderr } = await synod(`files ${line}`, 'some input');
  assert.notEqual(code, 0, line);
  assert.match(stdout + stderr, message);
}

test('a directory goes in and comes out the same, and the doors see it', async () => {
  const bytes = randomBytes(2_200_000);
  mkdirSync(join(directory, 'in/empty'), { recursive: true });
  writeFileSync(join(directory, 'in/grün'), bytes);
  writeFileSync(join(directory, 'in/zero'), '');
  await files('bucket team');
  for (const paths of [
    `${directory}/in files:team/d`,
    'files:team/d files:team/e',
    `files:team/e ${directory}/out`,
  ])
    assert.equal(await files(`cp -r ${paths}`), 'Copied 2 files, 2.1 MiB\n');
  assert.ok(readFileSync(join(directory, 'out/grün')).equals(bytes));
  assert.ok(existsSync(join(directory, 'out/empty')) && existsSync(join(directory, 'out/zero')));
  assert.ok((await s3.ok('GET /team/d/gr%C3%BCn')).bytes.equals(bytes));
  assert.match(await files('ls team/d'), /^ +folder {2}d\/empty\/\n\S+Z +2\.1 MiB {2}d\/gr/);
  assert.match(await files('ls'), /^team +6 +4\.2 MiB +none +30d +off$/m);
});

test('restore undoes a replacement and a removal, and a snapshot outlives the trash', async () => {
  await files('bucket past');
  await files('cp - files:past/d/a', 'first');
  await files('snapshot past monday');
  await files('cp - files:past/d/a', 'second');
  await files('restore past/d/a --to past/old');
  await files('rm -r past/d');
  assert.match(await files('ls --trash past'), /6 B {2}--at \d+ {2}d\/\n.*5 B {2}--at \d+ {2}d\/a\n$/);
  await files('restore past/d/a');
  assert.deepEqual(
    [await files('cp files:past/old -'), await files('cp files:past/d/a -')],
    ['first', 'second'],
  );
  await files('empty-trash past');
  await fails('restore past/d', /not in the trash/);
  await files('restore past --at monday');
  assert.match(await files('ls -r past'), /^\S+ +5 B {2}d\/a\n$/);
});

test('purge deletes a file for good, also one that is only in the past', async () => {
  await files('bucket leak');
  await files('cp - files:leak/.env', 'password');
  await files('snapshot leak before');
  await files('rm leak/.env');
  assert.equal(await files('purge leak/.env'), 'Purged leak/.env\n');
  await fails('restore leak/.env', /not in the trash/);
  await s3.play([['GET /leak_at_before/.env', '404 NoSuchKey']]);
  await fails('purge leak/.env', /does not exist/);
});

test('a listing of the past gets through thousands of later names', async () => {
  await files('bucket many');
  await files('cp - files:many/z');
  await files('snapshot many early');
  await files('cp - files:many/d/0');
  // Each round doubles the folder.
  for (let round = 1; round <= 11; round++) await files(`restore many/d --at 999999 --to many/d/${round}`);
  assert.equal((await files('ls -r many/d')).split('\n').length - 1, 2048);
  assert.match(await files('ls -r many --at early'), /^.* z\n$/);
});

test('keys neither leave the target directory nor control the terminal', async () => {
  await files('bucket odd');
  await files('cp - files:odd/../escaped');
  await files('cp - files:odd/\x1b[2J');
  await fails(`cp -r files:odd ${directory}/odd`, /Skipped \.\.\/escaped/);
  assert.equal(existsSync(join(directory, 'escaped')), false);
  assert.match(await files('ls odd'), /\\x1b\[2J/);
});

test('a download skips the keys that the directory cannot have, and goes on', async () => {
  await files('bucket clash');
  for (const key of ['a', 'a/b', 'a/c/d', 'n'.repeat(300), 'taken', 'z']) await s3.ok(`PUT /clash/${key}`);
  mkdirSync(join(directory, 'clash/taken'), { recursive: true });
  await fails(`cp -r files:clash ${directory}/clash`, /^Copied 2 files.*\n(Skipped .*\n){4}$/);
  assert.deepEqual(readdirSync(join(directory, 'clash')).sort(), ['a', 'taken', 'z']);
});

const skip = process.platform !== 'linux' && 'only Linux has names that are not UTF-8';
test('an upload skips the names that cannot be keys, and goes on', { skip }, async () => {
  const folder = `${directory}/old`;
  const deep = join(folder, ...Array(5).fill('d'.repeat(250)));
  mkdirSync(deep, { recursive: true });
  writeFileSync(join(deep, 'far'), '');
  writeFileSync(Buffer.concat([Buffer.from(folder), Buffer.from('/café', 'latin1')]), '');
  writeFileSync(join(folder, 'z'), '');
  await files('bucket old');
  await fails(`cp -r ${folder} files:old`, /Skipped .*caf.: its name is not UTF-8\nSkipped .*1024 bytes\n$/);
  assert.match(await files('ls -r old'), /^.* z\n$/);
});

test('mistakes get their cause', async () => {
  await files('bucket small --quota 5');
  await fails('cp - files:small/a', /quota is used up/);
  await fails('ls small/a', /small\/a does not exist/);
  await fails('ls none', /none: the bucket does not exist/);
  await fails('bucket Big', /lower-case/);
  await fails('bucket small --quota lots', /--quota takes/);
  await fails('ls small --at 3months', /is no moment: give an age/);
  await fails('ls small --at 2026-02-30', /there is no day 2026-02-30/);
  await fails('ls s3://small', /BUCKET\/KEY, not/);
  await fails('cp a b', /files:BUCKET/);
  await fails(`cp ${directory}/none files:small/`, /no such file/);
  await fails('health --without m9', /the members are/);
});

test('a duration that the list of buckets shows can be given again', async () => {
  await files('bucket short --trash 1.5d');
  assert.match(await files('ls'), /^short .* 1\.5d /m);
});

test('health and metrics show the copies, and the only member may not be switched off', async () => {
  const { members } = JSON.parse(await files('health -w json'));
  await fails(`health --without ${members[0].name}`, /^No, do not switch off[\s\S]*unreadable: team\/d\/gr/m);
  const metrics = async () => (await fetch(`http://${endpoint}/metrics`)).text();
  await until('the blob is counted', async () =>
    (await metrics()).includes('synod_files_blobs{copies="1"} 1'),
  );
  const manual = readFileSync(join(import.meta.dirname, '../../../../../docs/use/files.md'), 'utf8');
  const page = await metrics();
  for (const [name] of manual.matchAll(/synod_files_\w+/g)) assert.ok(page.includes(`# TYPE ${name} `), name);
});

test('while auth is enabled, only root may use the commands', async () => {
  for (const line of ['user add root:secret', 'user add ann:secret', 'auth enable'])
    assert.equal((await synod(line)).code, 0);
  await fails('ls', /root|user name/);
  await fails('ls --user ann:secret', /root role/);
  await files('ls --user root:secret');
});
