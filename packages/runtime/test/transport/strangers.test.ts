/** Which connections are accepted, what both sides log about refusals, and that refused ones harm no other link (N5–N8). */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { crc32 } from 'node:zlib';
import { lifeOf } from '@synod/consensus';
import { frameHead } from '../../src/transport/frames.ts';
import { decodeAnswer, encodeAnswer } from '../../src/transport/handshake.ts';
import { encodeIntroduction } from '../../src/transport/introduction.ts';
import { FRAME_BYTES_MAX, strangersMax } from '../../src/transport/limits.ts';
import {
  A,
  answerHello,
  B,
  bareConnection,
  C,
  connectedPair,
  helloOf,
  isConnected,
  isRefused,
  LIFE,
  listeningMember,
  stubListener,
  type TestMember,
} from './transport-members.ts';

const LIMIT = { timeout: 300_000 };
const OTHER_CLUSTER = 'c000000000000002';

const refusals = ({ events }: TestMember): string[] =>
  events.all.flatMap((event) => (event.kind === 'refused' ? [`${event.peer}: ${event.reason}`] : []));

/** A member that knows `A`, and an accepted connection from A. */
async function admitted(t: TestContext) {
  const b = await listeningMember(t, B, { peers: new Map([[A, []]]) });
  const bare = bareConnection(t, b.address);
  bare.socket.write(helloOf(A, B));
  await bare.firstBytes;
  return { b, bare };
}

test('N5 a member of another cluster is refused, and both logs say why', LIMIT, async (t) => {
  const b = await listeningMember(t, B, { clusterId: OTHER_CLUSTER, peers: new Map([[A, []]]) });
  const a = await listeningMember(t, A, { peers: new Map([[B, [b.address]]]) });
  a.transport.start(LIFE);
  await Promise.all([a.events.until(isRefused), b.events.until(isRefused)]);
  assert.deepEqual(refusals(a), [
    `${B}: cluster ID mismatch: this member is of cluster c000000000000001, the peer of c000000000000002; check --initial-cluster and --initial-cluster-token of both, and after a restore that both are of one backup`,
  ]);
  assert.deepEqual(refusals(b), [
    '127.0.0.1: cluster ID mismatch: member 000000000000000a of cluster c000000000000001 connected to this one of c000000000000002; check its --initial-cluster and --initial-cluster-token',
  ]);
  assert.equal(a.events.count(isConnected), 0);
});

test(
  'N5 a member that expected another one at this address is refused, and both logs name it',
  LIMIT,
  async (t) => {
    const c = await listeningMember(t, C, { peers: new Map([[A, []]]) });
    const a = await listeningMember(t, A, { peers: new Map([[B, [c.address]]]) });
    a.transport.start(LIFE);
    await Promise.all([a.events.until(isRefused), c.events.until(isRefused)]);
    assert.match(
      refusals(a)[0]!,
      /the peer at this address is member 000000000000000c, not the one expected/,
    );
    assert.match(
      refusals(c)[0]!,
      /member 000000000000000a looked for member 000000000000000b at the address of 000000000000000c/,
    );
  },
);

test('N5 a member that is not in the cluster is refused', LIMIT, async (t) => {
  const b = await listeningMember(t, B);
  const a = await listeningMember(t, A, { peers: new Map([[B, [b.address]]]) });
  a.transport.start(LIFE);
  await Promise.all([a.events.until(isRefused), b.events.until(isRefused)]);
  assert.match(refusals(a)[0]!, /the peer does not know this member/);
  assert.match(refusals(b)[0]!, /member 000000000000000a is not in this cluster/);
});

test(
  "N5 a member with another version of the protocol is refused and told this member's version",
  LIMIT,
  async (t) => {
    const b = await listeningMember(t, B, { peers: new Map([[A, []]]) });
    const bare = bareConnection(t, b.address);
    const hello = Buffer.from(helloOf(A, B));
    hello[10] = 9;
    bare.socket.write(hello);
    await bare.closed;
    assert.deepEqual(decodeAnswer(bare.received()), { kind: 'wrongVersion', version: 2 });
    assert.match(refusals(b)[0]!, /speaks version 9 .* this member 2/);
  },
);

