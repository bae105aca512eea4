/** The variables of a credentials file. `packages/lab/interop/managed/drivers.ts` tries them with real drivers. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { parseEnv } from 'node:util';
import { DEFAULT_PORTS } from '../../src/capabilities/consul/agent/host-agent.ts';
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import { type CredentialsOrder, credentialsText } from '../../src/member/managed/credentials.ts';

const textOf = (order: Partial<CredentialsOrder>): string =>
  credentialsText({
    capabilities: CAPABILITIES,
    format: 'shell',
    user: 'shop',
    keyId: 'ID',
    secret: 'secret',
    authorityFile: '/my files/ca.pem',
    setup: { settings: { with: 'keys,consul,queues,files,postgres' }, clients: { trusted: [] } } as never,
    clientUrls: ['https://a:2379', 'https://[::1]:2379'],
    passphrases: ['passphrase'],
    ...order,
  });

const valuesOf = (order: Partial<CredentialsOrder>, ...names: string[]) =>
  names.map((name) => parseEnv(textOf(order))[name]?.replace(/[\da-f]{32}/, 'PASSWORD'));

test('the database URLs have the scheme and the CA file that drivers need', () => {
  const tls = 'sslmode=verify-full&sslrootcert=/my%20files/ca.pem';
  for (const format of ['shell', 'plain'] as const)
    assert.deepEqual(valuesOf({ format }, 'DATABASE_URL', 'JDBC_DATABASE_URL'), [
      `postgresql://shop:PASSWORD@a:2385/shop?${tls}`,
      `jdbc:postgresql://a:2385,[::1]:2385/shop?user=shop&password=PASSWORD&${tls}`,
    ]);
});

test('PGPORT is a list only in a shell, and only if the ports differ', () => {
  const clientUrls = ['https://a:2379', 'https://b:3379', 'https://c:2379'];
  assert.deepEqual(valuesOf({}, 'PGHOST', 'PGPORT'), ['a,::1', '2385']);
  assert.deepEqual(valuesOf({ clientUrls }, 'PGHOST', 'PGPORT'), ['a,b,c', '2385,3385,2385']);
  assert.deepEqual(valuesOf({ clientUrls, format: 'plain' }, 'PGHOST', 'PGPORT'), ['a,c', '2385']);
});

test('the plain format has only comments and unquoted assignments', () => {
  assert.match(textOf({ format: 'plain' }), /^((#.*|\w+=[^'"\n]+)\n)+$/);
});

test('sh gets a DATABASE_URL without a path, and is told of a missing CA file', () => {
  const { stdout, stderr } = spawnSync('sh', ['-euc', `${textOf({})}echo "$DATABASE_URL"`], {
    encoding: 'utf8',
  });
  assert.match(stdout, /\?sslmode=verify-full\n$/);
  assert.match(stderr, /CA file \/my files\/ca.pem is missing/);
});

test('with --via, the addresses are those of the agent or the load balancer', () => {
  const names = ['ETCDCTL_ENDPOINTS', 'AWS_ENDPOINT_URL_S3', 'CONSUL_HTTP_ADDR', 'PGPORT'];
  assert.deepEqual(valuesOf({ via: 'agent' }, ...names), [
    'https://127.0.0.1:2379',
    'https://127.0.0.1:8587',
    'http://127.0.0.1:8500',
    '5432',
  ]);
  assert.deepEqual(valuesOf({ via: 'lb' }, ...names), [
    'https://lb:2379',
    'https://lb:2387',
    'https://lb:2382',
    '2385',
  ]);
});

test('a file for the agent names exactly the ports that an agent serves', () => {
  const { dns: _, ...served } = DEFAULT_PORTS;
  const named = textOf({ via: 'agent' })
    .match(/(?<=127\.0\.0\.1:)\d+/g)!
    .map(Number);
  assert.deepEqual(new Set(named), new Set(Object.values(served)));
});

test('a file with Windows line endings says so', () => {
  const { status, stderr } = spawnSync('sh', ['-c', textOf({}).replaceAll('\n', '\r\n')], {
    encoding: 'utf8',
  });
  assert.match(`${status} ${stderr}`, /^[12] .*Unix line endings/s);
});

test('the database password changes only with its generation', () => {
  const [usual, ...others] = [{}, { generation: 0 }, { generation: 1 }, { generation: 2 }].map(
    (order) => parseEnv(textOf(order))['PGPASSWORD'],
  );
  assert.equal(others[0], usual);
  assert.equal(new Set(others).size, 3);
});
