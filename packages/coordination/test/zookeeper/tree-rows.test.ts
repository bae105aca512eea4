/** S5 S8 The tree after a restart is the tree before it, whatever happened. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StateHash } from '../../src/state/state-hash.ts';
import type { ZnodeOperation } from '../../src/tree/tree-commands.ts';
import { PERMISSION } from '../../src/tree/znode.ts';
import { bytes, create, remove, set, TreeClient, TreeUnderTest } from './tree-client.ts';

/** Everything that clients can see. */
function picture({ tree }: TreeUnderTest): unknown {
  const below = (path: string): unknown[] => {
    const found = tree.find(path, PERMISSION.read, [{ scheme: 'super', id: '' }]);
    assert.ok(typeof found === 'object');
    const { czxid, mzxid, pzxid, ctimeMs, mtimeMs, version, cversion, aversion, ephemeralOwner } = found;
    const { dataLength, childCount, data, acl } = found;
    const facts = [czxid, mzxid, pzxid, ctimeMs, mtimeMs, version, cversion, aversion, ephemeralOwner];
    const names = [...tree.childNames(path)].sort();
    assert.equal(names.length, childCount);
    return [
      path,
      ...facts,
      dataLength,
      data && [...data],
      acl,
      ...names.map((name) => below(`${path === '/' ? '' : path}/${name}`)),
    ];
  };
  const sessions = [...tree.sessions()].sort((a, b) => (a.id < b.id ? -1 : 1));
  const reapable = [...tree.reapable()].map((one) => JSON.stringify(one)).sort();
  return [tree.zxid, tree.znodeCount, tree.ephemeralCount, tree.dataBytes, below('/'), sessions, reapable];
}

function hash({ tree }: TreeUnderTest): string {
  const sum = new StateHash();
  tree.hashInto(sum);
  return sum.digest();
}

/** The same numbers on every run. */
function numbers(seed: number): (below: number) => number {
  let state = seed;
  return (below) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

const LIFETIMES = [
  { kind: 'persistent' },
  { kind: 'persistent' },
  { kind: 'ephemeral' },
  { kind: 'container' },
  { kind: 'ttl', ttlMs: 70_000 },
] as const;

function operation(draw: (below: number) => number): ZnodeOperation {
  const names = [
    '/a',
    '/b',
    '/a/c',
    '/a/d',
    '/a/c/e',
    '/b/f',
    '/zookeeper/quota/a',
    '/zookeeper/quota/a/zookeeper_limits',
  ];
  const path = names[draw(names.length)]!;
  const data = draw(5) === 0 ? null : bytes('d'.repeat([0, 3, 40, 1024, 3000][draw(5)]!));
  const acl = [{ permissions: 31, scheme: 'ip', id: draw(2) === 0 ? '127.0.0.1' : '0.0.0.0/0' }];
  switch (draw(6)) {
    case 0:
    case 1:
      return create(path, { data, lifetime: LIFETIMES[draw(5)]!, isSequential: draw(4) === 0 });
    case 2:
      return { kind: 'setData', path, data, version: -1 };
    case 3:
      return { kind: 'setAcl', path, acl, version: -1 };
    default:
      return remove(path);
  }
}

test('S5 S8 a restart gives the same tree and the same hash, after any writes', () => {
  for (let seed = 1; seed <= 30; seed++) {
    const draw = numbers(seed);
    const world = new TreeUnderTest();
    let clients = [new TreeClient(world), new TreeClient(world)];
    for (let step = 0; step < 120; step++) {
      const one = clients[draw(clients.length)]!;
      if (draw(3) === 0) one.multi(...Array.from({ length: 1 + draw(4) }, () => operation(draw)));
      else one.do(operation(draw));
      if (draw(40) === 0) {
        one.close();
        clients = [...clients.filter((other) => other !== one), new TreeClient(world)];
      }
      if (draw(20) > 0) continue;
      const [before, hashBefore] = [picture(world), hash(world)];
      world.restart();
      assert.deepEqual(picture(world), before, `seed ${seed}, step ${step}`);
      assert.equal(hash(world), hashBefore);
    }
  }
});

test('a deleted tree leaves no rows but its counters', () => {
  const world = new TreeUnderTest();
  const one = new TreeClient(world);
  for (let i = 0; i < 100; i++) one.create(`/n${i}`, { lifetime: { kind: 'ephemeral' }, data: bytes('x') });
  one.create('/a');
  one.create('/a/b');
  one.do(set('/a/b'));
  one.multi(remove('/a/b'), remove('/a'));
  one.close();
  world.restart();
  // The tree's counters, and those of the root, which has had children.
  assert.equal([...world.backend.scan(16, {})].length, 2);
  assert.equal(world.tree.dataBytes, '//zookeeper/zookeeper/config/zookeeper/quota'.length);
});

test('containers without children and TTL znodes can be reaped, but not what has changed since', () => {
  const world = new TreeUnderTest();
  const one = new TreeClient(world);
  one.create('/unused', { lifetime: { kind: 'container' } });
  one.create('/used', { lifetime: { kind: 'container' } });
  one.create('/used/x');
  one.create('/ttl', { lifetime: { kind: 'ttl', ttlMs: 500 } });
  one.create('/ttl2', { lifetime: { kind: 'ttl', ttlMs: 500 } });
  assert.deepEqual(
    [...world.tree.reapable()].map(({ path, ttlMs }) => `${path} ${ttlMs}`),
    ['/ttl 500', '/ttl2 500'],
  );
  one.do(remove('/used/x'));
  const znodes = [...world.tree.reapable()];
  assert.deepEqual(
    znodes.map(({ path }) => path),
    ['/used', '/ttl', '/ttl2'],
  );
  one.do(set('/ttl'));
  const result = world.apply({ module: 'tree', kind: 'reap', znodes });
  assert.ok(result.kind === 'reaped');
  assert.equal(result.deletedCount, 2);
  assert.deepEqual([...world.tree.childNames('/')].sort(), ['ttl', 'unused', 'zookeeper']);
});
