/** TLS between members, configured by flags: self-signed certificates, revocation lists and addresses (T12 to T16). */

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect as connectPlain } from 'node:net';
import { type TestContext, test } from 'node:test';
import { connect } from 'node:tls';
import { RPC } from '@synod/client/rpc.ts';
import { CertificateFolder, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import type { MemberConfig } from '../../src/host/member-config.ts';
import { accepted } from '../config/read.ts';
import { clientAt } from '../member/client-at.ts';
import { TestCluster, type TestMember } from '../member/test-cluster.ts';

const LIMIT = { timeout: 300_000 };
const DAY_MS = 24 * 60 * 60 * 1000;

/** The TLS configuration that a member derives from these flags. */
function tlsFlags(
  dataDirectory: string,
  ...flags: readonly string[]
): Pick<MemberConfig, 'clientTls' | 'peerTls'> {
  const { clientTls, peerTls } = accepted(['--data-dir', dataDirectory, ...flags]);
  return { ...(clientTls === undefined ? {} : { clientTls }), ...(peerTls === undefined ? {} : { peerTls }) };
}

const SECURE_CLIENTS = [
  ...['--listen-client-urls', 'https://127.0.0.1:1', '--advertise-client-urls', 'https://127.0.0.1:1'],
];
const SECURE_PEERS = [
  ...['--listen-peer-urls', 'https://127.0.0.1:2', '--initial-advertise-peer-urls', 'https://127.0.0.1:2'],
];

const urlOf = (member: TestMember, scheme: 'http' | 'https'): string =>
  `${scheme}://127.0.0.1:${member.running!.clientPorts[0]}`;

async function certificateAt(port: number): Promise<X509Certificate> {
  const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false });
  await once(socket, 'secureConnect');
  const certificate = socket.getPeerX509Certificate()!;
  socket.destroy();
  return certificate;
}

/** Closes all connections between members, so that they connect again. */
function reconnectAll({ members }: TestCluster): void {
  for (const { relay, running } of members) {
    relay.cut();
    relay.targetPort = running!.peerPorts[0]!;
  }
}

test('T13 --auto-tls: a member creates a certificate and keeps it over a restart', LIMIT, async (t) => {
  const cluster = await TestCluster.started(t, {
    size: 1,
    tlsOf: ({ dataDirectory }) =>
      tlsFlags(dataDirectory, '--auto-tls', '--self-signed-cert-validity', '3', ...SECURE_CLIENTS),
  });
  const member = cluster.members[0]!;
  await clientAt(t, urlOf(member, 'https'), { isVerified: false }).call(RPC.put, { key: 'k', value: 'v' });
  await assert.rejects(
    clientAt(t, urlOf(member, 'https')).call(RPC.put, { key: 'k', value: 'w' }),
    /self-signed/,
  );
  await assert.rejects(
    clientAt(t, urlOf(member, 'http')).call(RPC.put, { key: 'k', value: 'w' }),
    /speaks TLS/,
  );
  assert.equal(
    member.lines.count((line) => line === 'automatically generate certificates'),
    1,
  );

  const kept = readFileSync(member.config.clientTls!.own.certificateFile, 'utf8');
  assert.ok(member.config.clientTls!.own.certificateFile.startsWith(member.config.dataDirectory));
  const first = await certificateAt(member.running!.clientPorts[0]!);
  assert.equal(first.fingerprint256, new X509Certificate(kept).fingerprint256);
  assert.equal(Date.parse(first.validTo) - Date.parse(first.validFrom), 3 * 365 * DAY_MS);
  assert.equal(first.checkIP('127.0.0.1'), '127.0.0.1');

  await cluster.stop(member);
  await (await cluster.start(member)).ready;
  assert.equal((await certificateAt(member.running!.clientPorts[0]!)).fingerprint256, first.fingerprint256);
  assert.equal(
    member.lines.count((line) => line === 'automatically generate certificates'),
    1,
  );
  const { kvs } = await clientAt(t, urlOf(member, 'https'), { isVerified: false }).call(RPC.range, {
    key: 'k',
  });
  assert.equal(kvs[0]!.value, 'v');
});

