/** One run of the file store's thread, as the member's thread sees it. */

import { getCompileCacheDir } from 'node:module';
import { dirname, extname } from 'node:path';
import { MessageChannel, Worker } from 'node:worker_threads';
import { streamingThreads } from '../../base/runtime/memory-use.ts';
import type { FileThreadCalls, MemberThreadCalls } from './core/core-calls.ts';
import { ThreadCalls } from './core/thread-calls.ts';
import type { DoorCalls } from './doors/door-calls.ts';
import type { FileThreadData } from './file-worker.ts';

export type FileThreadSettings = Omit<FileThreadData, 'corePort' | 'doorPort'>;

export class FileThread {
  /** When the thread has ended, they reject with the reason. */
  readonly calls: ThreadCalls<FileThreadCalls>;
  private readonly worker: Worker;

  constructor(settings: FileThreadSettings, served: { member: MemberThreadCalls; doors: DoorCalls }) {
    const core = new MessageChannel();
    const doors = new MessageChannel();
    this.calls = new ThreadCalls(core.port1, served.member);
    new ThreadCalls(doors.port1, served.doors);
    core.port1.unref();
    doors.port1.unref();
    const source = new URL(`./file-worker${extname(import.meta.filename)}`, import.meta.url);
    // A thread has the compile cache only through its environment.
    const cache = getCompileCacheDir();
    this.worker = new Worker(source, {
      env: { ...(cache !== undefined && { NODE_COMPILE_CACHE: dirname(cache) }), ...process.env },
      workerData: { ...settings, corePort: core.port2, doorPort: doors.port2 } satisfies FileThreadData,
      transferList: [core.port2, doors.port2],
    });
    streamingThreads.add(this.worker);
    this.worker.on('error', (error: Error) => this.calls.end(error));
    this.worker.on('exit', () => this.calls.end(new Error('the thread has ended')));
  }

  async end(): Promise<void> {
    await this.worker.terminate();
  }
}
