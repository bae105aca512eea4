/** Uploads and downloads of three sizes beside MinIO and Garage, and what they cost a client of the keys. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { pipeline } from 'node:stream/promises';
import { answerOf, type DoorClient } from '../../../server/test/capabilities/files/door-client.ts';
import { mainThreadSeconds } from '../../harness/server-usage.ts';
import type { Target } from '../../harness/target.ts';
import { startDoorCluster } from '../../interop/files/served-cluster.ts';
import type { Comparison, RecordFigure } from '../comparison/compare.ts';
import { measureRate, recordRate, recordTransfer } from '../comparison/rate.ts';
import { recordPutsBeside } from '../put-probe.ts';
import { startGarage } from './garage.ts';
import { type ObjectServer, startMinio } from './minio.ts';

const MIB = 1024 * 1024;
const LARGE_MIB = 1024;
const CLIENTS = 16;
const LOAD_MS = 3_000;
const RANDOM = randomBytes(2 * MIB);

let uploads = 0;
let blockCount = 0;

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

export async function threeCopies(comparison: Comparison): Promise<void> {
  const servers = await comparison.start({ peerName: 'Garage', peer: startGarage, synod });
  await servers.once(({ client }) => client.ok('PUT /bench').then(() => upload(client, MIB)));
  await servers.inRounds(async ({ client, processIds }, record) =>
    recordRate(record, 'uploads of 1 MiB', await measureRate(processIds, () => upload(client, MIB))),
  );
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
      const [answer] = await Promise.all([answerOf(sent), pipeline(blocks(LARGE_MIB), sent)]);
      assert.equal(answer.outcome, '200');
    },
    download: () => download(client, '/bench/large', LARGE_MIB * MIB),
  };
  for (const [name, transfer] of Object.entries(transfers)) {
    const rate = await measureRate(processIds, () => transfer().then(() => LARGE_MIB));
    recordTransfer(record, `${name} of 1 GiB`, rate);
  }
}

async function keysBesideUploads(server: ObjectServer, record: RecordFigure): Promise<void> {
  const { client, processIds, keysEndpoint } = server;
  if (keysEndpoint === undefined) return;
  const before = processIds.map(mainThreadSeconds);
  const count = await upload(client, MIB);
  const busiest = Math.max(...processIds.map((id, at) => mainThreadSeconds(id) - before[at]!));
  record({ title: 'uploads of 1 MiB: CPU of the busiest main thread', unit: 'ms' }, (1000 * busiest) / count);
  await recordPutsBeside(record, 'full uploads', keysEndpoint, () => upload(client, MIB));
}

function upload(client: DoorClient, size: number): Promise<number> {
  return repeat(() => client.ok(`PUT /bench/${uploads++}`, {}, newBytes(size)));
}

/** Garage stores equal blocks only once. */
function newBytes(size: number): Buffer {
  const start = blockCount++ % MIB;
  return RANDOM.subarray(start, start + size);
}

function* blocks(count: number): Generator<Buffer> {
  for (let at = 0; at < count; at++) yield newBytes(MIB);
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
