/** Many reads of one large value. Their answers count as memory until the client has them, and further ones wait. */
import assert from 'node:assert/strict';
import { connect } from 'node:http2';
import { buffer } from 'node:stream/consumers';
import { after, afterEach, before, type TestContext, test } from 'node:test';
import { type TableMessage, tableEncode } from '@synod/client/test/wire/table-codec.ts';
import { Keyspace } from '@synod/coordination/keyspace/keyspace.ts';
import { OPEN_ACL } from '@synod/coordination/tree/znode.ts';
import { until } from '@synod/network/test/until.ts';
import type { Admission } from '../../src/base/admission/admission.ts';
import { Work } from '../../src/base/admission/work.ts';
import { OPCODE } from '../../src/capabilities/zookeeper/records/opcodes.ts';
import { REPLIES, REQUESTS } from '../../src/capabilities/zookeeper/records/records.ts';
import { FrameClient } from '../capabilities/zookeeper/frame-client.ts';
import { servedCluster, zookeeperPort } from '../capabilities/zookeeper/served-cluster.ts';
import type { TestMember } from '../member/test-cluster.ts';

const VALUE = Buffer.alloc(100_000, 'v');
const BUDGET_BYTES = 20 * VALUE.length;
const CALLS = 40;
const KEY = { key: Buffer.from('large') };
const reading = (count: number) => () => ({ success: Array(count).fill({ request_range: KEY }) });

let member: TestMember;
let admission: Admission;
const ending: (() => unknown)[] = [];

before(async () => {
  const onHost = (host: { admission: Admission }): void => {
    admission = host.admission;
  };
  member = (await servedCluster({ after: (job) => void ending.push(job) }, {}, { onHost })).members[0]!;
  await member.client.put('large', `${VALUE}`);
  Object.assign(admission['parts'].budget, { bytesMax: BUDGET_BYTES });
});
afterEach(() => until(() => admission.figures.heldBytes === 0));
after(async () => {
  for (const job of ending) await job();
});

/** The streams have no window until `read`. */
function callWithoutReading(t: TestContext, method: string, requestOf: (at: number) => TableMessage) {
  const session = connect(`http://127.0.0.1:${member.running!.clientPorts[0]}`, {
    settings: { initialWindowSize: 0 },
  });
  t.after(() => session.destroy());
  const answers = Array.from({ length: CALLS }, (_, at) => {
    const message = tableEncode(`etcdserverpb.${method.replace('Stream', '')}Request`, requestOf(at));
    const prefix = Buffer.alloc(5);
    prefix.writeUInt32BE(message.length, 1);
    const stream = session.request({
      ':method': 'POST',
      ':path': `/etcdserverpb.KV/${method}`,
      'content-type': 'application/grpc',
    });
    stream.end(Buffer.concat([prefix, message]));
    return buffer(stream).then(
      (bytes) => bytes.includes(VALUE),
      () => false,
    );
  });
  return {
    leave: () => session.destroy(),
    /** Resolves to the number of answers that have the value. */
    async read() {
      session.settings({ initialWindowSize: 2 ** 20 });
      return (await Promise.all(answers)).filter(Boolean).length;
    },
  };
}

for (const [what, method, span] of [
  ['one key', 'Range', KEY],
  ['a short range', 'Range', { ...KEY, range_end: Buffer.from('m') }],
  ['a stream', 'RangeStream', KEY],
] as const)
  test(`AD5 reads of ${what} wait until earlier answers are read`, async (t) => {
    const calls = callWithoutReading(t, method, (at) => ({ ...span, limit: BigInt(1 + at) }));
    await until(() => admission.figures.waiting.memory > CALLS / 2);
    assert.ok(admission.figures.heldBytes < BUDGET_BYTES);
    await member.client.call('KV', 'Range', { key: Buffer.from('small') });
    assert.equal(await calls.read(), CALLS);
  });

for (const reads of [1, 20])
  test(`AD5 unread transactions with ${reads * VALUE.length} bytes are dropped when they have used up the budget`, async (t) => {
    const { stalled } = admission.figures.refusals;
    const calls = callWithoutReading(t, 'Txn', reading(reads));
    await until(() => admission.figures.refusals.stalled > stalled + CALLS / 3);
    calls.leave();
  });

test('AD1 reading transactions take turns after their quorum round', async (t) => {
  const { readTransaction } = Keyspace.prototype;
  let outsideOfJobs = 0;
  t.mock.method(Keyspace.prototype, 'readTransaction', function (this: Keyspace, command: never) {
    if (admission['parts'].turns['jobBeganMs'] === undefined) outsideOfJobs++;
    return readTransaction.call(this, command);
  });
  const writing = member.client.put('other', '');
  await Promise.all([
    writing,
    ...Array.from({ length: 5 }, () => member.client.call('KV', 'Txn', reading(1)())),
  ]);
  assert.equal(outsideOfJobs, 0);
});

test('AD4 a reading transaction passes the write window if it is so long that it goes through the log', async (t) => {
  const { mock } = t.mock.method(Work.prototype, 'mayWrite');
  for (const reads of [1, 20]) await member.client.call('KV', 'Txn', reading(reads)());
  assert.equal(mock.callCount(), 1);
});

test('AD5 reads of a large znode wait for memory, and keep their order', async (t) => {
  const client = new FrameClient(zookeeperPort(member));
  t.after(() => client.socket.destroy());
  await client.begin();
  await client.ask(OPCODE.create, REQUESTS.create, { path: '/large', data: VALUE, acl: OPEN_ACL, flags: 0 });
  // Two other requests of the address take its share, and the one place beyond that.
  const others = [1, 2].map(() => admission.begin({ name: 'other' }, '127.0.0.1'));
  for (const work of others) work.hold(BUDGET_BYTES);
  const xids = ['/', '/large', '/'].map((path) =>
    client.send(OPCODE.getData, REQUESTS.watch, { path, watch: false }),
  );
  await client.reply(xids[0]!);
  await until(() => admission.figures.waiting.memory === 1);
  for (const work of others) work.end();
  assert.ok(VALUE.equals(REPLIES.data.read((await client.reply(xids[1]!)).body).data!));
  await client.reply(xids[2]!);
  assert.deepEqual(
    client.heard.all.slice(-3),
    xids.map((xid) => `xid ${xid}`),
  );
});
