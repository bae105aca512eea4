/** Jobs a second from one Node process: Synod's SDK beside BullMQ on a Redis that syncs every write before it answers. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { connect as connectTcp } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { until } from '@synod/network/test/until.ts';
import { Cluster } from '../../harness/cluster.ts';
import { installWithNpm } from '../../harness/install.ts';
import { CACHE } from '../../harness/paths.ts';
import type { Target } from '../../harness/target.ts';
import type { Comparison } from '../comparison/compare.ts';
import { measureRate, type Rate, recordRate } from '../comparison/rate.ts';

const BULLMQ = { bullmq: '6.9.0', ioredis: '5' };
const JOBS = 10_000;
const AT_ONCE = 32;
/** In one call of `addBulk`. */
const BULK_JOBS = 1_000;
const DATA = { text: 'x'.repeat(245) };

interface JobSystem {
  destroy(): Promise<void>;
  readonly processIds: readonly number[];
  send(id: string | undefined): Promise<unknown>;
  /** Undefined: this build has no such call. */
  sendMany: ((count: number) => Promise<unknown>) | undefined;
  /** @returns how to stop, which waits until the last job is acknowledged */
  work(handler: () => unknown): Promise<() => Promise<void>>;
}

export async function jobs(comparison: Comparison): Promise<void> {
  const systems = await comparison.start({ peerName: 'BullMQ', peer: openBullMq, synod: openSynod });
  await systems.once((system) => round(system, JOBS));
  await systems.inRounds(async (system, record) => {
    for (const [title, rate] of Object.entries(await round(system, JOBS)))
      recordRate(record, `jobs ${title}`, rate);
  });
}

async function round(system: JobSystem, count: number): Promise<Record<string, Rate>> {
  const timed = (work: () => Promise<unknown>): Promise<Rate> =>
    measureRate([process.pid, ...system.processIds], () => work().then(() => count));
  const send = (idOf: () => string | undefined): Promise<unknown> => {
    let left = count;
    const loop = async (): Promise<void> => {
      while (left-- > 0) await system.send(idOf());
    };
    return Promise.all(Array.from({ length: AT_ONCE }, loop));
  };
  const work = async (): Promise<void> => {
    let left = count;
    const all = Promise.withResolvers<void>();
    const stop = await system.work(() => (--left === 0 ? all.resolve() : 'done'));
    await all.promise.then(stop);
  };
  const rates = {
    sent: await timed(() => send(() => undefined)),
    worked: await timed(work),
    'sent with ids': await timed(() => send(() => crypto.randomUUID())),
    'worked, with results kept': await timed(work),
  };
  const { sendMany } = system;
  if (sendMany === undefined) return rates;
  const inBulk = await timed(() => sendMany(count));
  await work();
  return { ...rates, 'sent in bulk': inBulk };
}

/** One member, and the client library of the same build. */
async function openSynod(target: Target): Promise<JobSystem> {
  const cluster = await Cluster.start({ target, memberCount: 1 });
  const { connect }: typeof import('@synod/sdk') = await import(
    resolve(target.leadingArguments[0]!, '../index.js')
  );
  const synod = await connect({
    endpoints: cluster.members.map(({ clientUrl }) => clientUrl),
    timeoutMs: 30_000,
  });
  const queue = synod.queue('jobs');
  return {
    processIds: cluster.members.map(({ processId }) => processId),
    send: (id) => queue.send(DATA, id === undefined ? {} : { id }),
    sendMany: queue.sendMany && ((length) => queue.sendMany(Array.from({ length }, () => ({ data: DATA })))),
    async work(handler) {
      const worker = await queue.work(handler, { concurrency: AT_ONCE });
      return () => worker.stop();
    },
    destroy: () => synod.close().then(() => cluster.destroy()),
  };
}

async function openBullMq(): Promise<JobSystem> {
  const cache = join(CACHE, 'bullmq');
  installWithNpm(cache, BULLMQ);
  const { Queue, Worker } = createRequire(join(cache, 'package.json'))('bullmq');
  const [port = 0] = await freePorts(1);
  const directory = mkdtempSync(join(tmpdir(), 'synod-redis-'));
  const settings = {
    port,
    bind: '127.0.0.1',
    dir: directory,
    save: '',
    appendonly: 'yes',
    appendfsync: 'always',
  };
  const flags = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, String(value)]);
  const redis = spawn('redis-server', flags, { stdio: 'ignore' });
  await until(() => {
    const socket = connectTcp(port, '127.0.0.1');
    return once(socket, 'connect').then(
      () => socket.destroy(),
      () => false,
    );
  });
  const connection = { host: '127.0.0.1', port };
  const queue = new Queue('jobs', { connection });
  return {
    processIds: [redis.pid!],
    send: (jobId) => queue.add('job', DATA, { jobId, removeOnComplete: jobId === undefined }),
    async sendMany(count) {
      const batch = Array.from({ length: BULK_JOBS }, () => ({
        name: 'job',
        data: DATA,
        opts: { removeOnComplete: true },
      }));
      for (let sent = 0; sent < count; sent += BULK_JOBS) await queue.addBulk(batch);
    },
    async work(handler) {
      const worker = new Worker('jobs', async () => handler(), { connection, concurrency: AT_ONCE });
      return () => worker.close();
    },
    async destroy() {
      await queue.close();
      redis.kill('SIGKILL');
      await once(redis, 'exit');
      rmSync(directory, { recursive: true });
    },
  };
}
