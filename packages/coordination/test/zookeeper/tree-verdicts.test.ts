/** What the tree answers. The expected answers are those of a ZooKeeper 3.9 that was asked the same. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Acl } from '../../src/tree/znode.ts';
import { bytes, check, create, remove, set, TreeClient, TreeUnderTest, utf8 } from './tree-client.ts';

const client = (): TreeClient => new TreeClient(new TreeUnderTest());

test('a fresh tree has four znodes, which cannot be deleted, and no rows', () => {
  const world = new TreeUnderTest();
  world.restart();
  assert.deepEqual([...world.backend.scan(16, {})], []);
  const one = new TreeClient(world);
  assert.deepEqual(
    ['/', '/zookeeper', '/zookeeper/config', '/zookeeper/quota'].map((path) => one.stat(path)),
    ['v0 c-1 a0 - len0 kids1', 'v0 c-2 a0 - len0 kids2', 'v0 c0 a-1 - len0 kids0', 'v0 c0 a0 - len0 kids0'],
  );
  for (const path of ['/', '/zookeeper', '/zookeeper/config', '/zookeeper/quota'])
    assert.equal(one.do(remove(path)), -8, path);
  assert.equal(one.do(set('/zookeeper/config')), -102);
  assert.equal(one.do(set('/')), 'v1 c-1 a0 - len1 kids1');
});

test('malformed paths are refused in the order that clients know', () => {
  // Path: create, exists, delete, set.
  const expected: Record<string, readonly (string | number)[]> = {
    '': [-8, 'found', -8, -8],
    a: [-8, -101, -8, -8],
    '/': [-110, 'found', -8, 'set'],
    '//a': [-8, -101, -101, -8],
    '/a/': [-101, -101, -101, -8],
    '/a//b': [-101, -101, -101, -8],
    '/.': [-8, -101, -101, -8],
    '/..': [-8, -101, -101, -8],
    '/a/..': [-101, -101, -101, -8],
    '/...': ['/...', 'found', 'deleted', -101],
    '/a\0b': [-8, -101, -8, -8],
    '/\x01': [-8, -101, -101, -8],
    '/\x7f': [-8, -101, -101, -8],
    '/é': [utf8('/é'), 'found', 'deleted', -101],
    '/日本': [utf8('/日本'), 'found', 'deleted', -101],
    '/\ue000': [-8, -101, -101, -8],
    '/\u0085': [-8, -101, -101, -8],
    '/😀': [-8, -101, -101, -8],
    '/b/c': [-101, -101, -101, -101],
  };
  const one = client();
  for (const [text, answers] of Object.entries(expected)) {
    const path = utf8(text);
    const known = (answer: string | number, word: string) => (typeof answer === 'number' ? answer : word);
    assert.deepEqual(
      [
        one.create(path),
        known(one.stat(path), 'found'),
        one.do(remove(path)),
        known(one.do(set(path)), 'set'),
      ],
      answers,
      JSON.stringify(text),
    );
  }
  assert.equal(one.create('/\xff'), -8, 'bytes that are no UTF-8');
});

test('a sequential name gets the number of children ever created, plain ones too', () => {
  const one = client();
  const isSequential = true;
  const answers = [
    one.create('/s'),
    one.create('/s/n-', { isSequential }),
    one.create('/s/n-', { isSequential }),
    one.do(remove('/s/n-0000000001')),
    one.create('/s/plain'),
    one.create('/s/n-', { isSequential, lifetime: { kind: 'ephemeral' } }),
    one.create('/s/', { isSequential }),
  ];
  assert.deepEqual(answers, [
    '/s',
    '/s/n-0000000000',
    '/s/n-0000000001',
    'deleted',
    '/s/plain',
    '/s/n-0000000003',
    '/s/0000000004',
  ]);
  assert.equal(one.stat('/s'), 'v0 c6 a0 - len0 kids4');
  assert.equal(one.do(remove('/s')), -111);
});

test('null data is not empty data', () => {
  const one = client();
  one.create('/null', { data: null });
  one.create('/empty');
  assert.equal(one.data('/null'), null);
  assert.equal(one.data('/empty'), '');
  assert.equal(one.stat('/null'), 'v0 c0 a0 - len0 kids0');
  one.world.restart();
  assert.equal(one.data('/null'), null);
  assert.equal(one.data('/empty'), '');
});

test('a version of -1 stands for any, and no other one does', () => {
  const one = client();
  one.create('/v');
  const answers = [0, 0, -1, -2, 2].map((version) => one.do(set('/v', 'x', version)));
  assert.deepEqual(answers, [
    'v1 c0 a0 - len1 kids0',
    -103,
    'v2 c0 a0 - len1 kids0',
    -103,
    'v3 c0 a0 - len1 kids0',
  ]);
  assert.equal(one.do(remove('/v', 7)), -103);
  assert.equal(one.do(remove('/none')), -101);
});

test('ephemeral znodes have no children', () => {
  const one = client();
  const lifetime = { kind: 'ephemeral' } as const;
  assert.equal(one.create('/e', { lifetime }), '/e');
  assert.equal(one.create('/e/x'), -108);
  assert.equal(one.create('/e', { lifetime }), -110);
  assert.equal(one.stat('/e'), 'v0 c0 a0 owner len0 kids0');
  assert.deepEqual(one.multi(create('/me', { lifetime }), create('/me/c')), [0, -108]);
});

test('each operation of a multi sees those before it', () => {
  const one = client();
  assert.deepEqual(
    one.multi(
      create('/m'),
      create('/m/a'),
      set('/m', '1', 0),
      check('/m', 1),
      remove('/m/a'),
      create('/m/s', { isSequential: true }),
    ),
    [
      '/m v0 c0 a0 - len0 kids0',
      '/m/a v0 c0 a0 - len0 kids0',
      'v1 c1 a0 - len1 kids1',
      'checked',
      'deleted',
      '/m/s0000000001 v0 c0 a0 - len0 kids0',
    ],
  );
  assert.deepEqual(one.multi(), []);
});

test('a multi of which one operation fails changes nothing, counters included', () => {
  const one = client();
  one.multi(create('/m'), create('/m/a'), remove('/m/a'), create('/m/b', { data: bytes('old') }));
  const before = one.stat('/m');
  const everything = [
    create('/m/q', { isSequential: true }),
    set('/m/b', 'new'),
    set('/m/b', 'newer'),
    { kind: 'setAcl', path: '/m/b', acl: [{ permissions: 1, scheme: 'world', id: 'anyone' }], version: -1 },
    remove('/m/b'),
    create('/m/b', { lifetime: { kind: 'ephemeral' } }),
  ] as const;
  assert.deepEqual(
    one.multi(...everything, remove('/none'), create('/m/late')),
    [0, 0, 0, 0, 0, 0, -101, -2],
  );
  assert.equal(one.stat('/m'), before);
  assert.equal(one.stat('/m/b'), 'v0 c0 a0 - len3 kids0');
  assert.equal(one.data('/m/b'), 'old');
  assert.equal(one.do(set('/m/b')), 'v1 c0 a0 - len1 kids0', 'its access list is the old one');
  assert.deepEqual([...one.world.tree.childNames('/m')], ['b']);
  assert.equal(one.create('/m/q', { isSequential: true }), '/m/q0000000002');
});

test('access lists are checked before the znode they are for', () => {
  const one = client();
  const create1 = (scheme: string, id: string) =>
    one.create('/rights', { acl: [{ permissions: 31, scheme, id }] });
  assert.equal(one.create('/none/x', { acl: [] }), -114);
  for (const [scheme, id] of [
    ['foo', 'bar'],
    ['auth', ''],
    ['digest', 'x'],
    ['digest', 'x:'],
    ['ip', '999.1.1.1'],
    ['ip', '1.2.3.4/33'],
    ['world', 'bob'],
  ] as const)
    assert.equal(create1(scheme, id), -114, `${scheme}:${id}`);
  assert.equal(create1('ip', '127.0.0.0/8'), '/rights');
  assert.equal(one.stat('/rights'), 'v0 c0 a0 - len0 kids0');
  one.identities = [{ scheme: 'ip', id: '128.0.0.1' }];
  assert.equal(one.stat('/rights'), -102);
});

test('addresses are compared by their first bits', () => {
  const one = client();
  const sees = (span: string, address: string): boolean => {
    const path = `/${span.replaceAll('/', '-')}`;
    one.create(path, { acl: [{ permissions: 31, scheme: 'ip', id: span }] });
    one.identities = [{ scheme: 'ip', id: address }];
    return one.stat(path) !== -102;
  };
  assert.equal(sees('10.1.240.0/20', '10.1.255.9'), true);
  assert.equal(sees('10.2.240.0/20', '10.2.239.9'), false);
  assert.equal(sees('0.0.0.0/0', '9.9.9.9'), true);
  assert.equal(sees('::1', '0:0:0:0:0:0:0:1'), true);
  assert.equal(sees('fe80::/10', 'febf::1'), true);
  assert.equal(sees('fe80::/11', 'fec0::1'), false);
  assert.equal(sees('::ffff:1.2.3.4', '::ffff:102:304'), true);
  assert.equal(sees('1.2.3.4', '::1'), false);
});

test('rights are those of the znode itself, and of the parent for creations and deletions', () => {
  const world = new TreeUnderTest();
  const owner = new TreeClient(world);
  const stranger = new TreeClient(world);
  owner.identities = [
    { scheme: 'digest', id: 'u:hash' },
    { scheme: 'digest', id: 'v:hash' },
    { scheme: 'ip', id: '127.0.0.1' },
  ];
  const acl: Acl = [{ permissions: 31, scheme: 'auth', id: '' }];
  assert.equal(owner.create('/own', { acl }), '/own');
  const found = world.tree.find('/own', 1, owner.identities);
  assert.ok(typeof found === 'object');
  assert.deepEqual(
    found.acl.map(({ scheme, id }) => `${scheme} ${id}`),
    ['digest u:hash', 'digest v:hash'],
  );
  assert.equal(stranger.stat('/own'), -102);
  assert.equal(stranger.do(set('/own', 'x', 9)), -102, 'rights come before versions');
  assert.equal(stranger.do({ kind: 'setAcl', path: '/own', acl, version: -1 }), -114);
  assert.equal(stranger.create('/own/x'), -102);
  assert.equal(stranger.do(remove('/own')), 'deleted', 'the root lets everybody delete');
  owner.create('/own', { acl });
  stranger.identities = [{ scheme: 'super', id: '' }];
  assert.equal(stranger.do(set('/own')), 'v1 c0 a0 - len1 kids0');
});

test('zxids rise with every write, refused ones included, and a multi has one', () => {
  const one = client();
  const { tree } = one.world;
  const before = tree.zxid;
  one.create('/z');
  one.create('/z');
  one.multi(create('/z/1'), create('/z/2'), set('/z'));
  assert.equal(tree.zxid, before + 3);
  const found = tree.find('/z', 1, []);
  assert.ok(typeof found === 'object');
  assert.deepEqual([found.czxid, found.mzxid, found.pzxid], [before + 1, before + 3, before + 3]);
  one.do(remove('/z/1'));
  assert.equal(found.pzxid, before + 4);
});
