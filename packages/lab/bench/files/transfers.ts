/** Uploads and downloads of three sizes, with the servers' processor time and memory. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { pipeline } from 'node:stream/promises';
import { answerOf, type DoorClient } from '../../../server/test/capabilities/files/door-client.ts';
import { cpuSeconds, ownBytes } from '../../harness/server-usage.ts';

export interface MeasuredServer {
  readonly client: DoorClient;
  readonly processIds: readonly number[];
}

export const MIB = 1024 * 1024;
const CLIENTS = 16;
const MEMORY_SAMPLE_MS = 100;

export async function measureTransfers(
  server: MeasuredServer,
  { seconds, largeMib }: Record<'seconds' | 'largeMib', number>,
): Promise<void> {
  const { client } = server;
  const block = randomBytes(MIB);
  await client.ok('PUT /bench');
  for (const [name, size] of Object.entries({ 'warm-up': 1024, '1KiB': 1024, '1MiB': MIB })) {
    const count = await report(server, `PUT ${name}, objects`, () =>
      repeat(seconds, (number) => client.ok(`PUT /bench/${name}/${number}`, {}, block.subarray(0, size))),
    );
    await report(server, `GET ${name}, objects`, () =>
      repeat(seconds, (number) => download(client, `/bench/${name}/${number % count}`, size)),
    );
  }
  await report(server, `PUT ${largeMib} MiB, MiB`, async () => {
    const sent = client.open('PUT /bench/large', { 'content-length': String(largeMib * MIB) });
    const [answer] = await Promise.all([answerOf(sent), pipeline(Array(largeMib).fill(block), sent)]);
    assert.equal(answer.outcome, '200');
    return largeMib;
  });
  await report(server, `GET ${largeMib} MiB, MiB`, () =>
    download(client, '/bench/large', largeMib * MIB).then(() => largeMib),
  );
}

/** Each client sends its next request when it has the answer. Returns the number of requests. */
export async function repeat(
  seconds: number,
  send: (number: number) => Promise<unknown>,
  clients = CLIENTS,
): Promise<number> {
  const endMs = performance.now() + seconds * 1000;
  let count = 0;
  const loop = async (): Promise<void> => {
    while (performance.now() < endMs) await send(count++);
  };
  await Promise.all(Array.from({ length: clients }, loop));
  return count;
}

/** `work` returns how many units it has done. */
export async function report(
  { processIds }: Pick<MeasuredServer, 'processIds'>,
  title: string,
  work: () => Promise<number>,
): Promise<number> {
  let peakBytes = 0;
  const sample = (): void => {
    peakBytes = Math.max(peakBytes, ...processIds.map(ownBytes));
  };
  const timer = setInterval(sample, MEMORY_SAMPLE_MS);
  const [beganMs, cpuBefore] = [performance.now(), cpuSeconds(processIds)];
  const count = await work().finally(() => clearInterval(timer));
  const seconds = (performance.now() - beganMs) / 1000;
  const cpuMs = ((cpuSeconds(processIds) - cpuBefore) * 1000) / count;
  sample();
  console.log(
    `${title}: ${Math.round(count / seconds)}/s over ${seconds.toFixed(3)} s, ${cpuMs.toFixed(3)} ms of processor each, largest process ${Math.round(peakBytes / MIB)} MiB`,
  );
  return count;
}

async function download(client: DoorClient, path: string, size: number): Promise<void> {
  const [response] = await once(client.open(`GET ${path}`).end(), 'response');
  let received = 0;
  for await (const chunk of response) received += chunk.length;
  assert.deepEqual([response.statusCode, received], [200, size]);
}
