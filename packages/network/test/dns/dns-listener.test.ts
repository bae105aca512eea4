/** A DNS server of our own, asked by Node's resolver and by hand. */

import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { Resolver } from 'node:dns/promises';
import { EventEmitter, once } from 'node:events';
import { connect } from 'node:net';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type DnsHandler, DnsListener, withLength } from '../../src/dns/dns-listener.ts';
import { DNS_TYPES, type DnsRecord, decodeQuery, encodeAnswer } from '../../src/dns/dns-message.ts';
import { askOverUdp, headerOf, queryBytes } from './raw-query.ts';

const LIMIT = { timeout: 60_000 };
const NAME = 'web.service.test';

const record = (data: object): DnsRecord => ({ name: NAME, ttlSeconds: 5, ...data }) as DnsRecord;
const SOA = record({
  type: 'SOA',
  name: 'test',
  primary: 'ns.test',
  mailbox: 'admin.test',
  serial: 1,
  refreshSeconds: 2,
  retrySeconds: 3,
  expireSeconds: 4,
  negativeTtlSeconds: 5,
});

const RECORDS: Readonly<Record<number, readonly DnsRecord[]>> = {
  [DNS_TYPES.A]: Array.from({ length: 200 }, (_, i) => record({ type: 'A', address: `10.0.0.${i}` })),
  [DNS_TYPES.AAAA]: [
    record({ type: 'AAAA', address: '2001:db8::1' }),
    record({ type: 'AAAA', address: '::ffff:1.2.3.4' }),
  ],
  [DNS_TYPES.TXT]: [record({ type: 'TXT', texts: ['version=1', 'second text'] })],
  [DNS_TYPES.SRV]: [
    record({ type: 'SRV', priority: 1, weight: 2, port: 8080, target: `node1.${NAME}` }),
    record({ type: 'SRV', priority: 1, weight: 2, port: 8081, target: 'other.test' }),
  ],
  [DNS_TYPES.CNAME]: [record({ type: 'CNAME', target: 'real.test' })],
  [DNS_TYPES.SOA]: [SOA],
};

const handler: DnsHandler = ({ name, type }, answer) =>
  setImmediate(() =>
    answer(
      name === NAME
        ? { answers: RECORDS[type] ?? [], authorities: RECORDS[type] === undefined ? [SOA] : [] }
        : { failure: 'noSuchName', authorities: [SOA] },
    ),
  );

