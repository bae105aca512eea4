/** Uploads and downloads of three sizes beside MinIO, and what they cost a client of the keys. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { pipeline } from 'node:stream/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { answerOf, type DoorClient } from '../../../server/test/capabilities/files/door-client.ts';
import { mainThreadSeconds } from '../../harness/server-usage.ts';
import type { Target } from '../../harness/target.ts';
import { startDoorCluster } from '../../interop/files/served-cluster.ts';
import type { Comparison, RecordFigure } from '../comparison/compare.ts';
import { measureRate, recordRate } from '../comparison/rate.ts';
import { PutProbe } from '../put-probe.ts';
import { type ObjectServer, startMinio } from './minio.ts';

const MIB = 1024 * 1024;
const LARGE_MIB = 1024;
const CLIENTS = 16;
const LOAD_MS = 3_000;
const BLOCK = randomBytes(MIB);

let uploads = 0;

export async function files(comparison: Comparison): Promise<void> {
  const servers = await comparison.start({ peerName: 'MinIO', peer: startMinio, synod });
  await servers.once(async ({ client }) => {
    await client.ok('PUT /bench');
    await upload(client, 8 * 1024);
  });
  for (const [name, size] of Object.entries({ '1 KiB': 1024, '1 MiB': MIB }))
    await servers.inRounds(async ({ client, processIds }, record) => {
      const first = uploads;
      recordRate(record, `uploads of ${name}`, await measureRate(processIds, () => upload(client, size)));
      const getAll = () =>
        repeat((at) => download(client, `/bench/${first + (at % (uploads - first))}`, size));
      recordRate(record, `downloads of ${name}`, await measureRate(processIds, getAll));
    });
  await servers.inRounds(keysBesideUploads);
  await servers.once(largeObject);
}

async function synod(target: Target): Promise<ObjectServer> {
  const { s3, cluster, destroy } = await startDoorCluster(3, { target });
  const processIds = cluster.members.map(({ processId }) => processId);
  return { client: s3[0]!, processIds, keysEndpoint: cluster.members[0]!.endpoint, destroy };
}

async function largeObject({ client, processIds }: ObjectServer, record: RecordFigure): Promise<void> {
  const transfers = {
    async upload() {
      const sent = client.open('PUT /bench/large', { 'content-length': String(LARGE_MIB * MIB) });
      const [answer] = await Promise.all([answerOf(sent), pipeline(Array(LARGE_MIB).fill(BLOCK), sent)]);
      assert.equal(answer.outcome, '200');
    },
    download: () => download(client, '/bench/large', LARGE_MIB * MIB),
  };
  for (const [name, transfer] of Object.entries(transfers)) {
    const rate = await measureRate(processIds, () => transfer().then(() => LARGE_MIB));
    record({ title: `${name} of 1 GiB`, unit: 'MiB/s' }, rate.perSecond);
    record({ title: `${name} of 1 GiB: CPU for a MiB`, unit: 'µs' }, rate.cpuMicroseconds);
  }
}

async function keysBesideUploads(server: ObjectServer, record: RecordFigure): Promise<void> {
  const { client, processIds, keysEndpoint } = server;
  if (keysEndpoint === undefined) return;
  const before = processIds.map(mainThreadSeconds);
  const count = await upload(client, MIB);
  const busiest = Math.max(...processIds.map((id, at) => mainThreadSeconds(id) - before[at]!));
  record({ title: 'uploads of 1 MiB: CPU of the busiest main thread', unit: 'ms' }, (1000 * busiest) / count);
  await using probe = await PutProbe.start(keysEndpoint);
  const p99During = async (work: Promise<unknown>): Promise<number> => {
    const timesMs = (await probe.during(work)).sort((one, other) => one - other);
    return timesMs[Math.floor(0.99 * timesMs.length)]!;
  };
  // The last copies of the uploads are still being written.
  await probe.during(delay(LOAD_MS / 3));
  const calmMs = await p99During(delay(LOAD_MS));
  const busyMs = await p99During(upload(client, MIB));
  record({ title: 'p99 of a put beside full uploads', unit: 'ms' }, busyMs);
  record({ title: 'p99 of a put beside full uploads, to that in calm', unit: '×' }, busyMs / calmMs);
}

function upload(client: DoorClient, size: number): Promise<number> {
  return repeat(() => client.ok(`PUT /bench/${uploads++}`, {}, BLOCK.subarray(0, size)));
}

/** Each client sends its next request when it has the answer. Returns the number of requests. */
async function repeat(send: (number: number) => Promise<unknown>): Promise<number> {
  const endMs = performance.now() + LOAD_MS;
  let count = 0;
  const loop = async (): Promise<void> => {
    while (performance.now() < endMs) await send(count++);
  };
  await Promise.all(Array.from({ length: CLIENTS }, loop));
  return count;
}

async function download(client: DoorClient, path: string, size: number): Promise<void> {
  const [response] = await once(client.open(`GET ${path}`).end(), 'response');
  let received = 0;
  for await (const chunk of response) received += chunk.length;
  assert.deepEqual([response.statusCode, received], [200, size]);
}
