/** The blob keeper in the file store's thread. The doors get it before it is open. */
import { randomUUID } from 'node:crypto';
import { BlobKeeper } from '@synod/coordination/files/blobs/blob-keeper.ts';
import type {
  BlobAnswer,
  BlobRequest,
  KeeperEvent,
  KeeperPorts,
} from '@synod/coordination/files/blobs/keeper-ports.ts';
import type { FileStatePort } from '@synod/coordination/files/model/blob-upkeep.ts';
import type { FileAccess } from '@synod/coordination/files/model/file-access.ts';
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import { BLOB_TUNING } from '@synod/coordination/files/model/limits.ts';
import { present } from '@synod/coordination/state/present.ts';
import type { Tasks } from '@synod/coordination/waiting/tasks.ts';
import { crc32 } from '@synod/runtime/checksums/fast-crc.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { pollUntil, sleep } from '@synod/runtime/time/waiting.ts';
import type { BlobStreams } from './blob-streams.ts';
import type { MemberThreadCalls } from './core-calls.ts';
import { type BlobDiskOptions, NodeBlobDisk } from './node-blob-disk.ts';
import { freeBytesNow, type ThreadCalls } from './thread-calls.ts';

const OPENING = { everyMs: 20, timeoutMs: 7_000 };
/** A failing disk may have millions of bad files. After this many, each thousandth is logged. */
const DAMAGES_LOGGED = 100;
/** The share of the thread's memory for the buffers of uploads. Their copies and garbage take several times as much. */
const BUFFERED_SHARE = 1 / 16;
const GAVE_WAY = {
  store:
    "old trash gave way, because the store of names and small files is nearly full: shorten the bucket's --trash, or raise --quota-backend-bytes",
  blobs:
    "old trash gave way, because the disks of blobs are full: shorten the bucket's --trash, or add space",
} as const;

type DiskOwner = Pick<KeeperPorts, 'member' | 'zone'>;

export class ThreadKeeper {
  readonly files: FileAccess = {
    ask: async (kind, question) => (await this.whenOpen()).ask(kind, question),
    change: async (kind, change) => (await this.whenOpen()).change(kind, change),
    write: async (source, name) => {
      const keeper = await this.whenOpen();
      await this.firstDisks;
      return await keeper.write(source, name);
    },
    read: (file, range) => present(this.keeper, 'a file comes from an open keeper').read(file, range),
  };
  private readonly calls: ThreadCalls<MemberThreadCalls>;
  private readonly streams: BlobStreams;
  private readonly log: Log;
  private readonly bufferedBytesMax: number;
  private readonly totals: Partial<Record<KeeperEvent['kind'], number>> = {};
  private keeper: BlobKeeper | undefined;
  private firstDisks: Promise<void> | undefined;

  constructor(calls: ThreadCalls<MemberThreadCalls>, streams: BlobStreams, log: Log, memoryBytes: number) {
    this.streams = streams;
    this.calls = calls;
    this.log = log;
    this.bufferedBytesMax = Math.min(BUFFERED_SHARE * memoryBytes, BLOB_TUNING.bufferedBytesMax);
  }

  async keep(owner: DiskOwner, disk: Omit<BlobDiskOptions, 'failed'>, tasks: Tasks): Promise<void> {
    const keeper = await BlobKeeper.open(this.ports(owner, disk));
    this.keeper = keeper;
    this.firstDisks = untilEnoughDisks(keeper);
    tasks.every('report the state of blobs', BLOB_TUNING.roundMs, () =>
      this.calls.remote.report({ view: keeper.life.watch.view, totals: this.totals }),
    );
    this.log.info('the file store is open', { disk: keeper.life.disk, directory: disk.directory });
    await keeper.run(tasks);
  }

  async whenOpen(): Promise<BlobKeeper> {
    const keeper = this.keeper ?? (await pollUntil(() => this.keeper, OPENING));
    if (keeper === undefined) throw new FileRefusal('unavailable');
    return keeper;
  }

  async serve(request: BlobRequest): Promise<BlobAnswer> {
    const answer = await (await this.whenOpen()).serve(request);
    if (request.kind === 'store') freeBytesNow(request.bytes);
    return this.calls.move(answer);
  }

  private ports(owner: DiskOwner, disk: Omit<BlobDiskOptions, 'failed'>): KeeperPorts {
    const { remote } = this.calls;
    return {
      ...owner,
      tuning: { ...BLOB_TUNING, bufferedBytesMax: this.bufferedBytesMax },
      state: remote as FileStatePort,
      disk: new NodeBlobDisk({
        ...disk,
        failed: (problem, detail) => this.log.error(problem, { detail }),
      }),
      call: (to, request) => this.streams.call(to, request),
      async roster(isLinearizable) {
        const members = await remote.members(isLinearizable);
        const voters = members.filter(({ name, isLearner }) => name !== '' && !isLearner).length;
        return { members: members.map(({ id }) => id), voters };
      },
      drained: remote.drained,
      spares: remote.spares,
      isLeader: remote.isLeader,
      isHeld: remote.isHeld,
      storeSize: remote.storeSize,
      checksum: crc32,
      uniqueText: () => randomUUID(),
      nowMs: () => performance.now(),
      sleep,
      observe: (event) => this.observe(event),
    };
  }

  private observe(event: KeeperEvent): void {
    const total = (this.totals[event.kind] ?? 0) + ('bytes' in event ? event.bytes : 1);
    this.totals[event.kind] = total;
    if (event.kind === 'gaveWay')
      this.log.warn(GAVE_WAY[event.space], {
        bucket: event.bucket,
        'removed-until': event.untilMs === 0 ? undefined : new Date(event.untilMs).toISOString(),
        bytes: event.bytes,
      });
    if (event.kind === 'detached')
      this.log.error(
        'the directory of blobs is gone or unreadable: mount it again, or restart this member with an empty one',
      );
    if (event.kind === 'damaged' && (total <= DAMAGES_LOGGED || total % 1000 === 0))
      this.log.warn('a blob is missing or damaged, and will be copied again: check this disk', {
        path: event.path,
        total,
      });
  }
}

/** The members of a new cluster announce their disks one by one. The first writes wait for that instead of failing. */
async function untilEnoughDisks({ life }: BlobKeeper): Promise<void> {
  await pollUntil(() => {
    const { disks, receiptsNeeded } = life.watch.view;
    return disks.filter(({ status }) => status === 'in').length >= receiptsNeeded;
  }, OPENING);
}
