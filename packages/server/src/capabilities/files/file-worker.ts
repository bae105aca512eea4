/** The file store's thread. HTTP, hashing and blob files run here, so that consensus never waits for them. */

import { flushCompileCache } from 'node:module';
import { type MessagePort, workerData } from 'node:worker_threads';
import type { Log, LogFacts } from '../../log/log.ts';
import { adminActions, administer } from './core/admin-actions.ts';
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
  readonly corePort: MessagePort;
  readonly doorPort: MessagePort;
}

const { config, floorBytes, corePort, doorPort } = workerData as FileThreadData;

const served: FileThreadCalls = {
  async listen(name) {
    const ports = await doors.listen(name);
    flushCompileCache();
    return ports;
  },
  keep: ({ directory, ...owner }) =>
    keeper.keep(owner, { directory, floorBytes, reserveBytes: config.reserveBytes }),
  serve: (request) => keeper.serve(request),
  administer: (action, input) => administer(actions, action, input),
  findings: async (without) =>
    blobFindings({
      life: (await keeper.whenOpen()).life,
      members: await calls.remote.members(false),
      without,
    }),
  shutDown: () => doors.shutDown(),
};

const calls = new ThreadCalls<MemberThreadCalls>(corePort, served);
const logAt = (level: keyof Log) => (message: string, facts?: LogFacts) =>
  void calls.remote.log(level, message, facts);
const log: Log = { debug: logAt('debug'), info: logAt('info'), warn: logAt('warn'), error: logAt('error') };
const keeper = new ThreadKeeper(calls, log);
const actions = adminActions(keeper, calls.remote);
const member = new ThreadCalls<DoorCalls>(doorPort, {}).remote;
const doors = openDoors({ files: keeper.files, member, log, isLeader: calls.remote.isLeader }, config);
