/** The file store in a member (docs/use/files.md): opens its group, and starts the thread that has its doors and blobs. */

import { getCompileCacheDir } from 'node:module';
import { dirname, extname } from 'node:path';
import { MessageChannel, Worker } from 'node:worker_threads';
import type { MemberFacts } from '@synod/coordination';
import { haveLastCopy, isMemberNeeded } from '@synod/coordination/files/blobs/store-health.ts';
import { FileService } from '@synod/coordination/files/file-service.ts';
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import { filesModule } from '@synod/coordination/files/state/files-module.ts';
import { present } from '@synod/coordination/state/present.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import type { BackupNeeds, RunningCapability } from '../../contract/capability.ts';
import type { GroupState } from '../../groups/groups-api.ts';
import { degraded, failure, type HealthFinding, logFindings } from '../../host/health.ts';
import type { Host } from '../../host/host.ts';
import { type OwnCall, OwnCallError, StaleCaller } from '../../host/own-calls.ts';
import { BlobStreams } from './core/blob-streams.ts';
import type { FileThreadCalls, KeeperReport, MemberThreadCalls } from './core/core-calls.ts';
import type { FilesHealth } from './core/health-report.ts';
import { addStoreMetrics } from './core/store-metrics.ts';
import { ThreadCalls } from './core/thread-calls.ts';
import { doorCalls } from './doors/door-calls.ts';
import type { FileSettings } from './doors/door-config.ts';
import type { FileThreadData } from './file-worker.ts';

const GROUP = 'files';
/** Beside the group's directory, so that it can be another disk. */
const BLOBS = 'files-blobs';

export class FileStoreServer implements RunningCapability {
  private readonly host: Host;
  private readonly threadData: FileThreadData;
  private readonly calls: ThreadCalls<FileThreadCalls>;
  private worker: Worker | undefined;
  /** Rejects when the thread fails. */
  private readonly broken = Promise.withResolvers<never>();
  /** Both are set before the keeper opens. */
  private group: GroupState | undefined;
  private state: FileService | undefined;
  private report: KeeperReport | undefined;

  constructor(host: Host, settings: FileSettings) {
    this.host = host;
    const { clientTls, connectionsMax, connectionsPerAddressMax, accessKeyPassphrases } = host.config;
    const config = {
      ...settings,
      tls: clientTls,
      connections: { connectionsMax, connectionsPerAddressMax },
      passphrases: accessKeyPassphrases,
    };
    const core = new MessageChannel();
    const doors = new MessageChannel();
    this.threadData = {
      config,
      floorBytes: host.config.diskFloorBytes,
      corePort: core.port2,
      doorPort: doors.port2,
    };
    this.calls = new ThreadCalls(core.port1, this.memberCalls());
    new ThreadCalls(doors.port1, doorCalls(host, config));
    core.port1.unref();
    doors.port1.unref();
    host.calls.serve('files', (call) => this.administer(call));
    addStoreMetrics(host.metrics, host.service.memberId, () => this.report);
  }

  async listen(): Promise<void> {
    const workerData = this.threadData;
    const source = new URL(`./file-worker${extname(import.meta.filename)}`, import.meta.url);
    // A thread has the compile cache only through its environment.
    const cache = getCompileCacheDir();
    this.worker = new Worker(source, {
      env: { ...(cache !== undefined && { NODE_COMPILE_CACHE: dirname(cache) }), ...process.env },
      workerData,
      transferList: [workerData.corePort, workerData.doorPort],
    });
    this.worker.on('error', this.broken.reject);
    const { s3Urls, webdavUrls } = workerData.config;
    for (const [name, urls] of [
      ['s3', s3Urls],
      ['webdav', webdavUrls],
    ] as const)
      await this.host.listeners.add(name, urls, async () => ({
        ports: await Promise.race([this.calls.remote.listen(name), this.broken.promise]),
        // The sockets end with the thread.
        close() {},
      }));
  }

  serve(): void {
    Promise.race([this.keep(), this.broken.promise]).catch((error: Error) => {
      const reason = error instanceof FileRefusal ? error.message : error.stack;
      this.host.failed(`the file store, with its blobs in groups/${BLOBS}, cannot go on: ${reason}`);
    });
  }

  async health(without: readonly string[]): Promise<HealthFinding[]> {
    const findings = await logFindings(this.host, without, [GROUP]);
    // Without its group the thread would not answer.
    if (this.state === undefined) return findings;
    const { problems, warnings } = (await this.calls.remote.administer('health', { without })) as FilesHealth;
    const remedy = 'See `synod files health` for the disks and the copies.';
    return [
      ...findings,
      ...problems.map((problem) => failure(problem, remedy)),
      ...warnings.map((problem) => degraded(problem, remedy)),
    ];
  }

  backup(): BackupNeeds {
    return { modules: [], groups: [GROUP], directories: [BLOBS] };
  }

  async shutDown(): Promise<void> {
    if (this.worker !== undefined)
      await Promise.race([this.calls.remote.shutDown(), this.broken.promise.catch(() => {})]);
  }

  async stop(): Promise<void> {
    await this.worker?.terminate();
  }

  private async keep(): Promise<void> {
    const { groups, service } = this.host;
    this.group = await groups.openState({
      name: GROUP,
      modules: [filesModule],
      haveLastCopy: (members) => this.report === undefined || haveLastCopy(this.report.view, members),
      needsMember: (member) => this.report === undefined || isMemberNeeded(this.report.view, member),
    });
    if (this.group === undefined) return;
    this.state = new FileService(this.group.service, Date.now);
    await this.calls.remote.keep({ member: service.memberId, directory: groups.directoryOf(BLOBS) });
  }

  private memberCalls(): MemberThreadCalls {
    const { host } = this;
    const streams = new BlobStreams(host.streams, (request) =>
      this.calls.remote.serve(this.calls.move(request)),
    );
    const state = (): FileService => present(this.state, 'the keeper begins after its group is open');
    return {
      ask: (kind, question) => state().ask(kind, question),
      peek: (kind, question) => state().peek(kind, question),
      change: (kind, change) => state().change(kind, change),
      call: async (member, request) => this.calls.move(await streams.call(member, request)),
      members: (isLinearizable) => this.members(isLinearizable),
      isLeader: () => this.group?.service.status().leader === host.service.memberId,
      log: (level, message, facts) => host.log[level](message, facts),
      report: (report) => {
        this.report = report;
      },
    };
  }

  private members(isLinearizable: boolean): Promise<readonly MemberFacts[]> {
    return new Promise((resolve, reject) =>
      this.host.service.members(isLinearizable, {
        complete: (list) =>
          list.kind === 'memberList' ? resolve(list.members) : reject(new FileRefusal('unavailable')),
      }),
    );
  }

  private async administer({ action, input, caller }: OwnCall): Promise<object> {
    const refusal = this.host.service.accessRefusal(caller, 'root');
    if (refusal?.code === 'authRevisionOld') throw new StaleCaller();
    if (refusal !== undefined)
      throw new OwnCallError(STATUS.permissionDenied, 'this needs a user with the role root');
    try {
      return await this.calls.remote.administer(action, input as object);
    } catch (error) {
      if (!(error instanceof FileRefusal))
        throw new OwnCallError(
          STATUS.invalidArgument,
          `the input does not suit ${action}: ${(error as Error).message}`,
        );
      throw new OwnCallError(
        error.code === 'tooLarge' ? STATUS.outOfRange : STATUS.failedPrecondition,
        error.message,
      );
    }
  }
}
