/** Links between members through a relay that is slow or stands still (N2, W1, W2, W9). */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { type TestContext, test } from 'node:test';
import { GROUP_ZERO, groupNumber, type Lane, type LinkKind, type MemberId } from '@synod/consensus';
import type { TcpAddress } from '@synod/network/sockets/socket-address.ts';
import { until } from '@synod/network/test/until.ts';
import { frameHead, PeerFrameReader } from '../../src/transport/frames.ts';
import { decodeHello, HELLO_BYTES, type Hello } from '../../src/transport/handshake.ts';
import { IncomingLink } from '../../src/transport/incoming-link.ts';
import { A, answerHello, B, isConnected, LIFE, listeningMember, stubListener } from './transport-members.ts';

const LIMIT = { timeout: 60_000 };
const TIMING = { pingIntervalMs: 50, silenceMaxMs: 500, silentAfterMs: 100 };
const LARGE = new Uint8Array(256 * 1024);
const WRONG_LENGTH = 4 * 1024 * 1024;
const text = (value: string): Uint8Array => Buffer.from(value);

/** A reaches B through a relay. Of a throttled kind of link, it passes on only this many bytes every 10 ms. */
async function relayedPair(t: TestContext, { bConnects = true } = {}) {
  const throttled = new Map<LinkKind, number>();
  const kinds = new Set<LinkKind>();
  const arrived: string[] = [];
  /** Each makes the reader at one end of a link wait for a frame that was never sent. */
  const damage = new Map<LinkKind, (at: MemberId) => void>();
  const receive = (_from: MemberId, _lane: Lane, bytes: Uint8Array) =>
    arrived.push(bytes.length < LARGE.length ? Buffer.from(bytes).toString() : 'large');
  const peersOfB = new Map<MemberId, readonly TcpAddress[]>();
  const b = await listeningMember(t, B, {
    peers: peersOfB,
    timing: TIMING,
    hostsGroup: () => true,
    receive,
  });
  const relay = await stubListener(t, (near) => {
    const far = connect({ ...b.address, noDelay: true }).on('error', () => {});
    let waiting = Buffer.alloc(0);
    let kind: LinkKind | undefined;
    const pass = (bytes: number): void => {
      far.write(waiting.subarray(0, bytes));
      waiting = waiting.subarray(bytes);
    };
    const timer = setInterval(() => pass(throttled.get(kind!) ?? waiting.length), 10);
    near.on('data', (chunk: Buffer) => {
      waiting = Buffer.concat([waiting, chunk]);
      kind ??= (decodeHello(waiting.subarray(0, HELLO_BYTES)) as Hello).kind;
      kinds.add(kind);
      damage.set(kind, (at) =>
        (at === A ? near : far).write(frameHead('consensus', [new Uint8Array(WRONG_LENGTH)])),
      );
      if (!throttled.has(kind)) pass(waiting.length);
    });
    near.on('close', () => {
      clearInterval(timer);
      far.destroy();
    });
    far.pipe(near);
  });
  const a = await listeningMember(t, A, { peers: new Map([[B, [relay]]]), timing: TIMING, receive });
  peersOfB.set(A, bConnects ? [a.address] : []);
  a.transport.start(LIFE);
  b.transport.start(LIFE);
  // A ping on the `beat` link has been answered, or one on the `prompt` link long after it opened.
  await until(() => kinds.has('beat') && a.transport.roundTrip(B) !== undefined);
  await b.events.until(isConnected);
  const breaks = (): number => a.events.count(({ kind }) => kind === 'unreachable');
  return { a: a.transport, b: b.transport, throttled, kinds, arrived, breaks, damage };
}

test('N2 heartbeats, calls and other groups overtake the entries of a group', LIMIT, async (t) => {
  const { a, throttled, kinds, arrived } = await relayedPair(t);
  const [bulky, other] = [groupNumber(1), groupNumber(2)];
  a.send(B, 'consensus', text('opens the link'), bulky);
  await until(() => kinds.has('data1'));
  throttled.set('data1', 1024);
  await until(() => {
    a.send(B, 'consensus', LARGE, bulky);
    return a.isBacklogged(B, bulky);
  });
  a.send(B, 'consensus', text('entry behind'), bulky);
  a.send(B, 'consensus', text('heartbeat'), bulky, true);
  a.send(B, 'call', text('call'), bulky);
  a.send(B, 'consensus', text('entry of another group'), other);
  a.send(B, 'consensus', text('entry of group 0'), GROUP_ZERO);
  const overtaking = ['heartbeat', 'call', 'entry of another group', 'entry of group 0'];
  await until(() => overtaking.every((message) => arrived.includes(message)));
  assert.ok(!arrived.includes('entry behind'));
  throttled.clear();
  await until(() => arrived.includes('entry behind'));
});

/** Sends a frame that takes more than twice the allowed silence. Returns whether it arrived before its link broke. */
async function arrivesSlowly(t: TestContext): Promise<boolean> {
  const { a, throttled, arrived, breaks } = await relayedPair(t);
  throttled.set('prompt', 2048);
  a.send(B, 'consensus', LARGE);
  await until(() => arrived.length > 0 || breaks() > 0);
  return breaks() === 0;
}

test('W1 a link stays open while its bytes move, although no ping is answered', LIMIT, async (t) => {
  assert.equal(await arrivesSlowly(t), true);
});

test('W1 a planted bug is found: the receiver does not say that bytes arrive', LIMIT, async (t) => {
  t.mock.method(IncomingLink.prototype, 'pulse', () => {});
  assert.equal(await arrivesSlowly(t), false);
});

