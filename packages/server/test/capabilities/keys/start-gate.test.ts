/** Calls to a member that has just started wait until it has applied everything that the cluster acknowledged. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { CATCHING_UP_TEXT } from '@synod/client/rpc.ts';
import type { ServiceFailure } from '@synod/coordination/service/service-api.ts';
import type { RpcMethod, StreamListener } from '../../../src/capabilities/keys/calls/rpc.ts';
import { StartGate } from '../../../src/capabilities/keys/start-gate.ts';
import { FakeStreamCall, FakeUnaryCall } from './fake-calls.ts';
import { FakeService } from './fake-service.ts';

const RANGE = '/etcdserverpb.KV/Range';
const PUT = '/etcdserverpb.KV/Put';
const WATCH = '/etcdserverpb.Watch/Watch';
const RANGE_STREAM = '/etcdserverpb.KV/RangeStream';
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
      [PUT, answers('put')],
      [STATUS, answers('status')],
      [RANGE_STREAM, { kind: 'stream', open: () => listener }],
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
  const openStream = (made = new FakeStreamCall({}), path = WATCH): StreamListener => {
    const method = methods.get(path)!;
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

/** A member that takes a snapshot. `reads` ends the linearizable reads of its gate. */
function takingSnapshot(context: TestContext, { isOpen = true } = {}) {
  context.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  context.mock.method(performance, 'now', () => Date.now());
  const member = starting();
  const reads: ((failure?: ServiceFailure) => void)[] = [];
  Object.assign(member.service, { hasLeader: true, isTakingSnapshot: true, catchUp: reads.push.bind(reads) });
  member.leader(true);
  if (isOpen) member.gate.open();
  const pass = (ms: number): void => {
    for (let left = ms; left > 0; left -= 50) context.mock.timers.tick(50);
  };
  return { ...member, reads, pass };
}

test('a short snapshot costs calls only a wait', (context) => {
  const { told, call, reads, pass } = takingSnapshot(context);
  call(RANGE);
  call(PUT, { 'synod-has-others': 'true' });
  pass(950);
  assert.deepEqual(told, []);
  reads.pop()!();
  assert.deepEqual(told, ['range', 'put']);
});

test('in a long snapshot, each client gets the text that sends it on, and its call is never made', (context) => {
  const { told, call, reads, pass } = takingSnapshot(context);
  const goClient = { 'client-api-version': '3.7' };
  const calls = [call(PUT), call(RANGE, goClient)];
  pass(5_000);
  reads.pop()!({ kind: 'serviceFailure', code: 'timeout' });
  calls.push(call(PUT, goClient), call(PUT, { 'synod-has-others': 'true' }));
  pass(50);
  reads.pop()!();
  assert.deepEqual(
    calls.map(({ answer }) => answer),
    [CATCHING_UP_TEXT, CATCHING_UP_TEXT, 'there is no connection available', 'etcdserver: no leader'].map(
      (text) => `14 ${text}`,
    ),
  );
  assert.deepEqual(told, []);
});

test('a transfer that was abandoned refuses nothing while reads succeed', (context) => {
  const { told, call, reads, pass } = takingSnapshot(context);
  for (let round = 0; round < 3; round++) {
    call(PUT);
    pass(200);
    reads.pop()!();
    call(PUT);
    pass(10_000);
  }
  assert.equal(told.length, 6);
});

test('calls and streams that wait since the start are sent on when a snapshot begins', (context) => {
  const { told, gate, service, call, openStream, pass } = takingSnapshot(context, { isOpen: false });
  service.isTakingSnapshot = false;
  const [put, stream] = [call(PUT), new FakeStreamCall({})];
  openStream(stream);
  pass(10_000);
  service.isTakingSnapshot = true;
  pass(1_050);
  gate.open();
  assert.deepEqual([put.answer, stream.status], [`14 ${CATCHING_UP_TEXT}`, `14 ${CATCHING_UP_TEXT}`]);
  assert.deepEqual(told, []);
});

test('a RangeStream is sent on during a long snapshot, unless it is serializable', (context) => {
  const { told, openStream, pass } = takingSnapshot(context);
  const [linearizable, serializable] = [new FakeStreamCall({}), new FakeStreamCall({})];
  openStream(linearizable, RANGE_STREAM).onMessage(new Uint8Array());
  openStream(serializable, RANGE_STREAM).onMessage(Uint8Array.of(0x38, 1));
  assert.deepEqual([told, linearizable.status], [['message 56'], undefined]);
  pass(1_100);
  assert.deepEqual([told.length, linearizable.status], [1, `14 ${CATCHING_UP_TEXT}`]);
});
