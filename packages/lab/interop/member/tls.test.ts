/** etcdctl, curl and npm’s etcd3 with TLS: a member that requires client certificates refuses clients without one. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { CertificateFolder, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import type { CertificatePaths } from '@synod/network/tls/tls-config.ts';
import { MemberProcess } from '../../harness/member-process.ts';
import { target } from '../../harness/target.ts';
import { connectSecurely, type KeyValue } from '../keys/etcd3/client.ts';
import { etcdctlAnyExit } from '../keys/etcdctl/etcdctl.ts';

/** Prepares a single member with this certificate, without starting it. `flagsAt` gets the address for clients as host and port. */
async function prepareMember(
  t: TestContext,
  own: CertificatePaths,
  flagsAt: (place: string) => readonly string[],
): Promise<MemberProcess> {
  const directory = mkdtempSync(join(tmpdir(), 'synod-tls-interop-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const [clientPort, peerPort] = await freePorts(2);
  const address = { name: 'm1', clientPort: clientPort!, peerPort: peerPort! };
  const member = new MemberProcess({
    ...address,
    target,
    dataDir: join(directory, 'm1'),
    logFile: join(directory, 'm1.log'),
    initialMembers: [address],
    clusterToken: 'tls',
    commandPrefix: [],
    extraFlags: [
      `--cert-file=${own.certificateFile}`,
      `--key-file=${own.keyFile}`,
      ...flagsAt(`127.0.0.1:${clientPort}`),
    ],
  });
  t.after(() => member.kill());
  return member;
}

test('etcdctl, curl and npm’s etcd3 with a valid certificate, none, and one of another CA', async (t) => {
  const folder = new CertificateFolder(t);
  const authority = new TestAuthority();
  const own = folder.issued('member', authority.issue());
  const shown = folder.issued('client', authority.issue({ commonName: 'client' }));
  const strange = folder.issued('strange', new TestAuthority('stranger').issue());
  const authorities = folder.write('ca.pem', authority.certificate);
  const member = await prepareMember(t, own, (place) => [
    `--listen-client-urls=https://${place}`,
    `--advertise-client-urls=https://${place}`,
    `--trusted-ca-file=${authorities}`,
    '--client-cert-auth',
  ]);
  const url = `https://${member.endpoint}`;
  member.spawn();
  await member.untilLogged();
  const as = ({ certificateFile, keyFile }: typeof own): string[] => [
    `--cacert=${authorities}`,
    `--cert=${certificateFile}`,
    `--key=${keyFile}`,
  ];
  const endpoint = { endpoint: url };
  const put = await etcdctlAnyExit(endpoint, [...as(shown), 'put', 'k', 'v']);
  assert.equal(put.stdout, 'OK\n', put.stderr);
  assert.equal(
    (await etcdctlAnyExit(endpoint, [...as(shown), 'get', 'k', '--print-value-only'])).stdout,
    'v\n',
  );
  const limit = '--command-timeout=2s';
  assert.notEqual((await etcdctlAnyExit(endpoint, [...as(strange), limit, 'get', 'k'])).code, 0);
  assert.notEqual((await etcdctlAnyExit(endpoint, [`--cacert=${authorities}`, limit, 'get', 'k'])).code, 0);
  const curl = (...options: string[]): Promise<string> =>
    new Promise((resolve) => {
      const body = ['-s', '-m', '5', `${url}/v3/kv/range`, '-d', '{"key":"aw=="}'];
      execFile('curl', ['--cacert', authorities, ...options, ...body], (_, stdout) => resolve(stdout));
    });
  assert.match(await curl('--cert', shown.certificateFile, '--key', shown.keyFile), /"value":"dg=="/);
  assert.equal(await curl(), '');

  const rootCertificate = readFileSync(authorities);
  const npm = connectSecurely(url, { rootCertificate, ...pemOf(shown) });
  t.after(() => npm.close());
  assert.equal(await npm.get('k').string(), 'v');
  const watcher = await npm.watch().key('w').create();
  const seen = once(watcher, 'put');
  await npm.put('w').value('1');
  assert.equal(String(((await seen)[0] as KeyValue).value), '1');
  await watcher.cancel();
  for (const certificates of [{ rootCertificate }, { rootCertificate, ...pemOf(strange) }]) {
    const refused = connectSecurely(url, certificates);
    await assert.rejects(refused.get('k').string());
    refused.close();
  }
});

test('http and https on one port, with etcdctl and curl', async (t) => {
  const folder = new CertificateFolder(t);
  const authority = new TestAuthority();
  const own = folder.issued('member', authority.issue());
  const authorities = folder.write('ca.pem', authority.certificate);
  const member = await prepareMember(t, own, (place) => [
    `--listen-client-urls=http://${place},https://${place}`,
  ]);
  await member.start();
  for (const scheme of ['http', 'https']) {
    const endpoint = { endpoint: `${scheme}://${member.endpoint}` };
    const put = await etcdctlAnyExit(endpoint, [`--cacert=${authorities}`, 'put', scheme, 'v']);
    assert.equal(put.stdout, 'OK\n', put.stderr);
    const health = await new Promise<string>((resolve) => {
      execFile('curl', ['-s', '--cacert', authorities, `${endpoint.endpoint}/health`], (_, stdout) =>
        resolve(stdout),
      );
    });
    assert.equal(health, '{"health":"true","reason":""}');
  }
});

function pemOf({ certificateFile, keyFile }: { certificateFile: string; keyFile: string }) {
  return { certChain: readFileSync(certificateFile), privateKey: readFileSync(keyFile) };
}
