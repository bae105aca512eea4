/**
 * The JSON gateway, called with curl, compared with that of a real etcd: status and response must be equal, except for
 * IDs and times.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { describe, test } from 'node:test';
import { promisify } from 'node:util';
import { Cluster } from '../../harness/cluster.ts';
import type { MemberProcess } from '../../harness/member-process.ts';
import { sharedCluster } from '../../harness/shared-cluster.ts';
import { targetNamed } from '../../harness/target.ts';

const run = promisify(execFile);

let reference: Cluster;
/** Of ours: a follower has other words for what only a leader does, and the reference is alone. */
let leader: MemberProcess;
const cluster = sharedCluster(
  {},
  {
    started: async (started) => {
      leader = await started.leader();
      reference = await Cluster.start({ target: targetNamed('etcd'), memberCount: 1 });
    },
    stopping: () => reference?.destroy(),
  },
);

interface Answer {
  readonly status: number;
  readonly body: string;
}

async function curl(url: string, ...options: string[]): Promise<Answer> {
  const { stdout } = await run('curl', ['-sS', '-m', '20', '-w', '\n%{http_code}', ...options, url]);
  const end = stdout.lastIndexOf('\n');
  return { status: Number(stdout.slice(end + 1)), body: stdout.slice(0, end) };
}

/** A stream of answers, line by line. */
class CurlStream {
  private readonly child: ChildProcess;
  private readonly lines: AsyncIterator<string>;
  readonly ended: Promise<unknown>;

