/** Opens the four client libraries, set up so that none sends a write twice. Types cover what the workload uses. */
import type { EventEmitter } from 'node:events';
import { Agent } from 'node:https';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { connect as connectSecurely } from 'node:tls';
import { promisify } from 'node:util';
import { connect, type Synod } from '@synod/sdk';
import { type Access, byCertificate, urlAt } from '../../harness/everything-on.ts';
import { requireClient } from '../../harness/npm-clients.ts';
import { readTls } from '../../harness/stores/store.ts';
import type { Consul } from '../../interop/consul/npm-client.ts';
import type { Etcd3, KeyValue, WithHeader } from '../../interop/keys/etcd3/client.ts';
import { CALL_TIMEOUT_MS, type Driver } from './actor.ts';

export const SDK: Driver<Synod> = {
  library: 'sdk',
  open: (members, { tls, password }) =>
    connect({
      endpoints: members.map(({ client }) => client),
      timeoutMs: CALL_TIMEOUT_MS,
      ...(tls && { tls, user: { name: 'root', password } }),
    }),
  close: (client) => void client.close(),
};

export type Etcd3Stream = Duplex & { cancel(): void };

export interface Etcd3Client extends Etcd3 {
  readonly kv: {
    range(request: object): Promise<WithHeader & { readonly kvs: readonly KeyValue[] }>;
    compact(request: { revision: number; physical?: boolean }): Promise<unknown>;
  };
  readonly leaseClient: {
    leaseGrant(request: { TTL: number }): Promise<{ readonly ID: string; readonly TTL: string }>;
    leaseRevoke(request: { ID: string }): Promise<unknown>;
    leaseKeepAlive(options: { deadline: number }): Promise<Etcd3Stream>;
  };
  readonly watchClient: { watch(): Promise<Etcd3Stream> };
}

/** By default etcd3 repeats a write whose outcome is unknown, which may apply it twice. */
const NO_RETRY = { execute: async (attempt: () => unknown) => attempt() };

export const ETCD3: Driver<Etcd3Client> = {
  library: 'etcd3',
  open(members, access) {
    const tls = readTls(byCertificate(access));
    return new (requireClient('etcd3').Etcd3)({
      hosts: members.map(({ client }) => client),
      credentials: tls && { rootCertificate: tls.ca, certChain: tls.cert, privateKey: tls.key },
      faultHandling: { global: NO_RETRY, host: () => NO_RETRY },
      grpcOptions: {
        'grpc.enable_retries': 0,
        // The library would send an IP address as the server's name, which Node warns about.
        ...(tls && { 'grpc.ssl_target_name_override': 'localhost' }),
        'grpc.enable_http_proxy': 0,
        'grpc.enable_channelz': 0,
        'grpc.max_reconnect_backoff_ms': 1_000,
        'grpc.max_receive_message_length': -1,
        'grpc.use_local_subchannel_pool': 1,
      },
      defaultCallOptions: ({ isStream }: { isStream: boolean }) =>
        isStream ? {} : { deadline: Date.now() + CALL_TIMEOUT_MS },
    });
  },
  close: (client) => client.close(),
};

export type ConsulClient = Consul & { destroy(): void };

export const CONSUL: Driver<ConsulClient> = {
  library: 'consul',
  open: ([member], access) =>
    new (requireClient('consul'))({
      baseUrl: `${urlAt(member!.consul, access)}/v1`,
      timeout: CALL_TIMEOUT_MS,
      ...(access.tls && {
        agent: new Agent({ keepAlive: true, ...readTls(access) }),
        headers: { 'x-consul-token': `root:${access.password}` },
      }),
    }),
  close: (client) => client.destroy(),
};

/** Runs a transaction of Consul's. Returns false if one of its conditions failed. */
export async function consulTransaction(client: Consul, operations: readonly object[]): Promise<boolean> {
  try {
    await client.transaction.create(operations.map((KV) => ({ KV })));
    return true;
  } catch (error) {
    if ((error as { statusCode?: number }).statusCode === 409) return false;
    throw error;
  }
}

type Done<Result> = (error: Error | null, result: Result) => void;

interface Multi {
  setData(path: string, data: Buffer, version: number): this;
  commit(done: Done<unknown>): void;
}

