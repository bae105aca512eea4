/** One long request must not hold a member. These inputs are so long that quadratic work would take minutes or hours. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { ByteReader, ByteWriter } from '@synod/consensus';
import { addressGroup } from '@synod/coordination/catalogue/catalogue-store.ts';
import { readText, writeText } from '@synod/coordination/state/text-codec.ts';
import { TREE_ERROR } from '@synod/coordination/tree/tree-errors.ts';
import { PERMISSION } from '@synod/coordination/tree/znode.ts';
import { set, TreeClient, TreeUnderTest } from '../../../coordination/test/zookeeper/tree-client.ts';
import { tagFilterOf } from '../../src/capabilities/consul/catalogue/catalogue-endpoints.ts';
import { RouteTable } from '../../src/capabilities/consul/http/route-table.ts';
import { corsHeaders } from '../../src/capabilities/files/s3/rules/cors-rules.ts';
import { checkFormPolicy } from '../../src/capabilities/files/s3/rules/form-policy.ts';
import { WATCH, WatchTable } from '../../src/capabilities/zookeeper/watches/watch-table.ts';
import { readSignature } from '../../src/services/access-keys/signature-v4.ts';

const long = (text: string): string => text.repeat(2_000_000);
const NAMES = Array.from({ length: 200_000 }, (_, at) => `n${at}`);

/** The runner's own timeout cannot interrupt code that holds the thread. */
const ends = (title: string, run: () => void) =>
  test(`AD15 ${title}`, () => runInNewContext('run()', { run }, { timeout: 30_000 }));

ends('a key of Consul with many slashes finds its route', () => {
  const table = new RouteTable([{ method: 'GET', path: '/v1/kv/*key' } as never]);
  assert.equal(table.find('GET', `/v1/kv/${long('a/')}`).parameters['key'], long('a/'));
});

ends('an address with a long zone finds its group', () => {
  assert.equal(addressGroup(`::1${long('%')}\n`), addressGroup('::1'));
});

ends('a content type with many blanks is checked against its policy', () => {
  const conditions = [['starts-with', '$Content-Type', 'image/']];
  const policy = btoa(JSON.stringify({ expiration: '2030-01-01T00:00:00Z', conditions }));
  const fields = new Map(Object.entries({ policy, 'content-type': `image/${long(' ')}png, text/html` }));
  assert.throws(() => checkFormPolicy(fields, 0), /Policy Condition failed/);
});

ends('many wanted tags are found among many tags', () => {
  const hasTags = tagFilterOf({ query: { getAll: () => NAMES } } as never);
  assert.deepEqual(
    [NAMES, NAMES.slice(0, -1)].map((tags) => hasTags({ tags } as never)),
    [true, false],
  );
});

ends('a multi changes a znode with a long access list many times', () => {
  const client = new TreeClient(new TreeUnderTest());
  const acl = NAMES.slice(0, 100_000).map((id) => ({
    permissions: PERMISSION.write | PERMISSION.read,
    scheme: 'x509',
    id,
  }));
  client.create('/a', { acl });
  assert.equal(client.do(set('/a')), TREE_ERROR.noPermission);
  client.identities = [acl.at(-1)!];
  client.multi(...acl.map(({ id }) => set('/a', id)));
  client.world.restart();
  assert.equal(client.data('/a'), acl.at(-1)!.id);
});

ends('a deep znode finds the recursive watches above it', () => {
  const table = new WatchTable();
  const watchers = [{}, {}, {}];
  for (const [at, path] of ['/a/a', '/a/b', long('/a')].entries())
    table.add(path, watchers[at]!, WATCH.recursive);
  table.removeAllOf(watchers[1]!);
  assert.equal(table.fire(`${long('/a')}/a`, 'created').length, 2);
});

test('AD15 a long text is read whole, in few pieces', (t) => {
  const text = 'a\ud800'.repeat(2_000);
  const writer = new ByteWriter();
  writeText(writer, text);
  const pieces = t.mock.method(String, 'fromCharCode');
  assert.equal(readText(new ByteReader(writer.finish())), text);
  assert.ok(pieces.mock.callCount() < 10);
});

test('AD15 a signature may not name a header again and again', () => {
  const isRead = (names: string): boolean => {
    const authorization = `AWS4-HMAC-SHA256 Credential=k/20300101/r/s3/aws4_request, SignedHeaders=${names}, Signature=${'0'.repeat(64)}`;
    const headers = { authorization: [authorization], 'x-amz-date': ['20300101T000000Z'] };
    return readSignature({ method: 'GET', target: '/', headers, payloadHash: '' }) !== undefined;
  };
  assert.deepEqual(['host;z;z', `host${';z'.repeat(100)}`].map(isRead), [true, false]);
});

test('AD15 no rule of CORS allows thousands of headers', () => {
  const rule = { origins: ['*'], methods: ['GET'], headers: ['n*'], exposedHeaders: [], ageSecondsMax: 1 };
  const allows = (headers: string[]) =>
    corsHeaders([rule], { origin: 'a', method: 'GET', headers }) !== undefined;
  assert.ok(allows(NAMES.slice(0, 256)));
  assert.throws(() => allows(NAMES.slice(0, 257)), /at most 256 headers/);
});