  constructor(url: string, body: string) {
    this.child = spawn('curl', ['-sSN', '-m', '30', '-d', body, url], {
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    this.ended = once(this.child, 'exit');
    this.lines = createInterface({ input: this.child.stdout! })[Symbol.asyncIterator]();
  }

  async line(): Promise<string> {
    const { value, done } = await this.lines.next();
    assert.ok(done !== true, 'the stream ended');
    return value;
  }

  async stop(): Promise<void> {
    this.child.kill();
    await this.ended;
  }
}

const ours = (path: string): string => leader.clientUrl + path;
const theirs = (path: string): string => reference.members[0]!.clientUrl + path;

/** What differs between two clusters by nature: ids, addresses, sizes, places in the log, the patch level, hashes of rows. */
const ASIDE = new Set([
  'cluster_id',
  'member_id',
  'raft_term',
  'version',
  'etcdserver',
  'dbSize',
  'dbSizeInUse',
  'leader',
  'raftIndex',
  'raftAppliedIndex',
  'raftTerm',
  'members',
  'hash',
]);

function plain(json: string): unknown {
  return stripped(JSON.parse(json));
}

/** Of an error Synod tells the text twice: clients of etcd 3.5 look for `error`, which later versions have not. */
function withoutError(json: string): unknown {
  const { error, ...rest } = JSON.parse(json) as Record<string, unknown>;
  assert.equal(error, rest['code'] === undefined ? undefined : rest['message']);
  return stripped(rest);
}

function stripped(value: unknown): unknown {
  // Sort lists, because some, such as leases, have no defined order. Where the order matters, the revisions differ.
  if (Array.isArray(value))
    return value.map(stripped).sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      // A key's version is a number in quotes, a server's is not.
      .filter(([name, inner]) => !ASIDE.has(name) || (name === 'version' && /^\d+$/.test(String(inner))))
      .map(([name, inner]) => [name, stripped(inner)]),
  );
}

const A = 'YQ==';
const END = 'eg==';
const LEASE = '1234567890123456789';
const REQUESTS: readonly (readonly [path: string, body: unknown])[] = [
  ['/v3/lease/grant', { TTL: 6000, ID: LEASE }],
  ['/v3/lease/grant', { TTL: '6000', ID: 9 }],
  ['/v3/lease/grant', { TTL: 6000, ID: 9 }],
  ['/v3/kv/put', { key: A, value: 'MQ==' }],
  ['/v3/kv/put', { key: A, value: 'Mg==', lease: LEASE, prev_kv: true }],
  ['/v3/kv/put', { key: 'Yg==', value: '/+8=', lease: -7 }],
  ['/v3/kv/put', { key: 'Yg==', ignoreValue: true, value: 'MQ==' }],
  ['/v3/kv/put', { key: 'Y2M=', value: '' }],
  ['/v3/kv/range', { key: A, range_end: END }],
  ['/v3/kv/range', { key: A, rangeEnd: END, sort_order: 'DESCEND', sortTarget: 'VERSION', limit: 1 }],
  ['/v3/kv/range', { key: A, range_end: END, count_only: true }],
  ['/v3/kv/range', { key: A, revision: 99 }],
  ['/v3/kv/range', {}],
  [
    '/v3/kv/txn',
    { compare: [{ target: 'VALUE', key: A, value: 'Mg==' }], success: [{ request_put: { key: A } }] },
  ],
  [
    '/v3/kv/txn',
    {
      compare: [{ result: 'GREATER', key: A, version: 9 }],
      failure: [
        { requestRange: { key: A } },
        { request_txn: { success: [{ request_delete_range: { key: 'Y2M=', prev_kv: true } }] } },
      ],
    },
  ],
  ['/v3/kv/txn', { success: [{}] }],
  ['/v3/kv/deleterange', { key: A, range_end: END, prev_kv: true }],
  ['/v3/kv/compaction', { revision: '3' }],
  ['/v3/kv/compaction', { revision: 3 }],
  ['/v3/kv/compaction', { revision: 300 }],
  ['/v3/lease/timetolive', { ID: 4 }],
  ['/v3/kv/lease/timetolive', { ID: 4, keys: true }],
  ['/v3/lease/leases', {}],
  ['/v3/kv/lease/leases', {}],
  ['/v3/lease/keepalive', { ID: LEASE }],
  ['/v3/lease/keepalive', { ID: 4 }],
  ['/v3/lease/revoke', { ID: 4 }],
  ['/v3/kv/lease/revoke', { ID: 9 }],
  ['/v3/cluster/member/list', {}],
  ['/v3/cluster/member/add', { peerURLs: ['none'] }],
  ['/v3/cluster/member/remove', { ID: '7' }],
  ['/v3/cluster/member/update', { ID: 7, peerURLs: ['http://127.0.0.1:9'] }],
  ['/v3/cluster/member/promote', { ID: '7' }],
  ['/v3/maintenance/status', {}],
  ['/v3/maintenance/alarm', { action: 'ACTIVATE', memberID: '5', alarm: 'NOSPACE' }],
  ['/v3/maintenance/alarm', { action: 2, memberID: 5, alarm: 1 }],
  ['/v3/maintenance/defragment', {}],
  ['/v3/maintenance/hash', {}],
  ['/v3/maintenance/hashkv', {}],
  ['/v3/maintenance/hashkv', { revision: '4' }],
  ['/v3/maintenance/transfer-leadership', { targetID: '7' }],
  ['/v3/maintenance/downgrade', { action: 'VALIDATE', version: '3.6' }],
  ['/v3/maintenance/downgrade', { action: 'VALIDATE', version: '3.7' }],
  ['/v3/auth/status', {}],
  ['/v3/auth/enable', {}],
  ['/v3/auth/disable', {}],
  ['/v3/auth/authenticate', { name: 'a', password: 'b' }],
  ['/v3/auth/user/add', { name: 'a', password: 'b', options: { no_password: false } }],
  ['/v3/auth/user/changepw', { name: 'a', password: 'c' }],
  ['/v3/auth/role/add', { name: 'r' }],
  ['/v3/auth/role/grant', { name: 'r', perm: { permType: 'READWRITE', key: A, range_end: END } }],
  ['/v3/auth/role/get', { role: 'r' }],
  ['/v3/auth/user/grant', { user: 'a', role: 'r' }],
  ['/v3/auth/user/get', { name: 'a' }],
  ['/v3/auth/user/list', {}],
  ['/v3/auth/role/list', {}],
  ['/v3/auth/user/revoke', { name: 'a', role: 'r' }],
  ['/v3/auth/role/revoke', { role: 'r', key: A, range_end: END }],
  ['/v3/auth/role/delete', { role: 'r' }],
  ['/v3/auth/user/delete', { name: 'a' }],
  ['/v3/lock/lock', { name: 'bA==', lease: LEASE }],
  ['/v3/lock/lock', { name: 'bA==', lease: 77 }],
  ['/v3/lock/unlock', { key: 'bC8xMTIyMTBmNDdkZTk4MTE1' }],
  ['/v3/lock/unlock', {}],
  ['/v3/election/campaign', { name: 'ZQ==', lease: LEASE, value: 'dg==' }],
  ['/v3/election/leader', { name: 'ZQ==' }],
  ['/v3/election/leader', { name: 'bm8=' }],
  [
    '/v3/election/proclaim',
    { leader: { name: 'ZQ==', key: 'ZS8xMTIyMTBmNDdkZTk4MTE1', rev: 1, lease: LEASE } },
  ],
  ['/v3/election/proclaim', {}],
  ['/v3/election/resign', { leader: { name: 'ZQ==', key: 'ZS8xMTIyMTBmNDdkZTk4MTE1', rev: 1 } }],
  ['/v3/election/resign', {}],
];

describe('answers like etcd', () => {
  test('every call', async () => {
    for (const [path, body] of REQUESTS) {
      const text = JSON.stringify(body);
      const mine = await curl(ours(path), '-d', text);
      const expected = await curl(theirs(path), '-d', text);
      assert.equal(mine.status, expected.status, `${path} ${text}: ${mine.body}`);
      assert.deepEqual(withoutError(mine.body), plain(expected.body), `${path} ${text}`);
    }
  });

  test('empty, null, malformed and mistyped bodies', async () => {
    for (const options of [
      ['-d', ''],
      ['-d', '{} more'],
      ['-d', `{"nope":1,"key":"${A}"}`],
      ['-H', 'content-type: text/xml', '-d', `{"key":"${A}"}`],
      ['-H', 'Grpc-Timeout: xx', '-d', '{}'],
    ]) {
      const mine = await curl(ours('/v3/kv/range'), ...options);
      const expected = await curl(theirs('/v3/kv/range'), ...options);
      assert.equal(mine.status, expected.status, options.join(' '));
      assert.deepEqual(withoutError(mine.body), plain(expected.body), options.join(' '));
    }
    for (const wrong of ['{"key":', '[]', '{"key":"!!"}', '{"limit":"abc"}', '{"limit":1.5}']) {
      const mine = await curl(ours('/v3/kv/range'), '-d', wrong);
      const expected = await curl(theirs('/v3/kv/range'), '-d', wrong);
      assert.equal(mine.status, expected.status, wrong);
      // The text comes from the JSON library, so it differs.
      assert.equal((JSON.parse(mine.body) as { code: number }).code, 3);
    }
  });

  test('a watch, line by line', async () => {
    const told = async (url: (path: string) => string): Promise<unknown[]> => {
      const stream = new CurlStream(url('/v3/watch'), '{"create_request":{"key":"dw==","prev_kv":true}}');
      const lines = [await stream.line()];
      await curl(url('/v3/kv/put'), '-d', '{"key":"dw==","value":"MQ=="}');
      lines.push(await stream.line());
      await curl(url('/v3/kv/deleterange'), '-d', '{"key":"dw=="}');
      lines.push(await stream.line());
      await stream.stop();
      return lines.map(plain);
    };
    assert.deepEqual(await told(ours), await told(theirs));
  });

  test('an observer of an election', async () => {
    const first = async (url: (path: string) => string): Promise<unknown> => {
      await curl(
        url('/v3/election/campaign'),
        '-d',
        '{"name":"b2I=","lease":"1234567890123456789","value":"dg=="}',
      );
      const stream = new CurlStream(url('/v3/election/observe'), '{"name":"b2I="}');
      const line = await stream.line();
      await stream.stop();
      return plain(line);
    };
    assert.deepEqual(await first(ours), await first(theirs));
  });

  test('base64 without padding, and in the URL-safe alphabet', async () => {
    for (const url of [ours, theirs]) {
      await curl(url('/v3/kv/put'), '-d', '{"key":"ZA","value":"_-8"}');
      assert.match((await curl(url('/v3/kv/range'), '-d', '{"key":"ZA"}')).body, /"value":"\/\+8="/);
    }
  });

  test('unknown paths and methods', async () => {
    for (const [path, ...options] of [
      ['/v3/kv/range'],
      ['/v3/kv/range/', '-d', '{}'],
      ['/v3/kv/rangestream', '-d', '{}'],
      ['/v3/nope', '-d', '{}'],
      ['/v3/'],
    ] as const) {
      const mine = await curl(ours(path), ...options);
      const expected = await curl(theirs(path), ...options);
      assert.equal(mine.status, expected.status, path);
      assert.deepEqual(withoutError(mine.body), plain(expected.body), path);
    }
    for (const path of ['/', '/nope'])
      assert.deepEqual(await curl(ours(path)), await curl(theirs(path)), path);
  });

  test('health checks and the version', async () => {
    /** The checks of a verbose answer come in any order. */
    const sorted = ({ status, body }: Answer) => ({ status, lines: body.split('\n').sort() });
    for (const path of [
      '/health',
      '/health?serializable=true',
      '/health?exclude=NOSPACE',
      '/livez',
      '/livez?verbose',
      '/livez/serializable_read',
      '/livez/none',
      '/readyz',
      '/readyz?verbose',
      '/readyz?exclude=serializable_read&verbose',
      '/readyz?exclude=none',
      '/readyz/linearizable_read',
      '/readyz/data_corruption',
    ])
      assert.deepEqual(sorted(await curl(ours(path))), sorted(await curl(theirs(path))), path);
    const version = async (url: string): Promise<unknown> => plain((await curl(url)).body);
    assert.deepEqual(await version(ours('/version')), await version(theirs('/version')));
  });

  test('requests from other origins, and the path prefix of etcd 3.3', async () => {
    for (const url of [ours, theirs]) {
      const { stdout } = await run('curl', ['-sS', '-i', '-X', 'OPTIONS', url('/v3/kv/range')]);
      assert.match(stdout, /^HTTP\/1\.1 200/);
      assert.match(stdout, /access-control-allow-origin: \*/i);
      assert.equal((await curl(url('/v3beta/kv/range'), '-d', `{"key":"${A}"}`)).status, 200);
    }
  });
});

test('a member can stop while a watch is open over HTTP/1.1', async () => {
  const member = cluster().members[2]!;
  const stream = new CurlStream(`${member.clientUrl}/v3/watch`, '{"create_request":{"key":"dw=="}}');
  await stream.line();
  await member.stop();
  await stream.ended;
  await member.start();
});
