/** The file store in a member (docs/use/files.md): opens its group, and starts the thread that has its doors and blobs. */

import { once } from 'node:events';
import type { MemberFacts } from '@synod/coordination';
import { isSpare } from '@synod/coordination';
import { keepingDisks } from '@synod/coordination/files/blobs/copy-plans.ts';
import { haveLastCopy, isMemberNeeded } from '@synod/coordination/files/blobs/store-health.ts';
import { FileService } from '@synod/coordination/files/file-service.ts';
import type { FileStatePort } from '@synod/coordination/files/model/blob-upkeep.ts';
import { FileRefusal, ignoreRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import { filesModule } from '@synod/coordination/files/state/files-module.ts';
import { present } from '@synod/coordination/state/present.ts';
import { versionsModule } from '@synod/coordination/versions/versions-module.ts';
import { counted } from '@synod/dashboard/text/quantities.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { kindsOf } from '../../base/admission/admission.ts';
import { type GroupState, remainsQuestion } from '../../engine/groups/groups-api.ts';
import { answerOrNothing } from '../../host/answer-or-nothing.ts';
import type { BackupShare, BackupUnderWay } from '../../host/contract/backup.ts';
import type { RunningCapability } from '../../host/contract/capability.ts';
import { degraded, failure, type HealthFinding, membersOf } from '../../host/health.ts';
import type { BasicHost } from '../../host/host.ts';
import { memoryOfThread } from '../../host/memory-limit.ts';
import { type OwnCall, OwnCallError } from '../../host/own-calls.ts';
import { unreadiness } from '../../host/readiness.ts';
import { DEFAULT_ACCOUNT } from '../../services/access-keys/caller-identity.ts';
import { HostHolds } from '../../services/backup/taking/backup-holds.ts';
import type { S3MemberCalls, S3Need } from './api/door-api.ts';
import { BLOBS, GROUP } from './backup/blob-record.ts';
import { FileBackup } from './backup/file-backup.ts';
import { BlobStreams, serveBlobs } from './core/blob-streams.ts';
import type { FileThreadCalls, KeeperReport, MemberThreadCalls } from './core/core-calls.ts';
import { FILE_CALLS } from './core/declared-calls.ts';
import { EventDelivery } from './core/event-delivery.ts';
import { type FilesHealth, lackOfDisks } from './core/health-report.ts';
import { addStoreMetrics } from './core/store-metrics.ts';
import type { ThreadCalls } from './core/thread-calls.ts';
import { type DoorCalls, doorCalls } from './doors/door-calls.ts';
import type { FileSettings } from './doors/door-config.ts';
import { FileThread, type FileThreadSettings } from './file-thread.ts';

const TRIAL_WAIT_MS = 1_000;
/** Each of these questions looks at up to some thousand rows. */
const LONG_QUESTIONS = new Set([
  'listSome',
  'versions',
  'uploads',
  'parts',
  'trash',
  'trashWeight',
  'unreadable',
  'held',
  'verdicts',
]);
const KINDS = kindsOf('files');

export class FileStoreServer implements RunningCapability {
  private readonly host: BasicHost;
  private readonly threadSettings: FileThreadSettings;
  private readonly served: { readonly member: MemberThreadCalls; readonly doors: DoorCalls };
  /** For backups. */
  private readonly streams: BlobStreams;
  private readonly holds: HostHolds;
  private readonly events: EventDelivery;
  /** From `listen` on. One that has failed is replaced. */
  private thread: FileThread | undefined;
  private replacing: Promise<void> | undefined;
  /** While a probe asks whether this member may be switched off. */
  private trialWithout: Promise<string | undefined> | undefined;
  private isKeeping = false;
  private isStopped = false;
  /** Both are set while the group is open. */
  private group: GroupState | undefined;
  private state: FileService | undefined;
  private report: KeeperReport | undefined;

  constructor(host: BasicHost, settings: FileSettings) {
    this.host = host;
    const { clientTls, connectionsMax, connectionsPerAddressMax, accessKeyPassphrases } = host.config;
    const config = {
      ...settings,
      account: host.config.sharedFlags?.['sqs-account'] ?? DEFAULT_ACCOUNT,
      tls: clientTls,
      isAudited: host.audit !== undefined,
      connections: { connectionsMax, connectionsPerAddressMax },
      memoryBytes: memoryOfThread(host.config),
      passphrases: accessKeyPassphrases,
    };
    this.threadSettings = { config, floorBytes: host.config.diskFloorBytes, peerTls: host.config.peerTls };
    this.holds = new HostHolds(host, 'hold-blobs');
    this.streams = new BlobStreams(host.streams);
    // A thread that has ended has no streams.
    host.streams.lossListeners.add((lost) => void this.thread?.calls.remote.memberLost(lost).catch(() => {}));
    serveBlobs(host.streams, async (request) => {
      // The other members may ask before this one listens.
      if (this.thread === undefined) throw new FileRefusal('unavailable');
      return await this.calls.remote.serve(this.calls.move(request));
    });
    const member = this.memberCalls();
    this.events = new EventDelivery({
      host,
      state: member,
      isLeader: member.isLeader,
      region: settings.region,
    });
    this.served = { member, doors: doorCalls(host, config, this.s3Calls(member)) };
    host.calls.serveAll(FILE_CALLS, (call) => this.administer(call));
    host.checks.ofMember.push((triesWrites) => this.diskFindings(triesWrites));
    host.members.serve(remainsQuestion(GROUP), (member) => this.remainsAt(member));
    host.loads.add('files', {
      figures: async () => await this.calls.remote.figures(),
      load: async () => await this.calls.remote.load(),
    });
    host.tasks.others.push(async () => this.thread && answerOrNothing(this.thread.calls.remote.tasks()));
    addStoreMetrics(host.metrics, host.service.memberId, () => this.report);
  }

  async listen(): Promise<void> {
    this.thread = new FileThread(this.threadSettings, this.served);
    const { s3Urls, webdavUrls } = this.threadSettings.config;
    for (const [name, urls] of [
      ['s3', s3Urls],
      ['webdav', webdavUrls],
    ] as const)
      await this.host.listeners.add(name, urls, async () => ({
        ports: await this.calls.remote.listen(name),
        // The sockets end with the thread.
        close() {},
      }));
  }

  serve(): void {
    void this.keepGroupOpen();
    this.events.start();
  }

  async health(without: readonly string[]): Promise<HealthFinding[]> {
    // The thread would not answer. With a quorum this is brief, and without one the group has a finding.
    if (this.report === undefined)
      return [failure('The file store has not opened yet.', 'If that lasts, read the log of the member.')];
    return [...(await this.calls.remote.findings(without)), ...(await this.events.findings())];
  }

  private async diskFindings(triesWrites: boolean): Promise<HealthFinding[]> {
    if (this.report === undefined || this.whyDown() !== undefined) return [];
    // A thread that is busy must not make the member seem silent.
    const trouble = await answerOrNothing(this.calls.remote.writeTrouble(triesWrites), TRIAL_WAIT_MS);
    return trouble === undefined
      ? []
      : [
          degraded(
            `It cannot write the blobs of files: ${trouble}.`,
            'Check the disk, and the permissions of the directory.',
          ),
        ];
  }

  backup(underWay: BackupUnderWay): BackupShare {
    const { host, holds, streams } = this;
    return new FileBackup(
      { host, holds, eventHolds: this.events.holds, streams, group: () => this.group },
      underWay,
    );
  }

  async shutDown(): Promise<void> {
    // A thread that has ended has no open requests.
    await this.thread?.calls.remote.shutDown().catch(() => {});
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.thread?.end();
  }

  private get calls(): ThreadCalls<FileThreadCalls> {
    return present(this.thread, 'the thread is called after it has begun').calls;
  }

  private async keepGroupOpen(): Promise<void> {
    while (!this.isStopped) {
      const group = await this.host.groups.openState({
        name: GROUP,
        modules: [filesModule],
        haveLastCopy: (members) => this.report === undefined || haveLastCopy(this.report.view, members),
        needsMember: (member) => this.report === undefined || isMemberNeeded(this.report.view, member),
      });
      if (group === undefined || group.closing.aborted || this.isStopped) continue;
      this.group = group;
      this.state = new FileService(group.service, this.host.time);
      group.machine.state(filesModule).store.events.onEvent = this.events.wake;
      group.closing.addEventListener('abort', () => {
        this.group = undefined;
        this.state = undefined;
      });
      const closed = once(group.closing, 'abort');
      if (!this.isKeeping) void this.runKeeper();
      await closed;
    }
  }

  /** The keeper outlives a fault of the group. When it fails, the group goes down with it, and another thread begins. */
  private async runKeeper(): Promise<void> {
    const { groups, service, config } = this.host;
    this.isKeeping = true;
    try {
      await this.replacing;
      await this.calls.remote.keep({
        member: service.memberId,
        zone: config.zone,
        directory: groups.directoryOf(BLOBS),
      });
    } catch (error) {
      if (this.isStopped) return;
      const { message, stack } = error as Error;
      if (!(error instanceof FileRefusal))
        this.host.log.error("the file store's thread has failed", { stack });
      this.isKeeping = false;
      this.replacing = this.replaceThread();
      groups.takeDown(GROUP, `the file store, with its blobs in groups/${BLOBS}, cannot go on: ${message}`);
    }
  }

  /** Its ports answer with an error until the group is open. If they cannot be opened, the next keeper fails at once. */
  private async replaceThread(): Promise<void> {
    await this.thread?.end();
    if (this.isStopped) return;
    this.thread = new FileThread(this.threadSettings, this.served);
    const { calls } = this.thread;
    const { s3Urls, webdavUrls } = this.threadSettings.config;
    try {
      if (s3Urls.length > 0) await calls.remote.listen('s3');
      if (webdavUrls.length > 0) await calls.remote.listen('webdav');
    } catch (error) {
      calls.end(error as Error);
    }
  }

  /** @throws FileRefusal while the group is not open */
  private openState(): FileService {
    if (this.state !== undefined) return this.state;
    throw new FileRefusal('unavailable', '', this.whyDown());
  }

  private async remainsAt(member: string): Promise<string[]> {
    if (this.report === undefined || !(await this.host.groups.catchUp(GROUP)))
      throw new FileRefusal('unavailable');
    const view = await this.calls.remote.view();
    const disk = view.disks.find((one) => one.member === member);
    if (disk === undefined || disk.heldBlobs === 0) return [];
    const blobs = `${counted(disk.heldBlobs, 'blob')} of files`;
    return [
      disk.isDrained && keepingDisks(view).includes(disk)
        ? `keeps ${blobs}, because they need ${view.copiesWanted} other members with a disk for files, not all in one zone. Add a member`
        : `still has ${blobs}. \`synod files health\` shows whether the others have room`,
    ];
  }

  private whyDown(): string | undefined {
    const fault = this.host.groups.faultOf(GROUP);
    return fault && `the file store is down at this member; use another one. The cause: ${fault}`;
  }

  private memberCalls(): MemberThreadCalls {
    const { host } = this;
    const state = (): FileService => this.openState();
    const answer =
      (how: 'ask' | 'peek'): FileStatePort['ask'] =>
      async (kind, question) => {
        const service = state();
        if (!LONG_QUESTIONS.has(kind)) return await service[how](kind, question);
        // One quorum round wakes many questions, so each then waits for its own turn.
        if (how === 'ask') await service.ask('layout', {});
        const work = host.admission.begin(KINDS(kind), undefined);
        await work.turn().finally(() => work.end());
        if (service !== this.state) throw new FileRefusal('unavailable');
        return await service.peek(kind, question);
      };
    return {
      ask: answer('ask'),
      peek: answer('peek'),
      change: async (kind, change) => state().change(kind, change),
      routeTo: (member) => host.streams.routeTo(member),
      members: (isLinearizable) => this.members(isLinearizable),
      reaches: (member) => host.reaches(member),
      isFull: () => this.group?.machine.hasAlarm('noSpace') === true,
      storeSize: () => this.storeSize(),
      drained: () => host.groups.hostsOf(GROUP).filter((member) => host.groups.isDrained(member)),
      spares: async () => (await membersOf(host.service)).filter(isSpare).map(({ id }) => id),
      nowMs: host.time.nowMs,
      passedMs: host.time.passedMs,
      isLeader: () => this.group?.service.status().leader === host.service.memberId,
      isHeld: () => this.holds.isHeld,
      log: (level, message, facts) => host.log[level](message, facts),
      report: (report) => {
        this.report = report;
      },
    };
  }

  private s3Calls({ ask, peek }: MemberThreadCalls): S3MemberCalls {
    const { host, events } = this;
    const storeTrouble = (): Promise<string | undefined> =>
      ask('layout', {}).then(
        () => (this.report === undefined ? 'the file store has not opened yet' : undefined),
        () => 'the file store is down at this member, or has no quorum',
      );
    return {
      clusterVersion: () =>
        Math.min(
          host.clusterVersion(),
          this.group?.machine.state(versionsModule).current ?? Number.POSITIVE_INFINITY,
        ),
      eventTargetRefusal: (target, user) => events.targetRefusal(target, user),
      unreadiness: async (need) =>
        (await unreadiness(host, need !== 'reads')) ?? (await storeTrouble()) ?? this.lackFor(need),
      whyNeeded: () => {
        // Anybody may ask, and the answer probes all members.
        this.trialWithout ??= this.troubleWithout().finally(() => {
          this.trialWithout = undefined;
        });
        return this.trialWithout;
      },
      async holds({ bucket, key }) {
        const found = await peek('find', { bucket, key }).catch(ignoreRefusal);
        return found === undefined ? 'nothing' : found.file === undefined ? 'bucket' : 'file';
      },
    };
  }

  private lackFor(need: S3Need): string | undefined {
    if (need === 'requests' || this.report === undefined) return undefined;
    if (need === 'writes' && this.group?.machine.hasAlarm('noSpace'))
      return 'the store of names and small files has reached --quota-backend-bytes';
    return lackOfDisks(this.report.view, need);
  }

  private async troubleWithout(): Promise<string | undefined> {
    const without = [this.host.service.memberId];
    const { problems } = (await this.calls.remote.administer('health', { without })) as FilesHealth;
    return problems.length === 0 ? undefined : `without this member: ${problems.join('; ')}`;
  }

  private async storeSize(): ReturnType<MemberThreadCalls['storeSize']> {
    const { group } = this;
    if (group === undefined) throw new FileRefusal('unavailable');
    const { machine, service, closing } = group;
    // Removed rows give their room back only with a commit. If it fails, so does the member's next one.
    if (machine.durableIndex < machine.appliedIndex)
      await new Promise<unknown>((resolve) => {
        closing.addEventListener('abort', resolve);
        machine.persist(() => resolve(closing.removeEventListener('abort', resolve)));
      });
    if (closing.aborted) throw new FileRefusal('unavailable');
    const { storeBytesUsed, storeBytesMax } = service.status();
    return { usedBytes: storeBytesUsed, quotaBytes: storeBytesMax, hasAlarm: machine.hasAlarm('noSpace') };
  }

  private members(isLinearizable: boolean): Promise<readonly MemberFacts[]> {
    return new Promise((resolve, reject) =>
      this.host.service.members(isLinearizable, {
        complete: (list) =>
          list.kind === 'memberList' ? resolve(list.members) : reject(new FileRefusal('unavailable')),
      }),
    );
  }

  private async administer({ action, input }: OwnCall): Promise<object> {
    const fault = this.whyDown();
    if (fault !== undefined) throw new OwnCallError(STATUS.unavailable, fault);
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
