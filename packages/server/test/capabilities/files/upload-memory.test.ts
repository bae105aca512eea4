/** The buffers of uploads follow the memory limit. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { Writable } from 'node:stream';
import { test } from 'node:test';
import { blobNamed } from '@synod/coordination/files/blobs/blob-format.ts';
import { writeFrame } from '../../../src/capabilities/files/core/blob-frames.ts';
import { TestCluster } from '../../member/test-cluster.ts';
import { DoorClient } from './door-client.ts';
import { SETTINGS, untilOutcome } from './served-doors.ts';

const MIB = 2 ** 20;
/** The member shares this process with other tests, so a small limit would raise the alarm. Many threads divide a large limit instead. */
const THREADS = 64;

for (const [threadMebibytes, blobs] of [
  [64, 'several blobs'],
  [256, 'one blob'],
] as const)
  test(`a file store with ${threadMebibytes} MiB stores an upload of 8 MiB in ${blobs}`, async (t) => {
    const memory = { memoryBytesMax: THREADS * threadMebibytes * MIB, capabilityThreads: THREADS - 1 };
    const { members } = await TestCluster.started(t, { size: 1, files: SETTINGS, memory });
    const { running, config } = members[0]!;
    const s3 = new DoorClient(running!.protocolPorts['s3']![0]!);
    await untilOutcome(s3, 'PUT /bucket', '200');
    const body = Buffer.alloc(8 * MIB, 'upload');
    await s3.ok('PUT /bucket/file', {}, body);

    const paths = readdirSync(join(config.dataDirectory, 'groups/files-blobs'), { recursive: true });
    const { length } = paths.filter((path) => blobNamed(basename(`${path}`)));
    assert.ok(blobs === 'one blob' ? length === 1 : length > 1, `${length} blobs`);
    assert.ok((await s3.ok('GET /bucket/file')).bytes.equals(body));
  });

test('a stream to another member is given one block of a blob at a time', async () => {
  const bytes = randomBytes(8 * MIB);
  const chunks: Uint8Array[] = [];
  let queuedBytesMax = 0;
  const stream = new Writable({
    write(chunk, _, done) {
      chunks.push(chunk);
      queuedBytesMax = Math.max(queuedBytesMax, this.writableLength);
      setImmediate(done);
    },
  });
  await writeFrame(stream as never, { kind: 'store', numbers: [], bytes });
  assert.ok(Buffer.concat(chunks.slice(1)).equals(bytes));
  assert.ok(queuedBytesMax < MIB + 100, `${queuedBytesMax} bytes`);
});
