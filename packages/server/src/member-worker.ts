/** The program of a worker. Only its member tells it to stop, and it ends at once when the member is gone (WK2). */

import type { Socket } from 'node:net';
import { assert } from '@synod/consensus';
import { lockForWorker } from '@synod/runtime/storage/node-disk-lock.ts';
import { CAPABILITIES } from './capabilities/list.ts';
import { CallChannel, type ChannelLetter } from './engine/threads/call-channel.ts';
import { RunningWorker } from './member/workers/child/running-worker.ts';
import {
  CROSSING_ERRORS,
  type HandedSocket,
  type ParentCalls,
  type WorkerStart,
} from './member/workers/worker-calls.ts';

let worker: RunningWorker | undefined;
let unlock: (() => void) | undefined;

const served = {
  start(start: WorkerStart): void {
    process.title = `synod ${start.config.name} worker ${start.number}`;
    // Before the member's next call, which shows that it still had the data directory.
    unlock = lockForWorker(start.config.dataDirectory, start.number);
    worker = new RunningWorker(CAPABILITIES, start, parent, (reason) => {
      throw new Error(`it cannot go on: ${reason}`);
    });
    Object.assign(served, worker.served());
  },
};

const parent: CallChannel<ParentCalls> = new CallChannel({
  served,
  errorClasses: CROSSING_ERRORS,
  // An error means that the member is gone, and `disconnect` follows.
  post: (letters) => process.send!(letters, undefined, {}, () => {}),
});

assert(process.connected, 'a worker is started by its member');
process.on('message', (message: ChannelLetter[] | HandedSocket, socket) => {
  if (Array.isArray(message)) {
    parent.receive(message);
    worker?.cluster.load();
  } else if (socket) worker?.streams.take(message, socket as Socket);
});
// A terminal and some service managers signal all processes of a member.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => {});
process.on('disconnect', () => {
  // Otherwise writes may be under way on other threads, and the lock must outlast them.
  if (worker?.hasStopped !== true) process.kill(process.pid, 'SIGKILL');
  unlock?.();
  process.exit(0);
});