test("N6 something else at a peer's address is reported as such, once", LIMIT, async (t) => {
  let connections = 0;
  const address = await stubListener(t, (socket) => {
    connections++;
    socket.end('HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n');
  });
  const a = await listeningMember(t, A, { peers: new Map([[B, [address]]]) });
  a.transport.start(LIFE);
  while (!t.signal.aborted && connections < 8) await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(refusals(a), [
    `${B}: what listens at the address of this peer is no member; check --initial-cluster`,
  ]);
});

const NO_MEMBER = 'bytes that are not of a member';
const TLS = 'TLS came to an address that speaks plaintext; use https:// on both sides or on none';
for (const [name, bytes, words] of [
  ['garbage', Buffer.from([0, 1, 2, 3, 254, 255]), NO_MEMBER],
  ['an HTTP request', Buffer.from('GET /health HTTP/1.1\r\nHost: here\r\n\r\n'), NO_MEMBER],
  ['a TLS hello', Buffer.from([0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3]), TLS],
] as const)
  test(
    `N6 ${name} at the peer port is closed and logged once for a hundred times, and other links stay open`,
    LIMIT,
    async (t) => {
      const [a, b] = await connectedPair(t);
      for (let i = 0; i < 100; i++) {
        const bare = bareConnection(t, b.address);
        bare.socket.write(bytes);
        await bare.closed;
        assert.equal(bare.received().length, 0);
      }
      assert.deepEqual(refusals(b), [`127.0.0.1: ${words}; the connection was closed`]);
      a.transport.send(B, 'consensus', Buffer.from('undisturbed'));
      await b.events.until(({ kind }) => kind === 'received');
      assert.equal(
        a.events.count(({ kind }) => kind === 'disconnected'),
        0,
      );
    },
  );

test('N6 strangers with ever new names cannot fill the log', LIMIT, async (t) => {
  const b = await listeningMember(t, B, { peers: new Map([[A, []]]) });
  for (let i = 0; i < 50; i++) {
    const bare = bareConnection(t, b.address);
    bare.socket.write(helloOf(A, B, { clusterId: i.toString(16).padStart(16, '0') }));
    await bare.closed;
  }
  assert.equal(refusals(b).length, 1);
});

test('N6 connections without a hello are limited, and the oldest makes way for a peer', LIMIT, async (t) => {
  const timing = { handshakeTimeoutMs: LIMIT.timeout };
  const b = await listeningMember(t, B, {
    peers: new Map([
      [A, []],
      [C, []],
    ]),
    timing,
  });
  const greet = async (from: typeof A) => {
    const bare = bareConnection(t, b.address);
    bare.socket.write(helloOf(from, B));
    await Promise.race([bare.firstBytes, bare.closed]);
    assert.equal(decodeAnswer(bare.received()).kind, 'welcome');
    return bare;
  };
  const proved = await greet(A);
  const waiting = Array.from({ length: strangersMax() }, () => bareConnection(t, b.address));
  await Promise.all(waiting.map(({ socket }) => once(socket, 'connect')));
  await greet(C);
  await waiting[0]!.closed;
  assert.match(refusals(b)[0]!, /^127\.0\.0\.1: more than \d+ connections/);
  assert.ok(!proved.socket.destroyed && !waiting[1]!.socket.destroyed);
});

