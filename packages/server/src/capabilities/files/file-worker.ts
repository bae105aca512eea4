/** The file store's thread. HTTP, hashing and blob files run here, so that consensus never waits for them. */

import { flushCompileCache } from 'node:module';
import { getPriority, setPriority } from 'node:os';
import { type MessagePort, workerData } from 'node:worker_threads';
import { Tasks } from '@synod/coordination/waiting/tasks.ts';
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import type { Log, LogFacts } from '@synod/runtime/log/log.ts';
import { NODE_RUNTIME } from '@synod/runtime/time/runtime.ts';
import { Admission } from '../../base/admission/admission.ts';
import { ThreadStreams } from '../../engine/threads/thread-streams.ts';
import { adminActions } from './core/admin-actions.ts';
import { BlobStreams } from './core/blob-streams.ts';
import type { FileThreadCalls, MemberThreadCalls } from './core/core-calls.ts';
import { blobFindings } from './core/health-report.ts';
import { ThreadCalls } from './core/thread-calls.ts';
import { ThreadKeeper } from './core/thread-keeper.ts';
import type { DoorCalls } from './doors/door-calls.ts';
import type { DoorConfig } from './doors/door-config.ts';
import { openDoors } from './doors/open-doors.ts';

export interface FileThreadData {
  readonly config: DoorConfig;
  /** `--min-free-bytes`. */
  readonly floorBytes: number | undefined;
  readonly peerTls: TlsConfig | undefined;
  readonly corePort: MessagePort;
  readonly doorPort: MessagePort;
}

/** About a third of another thread's share. */
const NICENESS = 5;

const { config, floorBytes, peerTls, corePort, doorPort } = workerData as FileThreadData;

const admission = new Admission(config.memoryBytes);

const served: FileThreadCalls = {
  async listen(name) {
    const ports = await doors.listen(name);
    flushCompileCache();
    return ports;
  },
  keep({ directory, ...owner }) {
    giveWayToConsensus();
    return keeper.keep(owner, { directory, floorBytes, reserveBytes: config.reserveBytes }, tasks);
  },
  serve: (request) => keeper.serve(request),
  memberLost: (member) => streams.destroyAllOf(member),
  administer: async (action, input) => await actions[action as keyof typeof actions](input as never),
  view: async () => (await keeper.whenOpen()).life.watch.refresh(),
  findings: async (without) =>
    blobFindings({
      life: (await keeper.whenOpen()).life,
      members: await calls.remote.members(false),
      without,
    }),
  writeTrouble: async (mustTry) => (await keeper.whenOpen()).life.shelf.writeTrouble(mustTry),
  figures: () => admission.figures,
  tasks: () => tasks.list(),
  load: () => admission.load(),
  shutDown: () => doors.shutDown(),
};

const calls = new ThreadCalls<MemberThreadCalls>(corePort, served);
const logAt = (level: keyof Log) => (message: string, facts?: LogFacts) =>
  void calls.remote.log(level, message, facts);
const log: Log = { debug: logAt('debug'), info: logAt('info'), warn: logAt('warn'), error: logAt('error') };
const tasks = new Tasks(NODE_RUNTIME, log);
const streams = new ThreadStreams(peerTls, calls.remote.routeTo);
const keeper = new ThreadKeeper(calls, new BlobStreams(streams), log, config.memoryBytes);
const actions = adminActions(keeper, calls.remote);
const member = new ThreadCalls<DoorCalls>(doorPort, {}).remote;
const doors = openDoors(
  {
    files: keeper.files,
    member,
    log,
    tasks,
    admission,
    isLeader: calls.remote.isLeader,
    passedMs: calls.remote.passedMs,
  },
  config,
);

/** Only Linux has a priority for each thread. */
function giveWayToConsensus(): void {
  try {
    if (process.platform === 'linux') setPriority(getPriority() + NICENESS);
  } catch {
    // The priority is about the lowest already, or a filter of system calls forbids this.
  }
}

/**
 * V8 lets memory grow by half of what is alive before the next full collection. This thread streams data and keeps little, so it would
 * spend half of its time on those collections. The buffer is never touched, and takes no memory. It is exported, so that it stays alive.
 */
export const BALLAST = new ArrayBuffer(64 * 1024 * 1024);
