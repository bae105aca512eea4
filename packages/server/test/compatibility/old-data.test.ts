/**
 * Opens data of the first release (commit 0be2171). `data-of-0be2171` contains, for each protocol, the compressed files of a member
 * that was killed while it worked, and a backup.
 */
import assert from 'node:assert/strict';
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { brotliDecompressSync } from 'node:zlib';
import { scratchDirectory } from '@synod/runtime/test/scratch-directory.ts';
import { freeBasePort, run, SynodProcess } from '../cli/synod-process.ts';

const DATA = fileURLToPath(new URL('data-of-0be2171', import.meta.url));
const LIMIT = { timeout: 300_000 };

/** The writes of the old member, in order: four puts of each of 25 keys, one deletion, two puts. */
const KEYS = Array.from({ length: 25 }, (_, at) => `key${String(at + 1).padStart(2, '0')}`)
  .filter((key) => key !== 'key07')
  .map((key) => [key, `value${Number(key.slice(3))}-4`]);
const LEASES = { raft: '137bd082bd62eaf1', paxos: '129c65abfb3bab75' };

function unpack(directory: string): void {
  for (const name of globSync('**/*.br', { cwd: DATA })) {
    const file = join(directory, name.slice(0, -'.br'.length));
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, brotliDecompressSync(readFileSync(join(DATA, name))));
  }
}

/** Starts a member on a data directory. @returns a function that calls its JSON gateway */
async function serve(context: TestContext, dataDirectory: string, protocol: string) {
  const port = await freeBasePort(1);
  const [client, peer] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${port + 1}`];
  const member = new SynodProcess(context, [
    ...['start', '--name', 'old', '--consensus', protocol, '--data-dir', dataDirectory],
    ...['--listen-client-urls', client, '--advertise-client-urls', client],
    ...[
      '--listen-peer-urls',
      peer,
      '--initial-advertise-peer-urls',
      peer,
      '--initial-cluster',
      `old=${peer}`,
    ],
  ]);
  await member.line(/ready to serve client requests/);
  return async (path: string, question: object): Promise<Answer> => {
    const answer = await fetch(`${client}/v3/${path}`, { method: 'POST', body: JSON.stringify(question) });
    return (await answer.json()) as Answer;
  };
}

interface Answer {
  readonly header: { readonly revision: string };
  readonly kvs: readonly { readonly key: string; readonly value: string }[];
  readonly grantedTTL: string;
  readonly keys: readonly string[];
  readonly roles: readonly string[];
  readonly message: string;
}

type Ask = Awaited<ReturnType<typeof serve>>;

const coded = (text: string): string => Buffer.from(text).toString('base64');
const plain = (text: string): string => Buffer.from(text, 'base64').toString();

async function holds(ask: Ask, lease: string, keys: readonly (readonly string[])[]): Promise<void> {
  const everything = await ask('kv/range', { key: coded('\0'), range_end: coded('\0') });
  const found = everything.kvs.map(({ key, value }) => [plain(key), plain(value)]);
  assert.deepEqual(found, keys);
  const attached = await ask('lease/timetolive', { ID: String(BigInt(`0x${lease}`)), keys: true });
  assert.deepEqual([attached.grantedTTL, attached.keys], ['31536000', [coded('leased')]]);
  const ann = await ask('auth/user/get', { name: 'ann' });
  assert.deepEqual(ann.roles, ['reader']);
}

for (const protocol of ['raft', 'paxos'] as const) {
  test(`opens a data directory of 0be2171 with all its data, on ${protocol}`, LIMIT, async (context) => {
    const directory = scratchDirectory(context);
    unpack(directory);
    const ask = await serve(context, join(directory, protocol), protocol);
    await holds(ask, LEASES[protocol], [...KEYS, ['last', 'after the last commit'], ['leased', 'here']]);
    const past = await ask('kv/range', { key: coded('key25'), revision: '100' });
    assert.equal(plain(past.kvs[0]!.value), 'value25-3', 'the past is there');
    const compacted = await ask('kv/range', { key: coded('key25'), revision: '59' });
    assert.match(compacted.message, /compacted/);
    const { header } = await ask('kv/put', { key: coded('new'), value: coded('1') });
    assert.equal(header.revision, '105', 'revisions go on');
  });

  test(`restores a backup of 0be2171 to a new cluster, on ${protocol}`, LIMIT, async (context) => {
    const directory = scratchDirectory(context);
    unpack(directory);
    const restored = join(directory, 'restored');
    const restore = [
      'snapshot',
      'restore',
      join(directory, `${protocol}.backup`),
      '--consensus',
      protocol,
      '--data-dir',
      restored,
    ];
    const ended = await run(context, [
      ...restore,
      '--name',
      'old',
      '--initial-cluster',
      'old=http://127.0.0.1:2380',
      '--initial-advertise-peer-urls',
      'http://127.0.0.1:2380',
    ]);
    assert.equal(ended.code, 0, ended.stderr);
    const ask = await serve(context, restored, protocol);
    await holds(ask, LEASES[protocol], [...KEYS, ['leased', 'here']]);
  });
}
