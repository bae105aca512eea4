/** Rows that the store has yet to write do not pile up in memory. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Upkeep } from '@synod/coordination/member/upkeep.ts';
import { until } from '@synod/network/test/until.ts';
import { LmdbBackend } from '../../src/engine/storage/lmdb-backend.ts';
import { sharedSettings } from '../../src/member/member-settings.ts';
import { queueMember } from '../capabilities/queues/queue-member.ts';

const MIB = 2 ** 20;

test('S12 the store may be further behind with more memory', () => {
  const commitsAt = (memoryBytesMax: number) => {
    const owner = { config: { memoryBytesMax, auth: {} }, identity: { memberId: '1'.padStart(16, '0') } };
    return sharedSettings(owner as never, undefined as never, () => []).paces.commitsBehindMax;
  };
  assert.deepEqual([256 * MIB, 4096 * MIB].map(commitsAt), [4, 64]);
});

test('S12 a group applies no more entries while its store is far behind, and goes on after a commit', async (t) => {
  const { client } = await queueMember(t, { paces: { commitsBehindMax: 1 } });
  const queue = await client.queue();
  const commits = t.mock.method(LmdbBackend.prototype, 'commit', () => {});
  const waits = t.mock.method(Upkeep.prototype, 'whenShorter');
  const sends = Promise.all(Array.from({ length: 30 }, () => queue.send('x'.repeat(250_000))));
  await Promise.race([sends, until(() => waits.mock.callCount() > 0)]);
  const held = commits.mock.calls;
  const pendingBytes = Math.max(...held.map((call) => (call.this as LmdbBackend).pendingBytes));
  commits.mock.restore();
  for (const call of held) (call.this as LmdbBackend).commit(...(call.arguments as unknown as [() => void]));
  await sends;
  assert.ok(pendingBytes < 6 * MIB, `${pendingBytes} bytes were not written`);
});
