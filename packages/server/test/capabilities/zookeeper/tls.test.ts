/** ZooKeeper clients over TLS, and access lists that name them by their certificates. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { connect } from 'node:tls';
import { CertificateFolder, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import { OPCODE } from '../../../src/capabilities/zookeeper/records/opcodes.ts';
import { REPLIES, REQUESTS } from '../../../src/capabilities/zookeeper/records/records.ts';
import { FrameClient } from './frame-client.ts';
import { servedCluster, zookeeperPort } from './served-cluster.ts';

test('a certificate is an identity, and one may do everything', { timeout: 120_000 }, async (t) => {
  const authority = new TestAuthority();
  const folder = new CertificateFolder(t);
  const cluster = await servedCluster(
    t,
    { listenUrls: ['https://127.0.0.1:0'], x509SuperUser: 'CN=root' },
    {
      tls: {
        own: folder.issued('member', authority.issue()),
        authoritiesFile: folder.write('ca.pem', authority.certificate),
        requiresCertificate: true,
        commonNameIsUser: false,
        checksAddress: false,
        versionMin: 'TLSv1.2',
      },
    },
  );
  const clientNamed = async (context: TestContext, commonName: string): Promise<FrameClient> => {
    const { certificate, key } = authority.issue({ commonName });
    const port = zookeeperPort(cluster.members[0]);
    const client = new FrameClient(
      connect({ host: '127.0.0.1', port, cert: certificate, key, ca: authority.certificate }),
    );
    context.after(() => client.socket.destroy());
    await client.begin();
    return client;
  };
  const [owner, stranger, root] = await Promise.all(
    ['owner', 'stranger', 'root'].map((name) => clientNamed(t, name)),
  );
  const who = REPLIES.clientInfo.read((await owner!.ask(OPCODE.whoAmI, REQUESTS.sync, { path: null })).body);
  assert.deepEqual(who.clientInfo, [
    { authScheme: 'ip', user: '127.0.0.1' },
    { authScheme: 'x509', user: 'CN=owner' },
  ]);
  const acl = [{ permissions: 31, scheme: 'auth', id: '' }];
  const create = { path: '/own', data: null, acl, flags: 0 };
  assert.equal((await owner!.ask(OPCODE.create, REQUESTS.create, create)).err, 0);
  const read = { path: '/own', watch: false };
  assert.equal((await owner!.ask(OPCODE.getData, REQUESTS.watch, read)).err, 0);
  assert.equal((await stranger!.ask(OPCODE.getData, REQUESTS.watch, read)).err, -102);
  assert.equal((await root!.ask(OPCODE.getData, REQUESTS.watch, read)).err, 0);
});
