/** Wrong requests of ZooKeeper clients: each gets the answer of a real server, and other clients notice nothing. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { OPEN_ACL, zkSessionId } from '@synod/coordination/tree/znode.ts';
import { framed, type JuteWriter } from '../../../src/capabilities/zookeeper/records/jute.ts';
import { OPCODE } from '../../../src/capabilities/zookeeper/records/opcodes.ts';
import { REQUEST_HEADER, REQUESTS } from '../../../src/capabilities/zookeeper/records/records.ts';
import type { TestCluster } from '../../member/test-cluster.ts';
import { askWord, FrameClient, multiOf } from './frame-client.ts';
import { servedCluster, zookeeperPort } from './served-cluster.ts';

const endings: (() => unknown)[] = [];
let cluster: TestCluster;
let bystander: FrameClient;

before(async () => {
  cluster = await servedCluster({ after: (job) => endings.push(job) });
  bystander = new FrameClient(port());
  await bystander.begin();
  const create = { path: '/watched', data: null, acl: OPEN_ACL, flags: 0 };
  assert.equal((await bystander.ask(OPCODE.create, REQUESTS.create, create)).err, 0);
});

after(async () => {
  bystander.socket.destroy();
  for (const end of endings.reverse()) await end();
});

const port = (): number => zookeeperPort(cluster.members[0]);

const framesReceived = async (): Promise<number> =>
  Number(/Received: (\d+)/.exec(await askWord(port(), 'srvr'))![1]);

/** Waits until the member has read more frames than `before`, and reads no further. @returns how many more */
async function framesUntilStalled(before: number): Promise<number> {
  let [last, now] = [before, before];
  while (now === before || now > last) [last, now] = [now, await framesReceived()];
  return now - before;
}

/** Runs with a client that has a session, and then checks that the bystander is served as before. */
function served(title: string, run: (client: FrameClient) => Promise<void>): void {
  test(title, { timeout: 60_000 }, async (t) => {
    const client = new FrameClient(port());
    t.after(() => client.socket.destroy());
    await client.begin();
    await run(client);
    const { err } = await bystander.ask(OPCODE.exists, REQUESTS.watch, { path: '/watched', watch: true });
    assert.equal(err, 0);
    assert.equal(
      bystander.heard.count((line) => line === 'closed'),
      0,
    );
  });
}

for (const length of [0xfffff + 1, 2 ** 31 - 1, -1, -(2 ** 31)])
  served(`a frame of ${length} bytes ends the connection`, async (client) => {
    const bytes = Buffer.alloc(8);
    bytes.writeInt32BE(length);
    client.socket.write(bytes);
    await client.closed();
    assert.deepEqual(client.heard.all, ['closed']);
  });

served('a frame without a whole header ends the connection', async (client) => {
  client.frame((writer) => writer.int(1));
  await client.closed();
});

for (const opcode of [999, -10, -1, 0, 10, 13])
  served(`opcode ${opcode} is refused with -6, and then the connection ends`, async (client) => {
    const { err, zxid } = await client.ask(opcode, REQUESTS.path, { path: '/' });
    assert.deepEqual([err, zxid], [-6, -1]);
    await client.closed();
  });

served('opcode 20, which only servers use, ends the connection without an answer', async (client) => {
  client.send(OPCODE.deleteContainer, REQUESTS.path, { path: '/' });
  await client.closed();
  assert.deepEqual(client.heard.all, ['closed']);
});

const create = { path: '/new', data: null, acl: OPEN_ACL };

served('createTTL without the flags of a TTL is refused, and the server lives on', async (client) => {
  for (const flags of [0, 1, 4, 7, -1]) {
    const { err } = await client.ask(OPCODE.createTtl, REQUESTS.createTtl, { ...create, flags, ttl: 1_000 });
    assert.equal(err, -8, `flags ${flags}`);
  }
  for (const ttl of [0, -1, 2 ** 40, -(2 ** 62)]) {
    const { err } = await client.ask(OPCODE.createTtl, REQUESTS.createTtl, { ...create, flags: 5, ttl });
    assert.equal(err, -8, `TTL ${ttl}`);
  }
});

served('paths that are none are refused', async (client) => {
  for (const path of ['', 'a', '//', '/a/', '/.', '/a/..', '/\0', '/\x01', '/\xff'])
    assert.notEqual((await client.ask(OPCODE.create, REQUESTS.create, { ...create, path, flags: 0 })).err, 0);
});

served(
  'unknown schemes are refused, also those that are named as properties of all objects',
  async (client) => {
    for (const scheme of ['kerberos', ...Object.getOwnPropertyNames(Object.prototype)]) {
      const request = { ...create, acl: [{ permissions: 31, scheme, id: 'ip' }], flags: 0 };
      assert.equal((await client.ask(OPCODE.create, REQUESTS.create, request)).err, -114, scheme);
    }
  },
);

served('a megabyte in an access list or a quota does not hold up the member', async (client) => {
  const errorOf = async (path: string, more: object = {}): Promise<number> =>
    (await client.ask(OPCODE.create, REQUESTS.create, { ...create, path, flags: 0, ...more })).err;
  const id = `${':'.repeat(1_000_000)}x`;
  assert.equal(await errorOf('/limited', { acl: [{ permissions: 31, scheme: 'digest', id }] }), -114);
  await errorOf('/zookeeper/quota/limited');
  await errorOf('/zookeeper/quota/limited/zookeeper_limits', { data: Buffer.alloc(1_000_000, 'x') });
  assert.equal(await errorOf('/limited'), 0);
});

