/** Calls by method, status and client version, and streams that fail because of the client. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CALLS } from '@synod/client/rpc.ts';
import {
  CLIENT_VERSION_LENGTH_MAX,
  CLIENT_VERSIONS_MAX,
  CODE_NAMES,
} from '../../../../src/capabilities/keys/metrics/call-metrics.ts';
import { aCall, connectedMetrics, metricWorld, scrape } from '../../../metrics/metric-world.ts';

const labelsOf = (type: string, service: string, method: string): string =>
  `grpc_type="${type}",grpc_service="${service}",grpc_method="${method}"`;

test('calls by method and status', async () => {
  const metrics = connectedMetrics(metricWorld());
  metrics.calls.callStarted(aCall('/etcdserverpb.KV/Put'), undefined);
  metrics.calls.callStarted(aCall('/etcdserverpb.KV/Put'), undefined);
  metrics.calls.callEnded(aCall('/etcdserverpb.KV/Put'), 0);
  metrics.calls.callEnded(aCall('/etcdserverpb.KV/Put'), 8);
  const values = await scrape(metrics);
  const put = labelsOf('unary', 'etcdserverpb.KV', 'Put');
  assert.equal(values.get(`grpc_server_started_total{${put}}`), 2);
  assert.equal(values.get(`grpc_server_handled_total{${put},grpc_code="OK"}`), 1);
  assert.equal(values.get(`grpc_server_handled_total{${put},grpc_code="ResourceExhausted"}`), 1);
});

test('every call has a row for each status from the start, so that a rate includes the first failure', async () => {
  const metrics = connectedMetrics(metricWorld());
  const of = async (name: string) => [...(await scrape(metrics))].filter(([key]) => key.startsWith(name));
  assert.deepEqual(await of('grpc_server_'), []);
  metrics.calls.serves(CALLS.map(({ path }) => path));
  for (const [name, rowsOfCall] of [
    ['grpc_server_started_total', 1],
    ['grpc_server_handled_total', CODE_NAMES.length],
    ['grpc_server_msg_received_total', 1],
    ['grpc_server_msg_sent_total', 1],
  ] as const) {
    const rows = await of(name);
    assert.equal(rows.length, CALLS.length * rowsOfCall, name);
    assert.ok(rows.every(([, value]) => value === 0));
  }
});

test('messages: one each way for a unary call, and every message of a stream', async () => {
  const metrics = connectedMetrics(metricWorld());
  const { calls } = metrics;
  const messages = async (type: string, service: string, method: string) => {
    const values = await scrape(metrics);
    const labels = labelsOf(type, service, method);
    return ['received', 'sent'].map((way) => values.get(`grpc_server_msg_${way}_total{${labels}}`));
  };
  const put = aCall('/etcdserverpb.KV/Put');
  calls.callStarted(put, undefined);
  assert.deepEqual(await messages('unary', 'etcdserverpb.KV', 'Put'), [1, 0]);
  calls.callEnded(put, 14);
  assert.deepEqual(await messages('unary', 'etcdserverpb.KV', 'Put'), [1, 1]);

  const [ended, open] = [
    aCall('/etcdserverpb.Watch/Watch', 2, 5),
    { ...aCall('/etcdserverpb.Watch/Watch', 1, 0) },
  ];
  for (const call of [ended, open]) calls.callStarted(call, undefined);
  calls.callEnded(ended, 1);
  const watch = () => messages('bidi_stream', 'etcdserverpb.Watch', 'Watch');
  assert.deepEqual(await watch(), [3, 5]);
  Object.assign(open, { messagesSent: 7 });
  assert.deepEqual(await watch(), [3, 12]);
});

test('how long calls take, if configured', async () => {
  const world = metricWorld();
  const metrics = connectedMetrics(world);
  const [put, slowPut] = [aCall('/etcdserverpb.KV/Put'), aCall('/etcdserverpb.KV/Put')];
  metrics.calls.callStarted(slowPut, undefined);
  world.nowMs = 300;
  metrics.calls.callStarted(put, undefined);
  world.nowMs = 304;
  metrics.calls.callEnded(put, 0);
  metrics.calls.callEnded(slowPut, 14);
  const values = await scrape(metrics);
  const labels = labelsOf('unary', 'etcdserverpb.KV', 'Put');
  const upTo = (le: string): number | undefined =>
    values.get(`grpc_server_handling_seconds_bucket{le="${le}",${labels}}`);
  assert.deepEqual(['0.005', '0.25', '0.5', '+Inf'].map(upTo), [1, 1, 2, 2]);
  assert.equal(values.get(`grpc_server_handling_seconds_sum{${labels}}`), 0.308);

  const basic = connectedMetrics(metricWorld(), false);
  basic.calls.callStarted(put, undefined);
  basic.calls.callEnded(put, 0);
  assert.doesNotMatch(await basic.registry.metrics(), /handling_seconds/);
});

test('every call of etcd is counted with its type', async () => {
  const types = { unary: 'unary', serverStream: 'server_stream', bothStream: 'bidi_stream' };
  const metrics = connectedMetrics(metricWorld());
  for (const { path } of CALLS) metrics.calls.callStarted(aCall(path), undefined);
  const values = await scrape(metrics);
  for (const { path, kind } of CALLS) {
    const [, service, method] = path.split('/');
    const labels = labelsOf(types[kind], service!, method!);
    assert.equal(values.get(`grpc_server_started_total{${labels}}`), 1, `${path} is ${kind}`);
  }
});

test('requests by client version, with a limited number of versions', async () => {
  const metrics = connectedMetrics(metricWorld());
  const { calls } = metrics;
  calls.callStarted(aCall('/etcdserverpb.KV/Put'), '3.7.0');
  calls.callStarted(aCall('/etcdserverpb.KV/Range'), '3.7.0');
  calls.callStarted(aCall('/etcdserverpb.KV/Range'), undefined);
  calls.callStarted(aCall('/etcdserverpb.Watch/Watch'), '3.6.1');
  const counted = (type: string, version: string) => async () =>
    (await scrape(metrics)).get(
      `etcd_server_client_requests_total{type="${type}",client_api_version="${version}"}`,
    );
  assert.equal(await counted('unary', '3.7.0')(), 2);
  assert.equal(await counted('unary', 'unknown')(), 1);
  assert.equal(await counted('stream', '3.6.1')(), 1);
  for (let i = 0; i < CLIENT_VERSIONS_MAX + 5; i++)
    calls.callStarted(aCall('/etcdserverpb.KV/Put'), `made up ${i}`);
  assert.equal(await counted('unary', 'other')(), 6);
  calls.callStarted(aCall('/etcdserverpb.KV/Put'), '3.7.0');
  assert.equal(await counted('unary', '3.7.0')(), 3, 'a known version is still counted');
  calls.callStarted(aCall('/etcdserverpb.Watch/Watch'), 'v'.repeat(10_000));
  assert.equal(await counted('stream', 'v'.repeat(CLIENT_VERSION_LENGTH_MAX))(), 1);
});

test('watch and keep-alive streams that failed because of the client', async () => {
  const metrics = connectedMetrics(metricWorld());
  const { calls } = metrics;
  const internal = 13;
  calls.callEnded(aCall('/etcdserverpb.Watch/Watch'), internal);
  calls.callEnded(aCall('/etcdserverpb.Lease/LeaseKeepAlive'), internal);
  calls.callEnded(aCall('/etcdserverpb.Lease/LeaseKeepAlive'), internal);
  // A disconnected client, or a missing leader, does not count as a failure caused by the client.
  for (const code of [0, 1, 14]) calls.callEnded(aCall('/etcdserverpb.Watch/Watch'), code);
  calls.callEnded(aCall('/etcdserverpb.KV/Put'), internal);
  const values = await scrape(metrics);
  const name = 'etcd_network_server_stream_failures_total';
  assert.deepEqual(
    [...values].filter(([key]) => key.startsWith(name)),
    [
      [`${name}{Type="receive",API="watch"}`, 1],
      [`${name}{Type="receive",API="lease-keepalive"}`, 2],
    ],
  );
});
