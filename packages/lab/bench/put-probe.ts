/** Times puts on a thread of its own. On the thread of a load, a put would mostly wait for that load's clients. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { isMainThread, type MessagePort, parentPort, Worker, workerData } from 'node:worker_threads';
import { connect } from '@synod/sdk';
import type { RecordFigure } from './comparison/compare.ts';
import { median } from './comparison/figures.ts';

/** Puts begin at this interval, whether or not the answers keep up. */
const INTERVAL_MS = 5;
const SETTLE_MS = 3_000;
/** The calm is the median of three such times. Otherwise one pause would flatter the ratio. */
const CALM_MS = 2_000;

/** Stands in for another machine: it has a directory in memory, and runs a program only on cores that the members leave free. */
export interface OtherMachine {
  readonly directory: string;
  readonly commandPrefix: readonly [string, ...string[]];
}

export async function recordPutsBeside(
  record: RecordFigure,
  what: string,
  endpoint: string,
  work: (machine: OtherMachine) => Promise<unknown>,
): Promise<void> {
  using memory = mkdtempDisposableSync('/dev/shm/synod-bench-');
  // Otherwise the calm would pay for the files of earlier measurements.
  execFileSync('sync');
  await using probe = await PutProbe.start(endpoint);
  await probe.p99During(delay(SETTLE_MS));
  const calm = (): Promise<number> => probe.p99During(delay(CALM_MS));
  const calmMs = median([await calm(), await calm(), await calm()]);
  const startedMs = performance.now();
  const busyMs = await probe.p99During(
    work({ directory: memory.path, commandPrefix: ['chrt', '--idle', '0'] }),
  );
  record({ title: `${what} beside puts`, unit: 'ms' }, performance.now() - startedMs);
  record({ title: `p99 of a put beside ${what}`, unit: 'ms' }, busyMs);
  record({ title: `p99 of a put beside ${what}, to that in calm`, unit: '×' }, busyMs / calmMs);
}

export class PutProbe {
  private readonly thread: Worker;

  private constructor(thread: Worker) {
    this.thread = thread;
  }

  static async start(endpoints: string): Promise<PutProbe> {
    const thread = new Worker(import.meta.filename, { workerData: endpoints });
    await once(thread, 'message');
    return new PutProbe(thread);
  }

  /** @returns the milliseconds of each put that began during the work */
  async during(work: Promise<unknown>): Promise<number[]> {
    this.thread.postMessage('begin');
    await work;
    this.thread.postMessage('end');
    const [timesMs] = await once(this.thread, 'message');
    return timesMs;
  }

  async p99During(work: Promise<unknown>): Promise<number> {
    const timesMs = (await this.during(work)).sort((one, other) => one - other);
    return timesMs[Math.floor(0.99 * timesMs.length)]!;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.thread.terminate();
  }
}

async function probe(port: MessagePort, endpoints: string): Promise<void> {
  const synod = await connect({ endpoints: endpoints.split(','), timeoutMs: 60_000 });
  let isWanted = false;
  port.on('message', async (word) => {
    isWanted = word === 'begin';
    if (!isWanted) return;
    const timesMs: Promise<number>[] = [];
    while (isWanted) {
      const startedMs = performance.now();
      timesMs.push(synod.put('probe', 'x').then(() => performance.now() - startedMs));
      await delay(INTERVAL_MS);
    }
    port.postMessage(await Promise.all(timesMs));
  });
  port.postMessage('ready');
}

if (!isMainThread) await probe(parentPort!, workerData);