test(
  'N7 a connection that sends nothing, or a byte now and then, is closed after the deadline',
  LIMIT,
  async (t) => {
    const b = await listeningMember(t, B, { peers: new Map([[A, []]]), timing: { handshakeTimeoutMs: 120 } });
    const silent = bareConnection(t, b.address);
    const slow = bareConnection(t, b.address);
    const hello = helloOf(A, B);
    let said = 0;
    // Each byte comes well before an idle timeout, but all of them would take three times the deadline.
    const drip = setInterval(() => slow.socket.write(hello.subarray(said, ++said)), 10);
    t.after(() => clearInterval(drip));
    await Promise.all([silent.closed, slow.closed]);
    assert.ok(said < hello.length, `${said} bytes were read`);
    assert.deepEqual(refusals(b), [
      '127.0.0.1: a connection that did not say whose it is; the connection was closed',
    ]);
  },
);

test('N7 a peer that accepts connections and never answers is retried', LIMIT, async (t) => {
  let connections = 0;
  const address = await stubListener(t, (socket) => {
    connections++;
    // Part of an answer.
    socket.write(encodeAnswer({ kind: 'welcome' }).subarray(0, 10));
  });
  const a = await listeningMember(t, A, {
    peers: new Map([[B, [address]]]),
    timing: { handshakeTimeoutMs: 20 },
  });
  a.transport.start(LIFE);
  while (!t.signal.aborted && connections < 6) await new Promise((resolve) => setTimeout(resolve, 5));
  assert.equal(a.events.count(isConnected), 0);
});

const payload = Buffer.from('payload');
function damagedFrame(damage: (head: Buffer) => void): Buffer {
  const head = frameHead('consensus', [payload]);
  damage(head);
  return Buffer.concat([head, payload]);
}
/** A frame with a valid checksum and any label. */
function labelledFrame(lane: number, group: number): Buffer {
  return damagedFrame((head) => {
    head[8] = lane;
    head.writeUInt16LE(group, 9);
    head.writeUInt32LE(crc32(payload, crc32(head.subarray(8))), 4);
  });
}

for (const [name, bytes] of [
  ['that is too long', damagedFrame((head) => head.writeUInt32LE(FRAME_BYTES_MAX + 1, 0))],
  ['that is shorter than its own label', damagedFrame((head) => head.writeUInt32LE(2, 0))],
  ['with a wrong checksum', damagedFrame((head) => head.writeUInt32LE(head.readUInt32LE(4) ^ 1, 4))],
  ['on an unknown lane', labelledFrame(9, 0)],
] as const)
  test(`N8 a frame ${name} ends the connection, and complete frames before it count`, LIMIT, async (t) => {
    const { b, bare } = await admitted(t);
    const good = Buffer.concat([frameHead('consensus', [payload]), payload]);
    bare.socket.write(Buffer.concat([good, bytes, good]));
    await bare.closed;
    assert.equal(
      b.events.count(({ kind }) => kind === 'received'),
      1,
    );
    assert.deepEqual(refusals(b), [
      '127.0.0.1: a member sent bytes that are no frames; the connection was closed',
    ]);
    assert.deepEqual(
      b.events.all.filter(({ kind }) => kind === 'malformed'),
      [{ kind: 'malformed', peer: A }],
    );
  });

test(
  'N8 a message for a group that is not hosted is dropped, logged and counted, and the link stays open',
  LIMIT,
  async (t) => {
    const { b, bare } = await admitted(t);
    bare.socket.write(Buffer.concat([labelledFrame(0, 7), labelledFrame(0, 7), labelledFrame(0, 0)]));
    await b.events.until(({ kind }) => kind === 'received');
    assert.deepEqual(refusals(b), [
      `${A}: a message for group 7, which this member does not host, was dropped; run the same version everywhere`,
    ]);
    assert.equal(
      b.events.count(({ kind }) => kind === 'malformed'),
      2,
    );
    assert.equal(bare.socket.destroyed, false);
  },
);

test(
  'N8 a hand-made frame with a valid label is accepted, so the label is what was refused',
  LIMIT,
  async (t) => {
    const { b, bare } = await admitted(t);
    bare.socket.write(labelledFrame(0, 0));
    await b.events.until(({ kind }) => kind === 'received');
  },
);