interface NodeZooKeeper extends EventEmitter {
  readonly connectionManager: { readonly socket?: Socket; connect(): void };
  connect(): void;
  create(path: string, data: Buffer, mode: number, done: Done<string>): void;
  setData(path: string, data: Buffer, version: number, done: Done<{ version: number }>): void;
  getData(
    path: string,
    watcher: (() => void) | undefined,
    done: (error: Error | null, data: Buffer | undefined, stat: { version: number }) => void,
  ): void;
  getChildren(path: string, done: Done<string[]>): void;
  transaction(): Multi;
}

export interface Znode {
  readonly value: string;
  readonly version: number;
}

const SESSION_TIMEOUT_MS = 6_000;
const CREATE_MODES = { persistent: 0, ephemeral: 1 } as const;
const REFUSALS = new Set(['NO_NODE', 'NODE_EXISTS', 'BAD_VERSION']);

function ignoreRefusal(error: Error): undefined {
  if (!REFUSALS.has(error.name)) throw error;
}

/** One session of node-zookeeper-client, with promises. A call that was refused without effect gives undefined. */
export class ZooKeeperSession {
  /** How often the connection was lost. */
  losses = 0;
  isExpired = false;
  private readonly client: NodeZooKeeper;

  constructor(hosts: readonly string[], access: Access) {
    this.client = requireClient('node-zookeeper-client').createClient(hosts.join(), {
      sessionTimeout: SESSION_TIMEOUT_MS,
      retries: 0,
    });
    if (access.tls !== undefined) secureSockets(this.client.connectionManager, access);
    this.client.on('disconnected', () => this.losses++);
    this.client.on('expired', () => (this.isExpired = true));
    this.client.connect();
  }

  create(
    path: string,
    value: string,
    mode: keyof typeof CREATE_MODES = 'persistent',
  ): Promise<string | undefined> {
    return promisify(this.client.create)
      .call(this.client, path, Buffer.from(value), CREATE_MODES[mode])
      .catch(ignoreRefusal);
  }

  /** Returns the new version. */
  set(path: string, value: string, version = -1): Promise<number | undefined> {
    return promisify(this.client.setData)
      .call(this.client, path, Buffer.from(value), version)
      .then((stat) => stat.version, ignoreRefusal);
  }

  /** Writes the path twice in one multi, whose second write must fail. */
  async failMulti(path: string, value: string): Promise<void> {
    const multi = this.client
      .transaction()
      .setData(path, Buffer.from(value), -1)
      .setData(path, Buffer.from(value), 2 ** 30);
    await promisify(multi.commit).call(multi).catch(ignoreRefusal);
  }

  get(path: string, watcher?: () => void): Promise<Znode | undefined> {
    return new Promise<Znode>((resolve, reject) =>
      this.client.getData(path, watcher, (error, data, stat) =>
        error ? reject(error) : resolve({ value: `${data ?? ''}`, version: stat.version }),
      ),
    ).catch(ignoreRefusal);
  }

  children(path: string): Promise<string[] | undefined> {
    return promisify(this.client.getChildren).call(this.client, path).catch(ignoreRefusal);
  }

  /** Later reads see all that was committed before. The library has no `sync`, and a write has the same effect (Z5). */
  async sync(): Promise<void> {
    while ((await this.set('/sync', '')) === undefined) await this.create('/sync', '');
  }

  /** Cuts the connection, so that the library moves the session to the next member. */
  move(): void {
    this.client.connectionManager.socket?.destroy();
  }

  /** Ends as a crashed process does, and leaves the session to expire. */
  abandon(): void {
    this.client.connectionManager.connect = () => undefined;
    // A connection attempt may be scheduled already.
    this.client.on('connected', () => this.move());
    this.move();
  }
}

/** The library has no TLS. This wraps each socket that it opens. */
function secureSockets(manager: NodeZooKeeper['connectionManager'], access: Access): void {
  let secure: Socket | undefined;
  Object.defineProperty(manager, 'socket', {
    get: () => secure,
    // The library does not tell the host, so only the authority is checked.
    set(socket: Socket) {
      secure = connectSecurely({ socket, ...readTls(access), checkServerIdentity: () => undefined });
    },
  });
}

export const ZOOKEEPER: Driver<ZooKeeperSession> = {
  library: 'zookeeper',
  open: (members, access) =>
    new ZooKeeperSession(
      members.map(({ zookeeper }) => zookeeper),
      access,
    ),
  close: (session) => session.abandon(),
  isSpent: (session) => session.isExpired,
};
