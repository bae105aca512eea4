/**
 * An application's machine as the replica sees it: when it is applied, saved, copied and replaced. These jobs run one at a time, and reads
 * run between them.
 */

import {
  type AsyncStateMachine,
  type Clock,
  type Disk,
  type Entry,
  JOURNAL_DIRECTORY,
  type LogIndex,
  logIndex,
  MalformedBytes,
  NO_INDEX,
  type StateImage,
} from '@synod/consensus';
import type { MemberFacts } from '@synod/coordination/state/values.ts';
import { ClosedError, InvalidError } from '@synod/sdk/errors.ts';
import { refuseOpaque, type ValueRules } from '../values/shapes.ts';
import { type AnyMachine, Application } from './application.ts';
import { ClusterRecord } from './cluster-record.ts';
import { CommandFeed } from './command-feed.ts';
import { describeDifference, type StateDifference } from './comparison.ts';
import { type ApplierPorts, EntryApplier } from './entry-applier.ts';
import {
  type ImageHead,
  imageOf,
  jsonImageOf,
  type OpenedImage,
  openImage,
  type Pieces,
  piecesOfValue,
} from './images.ts';
import {
  DOUBTFUL_STATE_DISK_SHARE,
  DOUBTFUL_STATE_LOG_BYTES,
  ENTRY_OVERHEAD_BYTES,
  SMALL_STATE_BYTES,
  STALLED_TICKS,
  UNSAVABLE_RETRY_BYTES,
  UNSAVED_LOG_BYTES_MAX,
} from './limits.ts';
import { MachineValues } from './machine-values.ts';
import { type MachineImage, paced } from './paced-image.ts';
import { type DigestPorts, StateDigests } from './state-digests.ts';
import { StateFiles } from './state-files.ts';
import type { Awaitable } from './state-machines.ts';

export interface UserMachineParts extends ApplierPorts, Omit<DigestPorts, 'wait'> {
  readonly machine: AnyMachine;
  /** For the `open` of a machine on disk. */
  readonly machineDirectory: string;
  readonly disk: Disk;
  readonly founders: readonly MemberFacts[];
  readonly warn: (message: string) => void;
  /** A batch was applied, or the state was replaced. */
  readonly advanced: () => void;
  /** Called at the end of a batch, when the state is durably marked as unusable. */
  readonly differs: (difference: StateDifference) => void;
  readonly failed: (error: Error) => void;
}

export const STALLED =
  "a function of this member's machine, or its disk, has been busy for several election timeouts";

export class UserMachine implements AsyncStateMachine {
  appliedIndex: LogIndex = NO_INDEX;
  /** The index of the state file. A machine on disk is never behind it (RM6). */
  durableIndex: LogIndex = NO_INDEX;
  /** Why the state must be replaced by another member's, or undefined. */
  whyUnusable: string | undefined;
  /** Rises with each turn of the event loop that goes into encoding or digesting a large state. Commands wait meanwhile. */
  pauseSteps = 0;
  readonly application: Application;
  readonly record: ClusterRecord;
  readonly values: MachineValues;
  readonly digests: StateDigests;
  readonly feed = new CommandFeed();
  readonly applier: EntryApplier;
  private readonly parts: UserMachineParts;
  private readonly files: StateFiles;
  private readonly pauseClock: Clock = {
    nowMs: () => this.parts.clock.nowMs(),
    defer: (job) => {
      this.pauseSteps++;
      this.busyTicks = 0;
      this.parts.clock.defer(job);
    },
  };
  /** The end of the last job, and the reads that have not ended. Neither rejects. */
  private lastJob: Promise<unknown> = Promise.resolve();
  private readonly reads = new Set<Promise<unknown>>();
  /** The last write of the state file. Commands are applied meanwhile. */
  private writing: Promise<void> = Promise.resolve();
  private unfinishedJobs = 0;
  /** Ticks since a job last made progress. */
  private busyTicks = 0;
  private fileBytes = 0;
  /** The state is saved when the log has grown by so much. */
  private dueBytes = 0;
  private unsavedLogBytes = 0;
  /** A job waits until this time. */
  private waiting: { readonly untilMs: number; readonly end: () => void } | undefined;
  private hasEnded = false;
  /** A job has failed halfway, so the state belongs to no index. Nothing may read or commit it. */
  private failure: Error | undefined;
  private isClosing = false;

  constructor(parts: UserMachineParts) {
    this.parts = parts;
    this.application = new Application(parts.machine);
    this.record = new ClusterRecord(parts.founders);
    const { application, record, feed } = this;
    this.values = new MachineValues(application, record, parts.warn);
    const ports = {
      ...parts,
      clock: this.pauseClock,
      wait: (milliseconds: number) => this.wait(milliseconds),
    };
    this.digests = new StateDigests(application, record, () => this.values.stateRules(), ports);
    this.applier = new EntryApplier({
      ...parts,
      application,
      record,
      values: this.values,
      digests: this.digests,
      feed,
    });
    this.files = new StateFiles(parts.disk);
  }