test('W1 a link whose bytes stand still is closed, and is no longer backlogged', LIMIT, async (t) => {
  const { a, b, throttled, breaks } = await relayedPair(t);
  throttled.set('prompt', 0);
  a.send(B, 'consensus', LARGE);
  await until(() => breaks() > 0);
  await until(() => !a.isBacklogged(B) && !b.isBacklogged(A));
});

for (const bConnects of [true, false])
  test(
    `a frozen peer counts as silent on an ${bConnects ? 'outgoing' : 'incoming'} link`,
    LIMIT,
    async (t) => {
      const { a, b, throttled, breaks } = await relayedPair(t, { bConnects });
      const [asker, peer] = bConnects ? [a, B] : [b, A];
      const answers = () => asker.reaches(peer) && !asker.streams.isSilent(peer);
      await until(answers);
      throttled.set('beat', 0).set('prompt', 0);
      await until(() => asker.streams.isSilent(peer));
      assert.equal(breaks(), 0);
      throttled.clear();
      await until(answers);
    },
  );

for (const kind of ['beat', 'prompt'] as const)
  test(`W1 pings do not keep a ${kind} link open whose reader has a wrong length`, LIMIT, async (t) => {
    const { a, arrived, damage } = await relayedPair(t);
    const passes = (message: string) => {
      a.send(B, 'consensus', text(message), GROUP_ZERO, kind === 'beat');
      return arrived.includes(message);
    };
    await until(() => passes('before'));
    damage.get(kind)!(B);
    await until(() => passes('after'), { withinMs: 20_000 });
  });

for (const receiver of [A, B])
  test(
    `W1 entries do not keep a link open whose ${receiver === A ? 'maker' : 'acceptor'} reads a wrong length`,
    LIMIT,
    async (t) => {
      const { a, b, arrived, damage } = await relayedPair(t, { bConnects: false });
      let sentBytes = 0;
      const passes = (word: string) => {
        const entry = word.padEnd(16 * 1024);
        (receiver === A ? b : a).send(receiver, 'consensus', text(entry));
        sentBytes += entry.length;
        return arrived.includes(entry);
      };
      await until(() => passes('before'));
      damage.get('prompt')!(receiver);
      await until(() => passes('after'));
      assert.ok(sentBytes < WRONG_LENGTH, 'the link worked again only when the wrong length was filled');
    },
  );

for (const bConnects of [true, false])
  test(
    `W2 both ends know of a backlog, if ${bConnects ? 'both' : 'only one'} can connect`,
    LIMIT,
    async (t) => {
      const { a, b, throttled, arrived } = await relayedPair(t, { bConnects });
      throttled.set('prompt', 1024);
      a.send(B, 'consensus', LARGE);
      await until(() => a.isBacklogged(B) && b.isBacklogged(A));
      assert.equal(a.isBacklogged(B, GROUP_ZERO, 'snapshot'), false);
      throttled.clear();
      await until(() => arrived.length > 0 && !a.isBacklogged(B) && !b.isBacklogged(A));
      await until(() => b.roundTrip(A) !== undefined);
    },
  );

test('W9 the receiver sees the message of one group arrive', LIMIT, async (t) => {
  const { a, b, throttled, arrived } = await relayedPair(t);
  throttled.set('prompt', 512);
  a.send(B, 'consensus', LARGE);
  await until(() => b.arrivedBytes(A) > 0);
  const before = b.arrivedBytes(A);
  assert.equal(b.arrivedBytes(A, groupNumber(8)), 0);
  await until(() => b.arrivedBytes(A) > before);
  throttled.clear();
  await until(() => arrived.length > 0);
  assert.equal(b.arrivedBytes(A), 0);
});

test('W9 only a frame for a core is an unfinished message, wherever its chunks end', () => {
  for (const lane of ['consensus', 'forward', 'snapshot', 'call'] as const) {
    const reader = new PeerFrameReader();
    const head = frameHead(lane, [LARGE], groupNumber(3));
    reader.read(head.subarray(0, 9), () => {});
    assert.equal(reader.unfinishedMessage, undefined);
    for (const chunk of [head.subarray(9), Buffer.alloc(100), Buffer.alloc(20)]) reader.read(chunk, () => {});
    assert.deepEqual(
      reader.unfinishedMessage,
      lane === 'consensus' ? { group: 3, arrivedBytes: 120 } : undefined,
    );
  }
});

test('N9 a peer of an earlier release gets urgent messages on its two kinds of link', LIMIT, async (t) => {
  const kinds: LinkKind[] = [];
  let bytes = Buffer.alloc(0);
  const address = await stubListener(t, (socket) =>
    answerHello(socket, { kind: 'welcome' }, ({ kind }) => {
      kinds.push(kind);
      socket.on('data', (chunk: Buffer) => {
        if (kind === 'prompt') bytes = Buffer.concat([bytes, chunk]);
      });
    }),
  );
  const a = await listeningMember(t, A, { peers: new Map([[B, [address]]]) });
  a.transport.start(LIFE);
  await a.events.until(isConnected);
  const [beat, entry, group] = [text('heartbeat'), text('entry'), groupNumber(3)];
  a.transport.send(B, 'consensus', beat, group, true);
  a.transport.send(B, 'consensus', entry, group);
  const frames = [frameHead('consensus', [beat], group), beat, frameHead('consensus', [entry], group), entry];
  await until(() => kinds.length >= 2 && bytes.includes(Buffer.concat(frames)));
  assert.deepEqual(kinds.sort(), ['bulk', 'prompt']);
});
