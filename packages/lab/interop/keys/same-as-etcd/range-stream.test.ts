/**
 * Sends the same random RangeStream requests to Synod and to a real etcd, and compares each message: its records, and whether it has
 * the header, `more` and `count`.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { after, before, describe, test } from 'node:test';
import {
  type TableMessage,
  type TableValue,
  tableDecode,
  tableEncode,
} from '@synod/client/test/wire/table-codec.ts';
import { Cluster } from '../../../harness/cluster.ts';
import { targetNamed } from '../../../harness/target.ts';
import { GrpcChannel } from '../grpc/channel.ts';
import { putsRequest, revisionOf, TXN } from '../grpc/key-value.ts';
import { GROUPS, type KeyAndLength, RandomRangeStreams, TARGET_BYTES } from './random/range-streams.ts';

const SEED = Number(process.env['SYNOD_INTEROP_SEED'] ?? 20_240_229);
const REQUESTS = Number(process.env['SYNOD_INTEROP_RANGE_STREAMS'] ?? 1_500);
const FLAGS = [`--max-request-bytes=${TARGET_BYTES}`, '--bcrypt-cost=4'];

/** One message, with its records shortened to a hash and a readable text. */
interface Summary {
  readonly records: string;
  readonly rest: TableMessage;
}

interface Streamed {
  readonly status: number;
  readonly text: string;
  readonly messages: readonly Summary[];
  /** All messages joined into one. */
  readonly joined: Summary;
  /** Size of the largest message. */
  readonly bytesMax: number;
}

/** A user's name. Undefined: no token. */
type User = 'root' | 'reader' | 'stranger' | undefined;

describe('RangeStream', () => {
  let cluster: Cluster;
  let reference: Cluster;
  let members: GrpcChannel[];
  let etcd: GrpcChannel;
  let compacted = 0;
  let present = 0;

  before(async () => {
    [cluster, reference] = await Promise.all([
      Cluster.start({ extraFlags: FLAGS }),
      Cluster.start({ target: targetNamed('etcd'), memberCount: 1, extraFlags: FLAGS }),
    ]);
    members = cluster.members.map((member) => new GrpcChannel(member));
    etcd = new GrpcChannel(reference.members[0]!);
    const filled = await Promise.all([members[0]!, etcd].map(fill));
    assert.deepEqual(filled[0], filled[1]);
    ({ compacted, present } = filled[0]!);
  });
  after(async () => {
    for (const channel of [...members, etcd]) channel.close();
    await Promise.all([cluster.destroy(), reference.destroy()]);
  });

  /** Sends the requests to each member in turn. Begins with a linearizable read, so that serializable ones find the current state. */
  const compare = async (count: number, { user, seed }: { readonly user?: User; readonly seed: number }) => {
    const requests = new RandomRangeStreams(seed, { compacted, present });
    const tokens = await Promise.all(members.map((member) => tokenOf(member, user)));
    const token = await tokenOf(etcd, user);
    const texts = new Map<string, number>();
    for (const [at, member] of members.entries())
      await streamed(member, { key: Buffer.from('s') }, tokens[at]);
    for (let at = 0; at < count; at++) {
      const request = requests.next();
      const [ours, theirs] = await Promise.all([
        streamed(members[at % members.length]!, request, tokens[at % members.length]),
        streamed(etcd, request, token),
      ]);
      const description = `request ${at} of seed ${seed}: ${JSON.stringify(request, shown)}`;
      // Documented difference: no message of Synod is larger than twice the target size.
      if (theirs.bytesMax > 2 * TARGET_BYTES) {
        assert.ok(ours.bytesMax <= 2 * TARGET_BYTES + HEADER_BYTES_MAX, description);
        assert.deepEqual(ours.joined, theirs.joined, description);
      } else assert.deepEqual({ ...ours, bytesMax: 0 }, { ...theirs, bytesMax: 0 }, description);
      const key =
        theirs.status === 0 ? `${theirs.bytesMax > 2 * TARGET_BYTES ? 'large' : 'OK'}` : theirs.text;
      texts.set(key, (texts.get(key) ?? 0) + 1);
    }
    return texts;
  };

  test(`${REQUESTS} random requests have the same messages as in etcd, seed ${SEED}`, async (context) => {
    const texts = await compare(REQUESTS, { seed: SEED });
    for (const [text, count] of texts) context.diagnostic(`${count} × ${text}`);
    assert.ok(texts.get('OK')! > REQUESTS / 2);
    for (const text of ['large', 'RangeStream does not support custom sort orders'])
      assert.ok(texts.has(text), text);
    assert.ok(texts.has('RangeStream does not support revision filters'));
  });

  test('the JSON gateway has no path for RangeStream', async () => {
    for (const { clientUrl } of [cluster.members[0]!, reference.members[0]!])
      for (const path of ['kv/rangestream', 'kv/range_stream', 'kv/range/stream']) {
        const { status } = await fetch(`${clientUrl}/v3/${path}`, { method: 'POST', body: '{}' });
        assert.equal(status, 404, path);
      }
  });

  // Must be the last test, because it leaves authentication enabled.
  test('with authentication: users that may read everything, a part, or nothing, and no token', async (context) => {
    for (const side of [members[0]!, etcd]) await enableAuth(side);
    for (const [at, user] of (['root', 'reader', 'stranger', undefined] as const).entries()) {
      const texts = await compare(REQUESTS / 10, { user, seed: SEED + at + 1 });
      for (const [text, count] of texts) context.diagnostic(`${user}: ${count} × ${text}`);
    }
  });
});