test('pitfall 30 a member that returned without its journal is refused and told why', LIMIT, async (t) => {
  const journal = { salt: 0xffff_fffe };
  const lastKnown = lifeOf({ ...journal, incarnation: 5 });
  const b = await listeningMember(t, B, {
    peers: new Map([[A, []]]),
    knownLives: new Map([[A, lastKnown]]),
  });
  const forgetful = [
    lifeOf({ salt: 1, incarnation: 1 }),
    lifeOf({ salt: 0xffff_ffff, incarnation: 9 }),
    lifeOf({ ...journal, incarnation: 4 }),
  ];
  for (const life of forgetful) {
    const a = await listeningMember(t, A, { peers: new Map([[B, [b.address]]]) });
    a.transport.start(life);
    await a.events.until(({ kind }) => kind === 'disowned');
    assert.equal(a.events.count(isConnected), 0);
    await a.transport.close();
  }
  assert.match(refusals(b)[0]!, /came back without what it knew: its data directory is new or an old copy/);
  for (const incarnation of [5, 6]) {
    const a = await listeningMember(t, A, { peers: new Map([[B, [b.address]]]) });
    a.transport.start(lifeOf({ ...journal, incarnation }));
    await a.events.until(isConnected);
    await a.transport.close();
  }
});

test(
  'pitfall 30 it is not accepted on a link that another member made to it either, and its frames there are ignored',
  LIMIT,
  async (t) => {
    const b = await listeningMember(t, B, { peers: new Map([[A, []]]) });
    const a = await listeningMember(t, A, {
      peers: new Map([[B, [b.address]]]),
      knownLives: new Map([[B, lifeOf({ salt: 2, incarnation: 5 })]]),
    });
    a.transport.start(LIFE);
    b.transport.start(lifeOf({ salt: 1, incarnation: 1 }));
    await b.events.until(({ kind }) => kind === 'disowned');
    assert.equal(b.transport.isWelcomeAt(A), false);
    b.transport.send(A, 'consensus', Buffer.from('a vote that it may have given before'));
    assert.equal(b.transport.traffic()[0]!.framesDropped, 1);
  },
);

test('N5 frames of a peer that was not accepted on a link are ignored', LIMIT, async (t) => {
  const frameOf = (lane: Parameters<typeof frameHead>[0], bytes: Uint8Array): Buffer =>
    Buffer.concat([frameHead(lane, [bytes]), bytes]);
  const address = await stubListener(t, (socket) =>
    answerHello(socket, { kind: 'welcome' }, () => {
      socket.write(frameOf('consensus', Buffer.from('too early')));
      socket.write(frameOf('returnHello', helloOf(C, A)));
      socket.write(frameOf('consensus', Buffer.from('as another')));
      socket.write(frameOf('returnHello', helloOf(B, A)));
      socket.write(frameOf('consensus', Buffer.from('accepted')));
    }),
  );
  const a = await listeningMember(t, A, { peers: new Map([[B, [address]]]) });
  a.transport.start(LIFE);
  const first = await a.events.until(({ kind }) => kind === 'received');
  assert.equal(first.kind === 'received' && first.text, 'accepted');
});

test('N11 the link of a silent peer is closed, although this member sends on it', LIMIT, async (t) => {
  const b = await listeningMember(t, B, { peers: new Map([[A, []]]), timing: { silenceMaxMs: 500 } });
  b.transport.start(LIFE);
  const bare = bareConnection(t, b.address);
  const [introduction, welcome] = [encodeIntroduction([]), encodeAnswer({ kind: 'welcome' })];
  const frames = [
    frameHead('introduction', [introduction]),
    introduction,
    frameHead('returnAnswer', [welcome]),
    welcome,
  ];
  bare.socket.write(Buffer.concat([helloOf(A, B), ...frames]));
  const sending = setInterval(() => b.transport.send(A, 'consensus', Buffer.from('heartbeat')), 10);
  t.after(() => clearInterval(sending));
  await bare.closed;
  assert.ok(bare.received().includes('heartbeat'));
});
