/** With an expired revocation list, refuses revoked certificates and accepts all others, for clients and members. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { CertificateFolder, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import { MemberProcess } from '../../harness/member-process.ts';
import { target } from '../../harness/target.ts';
import { etcdctlAnyExit } from '../keys/etcdctl/etcdctl.ts';

const LONG_PAST = new Date('2001-01-01T00:00:00Z');
const READY_LINE = 'ready to serve client requests';
const OUT_OF_DATE = 'the list of revoked certificates is out of date';

interface Address {
  readonly name: string;
  readonly clientPort: number;
  readonly peerPort: number;
}

async function addresses(count: number): Promise<Address[]> {
  const ports = await freePorts(2 * count);
  return Array.from({ length: count }, (_, at) => ({
    name: `m${at + 1}`,
    clientPort: ports[2 * at]!,
    peerPort: ports[2 * at + 1]!,
  }));
}

function member(
  t: TestContext,
  address: Address,
  all: readonly Address[],
  extraFlags: readonly string[],
): MemberProcess {
  const directory = mkdtempSync(join(tmpdir(), 'synod-revocations-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const process = new MemberProcess({
    ...address,
    target,
    dataDir: join(directory, address.name),
    logFile: join(directory, 'log'),
    initialMembers: all,
    clusterToken: 'revocations',
    commandPrefix: [],
    extraFlags,
  });
  process.spawn();
  t.after(() => process.kill());
  return process;
}

test('clients, with an expired list', async (t) => {
  const folder = new CertificateFolder(t);
  const authority = new TestAuthority();
  const [own, good, revoked] = ['member', 'good', 'revoked'].map((commonName) =>
    authority.issue({ commonName }),
  );
  authority.revoke(revoked!);
  const { certificateFile, keyFile } = folder.issued('member', own!);
  const authorities = folder.write('ca.pem', authority.certificate);
  const [address] = await addresses(1);
  const url = `https://127.0.0.1:${address!.clientPort}`;
  const served = member(
    t,
    address!,
    [address!],
    [
      ...[`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`],
      ...[`--cert-file=${certificateFile}`, `--key-file=${keyFile}`, `--trusted-ca-file=${authorities}`],
      ...['--client-cert-auth', `--client-crl-file=${folder.write('crl', authority.revocations(LONG_PAST))}`],
    ],
  );
  await served.untilLogged(READY_LINE);
  const put = (name: string, issued: typeof own) => {
    const files = folder.issued(name, issued!);
    const shown = [`--cacert=${authorities}`, `--cert=${files.certificateFile}`, `--key=${files.keyFile}`];
    return etcdctlAnyExit({ endpoint: url }, [...shown, '--command-timeout=3s', 'put', 'k', name]);
  };
  assert.equal((await put('good', good)).stdout, 'OK\n');
  assert.notEqual((await put('revoked', revoked)).code, 0);
  if (target.name !== 'etcd') await served.untilLogged(OUT_OF_DATE);
});

test('members, with an expired list', async (t) => {
  const folder = new CertificateFolder(t);
  const authority = new TestAuthority();
  const all = await addresses(3);
  const issued = all.map(({ name }) => authority.issue({ commonName: name }));
  authority.revoke(issued[2]!);
  const authorities = folder.write('ca.pem', authority.certificate);
  const list = folder.write('crl', authority.revocations(LONG_PAST));
  const urls = all.map(({ peerPort }) => `https://127.0.0.1:${peerPort}`);
  const members = all.map((address, at) => {
    const { certificateFile, keyFile } = folder.issued(address.name, issued[at]!);
    return member(t, address, all, [
      ...[`--listen-peer-urls=${urls[at]}`, `--initial-advertise-peer-urls=${urls[at]}`],
      `--initial-cluster=${all.map(({ name }, i) => `${name}=${urls[i]}`).join()}`,
      ...[`--peer-cert-file=${certificateFile}`, `--peer-key-file=${keyFile}`],
      ...[`--peer-trusted-ca-file=${authorities}`, '--peer-client-cert-auth', `--peer-crl-file=${list}`],
    ]);
  });
  for (const served of members.slice(0, 2)) await served.untilLogged(READY_LINE);
  await members[0]!.untilLogged(/revoked/);
  assert.equal((await etcdctlAnyExit({ endpoint: members[0]!.endpoint }, ['put', 'k', 'v'])).stdout, 'OK\n');
  if (target.name !== 'etcd') for (const served of members.slice(0, 2)) await served.untilLogged(OUT_OF_DATE);
});