async function listen(t: TestContext): Promise<{ readonly port: number; readonly resolver: Resolver }> {
  const listener = await DnsListener.open({
    address: { host: '127.0.0.1', port: 0 },
    handler,
    onTrouble: (error) => assert.fail(error),
  });
  t.after(() => listener.close());
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${listener.port}`]);
  return { port: listener.port, resolver };
}

test('Node’s resolver gets records of each type', LIMIT, async (t) => {
  const { resolver } = await listen(t);
  assert.deepEqual(await resolver.resolve6(NAME), ['2001:db8::1', '::ffff:1.2.3.4']);
  assert.deepEqual(await resolver.resolveTxt(NAME), [['version=1', 'second text']]);
  assert.deepEqual(
    (await resolver.resolveSrv(NAME)).map(({ name, port }) => `${name}:${port}`).sort(),
    [`node1.${NAME}:8080`, 'other.test:8081'].sort(),
  );
  assert.deepEqual(await resolver.resolveCname(NAME), ['real.test']);
  const { nsname, minttl } = await resolver.resolveSoa(NAME);
  assert.deepEqual([nsname, minttl], ['ns.test', 5]);
});

test('an answer that is too long for UDP is asked for again over TCP', LIMIT, async (t) => {
  const { resolver } = await listen(t);
  assert.equal((await resolver.resolve4(NAME)).length, 200);
});

test('an unknown name and a name without such a record are told apart', LIMIT, async (t) => {
  const { resolver } = await listen(t);
  await assert.rejects(resolver.resolve4('other.test'), { code: 'ENOTFOUND' });
  await assert.rejects(resolver.resolveMx(NAME), { code: 'ENODATA' });
});

/** A query for the SRV records of a name, with an id. */
function query(id: number, name = NAME, flags = 0x0100): Buffer {
  return queryBytes(name, { id, flags, type: DNS_TYPES.SRV });
}

test(
  'several questions on one connection are all answered, each with the name as it was spelled',
  LIMIT,
  async (t) => {
    const { port } = await listen(t);
    const socket = connect(port, '127.0.0.1');
    t.after(() => socket.destroy());
    const ids = Array.from({ length: 300 }, (_, i) => i);
    for (const id of ids) {
      const bytes = query(id, 'WeB.service.TEST');
      socket.write(Buffer.concat([Buffer.from([0, bytes.length]), bytes]));
    }
    const answered = new Set<number>();
    let received = Buffer.alloc(0);
    for await (const chunk of socket) {
      received = Buffer.concat([received, chunk as Buffer]);
      while (received.length >= 2 && received.length >= 2 + received.readUInt16BE(0)) {
        const message = received.subarray(2, 2 + received.readUInt16BE(0));
        assert.ok(message.includes('WeB'));
        answered.add(message.readUInt16BE(0));
        received = received.subarray(2 + message.length);
      }
      if (answered.size === ids.length) break;
    }
    assert.equal(answered.size, ids.length);
  },
);

test('malformed queries get an error, and responses and fragments get nothing', LIMIT, async (t) => {
  const { port } = await listen(t);
  const socket = createSocket('udp4');
  t.after(() => socket.close());
  const pointer = Buffer.concat([query(1).subarray(0, 12), Buffer.from([0xc0, 12, 0, 1, 0, 1])]);
  const cases = [
    [Buffer.alloc(5), undefined],
    [query(7, NAME, 0x8000), undefined],
    [query(2).subarray(0, 20), 1],
    [pointer, 1],
    [query(3, NAME, 0x2800), 4],
    [query(4, 'x.test'), 3],
  ] as const;
  for (const [bytes, code] of cases) {
    socket.send(bytes, port, '127.0.0.1');
    if (code === undefined) continue;
    const [answer] = (await once(socket, 'message')) as [Buffer];
    assert.equal(answer.readUInt16BE(0), bytes.readUInt16BE(0));
    assert.equal(answer[3]! & 0xf, code);
  }
});

test('no bytes make the decoder throw, and every query that it reads can be answered', () => {
  let seed = 1;
  const random = (max: number): number => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % max;
  };
  const original = query(9);
  for (let round = 0; round < 2_000; round++) {
    const bytes = Buffer.from(original.subarray(0, random(original.length + 1)));
    for (let i = random(4); i > 0 && bytes.length > 0; i--) bytes[random(bytes.length)] = random(256);
    const decoded = decodeQuery(bytes);
    if (decoded !== undefined)
      assert.ok(encodeAnswer(decoded, { answers: RECORDS[DNS_TYPES.A]! }, decoded.udpBytesMax).length <= 512);
  }
});

test(
  'answers that are as good as all of them are shortened, and the client is not sent to TCP',
  LIMIT,
  async (t) => {
    const listener = await DnsListener.open({
      address: { host: '127.0.0.1', port: 0 },
      handler: (_, answer) => answer({ answers: RECORDS[DNS_TYPES.A]!, mayBeShortened: true }),
      onTrouble: (error) => assert.fail(error),
    });
    t.after(() => listener.close());
    const resolver = new Resolver();
    resolver.setServers([`127.0.0.1:${listener.port}`]);
    const found = await resolver.resolve4(NAME);
    assert.ok(found.length > 20 && found.length < 200, `${found.length} of 200`);
    assert.equal(found[0], '10.0.0.0');
  },
);

const SUBNET = [0, 8, 0, 7, 0, 1, 24, 0, 192, 0, 2];

test(
  'a query cut short at any byte is malformed, over UDP and over a connection that the client has ended',
  LIMIT,
  async (t) => {
    const { port } = await listen(t);
    const whole = queryBytes(NAME, { udpBytes: 4_096, options: SUBNET });
    const overTcp = async (length: number, bytes: Buffer): Promise<Buffer> =>
      Buffer.concat(
        await connect(port, '127.0.0.1')
          .end(Buffer.of(0, length, ...bytes))
          .toArray(),
      ).subarray(2);
    for (let length = 12; length < whole.length; length++) {
      const part = whole.subarray(0, length);
      assert.equal(headerOf(await askOverUdp(port, part)).code, 1, `${length} bytes`);
      assert.equal(headerOf(await overTcp(length, part)).code, 1);
      assert.equal((await overTcp(whole.length, part)).length, 0);
    }
    assert.equal(headerOf(await overTcp(whole.length, whole)).answers, 200);
  },
);

test(
  'EDNS: the offered size counts, the subnet comes back, and a later version is refused',
  LIMIT,
  async (t) => {
    const { port } = await listen(t);
    const answer = await askOverUdp(port, queryBytes(NAME, { udpBytes: 4_096, options: SUBNET }));
    assert.equal(headerOf(answer).answers, 200);
    assert.deepEqual([...answer.subarray(-SUBNET.length)], SUBNET);
    const refusal = await askOverUdp(port, queryBytes(NAME, { udpBytes: 4_096, version: 1 }));
    assert.deepEqual([headerOf(refusal).answers, refusal.at(-6)], [0, 1]);
  },
);

test('thousands of SRV records are shortened in few steps, together with their addresses', () => {
  const targets = Array.from({ length: 4_000 }, (_, at) => `node${at}.test`);
  const answers = targets.map((target) => record({ type: 'SRV', priority: 1, weight: 1, port: 1, target }));
  const additionals = targets.map((name) => record({ type: 'A', name, address: '192.0.2.1' }));
  let encodings = 0;
  Object.defineProperty(answers[0], 'port', { get: () => ++encodings });
  const bytes = encodeAnswer(decodeQuery(query(1))!, { answers, additionals, mayBeShortened: true }, 0xffff);
  assert.ok(encodings < 20, `${encodings} encodings`);
  assert.ok(bytes.length <= 0xffff && bytes.length > 0xff00);
  const header = headerOf(Buffer.from(bytes));
  assert.equal(header.additionals, header.answers);
});

test('an answer that comes after the listener was closed is dropped', LIMIT, async () => {
  const asked = new EventEmitter();
  const address = { host: '127.0.0.1', port: 0 };
  const listener = await DnsListener.open({
    address,
    handler: (_, answer) => asked.emit('question', answer),
    onTrouble: assert.fail,
  });
  const socket = createSocket('udp4');
  socket.send(query(1), listener.port, address.host, () => socket.close());
  const [answer] = await once(asked, 'question');
  listener.close();
  assert.doesNotThrow(() => answer({}));
});

test('a flood over TCP gets only a few answers in each turn of the event loop', LIMIT, async (t) => {
  let asked = 0;
  const listener = await DnsListener.open({
    address: { host: '127.0.0.1', port: 0 },
    handler(_, answer) {
      asked++;
      answer({});
    },
    onTrouble: (error) => assert.fail(error),
  });
  const client = connect(listener.port, '127.0.0.1').resume();
  t.after(() => {
    client.destroy();
    listener.close();
  });
  const query = withLength(queryBytes(NAME));
  client.write(Buffer.alloc(1_000 * query.length, query));
  while (asked < 1_000) {
    const before = asked;
    await nextTurn();
    assert.ok(asked - before < 100, `${asked - before} questions in one turn`);
  }
});