for (const protocol of PROTOCOLS)
  test(
    `T14 --peer-auto-tls: members connect and keep their certificates over a restart, on ${protocol}`,
    LIMIT,
    async (t) => {
      const cluster = await TestCluster.started(t, {
        protocol,
        tlsOf: ({ dataDirectory }) => tlsFlags(dataDirectory, '--peer-auto-tls', ...SECURE_PEERS),
      });
      const [first, second, third] = cluster.members as [TestMember, TestMember, TestMember];
      await first.client.call('KV', 'Put', { key: Buffer.from('k'), value: Buffer.from('v') });
      const shown = (): Promise<X509Certificate[]> =>
        Promise.all(cluster.members.map(({ running }) => certificateAt(running!.peerPorts[0]!)));
      const before = (await shown()).map(({ fingerprint256 }) => fingerprint256);
      assert.equal(new Set(before).size, 3);

      const plain = connectPlain(second.running!.peerPorts[0]!, '127.0.0.1').on('error', () => {});
      plain.write('SYNODPEER\n and more than that');
      await once(plain, 'close');
      await second.lines.until((line) =>
        /^rejected connection on peer endpoint: plaintext came to an address that speaks TLS/.test(line),
      );

      await cluster.stop(third);
      await (await cluster.start(third)).ready;
      assert.deepEqual(
        (await shown()).map(({ fingerprint256 }) => fingerprint256),
        before,
      );
      await third.client.call('KV', 'Put', { key: Buffer.from('k'), value: Buffer.from('w') });
    },
  );

/** Three members, each with a certificate of the same authority, and the authority's revocation list. */
function ownCertificates(
  t: TestContext,
  more: (name: string, folder: CertificateFolder) => readonly string[] = () => [],
) {
  const authority = new TestAuthority();
  const folder = new CertificateFolder(t);
  const issued = new Map(['m1', 'm2', 'm3'].map((name) => [name, authority.issue({ commonName: name })]));
  const [ca, crl] = [
    folder.write('ca.pem', authority.certificate),
    folder.write('crl', authority.revocations()),
  ];
  const tlsOf = ({ name, dataDirectory }: Pick<MemberConfig, 'name' | 'dataDirectory'>) => {
    const { certificateFile, keyFile } = folder.issued(name, issued.get(name)!);
    return tlsFlags(
      dataDirectory,
      ...['--peer-cert-file', certificateFile, '--peer-key-file', keyFile],
      ...['--peer-trusted-ca-file', ca, '--peer-client-cert-auth', '--peer-crl-file', crl],
      ...SECURE_PEERS,
      ...more(name, folder),
    );
  };
  return { authority, folder, issued, tlsOf };
}

const put = (member: TestMember, value: string) =>
  member.client.call('KV', 'Put', { key: Buffer.from('k'), value: Buffer.from(value) });

test(
  'T15 a member whose certificate is revoked is refused by the others, without a restart',
  LIMIT,
  async (t) => {
    const { authority, folder, issued, tlsOf } = ownCertificates(t);
    const cluster = await TestCluster.started(t, { tlsOf });
    const [first, second, third] = cluster.members as [TestMember, TestMember, TestMember];
    await put(first, '1');

    authority.revoke(issued.get('m1')!);
    folder.write('crl', authority.revocations());
    // Open connections continue. Only new ones are checked against the changed list.
    await put(first, '2');
    assert.equal(
      second.lines.count((line) => line.includes('revoked')),
      0,
    );
    reconnectAll(cluster);
    for (const member of [second, third]) {
      await member.lines.until(
        (line) => line === 'rejected connection on peer endpoint: its certificate was revoked',
      );
      await member.lines.until((line) => line === 'TLS with this peer failed: its certificate was revoked');
    }
    await put(second, '3');

    folder.issued('m1', authority.issue({ commonName: 'm1' }));
    await put(first, '4');
  },
);

test('T16 members use an outdated revocation list and log a warning', LIMIT, async (t) => {
  const { authority, folder, tlsOf } = ownCertificates(t);
  folder.write('crl', authority.revocations(new Date('2001-01-01T00:00:00Z')));
  const cluster = await TestCluster.started(t, { tlsOf });
  for (const member of cluster.members) {
    await put(member, member.config.name);
    await member.lines.until((line) => line.startsWith('the list of revoked certificates is out of date.'));
  }
});

test(
  'T12 a member is refused if its certificate is not valid for the address it connects from',
  LIMIT,
  async (t) => {
    const { authority, folder, tlsOf } = ownCertificates(t, (name, ownFolder) => {
      if (name !== 'm1') return [];
      // The certificate that it presents when it connects to other members.
      const { certificateFile, keyFile } = ownFolder.issued(
        'm1-client',
        authority.issue({ hosts: ['10.9.9.9'] }),
      );
      return ['--peer-client-cert-file', certificateFile, '--peer-client-key-file', keyFile];
    });
    const cluster = await TestCluster.create(t, { tlsOf });
    const [first, second, third] = await Promise.all(cluster.members.map((member) => cluster.start(member)));
    await Promise.all([second!.ready, third!.ready]);
    await cluster.members[1]!.lines.until((line) =>
      /^rejected connection on peer endpoint: its certificate is for 10\.9\.9\.9, not for 127\.0\.0\.1, where/.test(
        line,
      ),
    );
    await put(cluster.members[1]!, '1');
    folder.issued('m1-client', authority.issue());
    await first!.ready;
    await put(cluster.members[0]!, '2');
  },
);
