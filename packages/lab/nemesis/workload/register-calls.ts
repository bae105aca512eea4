/** Read, write, compare-and-set and delete of one key, in the words of each client library. */
import { op, type Synod, when } from '@synod/sdk';
import type { Pair } from '../../interop/consul/npm-client.ts';
import type { KeyValue } from '../../interop/keys/etcd3/client.ts';
import type { ConsulClient, Etcd3Client, ZooKeeperSession } from './drivers.ts';

export interface Found {
  readonly value: string | null;
  /** What Consul and ZooKeeper compare instead of the value: the revision of the last change, or the znode's version. */
  readonly stamp: number;
}

export interface RegisterAnswer {
  /** The write had no effect. */
  readonly isRefused?: boolean;
  /** What a read or a refused swap found. */
  readonly found?: Found;
  /** The cluster's revision, if the protocol tells it. */
  readonly revision?: number;
}

export interface RegisterCalls<Client> {
  read(client: Client, key: string): Promise<RegisterAnswer>;
  write(client: Client, key: string, value: string): Promise<RegisterAnswer>;
  swap(client: Client, key: string, expected: Found, value: string): Promise<RegisterAnswer>;
  delete?(client: Client, key: string): Promise<RegisterAnswer>;
}

export const MISSING: Found = { value: null, stamp: 0 };

const fromSdk = (entry: { value: string; revision: number } | undefined): Found =>
  entry === undefined ? MISSING : { value: entry.value, stamp: entry.revision };

export const SDK_CALLS: RegisterCalls<Synod> = {
  read: async (client, key) => ({ found: fromSdk(await client.get(key)) }),
  write: (client, key, value) => client.put(key, value),
  async swap(client, key, expected, value) {
    const answer = await client.transaction({
      if: [expected.value === null ? when(key).isMissing() : when(key).value(expected.value)],
      do: [op.put(key, value)],
      else: [op.get(key)],
    });
    const { revision } = answer;
    return answer.succeeded ? { revision } : { revision, isRefused: true, found: fromSdk(answer.results[0]) };
  },
  delete: async (client, key) => ({ revision: (await client.delete(key)).revision }),
};

const fromEtcd3 = ([record]: readonly KeyValue[]): Found =>
  record === undefined ? MISSING : { value: `${record.value}`, stamp: Number(record.mod_revision) };

export const ETCD3_CALLS: RegisterCalls<Etcd3Client> = {
  async read(client, key) {
    const { header, kvs } = await client.kv.range({ key: Buffer.from(key) });
    return { revision: Number(header.revision), found: fromEtcd3(kvs) };
  },
  write: async (client, key, value) => ({
    revision: Number((await client.put(key).value(value)).header.revision),
  }),
  async swap(client, key, expected, value) {
    const { header, succeeded, responses } = await client
      .if(key, 'Mod', '==', expected.stamp)
      .then(client.put(key).value(value))
      .else(client.get(key))
      .commit();
    const revision = Number(header.revision);
    if (succeeded) return { revision };
    const { kvs } = responses[0]!['response_range'] as { kvs: KeyValue[] };
    return { revision, isRefused: true, found: fromEtcd3(kvs) };
  },
  delete: async (client, key) => ({ revision: Number((await client.delete().key(key)).header.revision) }),
};

export const CONSUL_CALLS: RegisterCalls<ConsulClient> = {
  async read(client, key) {
    const pair = (await client.kv.get(key)) as Pair | undefined;
    return { found: pair === undefined ? MISSING : { value: pair.Value, stamp: pair.ModifyIndex } };
  },
  write: async (client, key, value) => ({ isRefused: !(await client.kv.set(key, value)) }),
  swap: async (client, key, { stamp }, value) => ({
    isRefused: !(await client.kv.set({ key, value, cas: stamp })),
  }),
  delete: async (client, key) => ({ isRefused: !(await client.kv.del(key)) }),
};

/** Has no delete, because a znode that is created again repeats its versions. */
export const ZOOKEEPER_CALLS: RegisterCalls<ZooKeeperSession> = {
  async read(session, path) {
    await session.sync();
    const znode = await session.get(path);
    return { found: znode === undefined ? MISSING : { value: znode.value, stamp: znode.version } };
  },
  write: async (session, path, value) =>
    (await session.set(path, value)) === undefined ? { isRefused: true, found: MISSING } : {},
  async swap(session, path, expected, value) {
    const answer = await (expected.value === null
      ? session.create(path, value)
      : session.set(path, value, expected.stamp));
    return { isRefused: answer === undefined };
  },
};
