/** Calls to a member that has just started wait until it has applied everything that the cluster acknowledged. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RpcMethod, StreamListener } from '../../../src/capabilities/keys/calls/rpc.ts';
import { StartGate } from '../../../src/capabilities/keys/start-gate.ts';
import { FakeStreamCall, FakeUnaryCall } from './fake-calls.ts';
import { FakeService } from './fake-service.ts';

const RANGE = '/etcdserverpb.KV/Range';
const WATCH = '/etcdserverpb.Watch/Watch';
const STATUS = '/etcdserverpb.Maintenance/Status';

function starting(options = {}) {
  const told: string[] = [];
  const listener: StreamListener = {
    onMessage: (bytes) => told.push(`message ${bytes[0]}`),
    onHalfClose: () => told.push('half-close'),
    onDrain: () => {},
    onCancel: () => told.push('cancel'),
  };
  const answers = (path: string): RpcMethod => ({ kind: 'unary', handler: () => told.push(path) });
  const service = new FakeService();
  service.hasLeader = false;
  const gate = new StartGate(service, { electionTimeoutMs: 1_000, ...options });
  const methods = gate.guard(
    new Map<string, RpcMethod>([
      [RANGE, answers('range')],
      [STATUS, answers('status')],
      [WATCH, { kind: 'stream', open: () => listener }],
    ]),
  );
  const call = (path: string, metadata = {}): FakeUnaryCall => {
    const made = new FakeUnaryCall(new Uint8Array(), metadata);
    const method = methods.get(path)!;
    assert.ok(method.kind === 'unary');
    method.handler(made);
    return made;
  };
  const openStream = (made = new FakeStreamCall({})): StreamListener => {
    const method = methods.get(WATCH)!;
    assert.ok(method.kind === 'stream');
    return method.open(made);
  };
  const leader = (known: boolean): void => {
    for (const other of service.listeners) other.leaderKnown(known);
  };
  return { told, gate, service, call, openStream, leader };
}

test('calls wait in order, and only the status is answered before', () => {
  const { told, gate, call, openStream } = starting();
  const stream = openStream();
  stream.onMessage(Uint8Array.of(1));
  call(RANGE);
  call(STATUS);
  assert.deepEqual(told, ['status']);
  gate.open();
  assert.deepEqual(told, ['status', 'message 1', 'range']);
  call(RANGE);
  stream.onMessage(Uint8Array.of(2));
  openStream().onHalfClose();
  assert.deepEqual(told.slice(3), ['range', 'message 2', 'half-close']);
});

test('a client with other endpoints is sent on, and its calls are never made', () => {
  const { told, gate, service, call, openStream } = starting();
  const hasOthers = { 'synod-has-others': 'true' };
  const stream = new FakeStreamCall({ ...hasOthers, hasleader: 'true' });
  openStream(stream).onHalfClose();
  const refused = [stream.status, call(RANGE, { ...hasOthers, hasleader: 'true' }).answer];
  call(RANGE, hasOthers);
  service.hasLeader = true;
  refused.push(call(RANGE, hasOthers).answer);
  call(RANGE, { hasleader: 'true' });
  gate.open();
  for (const status of refused) assert.equal(status, '14 etcdserver: no leader');
  assert.deepEqual(told, ['range', 'range']);
});

test('a call that was cancelled meanwhile is not made', () => {
  const { told, gate, call, openStream } = starting();
  call(RANGE).onCancel!('cancelledByClient');
  const stream = openStream();
  stream.onMessage(Uint8Array.of(1));
  stream.onCancel();
  gate.open();
  assert.deepEqual(told, []);
});

test('without a leader for three election timeouts, calls are served with the present state', (context) => {
  context.mock.timers.enable({ apis: ['setTimeout'] });
  const { told, service, call, leader } = starting();
  call(RANGE);
  context.mock.timers.tick(2_999);
  leader(true);
  context.mock.timers.tick(10_000);
  assert.deepEqual(told, [], 'with a leader, calls keep waiting');
  leader(false);
  context.mock.timers.tick(2_999);
  assert.deepEqual(told, []);
  context.mock.timers.tick(1);
  assert.deepEqual(told, ['range']);
  assert.equal(service.listeners.size, 0);
});

test('MC8: a managed member without a leader stays closed until its state has authentication', (context) => {
  context.mock.timers.enable({ apis: ['setTimeout'] });
  const { told, service, call } = starting({ isManaged: true });
  call(RANGE);
  context.mock.timers.tick(3_000);
  assert.deepEqual(told, []);
  Object.defineProperty(service, 'authEnabled', { value: true });
  context.mock.timers.tick(3_000);
  assert.deepEqual(told, ['range']);
});
