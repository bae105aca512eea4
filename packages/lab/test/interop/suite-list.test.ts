/** Which suites the words and flags of `npm run test:interop` select. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allSuites, type Selection, selectSuites } from '../../interop/suite-list.ts';

const suites = await allSuites();
const files = (selection: Partial<Selection>): string[] =>
  selectSuites(suites, { words: [], isOnce: false, isShort: false, ...selection }).map(({ file }) => file);

for (const capability of ['keys', 'zookeeper', 'consul', 'queues', 'files', 'postgres'])
  test(`${capability} selects its folder and nothing else, and has suites in the sample`, () => {
    const folder = files({}).filter((file) => file.startsWith(`${capability}/`));
    assert.deepEqual(files({ words: [capability] }), folder);
    assert.ok(files({ words: [capability], isOnce: true, isShort: true }).length >= 2);
  });

test('a word selects by a part of the name or of the path', () => {
  assert.deepEqual(files({ words: ['etcdctl-kv', 'consul-go'] }), [
    'consul/go.test.ts',
    'keys/etcdctl/kv.test.ts',
  ]);
  assert.deepEqual(files({ words: ['etcdctl/kv'] }), ['keys/etcdctl/kv.test.ts']);
  assert.deepEqual(files({ words: ['sqs'] }), files({ words: ['queues'] }));
  assert.deepEqual(files({ words: ['doors'] }), ['files/clients.test.ts', 'files/rclone.test.ts']);
});

test('--once leaves out a long suite, unless a word selects it', () => {
  assert.ok(!files({ isOnce: true }).includes('queues/java.test.ts'));
  assert.ok(files({ isOnce: true, words: ['queues'] }).includes('queues/java.test.ts'));
});

test('names are unique', () => {
  assert.equal(new Set(suites.map(({ name }) => name)).size, suites.length);
});