  get directory(): ClusterRecord['directory'] {
    return this.record.directory;
  }

  /** After a start, a machine on disk is ahead of the record until the log is replayed. */
  get isSettled(): boolean {
    return this.whyUnusable === undefined && this.appliedIndex >= this.applier.machineIndex;
  }

  /** The old file stays until the new one is durable. The state may have grown by as much as the log. */
  get persistBytes(): number {
    if (this.unsavedLogBytes < this.dueBytes) return 0;
    return this.fileBytes + (this.application.onDisk === undefined ? this.unsavedLogBytes : 0);
  }

  get isStalled(): boolean {
    return this.busyTicks >= STALLED_TICKS;
  }

  /** @returns whether a stall begins */
  tick(): boolean {
    if (this.waiting !== undefined) {
      this.pauseSteps++;
      this.busyTicks = 0;
      if (this.parts.clock.nowMs() >= this.waiting.untilMs) this.waiting.end();
    }
    return this.unfinishedJobs > 0 && ++this.busyTicks === STALLED_TICKS;
  }

  /** No ticks may follow. */
  end(): void {
    this.hasEnded = true;
    this.waiting?.end();
    this.feed.end();
  }

  open(): Promise<void> {
    return this.change(async () => {
      const { files, applier, application, parts } = this;
      applier.machineIndex = await application.open(parts.machineDirectory);
      const { outcomes, committedIndex } = await files.readOutcomes(parts.clock);
      const problem = await this.loadFile(committedIndex);
      const why = files.whyUnusable ?? problem;
      if (why === undefined) applier.recalled = outcomes;
      else this.giveUp(why);
    });
  }

  /** Instead of `open`: takes the state of a backup, without the members of its cluster. @returns its index */
  adopt(pieces: Pieces): Promise<LogIndex> {
    return this.change(async () => {
      const image = await this.openImage(pieces);
      await this.application.open(this.parts.machineDirectory);
      const head = { ...image.head, origins: [], members: [], comparison: undefined, isPastJson: true };
      await this.replace({ ...image, head });
      return this.appliedIndex;
    });
  }

  /** From now on the replica sees a machine without a state. */
  giveUp(why: string): void {
    this.whyUnusable = why;
    this.appliedIndex = NO_INDEX;
    this.durableIndex = NO_INDEX;
    this.applier.machineIndex = 0;
    this.digests.forget();
  }

  applyAll(entries: readonly Entry[], done: () => void): void {
    this.inBackground(async () => {
      const wasPastJson = this.record.isPastJson;
      await this.applier.apply(entries);
      for (const { payload } of entries) this.unsavedLogBytes += payload.length + ENTRY_OVERHEAD_BYTES;
      this.appliedIndex = entries.at(-1)?.index ?? this.appliedIndex;
      // A release that knows only JSON refuses the new state file with a clear message. It would crash on the new entries.
      if (this.record.isPastJson && !wasPastJson && this.files.isJson)
        await this.beginSave().then(() => this.writing);
      const { difference } = this.applier;
      if (difference !== undefined && this.whyUnusable === undefined) {
        this.whyUnusable = `it differs from the other members in ${describeDifference(difference)}`;
        await this.writing;
        await this.files.markUnusable(this.whyUnusable);
        this.parts.differs(difference);
      }
      done();
      this.parts.advanced();
    });
  }

  /** Runs between two jobs, together with other reads. */
  read<Answer>(read: () => Awaitable<Answer>): Promise<Answer> {
    const answer = this.lastJob.then(read);
    const forget = (): boolean => this.reads.delete(ended);
    const ended: Promise<unknown> = answer.then(forget, forget);
    this.reads.add(ended);
    return answer;
  }

  /** Limits what a machine on disk must replay after a crash. */
  commitSoon(): void {
    if (this.applier.uncommitted.length > 0) this.inBackground(() => this.commit());
  }

  /** A large state is saved only when the log has grown in proportion. Until then `durableIndex` stays, and so does the log. */
  persist(done: (error: Error | undefined) => void): void {
    if (this.unsavedLogBytes < this.dueBytes) done(undefined);
    else
      this.inBackground(async () => {
        if (this.appliedIndex > NO_INDEX && this.appliedIndex >= this.applier.machineIndex)
          await this.beginSave();
        this.writing.then(() => done(undefined), done);
      });
  }

