/** What the unit of `synod service install` takes from the last start, and what the command warns of. */
import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, readFileSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { type UnitSources, unitOf } from '../../src/cli/managed/unit-text.ts';
import { STOP_MS_MAX } from '../../src/cli/member/run-member.ts';
import { type LastStart, lastStartIn, noteStart } from '../../src/terminal/process/last-start.ts';
import { temporaryDirectory } from '../backup/test-backups.ts';

const OWN = { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };
const TO_S3 = { 'backup-target': 's3://backups' };

function unit(start: Partial<LastStart>, sources: Partial<UnitSources> = {}) {
  const { text, warnings } = unitOf({
    ...{ directory: '/disk/data', settings: {}, provided: [], mountPoints: [], ...sources },
    start: { command: 'join', flags: [], workingDirectory: '/home/op', environment: {}, ...OWN, ...start },
  });
  const all = (key: string) =>
    [...text.matchAll(new RegExp(`^${key}=(.*)`, 'gm'))].map(([, value]) => value!);
  return { all, text, said: warnings.join('\n') };
}

test('the unit has the variables of the last start, but no secret is written anywhere', (t) => {
  const directory = temporaryDirectory(t);
  t.mock.property(process, 'env', {
    ...{ PATH: '/opt/pg 17/bin:tools:/usr/bin', LD_LIBRARY_PATH: '/opt/100%', AWS_REGION: 'eu-west-1' },
    ...{ AWS_SECRET_ACCESS_KEY: 'hidden', HTTPS_PROXY: 'http://op:hidden@proxy', SYNOD_PASSWORD: 'hidden2' },
    ...{ TERM: 'xterm', TMPDIR: '/run/user/1000', MALLOC_ARENA_MAX: '2' },
  });
  noteStart(directory, { command: 'join', flags: [] }, assert.fail);
  t.mock.restoreAll();
  const start = { ...lastStartIn(directory), workingDirectory: '/home/op' };
  const { all, text, said } = unit(start, { settings: TO_S3 });
  assert.deepEqual(all('Environment'), [
    '"PATH=/opt/pg 17/bin:/home/op/tools:/usr/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/sbin:/bin"',
    '"LD_LIBRARY_PATH=/opt/100%%"',
    'AWS_REGION=eu-west-1',
  ]);
  assert.match(said, /secrets of the last start: AWS_SECRET_ACCESS_KEY, HTTPS_PROXY\. Put them into/);
  assert.doesNotMatch(text + said + readFileSync(join(directory, 'last-start.json'), 'utf8'), /hidden/);
  // The file has its own credentials, or no backup needs any.
  for (const sources of [
    { settings: TO_S3, provided: ['AWS_PROFILE', 'HTTPS_PROXY'] },
    { provided: ['HTTPS_PROXY'] },
  ]) {
    const other = unit(start, sources);
    assert.doesNotMatch(other.text + other.said, /AWS_|PROXY/);
  }
});

test('the unit has neither the AWS variables nor the merged CAs of a sourced credentials file', () => {
  const environment = {
    ...{ SYNOD_PASSWORD: 'own', AWS_SECRET_ACCESS_KEY: 'own', AWS_ENDPOINT_URL_S3: 'https://m1:2387' },
    SSL_CERT_FILE: '/tmp/synod-trust-0/1.pem',
  };
  assert.doesNotMatch(unit({ environment }, { settings: TO_S3 }).text, /AWS_|SSL_/);
});

test('a line break in a variable stays in its line', () => {
  const { all } = unit({ environment: { TZ: 'UTC\nUser=7', 'A\nUser': '7' } });
  assert.deepEqual(all('User'), [`${OWN.uid}`]);
});

test('the unit needs the mounts of its data, and only waits for the others', (t) => {
  const directory = realpathSync(temporaryDirectory(t));
  const [data, moved] = [join(directory, 'data'), join(directory, 'moved')];
  for (const one of [data, moved]) mkdirSync(one);
  symlinkSync(moved, join(data, 'blobs'));
  const { all } = unit(
    {
      flags: [
        '--wal-dir=../../fast/wal',
        '--cert-file=/a/x.crt,/b/y.crt',
        '--postgres-bin=/new/bin:/old/bin',
        '--config-dir',
        '/conf',
      ],
      environment: { PATH: '/pg/bin:/run/user/1000/bin' },
    },
    {
      directory: data,
      settings: { 'backup-target': '/mnt/my-backups/synod' },
      mountPoints: [
        '/',
        '/fast',
        `${data}/inner`,
        '/b',
        '/old',
        '/conf',
        '/pg',
        '/mnt/my-backups',
        '/mnt/my',
        '/run/user/1000',
        '/home',
      ],
    },
  );
  assert.deepEqual(all('RequiresMountsFor'), [`${data} /fast/wal ${data}/blobs ${moved} ${data}/inner`]);
  const wanted = 'b.mount old.mount conf.mount pg.mount mnt-my\\x2dbackups.mount home.mount';
  assert.deepEqual([all('Wants').at(-1), all('After').at(-1)], [wanted, wanted]);
});

test('the unit outwaits the member’s stop, and no target waits for the unit', () => {
  const { all } = unit({});
  assert.ok(Number(all('TimeoutStopSec')[0]) * 1000 > STOP_MS_MAX);
  assert.deepEqual([all('DefaultDependencies'), all('Conflicts')], [['no'], ['shutdown.target']]);
});

test('a key that the unit’s user cannot read is named, with a remedy', {
  skip: process.platform === 'win32',
}, (t) => {
  const workingDirectory = temporaryDirectory(t);
  chmodSync(workingDirectory, 0o755);
  for (const [name, mode] of [
    ['a.crt', 0o644],
    ['a.key', 0],
  ] as const) {
    writeFileSync(join(workingDirectory, name), '');
    chmodSync(join(workingDirectory, name), mode);
  }
  const flags = ['--cert-file=a.crt,later.crt', '--key-file=a.key,later.key'];
  const { said } = unit({ flags, workingDirectory, uid: OWN.uid || 1234 });
  assert.match(said, /cannot read \S+a\.key\. .*--deploy-hook/s);
  assert.doesNotMatch(said, /\.crt|later/);
});