/** Limit for the size of a header, which is added to the records of a message. */
const HEADER_BYTES_MAX = 64;

const shown = (_: string, value: unknown): unknown => {
  if (typeof value === 'bigint') return Number(value);
  const isBuffer = typeof value === 'object' && value !== null && 'data' in value;
  return isBuffer ? Buffer.from(value.data as number[]).toString('latin1') : value;
};

/** Makes the same changes in both clusters, so that all revisions are equal. */
async function fill(channel: GrpcChannel): Promise<{ readonly compacted: number; readonly present: number }> {
  const call = async (name: string, fields: TableMessage): Promise<number> => {
    const [path, message] = [`/etcdserverpb.KV/${name}`, `etcdserverpb.${name}Request`];
    return revisionOf(await channel.unary(path, tableEncode(message, fields)));
  };
  for (const puts of GROUPS.flatMap(([, keys]) => bySize(keys)))
    revisionOf(
      await channel.unary(
        TXN,
        putsRequest(puts.map(([key, length]) => [key, Buffer.alloc(length, length & 0xff)])),
      ),
    );
  const compacted = await call('DeleteRange', { key: Buffer.from('s/100'), range_end: Buffer.from('s/130') });
  revisionOf(
    await channel.unary(
      '/etcdserverpb.KV/Compact',
      tableEncode('etcdserverpb.CompactionRequest', { revision: BigInt(compacted) }),
    ),
  );
  const lease = 77n;
  const granted = await channel.unary(
    '/etcdserverpb.Lease/LeaseGrant',
    tableEncode('etcdserverpb.LeaseGrantRequest', { TTL: 100_000n, ID: lease }),
  );
  assert.equal(granted.status, 0, granted.text);
  for (let at = 0; at < 40; at++)
    await call('Put', { key: Buffer.from(`s/${at * 20}`), value: Buffer.alloc(at), lease });
  const present = await call('DeleteRange', { key: Buffer.from('v/1'), range_end: Buffer.from('v/14') });
  return { compacted, present };
}