served('large answers are made only as fast as their client reads them', async (client) => {
  const large = { path: '/large', watch: false };
  await client.ask(OPCODE.create, REQUESTS.create, {
    ...create,
    ...large,
    data: Buffer.alloc(1_000_000),
    flags: 0,
  });
  const before = await framesReceived();
  client.socket.pause().cork();
  const xids = Array.from({ length: 80 }, () => client.send(OPCODE.getData, REQUESTS.watch, large));
  client.socket.uncork();
  assert.ok((await framesUntilStalled(before)) < xids.length);
  client.socket.resume();
  for (const xid of xids) assert.equal((await client.reply(xid)).err, 0);
  const all = await client.ask(
    OPCODE.multiRead,
    multiOf(OPCODE.getData, REQUESTS.watch),
    xids.map(() => large),
  );
  assert.equal(all.err, -5);
});

served('a session of another cluster has expired, whatever zxid its client has seen', async () => {
  const moved = new FrameClient(port());
  const { timeOut } = await moved.begin({
    sessionId: zkSessionId('0100000000000001'),
    lastZxidSeen: 2 ** 40,
  });
  assert.equal(timeOut, 0);
  await moved.closed();
});

/** Everything that a client may send with a path, cut short at every byte. */
const CUT: readonly (readonly [opcode: number, write: (writer: JuteWriter) => void])[] = [
  [OPCODE.create, (writer) => REQUESTS.create.write(writer, { ...create, flags: 0 })],
  [OPCODE.setData, (writer) => REQUESTS.setData.write(writer, { path: '/watched', data: null, version: 0 })],
  [OPCODE.exists, (writer) => REQUESTS.watch.write(writer, { path: '/watched', watch: true })],
  [OPCODE.addWatch, (writer) => REQUESTS.addWatch.write(writer, { path: '/watched', mode: 1 })],
  [OPCODE.multi, (writer) => writer.int(OPCODE.create)],
  [OPCODE.setWatches2, (writer) => writer.long(0)],
];

served('records that are cut short are refused with -5, and the connection goes on', async (client) => {
  let xid = 1_000;
  for (const [opcode, write] of CUT) {
    let length = 0;
    let wholeLength = 1;
    while (length < wholeLength) {
      xid++;
      client.frame((writer) => {
        REQUEST_HEADER.write(writer, { xid, type: opcode });
        const start = writer.length;
        write(writer);
        wholeLength = writer.length - start;
        writer.truncate(start + length);
      });
      assert.equal((await client.reply(xid)).err, -5, `opcode ${opcode}, ${length} bytes`);
      length++;
    }
  }
  assert.equal((await client.ask(OPCODE.exists, REQUESTS.watch, { path: '/', watch: false })).err, 0);
});

served('a wrong password gets no session, and leaves the connection of the session alone', async (client) => {
  const owner = new FrameClient(port());
  const { sessionId, passwd } = await owner.begin();
  for (const wrong of [null, Buffer.alloc(0), Buffer.alloc(16, 1), Buffer.alloc(1_000)]) {
    const thief = new FrameClient(port());
    const { timeOut, sessionId: given } = await thief.begin({ sessionId, passwd: wrong });
    assert.deepEqual([timeOut, given], [0, '']);
    await thief.closed();
  }
  assert.equal((await owner.ask(OPCODE.whoAmI, REQUESTS.sync, { path: null })).err, 0);
  const unknown = new FrameClient(port());
  assert.equal((await unknown.begin({ sessionId, passwd, lastZxidSeen: 0 })).sessionId, sessionId);
  await owner.closed();
  unknown.socket.destroy();
  assert.equal((await client.ask(OPCODE.whoAmI, REQUESTS.sync, { path: null })).err, 0);
});

served('the answer to addAuth has the xid of its request, which Go’s client counts up', async (client) => {
  client.send(OPCODE.auth, REQUESTS.auth, { type: 0, scheme: 'digest', auth: Buffer.from('a:b') }, 700);
  await client.ask(OPCODE.whoAmI, REQUESTS.sync, { path: null });
  assert.ok(client.heard.all.includes('xid 700'));
});

served('refused authentication ends the connection', async (client) => {
  client.send(OPCODE.auth, REQUESTS.auth, { type: 0, scheme: 'nope', auth: null }, -4);
  assert.equal((await client.reply(-4)).err, -115);
  await client.closed();
});

test('bytes that are no request to connect end the connection', { timeout: 60_000 }, async () => {
  for (const bytes of ['GET / HTTP/1.1\r\n\r\n', '\x16\x03\x01\x02\x00\x01', '\0\0\0\x04abcd', 'quit']) {
    const client = new FrameClient(port());
    client.socket.write(bytes, 'latin1');
    await client.closed();
  }
});

test('pings are not read while their answers pile up', { timeout: 120_000 }, async (t) => {
  const client = new FrameClient(port());
  const { socket } = client;
  t.after(() => socket.destroy());
  await client.begin();
  const ping = framed((writer) => REQUEST_HEADER.write(writer, { xid: -2, type: OPCODE.ping }));
  const pings = 1_000_000;
  const answerBytes = 20;
  const before = await framesReceived();
  socket.removeAllListeners('data').pause();
  socket.write(Buffer.alloc(pings * ping.length, ping));
  assert.ok((await framesUntilStalled(before)) < pings);
  let missingBytes = pings * answerBytes;
  for await (const bytes of socket) {
    missingBytes -= bytes.length;
    if (missingBytes <= 0) break;
  }
  assert.equal(missingBytes, 0);
});
