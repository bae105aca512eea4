/** Times puts on a thread of its own. On the thread of a load, a put would mostly wait for that load's clients. */
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { isMainThread, type MessagePort, parentPort, Worker, workerData } from 'node:worker_threads';
import { connect } from '@synod/sdk';

/** Puts begin at this interval, whether or not the answers keep up. */
const INTERVAL_MS = 5;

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

  async [Symbol.asyncDispose](): Promise<void> {
    await this.thread.terminate();
  }
}

async function probe(port: MessagePort, endpoints: string): Promise<void> {
  const synod = await connect(endpoints);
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
