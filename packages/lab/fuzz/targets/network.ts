/** Targets for HTTP/2, HPACK, gRPC, HTTP/1.1, DNS and lists of revoked certificates. */
import assert from 'node:assert/strict';
import { gzipSync } from 'node:zlib';
import { decodeQuery, encodeAnswer } from '@synod/network/dns/dns-message.ts';
import { MessageReader, partialMessagesUpTo } from '@synod/network/grpc/message-reader.ts';
import { parseTimeout, percentDecode, percentEncode } from '@synod/network/grpc/metadata.ts';
import { Http1Connections } from '@synod/network/http1/connections.ts';
import { FLAG, FRAME, SETTING } from '@synod/network/http2/frames.ts';
import { HpackDecoder, HpackError } from '@synod/network/http2/hpack/decoder.ts';
import { encodeStateless, type FieldPair, HpackEncoder } from '@synod/network/http2/hpack/encoder.ts';
import {
  data,
  FakeSocket,
  frame,
  handlerOf,
  RawPeer,
  request,
  rstStream,
  settingsFrame,
  uint32,
  windowUpdate,
} from '@synod/network/test/http2/raw-peer.ts';
import { integer, sequence, time } from '@synod/network/tls/der.ts';
import { readRevocationList } from '@synod/network/tls/revocation-list.ts';
import { reversedAddress, topicOf } from '../../../server/src/capabilities/consul/dns/dns-name.ts';
import { cleanPath, requestTarget } from '../../../server/src/host/http/request-target.ts';
import { type FuzzTargets, roundTrip, sameInPieces } from '../fuzz-target.ts';

const FIELDS: readonly FieldPair[] = [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', '/a/B'],
  ['token', '{~}'],
  ['token', '{~}'],
];
const BLOCK = new HpackEncoder().encode(FIELDS);
const OK = encodeStateless([[':status', '200']]);
const TRAILERS = frame(
  FRAME.headers,
  FLAG.endHeaders | FLAG.endStream,
  1,
  encodeStateless([['grpc-status', '0']]),
);
const CONTROL_FRAMES = [
  settingsFrame([
    [SETTING.initialWindowSize, 10],
    [SETTING.headerTableSize, 100],
  ]),
  windowUpdate(0, 1000),
  frame(FRAME.ping, 0, 0, '12345678'),
  frame(FRAME.priority, 0, 3, Buffer.alloc(5)),
  frame(FRAME.goaway, 0, 0, uint32(1, 0)),
];
const TABLE_BYTES_MAX = 128;
const GRPC_LIMITS = { messageBytesMax: 1024, partialMessageBytesMax: 4096 };
const DATE = time(new Date(0));

export const NETWORK_TARGETS: FuzzTargets = {
  'http2-server': {
    samples: [
      [request(1, 0, [['content-length', '5']]), data(1, 'hello'), TRAILERS],
      [request(3), data(3, '\x03abc\0\0\0', FLAG.padded), windowUpdate(3, 9), rstStream(3, 8)],
      [
        frame(FRAME.headers, 0, 5, BLOCK.subarray(0, 3)),
        frame(FRAME.continuation, FLAG.endHeaders, 5, BLOCK.subarray(3)),
      ],
      [request(7, FLAG.endStream), ...CONTROL_FRAMES],
    ].map((frames) => Buffer.concat(frames)),
    isSlow: true,
    check: (input) => sameInPieces(input, serveHttp2).isServed,
  },
  'http2-client': {
    samples: [[data(1, 'hello'), TRAILERS], [rstStream(1, 8)], CONTROL_FRAMES].map((frames) =>
      Buffer.concat([frame(FRAME.headers, FLAG.endHeaders, 1, OK), ...frames]),
    ),
    isSlow: true,
    check: (input) => sameInPieces(input, receiveHttp2).isServed,
  },
  hpack: {
    samples: [BLOCK, encodeStateless(FIELDS), Buffer.concat([Buffer.of(0x3f, 0x40), BLOCK])],
    refusal: HpackError,
    check: roundTrip(decodeBlock, encodeStateless),
  },
  'grpc-messages': {
    samples: [
      Buffer.concat([grpcMessage(0, BLOCK), grpcMessage(0, Buffer.alloc(0))]),
      grpcMessage(0, OK),
      grpcMessage(1, gzipSync(Buffer.alloc(GRPC_LIMITS.messageBytesMax))),
    ],
    check: (input) => sameInPieces(input, readGrpc).at(-1) instanceof Uint8Array,
  },
  'grpc-metadata': {
    samples: ['100m', '99999999n', '1H', '25S'],
    check(input) {
      const text = input.toString();
      assert.equal(percentDecode(percentEncode(text)), text);
      percentDecode(text);
      assert.equal(parseTimeout(text) !== undefined, /^\d{1,8}[HMSmun]$/.test(text));
      return parseTimeout(text);
    },
  },
  http1: {
    samples: [
      'GET /a/../%62?c HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: h2c\r\n\r\n',
      'PUT http://a:1//b HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\nx',
      'POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n',
    ],
    words: ['CONNECT', 'OPTIONS', 'PRI', '*', '\r\n', '%2e', '%2f', '/..'],
    isSlow: true,
    check: serveHttp1,
  },
  dns: {
    samples: [
      'v1.Web.service.dc1.consul',
      '_a._tcp.consul',
      `${'0a'.repeat(16)}.addr.consul`,
      '1.0.0.127.in-addr.arpa',
    ].map(dnsQuery),
    check: answerDns,
  },
  'revocation-list': {
    samples: [
      sequence(
        sequence(
          integer(Buffer.of(1)),
          sequence(),
          sequence(),
          DATE,
          DATE,
          sequence(sequence(integer(BLOCK), DATE)),
        ),
      ),
    ],
    check(input) {
      try {
        return readRevocationList(input);
      } catch (error) {
        // It declares plain errors. A subclass, such as RangeError, is a bug.
        if ((error as Error).constructor === Error) return false;
        throw error;
      }
    },
  },
};

