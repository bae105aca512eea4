/** The latency of puts to the key-value service while files are transferred. A thread of its own sends the puts. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { connect } from '@synod/sdk';
import type { DoorCluster } from '../../interop/files/served-cluster.ts';
import { LatencyHistogram } from '../latency-histogram.ts';
import { MIB, repeat } from './transfers.ts';

const PUT_INTERVAL_MS = 4;
const PACED_UPLOAD_MS = 100;

export async function measureKeys({ s3, cluster }: DoorCluster, seconds: number): Promise<void> {
  const client = s3[0]!;
  const block = randomBytes(MIB);
  const upload = (number: number): Promise<unknown> => client.ok(`PUT /bench/${number}`, {}, block);
  const loads = {
    'warm-up': () => repeat(seconds / 2, upload, 1),
    calm: () => 0,
    'paced uploads': () =>
      repeat(seconds, (number) => Promise.all([upload(number), delay(PACED_UPLOAD_MS)]), 1),
    downloads: () => repeat(seconds, () => client.ok('GET /bench/0')),
    'calm again': () => 0,
    uploads: () => repeat(seconds, upload),
  };
  await client.ok('PUT /bench');
  const prober = new Worker(import.meta.filename, { workerData: cluster.members[0]!.endpoint });
  try {
    for (const [name, load] of Object.entries(loads)) {
      prober.postMessage(seconds);
      const [[latency], count] = await Promise.all([once(prober, 'message'), load()]);
      console.log(`${name}, ${Math.round(count / seconds)} MiB/s: ${latency}`);
    }
  } finally {
    await prober.terminate();
  }
}

/** Puts at a steady rate, whether or not the answers keep up. */
async function probe(put: () => Promise<unknown>, seconds: number): Promise<string> {
  const histogram = new LatencyHistogram();
  const puts: Promise<void>[] = [];
  const timer = setInterval(() => {
    const beganMs = performance.now();
    puts.push(put().then(() => histogram.record((performance.now() - beganMs) * 1000)));
  }, PUT_INTERVAL_MS);
  await delay(seconds * 1000);
  clearInterval(timer);
  await Promise.all(puts);
  const [p50, p99] = [0.5, 0.99].map((share) => (histogram.percentile(share) / 1000).toFixed(1));
  return `${histogram.count} puts, p50 ${p50} ms, p99 ${p99} ms`;
}

if (!isMainThread) {
  const synod = await connect([workerData]);
  parentPort!.on('message', async (seconds) =>
    parentPort!.postMessage(await probe(() => synod.put('probe', 'value'), seconds)),
  );
}
