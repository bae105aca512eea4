/** The file store at one member: serves its users and the other members, and runs the tasks that keep blobs safe. */
import { present } from '../../state/present.ts';
import type { Tasks } from '../../waiting/tasks.ts';
import type { BlobLayout, QuestionInput } from '../model/blob-upkeep.ts';
import type { FileAccess } from '../model/file-access.ts';
import type { FileQuestions } from '../model/file-questions.ts';
import { FileRefusal, ignoreRefusal } from '../model/file-refusal.ts';
import type { StoredFile, WrittenBody } from '../model/file-values.ts';
import { LISTING_STEP_ROWS, PAGE_ENTRIES_MAX, QUESTION_ROWS_MAX } from '../model/limits.ts';
import { BlobCopier } from './blob-copier.ts';
import { BlobPatrol } from './blob-patrol.ts';
import { BlobShelf } from './blob-shelf.ts';
import { type FileByteRange, readBody } from './body-reader.ts';
import { BodyWriter, type ByteSource } from './body-writer.ts';
import { DiskWatch, type StoreView } from './disk-watch.ts';
import { bootDisk, type KeeperLife } from './keeper-life.ts';
import type { BlobAnswer, BlobRequest, KeeperPorts } from './keeper-ports.ts';
import { followRoster, planCopies, sweepExpired } from './leader-upkeep.ts';
import { RoomMaker } from './room-maker.ts';
import { roomFor } from './store-health.ts';

type Question<Kind extends keyof FileQuestions> = Parameters<FileQuestions[Kind]>[0];
type Answer<Kind extends keyof FileQuestions> = Promise<ReturnType<FileQuestions[Kind]>>;

export class BlobKeeper implements FileAccess {
  readonly life: KeeperLife;
  readonly change: FileAccess['change'];
  private readonly writer: BodyWriter;
  /** The floor that the state has. Only rises. */
  private toldFloor = 0;

  private constructor(outer: KeeperPorts, booted: Pick<KeeperLife, 'shelf' | 'disk' | 'life'>) {
    const ports: KeeperPorts = {
      ...outer,
      call: (member, request) =>
        member === outer.member ? this.answer(request) : outer.call(member, request),
    };
    const watch = new DiskWatch(ports);
    const room = new RoomMaker(ports, watch);
    this.life = { ...booted, ports, watch, room };
    this.writer = new BodyWriter(this.life);
    this.change = (kind, change) =>
      room.withRoom('store', () => ports.state.change(kind, change as never)) as never;
  }

  /** Waits for a quorum. Rejects if the disk cannot be used. */
  static async open(ports: KeeperPorts): Promise<BlobKeeper> {
    const shelf = new BlobShelf(ports);
    await shelf.open();
    const keeper = new BlobKeeper(ports, { shelf, ...(await bootDisk(ports, shelf)) });
    await shelf.attach();
    await keeper.life.watch.refresh();
    return keeper;
  }

  /** Runs the tasks for ever. Rejects only for a bug. */
  async run(tasks?: Pick<Tasks, 'track'>): Promise<void> {
    const { life } = this;
    const copier = new BlobCopier(life);
    const patrol = new BlobPatrol(life);
    const { roundMs, sweepMs } = life.ports.tuning;
    /** Work that resolves to true goes on at once. Work that is refused tries again after the pause. */
    const repeat = async (task: string, work: () => Promise<unknown>, pauseMs = roundMs): Promise<never> => {
      for (;;)
        if ((await (tasks?.track(task, work) ?? work()).catch(ignoreRefusal)) !== true)
          await life.ports.sleep(pauseMs);
    };
    await Promise.all([
      repeat('measure the disk of blobs', () => life.shelf.measure()),
      repeat('probe the disks of blobs', () => life.watch.probeAll()),
      repeat('raise the floor of blobs', () => this.raiseFloor()),
      repeat('copy blobs', () => copier.round()),
      repeat('remove unused blobs', () => patrol.collect()),
      repeat('check suspect blobs', () => patrol.checkSuspects()),
      repeat('survey the blobs', () => patrol.survey()),
      repeat('scrub blobs', () => patrol.scrub()),
      repeat('follow the members that keep blobs', () => followRoster(life)),
      repeat('plan copies of blobs', () => planCopies(life)),
      repeat('sweep expired files', () => sweepExpired(life), sweepMs),
      repeat('make room in the store of files', () => life.room.makeRoom('store'), sweepMs),
    ]);
  }

  /** Answers another member. */
  async serve(request: BlobRequest): Promise<BlobAnswer> {
    if (request.kind === 'store') {
      if (!this.life.shelf.format.isGoodFile(request.blob, request.bytes))
        throw new FileRefusal('unreadable');
      await this.learnOf(request.blob.life);
    }
    return await this.answer(request);
  }