/** Divides the keys into batches that fit into one transaction. */
function bySize(keys: readonly KeyAndLength[]): KeyAndLength[][] {
  const batches: KeyAndLength[][] = [[]];
  let bytes = 0;
  for (const pair of keys) {
    bytes += pair[1] + 50;
    if (bytes > TARGET_BYTES - 1_000 || batches.at(-1)!.length === 100) {
      batches.push([]);
      bytes = pair[1] + 50;
    }
    batches.at(-1)!.push(pair);
  }
  return batches;
}

async function streamed(channel: GrpcChannel, request: TableMessage, token?: string): Promise<Streamed> {
  const stream = channel.open('/etcdserverpb.KV/RangeStream', token);
  stream.send(tableEncode('etcdserverpb.RangeRequest', request));
  stream.halfClose();
  const messages: TableMessage[] = [];
  let bytesMax = 0;
  for (let bytes = await stream.next(); bytes !== undefined; bytes = await stream.next()) {
    const message = tableDecode('etcdserverpb.RangeStreamResponse', bytes);
    messages.push(withoutIds(message['range_response'] as TableMessage));
    bytesMax = Math.max(bytesMax, bytes.length);
  }
  // Ignore leases in answers with `keys_only`. The comparison of KV.Range covers them.
  if (request['keys_only'] === true) for (const message of messages) forgetLeases(message);
  const joined = summary({ ...messages.at(-1), kvs: messages.flatMap(recordsOf) });
  return { ...(await stream.ended), messages: messages.map(summary), joined, bytesMax };
}

/** Removes ids and term from the header, because they differ between the clusters. */
function withoutIds(response: TableMessage): TableMessage {
  const header = response['header'] as TableMessage | undefined;
  if (header === undefined) return response;
  assert.ok(header['cluster_id'] && header['member_id'] && header['raft_term']);
  return { ...response, header: { revision: header['revision']! } };
}

function forgetLeases(response: TableMessage): void {
  for (const record of recordsOf(response)) delete (record as Record<string, TableValue>)['lease'];
}

const recordsOf = ({ kvs = [] }: TableMessage) => kvs as readonly TableMessage[];

function summary(message: TableMessage): Summary {
  const { kvs: _, ...rest } = message;
  const records = recordsOf(message);
  if (records.length === 0) return { records: 'none', rest };
  const digest = createHash('sha256');
  for (const record of records) digest.update(tableEncode('mvccpb.KeyValue', record));
  const [first, last] = [records[0], records.at(-1)].map((record) => String(record!['key']));
  return { records: `${records.length} from ${first} to ${last}: ${digest.digest('hex')}`, rest };
}

async function enableAuth(channel: GrpcChannel): Promise<void> {
  const call = async (name: string, fields: TableMessage): Promise<void> => {
    const request = tableEncode(`etcdserverpb.Auth${name}Request`, fields);
    const { status, text } = await channel.unary(`/etcdserverpb.Auth/${name}`, request);
    assert.equal(status, 0, text);
  };
  for (const name of ['root', 'reader', 'stranger']) await call('UserAdd', { name, password: name });
  await call('UserGrantRole', { user: 'root', role: 'root' });
  await call('RoleAdd', { name: 'part' });
  const perm = { key: Buffer.from('s/'), range_end: Buffer.from('t') };
  await call('RoleGrantPermission', { name: 'part', perm });
  await call('UserGrantRole', { user: 'reader', role: 'part' });
  const request = tableEncode('etcdserverpb.AuthEnableRequest', {});
  assert.equal((await channel.unary('/etcdserverpb.Auth/AuthEnable', request)).status, 0);
}

async function tokenOf(channel: GrpcChannel, name: User): Promise<string | undefined> {
  if (name === undefined) return undefined;
  const request = tableEncode('etcdserverpb.AuthenticateRequest', { name, password: name });
  const { message, text } = await channel.unary('/etcdserverpb.Auth/Authenticate', request);
  assert.ok(message !== undefined, text);
  return tableDecode('etcdserverpb.AuthenticateResponse', message)['token'] as string;
}
