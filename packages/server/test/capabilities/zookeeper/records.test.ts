/** ZooKeeper's records: each survives a round trip, and wrong bytes are refused without harm. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Format,
  JuteReader,
  JuteWriter,
  UndecodableRecord,
} from '../../../src/capabilities/zookeeper/records/jute.ts';
import {
  CONNECT_REQUEST,
  CONNECT_RESPONSE,
  MULTI_HEADER,
  REPLIES,
  REPLY_HEADER,
  REQUEST_HEADER,
  REQUESTS,
  STAT,
  WATCHER_EVENT,
} from '../../../src/capabilities/zookeeper/records/records.ts';

const stat = {
  czxid: 2 ** 40 + 1,
  mzxid: 7,
  ctimeMs: 1_700_000_000_123,
  mtimeMs: 1_700_000_000_456,
  version: 3,
  cversion: -1,
  aversion: 2,
  ephemeralOwner: '0123456789abcdef',
  dataLength: 5,
  childCount: 1,
  pzxid: 9,
};
const acl = [{ permissions: 31, scheme: 'world', id: 'anyone' }];
const data = Buffer.from('datum');
const watches = {
  relativeZxid: 5,
  dataWatches: ['/a'],
  existWatches: [],
  childWatches: ['/b', '/\u00c3\u00a9'],
};

/** A value of each record. */
const SAMPLES: readonly (readonly [name: string, format: Format<unknown>, value: unknown])[] = [
  ['Stat', STAT, stat],
  [
    'ConnectRequest',
    CONNECT_REQUEST,
    {
      protocolVersion: 0,
      lastZxidSeen: 12,
      timeOut: 4000,
      sessionId: 'ff00000000000001',
      passwd: Buffer.alloc(16, 7),
      readOnly: true,
    },
  ],
  [
    'ConnectResponse',
    CONNECT_RESPONSE,
    { protocolVersion: 0, timeOut: 0, sessionId: '', passwd: null, readOnly: undefined },
  ],
  ['RequestHeader', REQUEST_HEADER, { xid: -8, type: 105 }],
  ['ReplyHeader', REPLY_HEADER, { xid: 3, zxid: -1, err: -101 }],
  ['WatcherEvent', WATCHER_EVENT, { type: 1, state: 3, path: '/a' }],
  ['MultiHeader', MULTI_HEADER, { type: -1, done: true, err: -1 }],
  ['requests: path', REQUESTS.path, { path: '/a' }],
  ['requests: watch', REQUESTS.watch, { path: '/a', watch: true }],
  ['requests: create', REQUESTS.create, { path: '/a', data: null, acl, flags: 3 }],
  ['requests: createTtl', REQUESTS.createTtl, { path: '/a', data, acl: null, flags: 5, ttl: -1 }],
  ['requests: version', REQUESTS.version, { path: '/a', version: -1 }],
  ['requests: setData', REQUESTS.setData, { path: '/a', data: Buffer.alloc(0), version: 4 }],
  ['requests: setAcl', REQUESTS.setAcl, { path: '/a', acl: [], version: 4 }],
  [
    'requests: importZnode',
    REQUESTS.importZnode,
    {
      path: '/a',
      source: -1,
      sourceZxid: 9,
      changesOthers: true,
      znode: {
        data,
        acl,
        czxid: 1,
        mzxid: 2,
        pzxid: 3,
        ctimeMs: 4,
        mtimeMs: 5,
        version: -6,
        aversion: 7,
        creations: 8,
      },
    },
  ],
  ['requests: sync', REQUESTS.sync, { path: null }],
  ['requests: watchKind', REQUESTS.watchKind, { path: '/a', type: 3 }],
  ['requests: addWatch', REQUESTS.addWatch, { path: '/a', mode: 1 }],
  ['requests: ephemerals', REQUESTS.ephemerals, { prefixPath: null }],
  ['requests: setWatches', REQUESTS.setWatches, watches],
  [
    'requests: setWatches2',
    REQUESTS.setWatches2,
    { ...watches, persistentWatches: ['/p'], persistentRecursiveWatches: ['/r'] },
  ],
  ['requests: auth', REQUESTS.auth, { type: 0, scheme: 'digest', auth: data }],
  ['requests: sasl', REQUESTS.sasl, { token: null }],
  ['replies: path', REPLIES.path, { path: '/a' }],
  ['replies: pathAndStat', REPLIES.pathAndStat, { path: '/a', stat }],
  ['replies: stat', REPLIES.stat, { stat }],
  ['replies: data', REPLIES.data, { data, stat }],
  ['replies: acl', REPLIES.acl, { acl, stat }],
  ['replies: children', REPLIES.children, { children: ['a', 'b'] }],
  ['replies: childrenAndStat', REPLIES.childrenAndStat, { children: [], stat }],
  ['replies: sync', REPLIES.sync, { path: '/a' }],
  ['replies: error', REPLIES.error, { err: 0 }],
  ['replies: ephemerals', REPLIES.ephemerals, { ephemerals: ['/a'] }],
  ['replies: number', REPLIES.number, { totalNumber: 12 }],
  ['replies: sasl', REPLIES.sasl, { token: data }],
  ['replies: clientInfo', REPLIES.clientInfo, { clientInfo: [{ authScheme: 'ip', user: '127.0.0.1' }] }],
];

