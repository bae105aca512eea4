/** Log lines about slow requests: what was requested, how long it took, and one line for many similar ones. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { ALL_AFTER, type Command, key, leaseId, putCommand, revision } from '@synod/coordination';
import type { LogFacts } from '@synod/runtime/log/log.ts';
import { EVERYTHING } from '../../../coordination/test/keys/keyspace/everything.ts';
import { commandText, rangeText } from '../../src/base/log/request-text.ts';
import { SlowRequests } from '../../src/base/log/slow-requests.ts';
import { TestCluster } from '../member/test-cluster.ts';

const PUT: Command = putCommand(key('config/\xc3\xa4'), Buffer.from('secret'));
const DELETE: Command = {
  module: 'keyspace',
  kind: 'deleteRange',
  span: { from: key('a'), to: key('b') },
  previous: false,
};

function underTest() {
  const world = { nowMs: 0, lines: [] as (readonly [string, LogFacts | undefined])[] };
  const log = { warn: (message: string, facts?: LogFacts) => void world.lines.push([message, facts]) };
  return { world, slow: new SlowRequests({ applyMs: 100, requestMs: 300 }, log, () => world.nowMs) };
}

describe('slow requests', () => {
  test('are logged and counted only above their bound', () => {
    const { world, slow } = underTest();
    assert.equal(slow.applied(PUT, 100), false);
    assert.equal(slow.rangeAnswered(EVERYTHING, 99), false);
    slow.answered(PUT, 300);
    assert.deepEqual(world.lines, []);
    assert.equal(slow.applied(DELETE, 100.6), true);
    assert.equal(slow.rangeAnswered(EVERYTHING, 1234.4), true);
    slow.answered(PUT, 301);
    assert.deepEqual(world.lines, [
      [
        'apply request took too long',
        { took: '101ms', 'expected-duration': '100ms', request: 'delete from "a" to "b"' },
      ],
      [
        'apply request took too long',
        { took: '1234ms', 'expected-duration': '100ms', request: 'read-only range from "\\u0000" on' },
      ],
      [
        'request took too long',
        { took: '301ms', 'expected-duration': '300ms', request: 'put "config/ä", 6 bytes' },
      ],
    ]);
  });

  test('of one kind give one line a second, with the number of those left out', () => {
    const { world, slow } = underTest();
    for (let i = 0; i < 1_000; i++) assert.equal(slow.applied(PUT, 200), true);
    slow.applied(DELETE, 200);
    assert.equal(world.lines.length, 2);
    world.nowMs = 1_000;
    slow.applied(PUT, 200);
    assert.equal(world.lines[2]?.[1]?.['more-since-the-last-line'], 999);
  });
});

test('requests in one line: keys and sizes, but no values and no passwords', () => {
  const command = (of: unknown): string => commandText(of as Command);
  assert.equal(
    command({ module: 'keyspace', kind: 'compact', revision: revision(7) }),
    'compact at revision 7',
  );
  assert.equal(
    command({ module: 'keyspace', kind: 'transaction', compares: [1], success: [PUT, PUT], failure: [] }),
    'transaction of 1 compares, 2 operations if they hold, 0 else',
  );
  assert.equal(
    command({ module: 'leases', kind: 'revoke', id: leaseId('0000000000001234'), cause: 'asked' }),
    `revoke lease ${leaseId('0000000000001234')}`,
  );
  assert.equal(
    command({ module: 'leases', kind: 'checkpoint', remaining: [1, 2] }),
    'checkpoint of 2 leases',
  );
  assert.equal(
    command({ module: 'auth', kind: 'addUser', name: 'ann', password: 'secret' }),
    'auth: addUser',
  );
  assert.equal(command({ ...PUT, key: 'k'.repeat(1_000) }), `put "${'k'.repeat(128)}"…, 6 bytes`);
  const one = { ...EVERYTHING, span: { from: key('a'), to: undefined } };
  assert.equal(rangeText(one), 'range "a"');
  assert.equal(
    rangeText({ ...one, span: { from: key('a'), to: ALL_AFTER }, revision: 5, limit: 10, countOnly: true }),
    'range from "a" on, at revision 5, limit 10, count only',
  );
  assert.equal(rangeText({ ...one, keysOnly: true }), 'range "a", keys only');
});

test('a member logs its own slow requests', { timeout: 300_000 }, async (t) => {
  const cluster = await TestCluster.started(t, { size: 1, slowRequests: { applyMs: 0, requestMs: 0 } });
  const { client, lines } = cluster.members[0]!;
  await client.put('k', 'v');
  await lines.until((message) => message === 'request took too long');
  const isOfApply = (message: string): boolean => message === 'apply request took too long';
  const before = lines.count(isOfApply);
  assert.ok(before > 0);
  await client.get('k');
  // The member raises the cluster version at its first tick. That entry is logged too, and may fall between the two counts.
  assert.ok(lines.count(isOfApply) > before);
});
