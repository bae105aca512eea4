/** Compares the metrics of Synod and etcd after the same requests: names, types, labels and buckets. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, constants } from 'node:http2';
import { test } from 'node:test';
import { namesUnder } from '../../../../server/test/metrics/metrics-page.ts';
import { Cluster } from '../../../harness/cluster.ts';
import { type Target, targetNamed, target as targetOfThisRun } from '../../../harness/target.ts';
import { etcdctl } from '../etcdctl/etcdctl.ts';
import { type GrpcAnswer, GrpcChannel } from '../grpc/channel.ts';
import { encodeFields } from '../grpc/protobuf-fields.ts';
import { framed } from '../grpc/stream.ts';

/** One metric. */
interface Family {
  readonly kind: string;
  /** The distinct sets of label names. */
  readonly labels: Set<string>;
  readonly buckets: Set<number>;
}

interface Page {
  readonly families: ReadonlyMap<string, Family>;
  /** Names with their labels, sorted by label name, without values. */
  readonly rows: ReadonlySet<string>;
}

/** Metrics of Go's runtime, which Synod does not have. */
const GO = /^go_/;

async function scrape(clientUrl: string): Promise<Page> {
  const text = await (await fetch(`${clientUrl}/metrics`)).text();
  const families = new Map<string, Family>();
  const rows = new Set<string>();
  for (const line of text.split('\n')) {
    const [, name, kind] = /^# TYPE (\S+) (\S+)$/.exec(line) ?? [];
    if (name !== undefined) families.set(name, { kind: kind!, labels: new Set(), buckets: new Set() });
    if (line === '' || line.startsWith('#')) continue;
    const [, sample = '', labels = ''] = /^([^{ ]+)(?:\{(.*)\})? \S+$/.exec(line)!;
    const pairs = [...labels.matchAll(/(\w+)="([^"]*)"/g)].map((match) => [match[1]!, match[2]!] as const);
    const family = families.get(sample) ?? families.get(sample.replace(/_(bucket|sum|count)$/, ''))!;
    const bound = pairs.find(([label]) => label === 'le')?.[1];
    if (bound !== undefined) family.buckets.add(bound === '+Inf' ? Number.POSITIVE_INFINITY : Number(bound));
    const rest = pairs.filter(([label]) => label !== 'le').sort(([one], [other]) => (one < other ? -1 : 1));
    family.labels.add(rest.map(([label]) => label).join());
    rows.add(`${sample} ${rest.join(' ')}`);
  }
  return { families, rows };
}

/** The leader's metrics before and after requests of several kinds. */
async function pages(target: 'etcd' | undefined): Promise<readonly [Page, Page]> {
  const cluster = await Cluster.start(target === undefined ? {} : { target: targetNamed(target) });
  try {
    const leader = await cluster.leader();
    const before = await scrape(leader.clientUrl);
    for (const words of ['put a 1', 'get a', 'del a', 'lease grant 100', 'member list', 'compact 2'])
      await etcdctl(leader, words.split(' '));
    for (const path of ['health', 'livez', 'readyz'])
      await (await fetch(`${leader.clientUrl}/${path}`)).text();
    return [before, await scrape(leader.clientUrl)];
  } finally {
    await cluster.destroy();
  }
}

test('has etcd’s metrics, with types, labels and buckets', async (t) => {
  const [[before, after], [etcdBefore, etcdAfter]] = await Promise.all([pages(undefined), pages('etcd')]);
  const missing: string[] = [];
  const shared: [ours: Map<string, Family>, theirs: Map<string, Family>] = [new Map(), new Map()];
  for (const [name, family] of etcdAfter.families) {
    const own = after.families.get(name);
    if (own === undefined) missing.push(name);
    else {
      shared[0].set(name, own);
      shared[1].set(name, family);
    }
  }
  assert.ok(shared[0].size > 80);
  assert.deepEqual(...shared);
  const explained = new Set(namesUnder('Not served'));
  assert.deepEqual(
    missing.filter((name) => !explained.has(name) && !GO.test(name)),
    [],
  );

  const expected = [...etcdBefore.rows].filter((row) => row.startsWith('grpc_server_'));
  t.diagnostic(`${expected.length} rows of calls before the first request`);
  assert.ok(expected.length > 800);
  assert.deepEqual(
    expected.filter((row) => !before.rows.has(row)),
    [],
  );
});

const WATCHES_ENDED = /^grpc_server_handled_total\{(?=.*"etcdserverpb\.Watch").* [1-9]\d*$/gm;

/** Resets a watch with each of these codes, as clients and proxies do, and returns the rows that count ended watches. */
async function endedWatches(target: 'etcd' | undefined): Promise<string[]> {
  const codes = [constants.NGHTTP2_NO_ERROR, constants.NGHTTP2_INTERNAL_ERROR, constants.NGHTTP2_CANCEL];
  const cluster = await Cluster.start({
    memberCount: 1,
    ...(target === undefined ? {} : { target: targetNamed(target) }),
  });
  const { clientUrl } = cluster.members[0]!;
  const session = connect(clientUrl);
  try {
    for (const code of codes) {
      const stream = session.request({
        ':method': 'POST',
        ':path': '/etcdserverpb.Watch/Watch',
        'content-type': 'application/grpc',
      });
      stream.on('error', () => {});
      stream.write(framed(encodeFields([[1, encodeFields([[1, 'a']])]])));
      await once(stream, 'data');
      stream.close(code);
    }
    for (;;) {
      const text = await (await fetch(`${clientUrl}/metrics`)).text();
      const rows = text.match(WATCHES_ENDED) ?? [];
      const count = rows.reduce((sum, row) => sum + Number(row.slice(row.lastIndexOf(' '))), 0);
      if (count === codes.length)
        return rows.map((row) => row.replace(/.*(grpc_code="\w+").*( \d+)$/, '$1$2'));
    }
  } finally {
    session.destroy();
    await cluster.destroy();
  }
}

test('counts a reset watch as cancelled, for any code', async () => {
  const [ours, theirs] = await Promise.all([endedWatches(undefined), endedWatches('etcd')]);
  assert.deepEqual(ours, theirs);
});

async function healthAnswers(server: Target): Promise<GrpcAnswer[]> {
  const cluster = await Cluster.start({ memberCount: 1, target: server });
  const channel = new GrpcChannel(cluster.members[0]!);
  try {
    return await Promise.all([
      channel.unary('/grpc.health.v1.Health/List', encodeFields([])),
      channel.unary('/grpc.health.v1.Health/Check', encodeFields([])),
      channel.unary('/grpc.health.v1.Health/Check', encodeFields([[1, 'etcdserverpb.KV']])),
    ]);
  } finally {
    channel.close();
    await cluster.destroy();
  }
}

test('answers gRPC’s health calls with the same bytes', async () => {
  const [ours, theirs] = await Promise.all([targetOfThisRun, targetNamed('etcd')].map(healthAnswers));
  assert.deepEqual(ours, theirs);
});
