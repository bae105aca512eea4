/** Clusters that use TLS, on both protocols: links, clients, the gateway, users by certificate, and the log (T7 to T10). */

import assert from 'node:assert/strict';
import { request } from 'node:https';
import { type TestContext, test } from 'node:test';
import { connect } from 'node:tls';
import type { EtcdClient } from '@synod/client/etcd-client.ts';
import { RPC } from '@synod/client/rpc.ts';
import { CertificateFolder, type Issued, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import { PROTOCOLS } from '@synod/runtime/test/protocols.ts';
import { clientAt } from '../member/client-at.ts';
import { TestCluster, type TestMember } from '../member/test-cluster.ts';

const LIMIT = { timeout: 300_000 };

async function secureCluster(
  t: TestContext,
  options: { protocol?: 'raft' | 'paxos'; size?: number; tls?: Partial<TlsConfig> } = {},
) {
  const authority = new TestAuthority();
  const folder = new CertificateFolder(t);
  const cluster = await TestCluster.started(t, {
    size: options.size ?? 3,
    protocol: options.protocol ?? 'raft',
    tls: {
      own: folder.issued('member', authority.issue()),
      authoritiesFile: folder.write('ca.pem', authority.certificate),
      requiresCertificate: true,
      commonNameIsUser: true,
      checksAddress: true,
      versionMin: 'TLSv1.2',
      ...options.tls,
    },
  });
  const clientOf = (member: TestMember, shown: Issued): EtcdClient =>
    clientAt(t, `https://127.0.0.1:${member.running!.clientPorts[0]}`, {
      authorities: Buffer.from(authority.certificate),
      certificate: Buffer.from(shown.certificate),
      key: Buffer.from(shown.key),
    });
  return { authority, folder, cluster, clientOf };
}

for (const protocol of PROTOCOLS) {
  test(`T7 members agree over TLS and serve clients over it, on ${protocol}`, LIMIT, async (t) => {
    const { authority, cluster, clientOf } = await secureCluster(t, { protocol });
    const [first, second] = cluster.members;
    const shown = authority.issue({ commonName: 'anybody' });
    await clientOf(first!, shown).call(RPC.put, { key: 'k', value: 'v' });
    const { kvs } = await clientOf(second!, shown).call(RPC.range, { key: 'k' });
    assert.equal(kvs[0]!.value, 'v');
  });
}

test(
  'T8 a member with an untrusted certificate is refused by the others until it has a trusted one',
  LIMIT,
  async (t) => {
    const { authority, folder, cluster, clientOf } = await secureCluster(t);
    const [first, second] = cluster.members;
    const client = clientOf(first!, authority.issue());
    await client.call(RPC.put, { key: 'k', value: '1' });
    folder.issued('member', new TestAuthority('stranger').issue());
    first!.relay.cut();
    first!.relay.targetPort = first!.running!.peerPorts[0]!;
    await second!.lines.until((line) =>
      /TLS with this peer failed: .*authority that is not trusted/.test(line),
    );
    // The client's connection stays open during both changes.
    folder.issued('member', authority.issue());
    await client.call(RPC.put, { key: 'k', value: '2' });
    await clientOf(second!, authority.issue()).call(RPC.put, { key: 'k', value: '3' });
  },
);

test(
  'a member to which no connection opens is unreachable, and its certificate is not blamed',
  LIMIT,
  async (t) => {
    const { authority, cluster, clientOf } = await secureCluster(t, { size: 1 });
    const [member] = cluster.members;
    const peerURLs = ['unixs://missing:1'];
    await clientOf(member!, authority.issue()).call(RPC.memberAdd, { peerURLs, isLearner: true });
    await member!.lines.until((line) => line.startsWith('this peer cannot be reached: connect ENOENT'));
    assert.equal(
      member!.lines.count((line) => line.includes('TLS with this peer')),
      0,
    );
  },
);

test(
  'T9 with authentication enabled, the common name identifies the user over gRPC, but not through the gateway',
  LIMIT,
  async (t) => {
    const { authority, cluster, clientOf } = await secureCluster(t, { size: 1 });
    const [member] = cluster.members;
    const root = authority.issue({ commonName: 'root' });
    const asRoot = clientOf(member!, root);
    await asRoot.call(RPC.userAdd, { name: 'root', options: { no_password: true } });
    await asRoot.call(RPC.roleAdd, { name: 'root' });
    await asRoot.call(RPC.userGrantRole, { user: 'root', role: 'root' });
    await asRoot.call(RPC.authEnable, {});
    await asRoot.call(RPC.put, { key: 'k', value: 'v' });
    const stranger = clientOf(member!, authority.issue({ commonName: 'nobody' }));
    await assert.rejects(stranger.call(RPC.put, { key: 'k', value: 'w' }), /permission denied/);
    const answer = await post(member!, authority, root, '/v3/kv/range', '{"key":"aw=="}');
    assert.match(answer, /user name is empty/);
  },
);

test('T10 the log reports TLS on a plaintext port', LIMIT, async (t) => {
  const cluster = await TestCluster.started(t, { size: 1 });
  const [member] = cluster.members;
  const { clientPorts, peerPorts } = member!.running!;
  for (const port of [clientPorts[0]!, peerPorts[0]!]) {
    const socket = connect({ port, host: '127.0.0.1' }).on('error', () => {});
    t.after(() => socket.destroy());
  }
  await member!.lines.until((line) => /TLS came to an address that speaks plaintext/.test(line), 2);
});

/** Sends a request over HTTP/1.1 and returns the body of the answer. */
function post(
  member: TestMember,
  authority: TestAuthority,
  shown: Issued,
  path: string,
  body: string,
): Promise<string> {
  return new Promise((resolve, reject) => {
    const asked = request(
      {
        host: '127.0.0.1',
        port: member.running!.clientPorts[0],
        path,
        method: 'POST',
        ca: authority.certificate,
        cert: shown.certificate,
        key: shown.key,
        agent: false,
      },
      (response) => {
        let text = '';
        response.setEncoding('utf8').on('data', (chunk: string) => {
          text += chunk;
        });
        response.on('end', () => resolve(text));
      },
    );
    asked.on('error', reject);
    asked.end(body);
  });
}
