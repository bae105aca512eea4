/** What a start holds in memory besides the state: rows that the store has yet to write, and a segment of the journal. */
import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { Upkeep } from '@synod/coordination/member/upkeep.ts';
import { until } from '@synod/network/test/until.ts';
import { LmdbBackend } from '../../src/engine/storage/lmdb-backend.ts';
import { sharedSettings } from '../../src/member/member-settings.ts';
import { journalOptions } from '../../src/member/open-member-replica.ts';
import { queueMember } from '../capabilities/queues/queue-member.ts';

const MIB = 2 ** 20;

test('S12 the store may be further behind with more memory', () => {
  const commitsAt = (memoryBytesMax: number) => {
    const owner = { config: { memoryBytesMax, auth: {} }, identity: { memberId: '1'.padStart(16, '0') } };
    return sharedSettings(owner as never, undefined as never, () => []).paces.commitsBehindMax;
  };
  assert.deepEqual([256 * MIB, 4096 * MIB].map(commitsAt), [4, 64]);
});

test('a segment of the journal, which a start reads whole, fits a small memory limit', () => {
  const id = '1'.padStart(16, '0');
  const config = { memoryBytesMax: 256 * MIB, dataDirectory: tmpdir() };
  const owner = { config, identity: { memberId: id, clusterId: id }, tuning: {} };
  const { segmentBytesNow } = journalOptions(owner as never, { founders: [id] } as never);
  assert.ok(segmentBytesNow!() <= 16 * MIB);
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
