/** Limits on clients' connections and requests, over gRPC, the gateway and TLS. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { tableEncode } from '@synod/client/test/wire/table-codec.ts';
import { CertificateFolder, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import { Work } from '../../src/base/admission/work.ts';
import { call, greeting } from './flood-frames.ts';
import { type ClusterOptions, TestCluster, type TestMember } from './test-cluster.ts';

const LIMIT = { timeout: 300_000 };
const TOO_MANY = '8 etcdserver: too many requests';

async function oneMember(context: TestContext, options: ClusterOptions): Promise<TestMember> {
  const cluster = await TestCluster.started(context, { ...options, size: 1 });
  return cluster.members[0]!;
}

/** Connects, and finds out whether the member keeps the connection or closes it at once. */
async function connected(context: TestContext, port: number): Promise<{ socket: Socket; isKept: boolean }> {
  const socket = connect(port, '127.0.0.1');
  context.after(() => socket.destroy());
  socket.on('error', () => undefined);
  await once(socket, 'connect');
  const closed = once(socket.resume(), 'close').then(() => false);
  // A response proves that the connection was accepted.
  socket.write('GET /health HTTP/1.1\r\nhost: member\r\n\r\n');
  return { socket, isKept: await Promise.race([closed, once(socket, 'data').then(() => true)]) };
}

test(
  'connections beyond the limit of one address are closed and logged, and open ones stay',
  LIMIT,
  async (t) => {
    const member = await oneMember(t, {
      connectionsMax: 100,
      connectionsPerAddressMax: 3,
      metricsUrls: ['http://127.0.0.1:0'],
    });
    await member.client.put('k', 'v');
    const [port] = member.running!.clientPorts;
    const first = await connected(t, port!);
    assert.ok(first.isKept);
    // Connections to the metrics' addresses count too.
    assert.ok((await connected(t, member.running!.metricsPorts[0]!)).isKept);
    assert.ok(!(await connected(t, port!)).isKept);
    assert.ok(!(await connected(t, member.running!.metricsPorts[0]!)).isKept);
    assert.equal(await member.client.get('k'), 'v');
    await member.lines.until((line) =>
      /closed a connection of a client: this address has 3 connections/.test(line),
    );
    first.socket.destroy();
    // The member notices the closed connection a moment later.
    while (!(await connected(t, port!)).isKept);
  },
);

test('over TLS a connection counts from before its handshake', LIMIT, async (t) => {
  const folder = new CertificateFolder(t);
  const authority = new TestAuthority();
  const member = await oneMember(t, {
    connectionsMax: 4,
    tls: {
      own: folder.issued('member', authority.issue()),
      requiresCertificate: false,
      commonNameIsUser: false,
      checksAddress: false,
      versionMin: 'TLSv1.2',
    },
  });
  const [port] = member.running!.clientPorts;
  const silent = [connect(port!, '127.0.0.1'), connect(port!, '127.0.0.1')];
  for (const socket of silent) {
    t.after(() => socket.destroy());
    await once(socket, 'connect');
  }
  const third = connect(port!, '127.0.0.1').resume();
  third.on('error', () => undefined);
  await once(third, 'close');
  await member.lines.until((line) => /this address has 2 connections already/.test(line));
});

test(
  'requests beyond the rate of a connection are refused, and other connections are not affected',
  LIMIT,
  async (t) => {
    const member = await oneMember(t, { requestsPerSecondMax: 5 });
    const results = await Promise.allSettled(
      Array.from({ length: 50 }, (_, i) => member.client.put(`k${i}`, 'v')),
    );
    const refused = results.filter((result) => result.status === 'rejected');
    // The number depends on how long they take. The budget itself is tested with a controlled clock.
    assert.ok(refused.length > 0 && refused.length < 50, `${refused.length} refused`);
    for (const { reason } of refused) assert.equal(reason.message, TOO_MANY);

    const url = `http://127.0.0.1:${member.running!.clientPorts[0]}`;
    const statuses = await gatewayStatuses(t, member, 20);
    assert.equal(statuses[0], 200);
    assert.ok(statuses.includes(429), statuses.join());
    assert.equal((await fetch(`${url}/health`)).status, 200);
  },
);

/** The statuses of this many calls, one after the other on one connection. */
async function gatewayStatuses(context: TestContext, member: TestMember, count: number): Promise<number[]> {
  const socket = connect(member.running!.clientPorts[0]!, '127.0.0.1');
  context.after(() => socket.destroy());
  const body = JSON.stringify({ key: Buffer.from('k1').toString('base64') });
  const request = `POST /v3/kv/range HTTP/1.1\r\nhost: member\r\ncontent-length: ${body.length}\r\n\r\n${body}`;
  socket.write(request.repeat(count));
  let text = '';
  const statuses = (): number[] =>
    [...text.matchAll(/HTTP\/1\.1 (\d+)/g)].map(([, status]) => Number(status));
  for await (const chunk of socket) {
    text += chunk;
    if (statuses().length === count) break;
  }
  return statuses();
}

const PREFIX = { range_end: Buffer.from('m') };

for (const [what, span, isBusy] of [
  ['a key', {}, false],
  ['a prefix', PREFIX, false],
  ['a key on a busy member', {}, true],
  ['a prefix on a busy member', PREFIX, true],
] as const)
  test(`large reads of ${what} are made no faster than their client takes the answers`, LIMIT, async (t) => {
    const [calls, valueBytes] = [200, 500_000];
    const member = await oneMember(t, {});
    await member.client.put('large', 'x'.repeat(valueBytes));
    const port = member.running!.clientPorts[0]!;
    const rangesRead = async (): Promise<number> => {
      const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
      return Number(/^etcd_mvcc_range_total (\d+)/m.exec(metrics)![1]);
    };
    const before = await rangesRead();
    // A busy member has no time left when a read wakes, so the read waits for a later turn.
    if (isBusy) t.mock.method(Work.prototype, 'run', Work.prototype.later);
    const socket = connect(port, '127.0.0.1').pause();
    t.after(() => socket.destroy());
    // The limits differ, because equal lists would be built once.
    const range = (at: number) =>
      Buffer.from(
        tableEncode('etcdserverpb.RangeRequest', {
          key: Buffer.from('large'),
          limit: BigInt(1 + at),
          ...span,
        }),
      );
    const requests = Array.from({ length: calls }, (_, at) => call(2 * at + 1, 'KV/Range', range(at)));
    socket.write(Buffer.concat([greeting(), ...requests.flat()]));
    // Wait until the member has begun to read, and has stopped again.
    let [previous, read] = [0, 0];
    while (read === 0 || read > previous) [previous, read] = [read, (await rangesRead()) - before];
    assert.ok(read < calls / 2, `${read} of ${calls} ranges were read`);
    for await (const _ of socket) if (socket.bytesRead > calls * valueBytes) break;
    assert.equal((await rangesRead()) - before, calls);
  });