  ask<Kind extends keyof FileQuestions>(kind: Kind, question: Question<Kind>): Answer<Kind>;
  ask(kind: keyof FileQuestions, question: object): Promise<unknown> {
    if (kind === 'list') return this.list(question as Question<'list'>);
    if (kind === 'space') return this.space(question);
    if (kind === 'mayPut') return this.mayPut(question as Question<'mayPut'>);
    return this.life.ports.state.ask(kind, question);
  }

  write<Result>(source: ByteSource, name: (body: WrittenBody) => Promise<Result>): Promise<Result> {
    return this.writer.write(source, name);
  }

  async *read(
    file: StoredFile,
    range: FileByteRange = { start: 0, end: file.size },
  ): AsyncGenerator<Uint8Array> {
    for await (const bytes of readBody(this.life, file, range)) {
      this.life.ports.observe({ kind: 'read', bytes: bytes.length });
      yield bytes;
    }
  }

  private async answer(request: BlobRequest): Promise<BlobAnswer> {
    const { shelf, disk, ports } = this.life;
    if (!shelf.isUsable) throw new FileRefusal('unavailable');
    let bytes: Uint8Array | undefined;
    if (request.kind === 'store')
      await shelf.exclusively(request.blob, () => shelf.write(request.blob, request.bytes));
    if (request.kind === 'fetch') {
      bytes = await shelf.readBlock(request.blob, request.block);
      if (bytes === undefined) shelf.suspect(request.blob);
    }
    return { disk, freeBytes: shelf.freeBytes, zone: ports.zone, bytes };
  }

  /** A recovery could otherwise lose the entry of this life and keep its blobs, whose names a later life may get (RC7). */
  private async learnOf(life: number): Promise<void> {
    const { watch, ports } = this.life;
    const knows = ({ disks }: BlobLayout): boolean => disks.some((disk) => disk.life >= life);
    if (!knows(watch.view) && !knows(await ports.state.ask('layout', {})))
      throw new FileRefusal('unavailable');
  }

  private async raiseFloor(): Promise<void> {
    const { ports, life } = this.life;
    const { floor } = this.writer;
    if (floor > this.toldFloor) await ports.state.change('raiseFloor', { life, floor });
    this.toldFloor = floor;
  }

  /** Lists in steps, from one moment. If that moment is purged meanwhile, it begins again with longer steps. */
  private async list(question: Question<'list'>, rowsMax = LISTING_STEP_ROWS): Answer<'list'> {
    const { state } = this.life.ports;
    let page = await state.ask('listSome', { ...question, rowsMax });
    const entries = [...page.entries];
    try {
      for (let { resume } = page; resume !== undefined; { resume } = page) {
        const limit = Math.min(question.limit, PAGE_ENTRIES_MAX) - entries.length;
        page = await state.peek('listSome', { ...question, limit, resume, rowsMax });
        entries.push(...page.entries);
      }
    } catch (error) {
      const isPurged = error instanceof FileRefusal && error.code === 'pastExpired';
      if (!isPurged || rowsMax === QUESTION_ROWS_MAX) throw error;
      return await this.list(question, QUESTION_ROWS_MAX);
    }
    return { entries, isTruncated: page.isTruncated, revision: page.revision };
  }

  private async space({ bucket }: Question<'space'>): Answer<'space'> {
    const { ports, watch } = this.life;
    const buckets =
      bucket === undefined
        ? await ports.state.ask('buckets', {})
        : [await ports.state.ask('bucket', { bucket })];
    const usedBytes = buckets.reduce((sum, { bytes, keptBytes }) => sum + bytes + keptBytes, 0);
    const { view } = watch;
    const room = roomFor(view, Math.max(1, Math.min(view.copiesWanted, answering(view))));
    const quotaBytes =
      bucket === undefined ? 0 : present(buckets[0], 'a question for one bucket gives one').quotaBytes;
    return {
      usedBytes,
      availableBytes: quotaBytes === 0 ? room : Math.min(room, Math.max(0, quotaBytes - usedBytes)),
    };
  }

  private async mayPut(question: QuestionInput<'mayPut'>): Answer<'mayPut'> {
    const { ports, watch } = this.life;
    const bucket = await ports.state.ask('mayPut', question);
    if (question.size <= ports.tuning.inlineBytesMax) return bucket;
    const lacking = (view: StoreView) =>
      answering(view) >= view.receiptsNeeded ? question.size - roomFor(view, view.receiptsNeeded) : 0;
    if (lacking(watch.view) <= 0) return bucket;
    // Trash gives way only when the bytes come, so that an announcement cannot empty it.
    if (lacking(await watch.probeAll()) > (await this.life.room.blobBytesInTrash()))
      throw new FileRefusal('noSpace');
    return bucket;
  }
}

function answering({ disks }: StoreView): number {
  return disks.filter(({ status, isReachable }) => status === 'in' && isReachable).length;
}