function encoded(format: Format<unknown>, value: unknown): Buffer {
  const writer = new JuteWriter();
  format.write(writer, value);
  return writer.copy();
}

test('every request and reply has a sample', () => {
  const described = [...Object.values(REQUESTS), ...Object.values(REPLIES)];
  for (const format of described) assert.ok(SAMPLES.some(([, sampled]) => sampled === format));
});

for (const [name, format, value] of SAMPLES)
  test(`${name}: is read as it was written, and refused when cut short`, () => {
    const bytes = encoded(format, value);
    const reader = new JuteReader(bytes);
    assert.deepEqual(format.read(reader), value);
    assert.equal(reader.remaining, 0);
    // Without the last field of ConnectRequest, the record is that of an older client.
    const optionalBytes = name.startsWith('Connect') ? 1 : 0;
    for (let length = 0; length < bytes.length - optionalBytes; length++)
      assert.throws(
        () => format.read(new JuteReader(bytes, 0, length)),
        UndecodableRecord,
        `${length} bytes`,
      );
  });

test('bytes behind a record are left alone', () => {
  const reader = new JuteReader(Buffer.concat([encoded(REQUESTS.path, { path: '/a' }), Buffer.from('zzzz')]));
  assert.deepEqual(REQUESTS.path.read(reader), { path: '/a' });
  assert.equal(reader.remaining, 4);
});

test('the bytes are those of ZooKeeper', () => {
  assert.equal(
    encoded(REQUESTS.watch, { path: '/\u00c3\u00a9', watch: true }).toString('hex'),
    '000000032fc3a901',
  );
  assert.equal(
    encoded(REPLY_HEADER, { xid: 1, zxid: -1, err: -6 }).toString('hex'),
    '00000001fffffffffffffffffffffffa',
  );
  assert.equal(
    encoded(REQUESTS.setAcl, { path: '', acl: null, version: 1 }).toString('hex'),
    '00000000ffffffff00000001',
  );
});

test('lengths that are negative or beyond the frame are refused at once', () => {
  for (const length of [-2, -(2 ** 31), 100, 2 ** 31 - 1]) {
    const bytes = Buffer.alloc(20);
    bytes.writeInt32BE(length);
    for (const format of [REQUESTS.path, REQUESTS.sasl, REPLIES.children, REPLIES.ephemerals])
      assert.throws(() => format.read(new JuteReader(bytes)), UndecodableRecord);
  }
});

test('kazoo sends null for the empty id of an access list', () => {
  const entry = Buffer.concat([
    Buffer.from('000000010000001f0000000461757468', 'hex'),
    Buffer.alloc(8, 0xff),
  ]);
  const bytes = Buffer.concat([Buffer.from('000000022f61', 'hex'), entry]);
  assert.deepEqual(REQUESTS.setAcl.read(new JuteReader(bytes)), {
    path: '/a',
    acl: [{ permissions: 31, scheme: 'auth', id: '' }],
    version: -1,
  });
});

test('a null path is refused, and a null list of watches is empty', () => {
  assert.throws(() => REQUESTS.path.read(new JuteReader(Buffer.alloc(4, 0xff))), UndecodableRecord);
  const bytes = Buffer.concat([Buffer.alloc(8), Buffer.alloc(12, 0xff)]);
  assert.deepEqual(REQUESTS.setWatches.read(new JuteReader(bytes)), {
    relativeZxid: 0,
    dataWatches: [],
    existWatches: [],
    childWatches: [],
  });
});
