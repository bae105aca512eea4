/** Sessions in the replicated tree: who may write, and what ends with them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { create, remove, set, TreeClient, TreeUnderTest } from './tree-client.ts';

const ephemeral = { lifetime: { kind: 'ephemeral' } } as const;

test('all ephemeral znodes of a session go with it in one step', () => {
  const world = new TreeUnderTest();
  const [one, other] = [new TreeClient(world), new TreeClient(world)];
  one.create('/plain');
  for (const name of ['/e1', '/e2', '/plain/e3']) one.create(name, ephemeral);
  other.create('/other', ephemeral);
  assert.deepEqual(world.tree.ephemeralsOf(one.session, '/e'), ['/e1', '/e2']);
  world.restart();
  world.changes.length = 0;
  assert.equal(one.close(), 'sessionEnded');
  const { zxid } = world.tree;
  assert.deepEqual(
    world.changes.map((change) =>
      'path' in change ? `${change.kind} ${change.path} ${change.zxid}` : change.kind,
    ),
    [`deleted /e1 ${zxid}`, `deleted /e2 ${zxid}`, `deleted /plain/e3 ${zxid}`, 'sessionEnded'],
  );
  assert.deepEqual([...world.tree.childNames('/')].sort(), ['other', 'plain', 'zookeeper']);
  assert.equal(one.create('/late'), -112);
  assert.deepEqual(one.multi(create('/late'), remove('/plain')), [-112, -2]);
  assert.equal(one.attach(), false);
  assert.equal(one.close(), 'attachmentRefused');
});

test('a session that another connection took over is closed to the earlier one', () => {
  const world = new TreeUnderTest();
  const one = new TreeClient(world);
  const earlier = one.attachment;
  assert.equal(one.attach('wrong'), false);
  assert.equal(one.create('/still'), '/still', 'a wrong password changes nothing');
  assert.equal(one.attach(), true);
  const later = one.attachment;
  one.attachment = earlier;
  assert.equal(one.do(set('/still')), -118);
  assert.equal(one.close(), 'attachmentRefused');
  one.attachment = later;
  assert.equal(one.do(set('/still')), 'v1 c0 a0 - len1 kids0');
});

test('C19 an expiry has no effect once a later leader’s clock runs, or the session was attached again', () => {
  const world = new TreeUnderTest();
  const one = new TreeClient(world);
  const { session, attachment } = one;
  const expire = (epoch: number, of = attachment): string =>
    world.apply({ module: 'tree', kind: 'expireSession', session, attachment: of, epoch }).kind;
  world.apply({ module: 'tree', kind: 'announceClock', epoch: 5 });
  world.restart();
  assert.equal(expire(4), 'attachmentRefused');
  one.attach();
  assert.equal(expire(5), 'attachmentRefused');
  assert.equal(expire(5, one.attachment), 'sessionEnded');
});

test('attachment numbers are never used again, so a late expiry misses a later session with the same id', () => {
  const world = new TreeUnderTest();
  const one = new TreeClient(world);
  const { session, attachment } = one;
  one.close();
  const again = world.apply({ module: 'tree', kind: 'createSession', session, password: 'q', timeoutMs: 5 });
  assert.ok(again.kind === 'sessionAttached' && again.attachment > attachment);
});