  /** The whole state, once the jobs before have ended. If the machine cannot give it, the member goes on. */
  image(check: () => void = () => undefined): Promise<MachineImage> {
    return this.alone(async () => {
      check();
      await this.commit().catch((error) => Promise.reject(this.fail(error)));
      let lost: Error | undefined;
      const image = await this.encode(
        this.values.stateRules((why, isCertain) => {
          if (isCertain) lost ??= why;
        }),
        { withStream: true },
      );
      if (lost !== undefined) throw lost;
      return image;
    });
  }

  capture(): StateImage {
    return paced(this.appliedIndex, this.image(), {
      isOver: () => this.isClosing,
      failed: (error) => this.fail(error),
    });
  }

  restoreFrom(index: LogIndex, pieces: Iterable<Uint8Array>, done: (error: Error | undefined) => void): void {
    this.change(async () => {
      const image = await this.openImage(this.untilClosing(pieces));
      if (image.head.index !== index)
        throw new MalformedBytes(`a state of entry ${image.head.index}, not ${index}`);
      await this.writing;
      // After a crash, a state that was replaced halfway must not look sound.
      if (this.whyUnusable !== undefined) await this.files.markUnusable(this.whyUnusable);
      await this.replace(image);
      done(undefined);
      this.parts.advanced();
    }).catch(done);
  }

  async close(): Promise<void> {
    this.isClosing = true;
    await this.lastJob;
    this.commitSoon();
    await Promise.allSettled([this.lastJob, ...this.reads]);
    // A state that was not written is replayed from the log.
    await this.writing.catch(() => undefined);
    await this.application.close();
  }

  /** @returns what is wrong with the state, if another member's state would help */
  private async loadFile(notedIndex: number): Promise<string | undefined> {
    const { files, application, parts } = this;
    const { machineIndex } = this.applier;
    const path = files.statePath;
    if (path === undefined && machineIndex > 0) {
      if (parts.disk.list(JOURNAL_DIRECTORY).length > 0) return 'its state file is missing';
      throw new InvalidError(
        `The machine has index ${machineIndex}, but the data directory has no log`,
        "Give the `dataDirectory` that belongs to this state, or empty the machine's store.",
      );
    }
    // With a first state, every later start calls `load`. Otherwise a member that is opened again in the same process would replay its
    // journal on a state that has these commands already.
    const firstRules = { classes: application.classes, onLoss: refuseOpaque };
    if (path === undefined)
      return await this.beginSave(firstRules).then(() => this.writing as Promise<undefined>);
    try {
      const image = await this.openImage(files.read(path));
      if (application.onDisk === undefined && files.whyUnusable === undefined) await this.load(image);
      else this.record.load(image.head);
      this.appliedIndex = this.durableIndex = logIndex(image.head.index);
      this.noteSize();
    } catch (error) {
      if (error instanceof MalformedBytes) return `${path} is damaged: ${error.message}`;
      throw error;
    }
    const committedIndex = Math.max(this.appliedIndex, notedIndex);
    if (application.onDisk === undefined || machineIndex >= committedIndex) return undefined;
    return `the machine's \`open\` returned index ${machineIndex}, although \`commit\` was given ${committedIndex}`;
  }

  private async openImage(pieces: Pieces): Promise<OpenedImage> {
    const image = await openImage(pieces, this.parts.clock);
    const { isOnDisk = false, agreedVersion } = image.head;
    this.applier.requireVersion(agreedVersion);
    if (isOnDisk === (this.application.onDisk !== undefined)) return image;
    throw new InvalidError(
      `The state belongs to ${isOnDisk ? 'a DiskMachine' : 'a machine with `save` and `load`'}`,
      'Give that kind of machine. To change the kind, found a new cluster and submit the data to it.',
    );
  }

  private async load(image: OpenedImage): Promise<void> {
    const { application, record, digests } = this;
    const { head } = image;
    if (application.onDisk !== undefined) await application.restore(image);
    else {
      const saved = await image.value(application.classes);
      await image.finish();
      await digests.load(this.values.forLoad(saved, head.hasJsonValues));
    }
    record.load(head);
  }

  private async replace(image: OpenedImage): Promise<void> {
    const { applier } = this;
    await this.load(image);
    this.appliedIndex = logIndex(image.head.index);
    applier.machineIndex = image.head.index;
    applier.uncommitted = [];
    applier.recalled.clear();
    applier.difference = undefined;
    this.digests.forget();
    this.feed.replaced();
    this.parts.membersChanged();
    // The log before this state is gone, so the state is written whatever it loses.
    await this.beginSave(this.values.quietRules);
    await this.writing;
    await this.files.markUsable();
    this.whyUnusable = undefined;
  }