function serveHttp2(pieces: readonly Buffer[]) {
  const peer = new RawPeer().greet();
  peer.send(...pieces);
  for (const { stream } of peer.streams) {
    stream.sendHeaders(OK);
    stream.writeAndEnd(BLOCK);
  }
  const sent = peer.take();
  const isServed = peer.end === undefined && peer.streams.length > 0;
  peer.connection.destroy();
  assert.equal(peer.connection.sender.queuedBytes, 0);
  return { isServed, sent, events: peer.streams.map(({ events }) => events) };
}

function receiveHttp2(pieces: readonly Buffer[]) {
  const peer = new RawPeer({ role: 'client' });
  const log = { events: [] as string[], dataBytes: 0 };
  peer.connection.open(BLOCK, handlerOf(log));
  peer.send(settingsFrame([]), ...pieces);
  return { isServed: peer.end === undefined && log.events.length > 0, sent: peer.take(), log };
}

function decodeBlock(block: Buffer): FieldPair[] {
  const decoder = new HpackDecoder({ tableBytesMax: TABLE_BYTES_MAX, listBytesMax: 4096 });
  const { fields } = decoder.decode(block, 0, block.length);
  assert.ok(decoder.tableBytes <= TABLE_BYTES_MAX);
  return fields.map(({ name, value }) => [name, value]);
}

function grpcMessage(flag: number, bytes: Buffer): Buffer {
  return Buffer.concat([Buffer.of(flag), uint32(bytes.length), bytes]);
}

function readGrpc(pieces: readonly Buffer[]): unknown[] {
  const partial = partialMessagesUpTo(GRPC_LIMITS.partialMessageBytesMax);
  const reader = new MessageReader(GRPC_LIMITS, partial, 'gzip');
  const events: unknown[] = [];
  for (const piece of pieces)
    reader.push(piece, 0, piece.length, {
      messageReceived(message) {
        assert.ok(message.length <= GRPC_LIMITS.messageBytesMax);
        events.push(message);
      },
      messageRefused: (status) => events.push(status),
    });
  reader.stop();
  assert.equal(partial.bytes, 0);
  return events;
}

/** The parser is Node's. Ours are the handling of the connection and of the request's target. */
function serveHttp1(input: Buffer): boolean {
  const urls: string[] = [];
  const connections = new Http1Connections(({ url = '' }, response) => {
    urls.push(url);
    response.end();
  });
  const socket = Object.assign(new FakeSocket(), { setTimeout() {}, setKeepAlive() {}, destroySoon() {} });
  try {
    connections.server.emit('connection', socket);
    socket.emit('data', input);
    // Without a listener this throws, and would end a member.
    socket.emit('error', new Error('read ECONNRESET'));
  } finally {
    connections.destroy();
  }
  const paths = urls.flatMap((url) => requestTarget(url)?.path ?? []);
  for (const path of paths) assert.doesNotMatch(cleanPath(path) ?? path, /\/\.\.?(\/|$)/);
  return paths.length > 0;
}

/** Asks for SRV records, with EDNS and a client subnet. */
function dnsQuery(name: string): Buffer {
  return Buffer.concat([
    Buffer.from('123401000001000000000001', 'hex'),
    ...name.split('.').flatMap((label) => [Buffer.of(label.length), Buffer.from(label)]),
    Buffer.from('000021000100002910000000000000080008000400010000', 'hex'),
  ]);
}

function answerDns(input: Buffer): boolean {
  const query = decodeQuery(input);
  if (query === undefined) return false;
  const name = query.question?.name ?? '';
  topicOf(name, { domain: 'consul', datacenter: 'dc1' });
  reversedAddress(name);
  const answers = [{ type: 'CNAME', name, target: 'a.node.consul', ttlSeconds: 0 } as const];
  const answer = encodeAnswer(query, { answers }, query.udpBytesMax);
  assert.ok(answer.length <= query.udpBytesMax);
  assert.equal(decodeQuery(answer), undefined, 'two servers must not answer each other for ever');
  // Without the bit that marks a response, the answer reads as the same question.
  assert.deepEqual(decodeQuery(answer.with(2, answer[2]! & 0x7f))?.question, query.question);
  return query.failure === undefined;
}
