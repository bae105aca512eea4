/** The variables of a credentials file. `packages/lab/interop/managed/drivers.ts` tries them with real drivers. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { type TestContext, test } from 'node:test';
import { parseEnv } from 'node:util';
import { CertificateFolder, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import { certificateBlocks } from '@synod/network/tls/pem-file.ts';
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

test("a program with a role at Amazon keeps Amazon's STS", () => {
  const endpointWith = (before: string) =>
    spawnSync('sh', ['-c', `${before}\n${textOf({})}printf %s "$AWS_ENDPOINT_URL_STS"`], { encoding: 'utf8' })
      .stdout;
  assert.match(endpointWith('unset AWS_ROLE_ARN'), /^https:\/\/a:238[67]$/);
  assert.equal(endpointWith('AWS_ROLE_ARN=arn'), '');
  assert.doesNotMatch(textOf({ format: 'plain' }), /STS/);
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

/** Sources a file that is its own CA file twice, with these former CAs. */
function sourced(t: TestContext, shell: string, former: Record<string, string>, prepare = (_: string) => {}) {
  const folder = new CertificateFolder(t);
  const authorityFile = folder.write("shop's.env", '');
  const setup = { settings: { with: 'keys,files' }, clients: { trusted: [CLUSTER] } } as never;
  folder.write("shop's.env", textOf({ authorityFile, setup }));
  const env = Object.entries(former).map(([name, text]) => [name, folder.write(name, text)]);
  const TMPDIR = dirname(authorityFile);
  const merged = `${TMPDIR}/synod-trust-${process.getuid!()}`;
  prepare(merged);
  const script = `. "$1"; . "$1"; printf '%s\\n' "$NODE_EXTRA_CA_CERTS" "$AWS_CA_BUNDLE" "$SSL_CERT_FILE"`;
  const { stdout, stderr } = spawnSync(shell, ['-euCc', script, '-', authorityFile], {
    encoding: 'utf8',
    // With a socket as its input, bash reads its start-up files.
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { PATH: process.env['PATH'], TMPDIR, ...Object.fromEntries(env) },
  });
  const texts = stdout
    .trim()
    .split('\n')
    .map((path) => readFileSync(path, 'utf8'));
  return { texts, stderr, merged };
}

const [CLUSTER, OF_NODE, OF_AWS, OF_SYSTEM] = ['cluster', 'node', 'aws', 'system'].map(
  (name) => new TestAuthority(name).certificate,
) as [string, string, string, string];

for (const shell of ['sh', 'bash'])
  test(`MC20: ${shell} adds the cluster's CA to those that each variable had, and copies no secret`, (t) => {
    const { texts, stderr, merged } = sourced(t, shell, {
      NODE_EXTRA_CA_CERTS: `export SYNOD_PASSWORD=other\nSYNOD_AUTHORITY='\n${OF_NODE}'\n`,
      AWS_CA_BUNDLE: `\uFEFF${OF_AWS.trim()}`,
      SSL_CERT_FILE: OF_SYSTEM,
    });
    assert.equal(stderr, '');
    assert.deepEqual(texts, [CLUSTER + OF_NODE, CLUSTER + OF_AWS, CLUSTER + OF_SYSTEM]);
    assert.equal(readdirSync(merged).length, 3);
  });

test("MC20: AWS's clients keep the system's CAs", (t) => {
  const { texts } = sourced(t, 'sh', { SSL_CERT_FILE: OF_SYSTEM });
  assert.deepEqual(
    texts.map((text) => certificateBlocks(text).length),
    [1, 2, 2],
  );
});

test('MC20: the merged CAs go into no directory that another user may have prepared', (t) => {
  const link = (merged: string) => symlinkSync(dirname(merged), merged);
  const { texts, stderr } = sourced(t, 'sh', { SSL_CERT_FILE: OF_SYSTEM }, link);
  assert.match(stderr, /SSL_CERT_FILE cannot have both/);
  assert.equal(texts[2], OF_SYSTEM);
});
