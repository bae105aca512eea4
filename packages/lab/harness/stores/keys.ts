/** Keys, through etcd's API. */
import { parseEndpoint } from '@synod/client/endpoint.ts';
import { EtcdClient } from '@synod/client/etcd-client.ts';
import { RPC } from '@synod/client/rpc.ts';
import { type Access, type Addresses, urlAt } from '../everything-on.ts';
import { readTls, type Store } from './store.ts';

export const KEYS: Store = {
  name: 'keys',
  groups: /^0$/,
  valueBytesMax: 500,
  open(at, access, space) {
    const client = etcdClientAt(at, access);
    const keyOf = (name: string): string => `${space}/${name}`;
    const put = (name: string, value: string) => client.call(RPC.put, { key: keyOf(name), value });
    return {
      create: put,
      replace: put,
      delete: (name) => client.call(RPC.deleteRange, { key: keyOf(name) }),
      async readAll() {
        const { kvs } = await client.call(RPC.range, { key: keyOf(''), range_end: keyOf('~') });
        return kvs.map(({ key, value }) => [key.slice(space.length + 1), value]);
      },
      close: () => client.close(),
    };
  },
};

export function etcdClientAt(at: Addresses, access: Access): EtcdClient {
  const { ca, cert, key } = readTls(access) ?? {};
  return new EtcdClient({
    endpoints: [parseEndpoint(urlAt(at.client, access))!],
    dialTimeoutMs: 2_000,
    commandTimeoutMs: 10_000,
    keepaliveTimeMs: 10_000,
    keepaliveTimeoutMs: 10_000,
    user: access.accessKey && { name: access.user ?? 'root', password: access.password },
    tls: { authorities: ca, certificate: cert, key, isVerified: true, isDefault: false },
  });
}