  /** RM5: the outcomes are durable first, because the machine will not apply these commands again. */
  private async commit(): Promise<void> {
    const { applier, application } = this;
    if (application.onDisk === undefined || this.appliedIndex <= applier.machineIndex) return;
    await this.writing;
    const outcomes = applier.uncommitted.splice(0);
    if (outcomes.length > 0) await this.files.appendOutcomes(outcomes);
    await application.commit(this.appliedIndex);
    applier.machineIndex = this.appliedIndex;
    if (outcomes.length > 0) await this.files.noteCommit(this.appliedIndex);
  }

  /**
   * Resolves when the state may change again. The file is durable when `writing` resolves.
   * @param rules without them, a state that would lose a part is not written, and so the log stays (RM12)
   */
  private async beginSave(rules?: ValueRules): Promise<void> {
    await this.writing;
    await this.commit();
    let keptLogBytes = 0;
    const image = await this.encode(
      rules ??
        this.values.stateRules((_why, isCertain) => {
          keptLogBytes = Math.max(keptLogBytes, isCertain ? Infinity : this.doubtfulLogBytes);
        }),
      { withStream: false },
    );
    if (this.unsavedLogBytes < keptLogBytes) {
      this.dueBytes = Math.min(this.unsavedLogBytes + UNSAVABLE_RETRY_BYTES, keptLogBytes);
      return;
    }
    this.unsavedLogBytes = 0;
    this.writing = this.files.writeState(image).then(() => {
      this.durableIndex = image.index;
      this.noteSize();
    });
  }

  private get doubtfulLogBytes(): number {
    const freeBytes = this.parts.disk.freeBytes?.() ?? Infinity;
    return Math.min(DOUBTFUL_STATE_LOG_BYTES, DOUBTFUL_STATE_DISK_SHARE * freeBytes);
  }

  private noteSize(): void {
    const bytes = this.parts.disk.size(this.files.statePath!)!;
    this.fileBytes = bytes;
    this.dueBytes = bytes <= SMALL_STATE_BYTES ? 0 : Math.min(bytes, UNSAVED_LOG_BYTES_MAX);
  }

  /** The state file of a machine on disk has only the head. */
  private async encode(
    rules: ValueRules,
    { withStream }: { readonly withStream: boolean },
  ): Promise<MachineImage> {
    const { application, record, appliedIndex: index, pauseClock: clock } = this;
    const head: ImageHead = { ...record.save(), index, isOnDisk: application.onDisk !== undefined };
    const headPieces = await piecesOfValue(head, clock);
    const hasClasses = record.usedClasses.length > 0;
    const image = { index, isJson: false, end: async () => undefined };
    if (head.isOnDisk) {
      const stream = withStream ? await application.snapshot() : { pieces: [] };
      return { ...image, ...stream, pieces: imageOf(hasClasses, headPieces, stream.pieces) };
    }
    const saved = await application.save();
    try {
      if (record.jsonMembers.length > 0)
        return { ...image, isJson: true, pieces: [jsonImageOf(head, saved)] };
    } catch {
      // The older members cannot hold this state either. The upgrade is their way out.
    }
    return { ...image, pieces: imageOf(hasClasses, headPieces, await piecesOfValue(saved, clock, rules)) };
  }

  private async wait(milliseconds: number): Promise<void> {
    const untilMs = this.parts.clock.nowMs() + milliseconds;
    if (!this.hasEnded)
      await new Promise<void>((end) => {
        this.waiting = { untilMs, end };
      });
    this.waiting = undefined;
  }

  private *untilClosing(pieces: Iterable<Uint8Array>): Generator<Uint8Array> {
    for (const piece of pieces) {
      if (this.isClosing) throw new ClosedError('The member was closed', 'Open it again.');
      this.busyTicks = 0;
      yield piece;
    }
  }

  private alone<Value>(job: () => Promise<Value>): Promise<Value> {
    const before = this.reads.size === 0 ? this.lastJob : Promise.all([this.lastJob, ...this.reads]);
    const result = before.then(() => (this.failure === undefined ? job() : Promise.reject(this.failure)));
    const finish = (): void => {
      this.unfinishedJobs--;
      this.busyTicks = 0;
    };
    this.unfinishedJobs++;
    this.lastJob = result.then(finish, finish);
    return result;
  }

  /** A job whose failure is the end of this machine. */
  private change<Value>(job: () => Promise<Value>): Promise<Value> {
    return this.alone(() => job().catch((error) => Promise.reject(this.fail(error))));
  }

  private inBackground(job: () => Promise<void>): void {
    // `alone` has handled the rejection, and `fail` has reported it.
    void this.change(job);
  }

  private fail(error: Error): Error {
    if (this.failure === undefined) {
      this.failure = error;
      this.parts.failed(error);
    }
    return error;
  }
}
