/** Writes the keys of the drill, and checks what the members have in the end. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { parseEndpoint } from '@synod/client/endpoint.ts';
import { EtcdClient } from '@synod/client/etcd-client.ts';
import { RPC } from '@synod/client/rpc.ts';
import type { MemberProcess } from '../../harness/member-process.ts';
import { prefixEnd } from '../../interop/keys/grpc/key-value.ts';
import type { Writer } from '../../interop/keys/writer.ts';

export const PATIENCE_MS = 1_800_000;
const PREFIX = 'key/';
const VALUE_BYTES = 100;
/** The most that a member takes by default. */
const OPERATIONS_PER_TRANSACTION = 128;
const TRANSACTIONS_IN_FLIGHT = 16;
const PAGE_KEYS = 2_000;

type Change = 'put' | 'delete' | 'keep';

/** What happens to each ten keys after the fill. So the rows that a compaction removes lie between rows that stay. */
const CHURN: readonly Change[] = [
  'put',
  'keep',
  'delete',
  'keep',
  'put',
  'keep',
  'delete',
  'keep',
  'put',
  'keep',
];
const churnAt = (at: number): Change => CHURN[at % CHURN.length]!;

/** An odd factor maps the numbers below 2^32 to each other, and scatters neighbours. */
const keyAt = (at: number): string =>
  PREFIX + (Math.imul(at, 0x9e3779b1) >>> 0).toString(16).padStart(8, '0');

export const fill = (member: MemberProcess, keys: number): Promise<void> => write(member, keys, () => 'put');
export const churn = (member: MemberProcess, keys: number): Promise<void> => write(member, keys, churnAt);

function write(member: MemberProcess, keys: number, changeAt: (at: number) => Change): Promise<void> {
  let next = 0;
  const lane = async (client: EtcdClient): Promise<void> => {
    while (next < keys) {
      const values = randomBytes((OPERATIONS_PER_TRANSACTION * VALUE_BYTES) / 2).toString('hex');
      const success = [];
      for (; next < keys && success.length < OPERATIONS_PER_TRANSACTION; next++) {
        const [key, change] = [keyAt(next), changeAt(next)];
        const from: number = success.length * VALUE_BYTES;
        if (change === 'put')
          success.push({ request_put: { key, value: values.slice(from, from + VALUE_BYTES) } });
        else if (change === 'delete') success.push({ request_delete_range: { key } });
      }
      await client.call(RPC.transaction, { success });
    }
  };
  return withClient(member, async (client) => {
    await Promise.all(Array.from({ length: TRANSACTIONS_IN_FLIGHT }, () => lane(client)));
  });
}

/** The load must have stopped. Each member has all keys and all acknowledged puts, and the hashes agree. */
export async function checkContents(
  members: readonly MemberProcess[],
  keys: number,
  load: Writer,
): Promise<void> {
  let liveKeys = 0;
  for (let at = 0; at < keys; at++) if (churnAt(at) !== 'delete') liveKeys++;
  const { header } = await withClient(members[0]!, (client) => client.call(RPC.range, { key: PREFIX }));
  const hashes = await Promise.all(
    members.map((member) =>
      withClient(member, async (client) => {
        const all = { key: PREFIX, range_end: prefixEnd(PREFIX), count_only: true };
        const { count } = await client.call(RPC.range, all);
        assert.equal(count, liveKeys, `${member.name} has ${count} keys instead of ${liveKeys}`);
        const found = await readAll(client, load.prefix);
        for (const [key, { value }] of load.acknowledged)
          assert.equal(found.get(key), value, `${member.name} has lost the acknowledged put of ${key}`);
        const { hash, compact_revision } = await client.call(RPC.hashRevision, {
          revision: header!.revision,
        });
        return `${hash} after the compaction at ${compact_revision}`;
      }),
    ),
  );
  assert.equal(new Set(hashes).size, 1, `the hashes differ: ${hashes.join(', ')}`);
}

async function readAll(client: EtcdClient, prefix: string): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  for (let from = prefix; ; ) {
    const { kvs, more } = await client.call(RPC.range, {
      key: from,
      range_end: prefixEnd(prefix),
      limit: PAGE_KEYS,
    });
    for (const { key, value } of kvs) found.set(key, value);
    if (!more) return found;
    from = `${kvs.at(-1)!.key}\0`;
  }
}

export function withClient<Result>(
  member: MemberProcess,
  use: (client: EtcdClient) => Promise<Result>,
): Promise<Result> {
  const client = new EtcdClient({
    endpoints: [parseEndpoint(member.clientUrl)!],
    dialTimeoutMs: 10_000,
    commandTimeoutMs: PATIENCE_MS,
    keepaliveTimeMs: PATIENCE_MS,
    keepaliveTimeoutMs: PATIENCE_MS,
    user: undefined,
    tls: {
      authorities: undefined,
      certificate: undefined,
      key: undefined,
      isVerified: true,
      isDefault: true,
    },
  });
  return use(client).finally(() => client.close());
}
