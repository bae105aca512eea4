/** Quotas: limits in znodes of their own, and the use that the tree keeps beside them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytes, create, remove, set, TreeClient, TreeUnderTest } from './tree-client.ts';

const LIMITS = 'count=-1,bytes=-1=;byteHardLimit=10;countHardLimit=3';

function limited(): TreeClient {
  const one = new TreeClient(new TreeUnderTest());
  for (const path of ['/q', '/q/1', '/zookeeper/quota/q']) one.create(path);
  one.create('/zookeeper/quota/q/zookeeper_limits', { data: bytes(LIMITS) });
  one.create('/zookeeper/quota/q/zookeeper_stats', { data: bytes('count=0,bytes=0') });
  return one;
}

const use = (one: TreeClient): unknown => one.data('/zookeeper/quota/q/zookeeper_stats');

test('hard limits count the znode itself and all below it', () => {
  const one = limited();
  assert.equal(use(one), 'count=2,bytes=0');
  assert.deepEqual(
    [one.create('/q/2'), one.create('/q/3'), one.do(set('/q/1', 'x'.repeat(10)))],
    ['/q/2', -125, 'v1 c0 a0 - len10 kids0'],
  );
  assert.equal(one.do(set('/q/1', 'x'.repeat(11), 99)), -125, 'quotas come before versions');
  assert.equal(use(one), 'count=3,bytes=10');
  assert.equal(one.create('/q3'), '/q3', 'another znode that begins alike');
});

test('a multi is judged by the use before it, and leaves the use alone if it fails', () => {
  const one = limited();
  one.create('/q/2');
  assert.deepEqual(one.multi(remove('/q/2'), create('/q/4')), [0, -125]);
  assert.equal(use(one), 'count=3,bytes=0');
  one.world.restart();
  assert.equal(one.create('/q/5'), -125);
  one.enforcesQuotas = false;
  assert.equal(one.create('/q/5'), '/q/5', 'without enforcement they only count');
  assert.equal(use(one), 'count=4,bytes=0');
});

test('without its limits a subtree is free again', () => {
  const one = limited();
  one.do(remove('/zookeeper/quota/q/zookeeper_limits'));
  for (const name of ['2', '3', '4']) assert.equal(one.create(`/q/${name}`), `/q/${name}`);
});
