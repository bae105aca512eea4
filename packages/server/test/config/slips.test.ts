/** Slips in a configuration give a clear message or what was meant, and never another cluster or an open door. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { test } from 'node:test';
import { readValue, textFlag } from '../../src/terminal/commands/flags.ts';
import { scratchDirectory } from '../cli/synod-process.ts';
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
