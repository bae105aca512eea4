/** A drained member hands over its blobs of files, and gets no new ones until the drain is undone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { persistently, until } from '@synod/network/test/until.ts';
import type { FilesHealth } from '../../src/capabilities/files/core/health-report.ts';
import { DoorClient } from '../capabilities/files/door-client.ts';
import { SETTINGS } from '../capabilities/files/served-doors.ts';
import { TestCluster } from '../member/test-cluster.ts';
import { LIMIT, synod } from '../recovery/counting-cluster.ts';

test('a drain returns when the member has no blobs, and can be undone', LIMIT, async (t) => {
  const cluster = await TestCluster.started(t, { size: 4, files: SETTINGS });
  const command = (line: string) => synod(cluster.members.slice(0, 1), ...line.split(' '));
  const health = async (): Promise<FilesHealth> => JSON.parse((await command('files health -w json')).stdout);
  const blobs = async () => new Map((await health()).members.map(({ name, blobs }) => [name, blobs]));
  const s3 = new DoorClient(cluster.members[0]!.running!.protocolPorts['s3']![0]!);
  const body = 'x'.repeat(10_000);
  await persistently(async () => assert.deepEqual((await health()).warnings, []));
  await s3.ok('PUT /bucket');
  await s3.ok('PUT /bucket/old', {}, body);
  const [holder] = [...(await blobs())].find(([, count]) => count > 0)!;

  const { stdout, stderr } = await command(`member drain ${holder}`);
  assert.match(stdout, /is drained/, stderr);
  assert.equal((await blobs()).get(holder), 0);
  await s3.ok('PUT /bucket/new', {}, body);
  await until(async () => (await blobs()).get(holder) === 0 && (await health()).copies[3]!.blobs === 2);
  assert.equal((await s3.ok('GET /bucket/old')).text, body);

  await command(`member drain ${holder} --undo`);
  const other = [...(await blobs()).keys()].find((name) => name !== holder);
  assert.match((await command(`member drain ${other}`)).stdout, /is drained/);
  await until(async () => (await blobs()).get(holder) === 2);
});
