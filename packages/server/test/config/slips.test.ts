/** Slips in a configuration give a clear message or what was meant, and never another cluster or an open door. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { test } from 'node:test';
import { scratchDirectory } from '@synod/runtime/test/scratch-directory.ts';
import { readValue, textFlag } from '../../src/terminal/commands/flags.ts';
import { accepted, refused, warnings } from './read.ts';

const inFile = (f: string) => ['--config-file f', { files: { f } }] as const;

test('a block that stands twice is refused, at any depth', () => {
  const block = 'client-transport-security';
  assert.equal(
    refused(...inFile(`${block}:\n  client-cert-auth: true\nname: a\n${block}:\n  auto-tls: true`)).message,
    `f has ${block} twice, in lines 1 and 4. Join the two blocks.`,
  );
  assert.match(refused(...inFile('discovery-config: {client: {a: b}, client: {}}')).message, /client twice/);
  assert.match(refused(...inFile(`{"${block}": {"auto-tls": true}, "${block}": null}`)).message, /twice/);
});

test('a setting that another one replaces is named', () => {
  assert.deepEqual(warnings(...inFile('name: a\nname: b')), [
    'f has name twice, in lines 1 and 2: only the second counts',
  ]);
  assert.match(
    warnings(
      ...inFile('client-cert-auth: true\nclient-transport-security: {client-cert-auth: false}'),
    ).join(),
    /^client-cert-auth in f is ignored, because client-cert-auth in client-transport-security of f comes later/,
  );
});

test('a second document is refused, unless one of them is empty', () => {
  assert.match(refused(...inFile('name: a\n---\ndata-dir: /d')).message, /second document, from line 2/);
  for (const text of ['---\nname: a\n---\n', '---\n# nothing\n---\nname: a\n...\n'])
    assert.equal(accepted(...inFile(text)).name, 'a');
});

test('a file without settings is refused', () => {
  for (const text of ['', '\n', '# name: a\n', '---\n', '{}', 'name:', 'etcd:\n  name: a'])
    assert.match(refused(...inFile(text)).message, /^f has no settings/);
});

test('~ in a path is the home directory, unless an earlier release has made a directory of that name', (context) => {
  const { dataDirectory, journalDirectory, name } = accepted(
    ...inFile('data-dir: ~/data\nwal-dir: ~/wal\nname: ~/a'),
  );
  assert.deepEqual([dataDirectory, journalDirectory, name], [`${homedir()}/data`, `${homedir()}/wal`, '~/a']);
  assert.equal(readValue('cacert', textFlag(''), '~/ca.pem'), `${homedir()}/ca.pem`);
  const before = process.cwd();
  process.chdir(scratchDirectory(context));
  try {
    mkdirSync('~/data', { recursive: true });
    assert.equal(accepted('--data-dir=~/data').dataDirectory, '/home/me/~/data');
  } finally {
    process.chdir(before);
  }
});

test('the gateway refuses web pages if the member has a port that does, unless --cors is given', () => {
  const sqs = '--listen-sqs-urls http://127.0.0.1:9324';
  const origins = (line: string) => accepted(line).gatewayAccess.origins;
  assert.deepEqual(['', sqs, `${sqs} --cors *`, '--cors none'].map(origins), ['any', [], 'any', []]);
});

test('a variable with a comment, a blank or a stray quote is refused, unless the member has data', () => {
  for (const [ETCD_NAME, cause] of [
    ['m1  # checked', /ETCD_NAME contains a comment.*line of its own/],
    // What Docker and systemd make of a comment after quotes.
    ['"m1" #checked', /a comment/],
    ['m1# checked', /a comment/],
    ['m1\rm2', /carriage return/],
    ['m1 ', /white space/],
    ['"m1', /quotation mark/],
  ] as const) {
    assert.match(refused('', { environment: { ETCD_NAME } }).message, cause);
    const used = { environment: { ETCD_NAME }, hasData: true };
    assert.equal(accepted('', used).name, ETCD_NAME);
    assert.match(warnings('', used).join(), cause);
    assert.equal(accepted(['--name', ETCD_NAME], { environment: { ETCD_NAME } }).name, ETCD_NAME);
  }
  for (const variable of ['ETCD_CONFIG_FILE', 'ETCD_SNAPSHOT_COUNT'])
    assert.match(
      refused('', { environment: { [variable]: '5 # five' }, hasData: true }).message,
      /a comment/,
    );
});

test('variables lose their quotes and line ends, and a secret may contain anything', () => {
  const environment = {
    ETCD_NAME: '"m#1"\r',
    ETCD_SNAPSHOT_COUNT: '"5" ',
    ETCD_POSTGRES_SETTINGS: "timezone='UTC'",
    ETCD_DISCOVERY_PASSWORD: 'a # b ',
    ETCD_BACKUP_TARGET: 's3://backups',
    AWS_ACCESS_KEY_ID: '"id"\r',
    AWS_SECRET_ACCESS_KEY: 'a # b',
  };
  const { name, snapshotCount, backups } = accepted('', { environment });
  assert.deepEqual(
    [name, snapshotCount, backups.schedule?.variables],
    ['m#1', 5, { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'a # b' }],
  );
  assert.match(
    refused('', { environment: { ...environment, AWS_ACCESS_KEY_ID: 'id # ours' } }).message,
    /AWS_ACCESS_KEY_ID contains a comment/,
  );
  assert.equal(
    accepted('', { environment: { ETCD_CONFIG_FILE: '"f"\r' }, files: { f: 'name: a' } }).name,
    'a',
  );
});
