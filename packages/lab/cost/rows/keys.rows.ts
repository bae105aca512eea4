/** The common operations of etcd's clients and of the client library, at a real member. The client is a user with a password. */
import assert from 'node:assert/strict';
import { CertificateFolder, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import { op, type Synod, when } from '@synod/sdk';
import { bytes, callAsRoot, enableUsers } from '../../../server/test/member/auth-client.ts';
import type { CostRow } from '../row.ts';
import {
  clientAt,
  countRequests,
  countSteps,
  crowdedMember,
  inBatches,
  servedMember,
} from './served-member.ts';

type Operation = (at: number) => Promise<unknown>;

const row = (name: string, prepare: (synod: Synod) => Operation | Promise<Operation>): CostRow => ({
  name,
  of: 'other keys, leases, users and watchers',
  n: 100,
  async run(n, meter) {
    const { member } = await crowdedMember(meter, n);
    await enableUsers(member);
    const perm = { permType: 2n, key: bytes('a'), range_end: bytes('m') };
    await callAsRoot(member, ['Auth/RoleGrantPermission', { name: 'shop', perm }]);
    const synod = await clientAt(meter, member, { user: { name: 'u', password: 'u' } });
    await inBatches(100, (at) => synod.put(`key/${at}`, 'value'));
    await countRequests(meter, member, await prepare(synod));
  },
});

export const ROWS: readonly CostRow[] = [
  row('keys: a put', (synod) => (at) => synod.put(`key/${at}`, 'changed')),
  row('keys: a get', (synod) => async (at) => assert.ok(await synod.get(`key/${at}`))),
  row('keys: a delete', (synod) => async (at) => assert.equal((await synod.delete(`key/${at}`)).count, 1)),
  row('keys: a transaction', (synod) => async (at) => {
    const name = `key/${at}`;
    const { succeeded } = await synod.transaction({
      if: [when(name).value('value')],
      do: [op.put(name, 'new')],
    });
    assert.ok(succeeded);
  }),
  row('keys: a lease with a key, from grant to revocation', (synod) => async (at) => {
    const lease = await synod.lease({ ttlSeconds: 250 });
    await synod.put(`key/${at}`, 'leased', { lease });
    await lease.release();
  }),
  row('keys: a put and its event', async (synod) => {
    const { revision } = await synod.put('key/0', 'first');
    const changes = synod.watch({ prefix: 'key/' }, { from: revision })[Symbol.asyncIterator]();
    await changes.next();
    return (at) => Promise.all([synod.put(`key/${at}`, 'changed'), changes.next()]);
  }),
  row(
    'library: a lock and its release',
    (synod) => async () => (await synod.lock('a', { ttlSeconds: 250 })).release(),
  ),
  {
    name: 'keys: a put over TLS',
    of: 'earlier values of the key',
    n: 100,
    async run(n, meter) {
      const authority = new TestAuthority();
      const clientTls = {
        own: new CertificateFolder(meter).issued('member', authority.issue()),
        requiresCertificate: false,
        commonNameIsUser: false,
        checksAddress: false,
        versionMin: 'TLSv1.2',
      } as const;
      const { member } = await servedMember(meter, { tlsOf: () => ({ clientTls }) });
      const synod = await clientAt(meter, member, { tls: { ca: authority.certificate } });
      await inBatches(n, () => synod.put('key', 'value'));
      await countSteps(meter, () => synod.put('key', 'changed'));
    },
  },
];
