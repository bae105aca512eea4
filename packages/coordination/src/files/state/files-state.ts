/** The replicated state of the file store: passes each change and question to the part that knows it. */
import type { Backend } from '../../backend/backend.ts';
import type { EntryInProgress, ModuleState, StateResult } from '../../state/state-module.ts';
import type { ClusterVersion } from '../../versions/versions-module.ts';
import type {
  BlobFacts,
  BlobId,
  ChangeInput,
  ChangeOutput,
  QuestionInput,
  QuestionOutput,
  StoreChanges,
  StoreQuestions,
} from '../model/blob-upkeep.ts';
import { FileRefusal } from '../model/file-refusal.ts';
import { REVISED_IN } from '../model/limits.ts';
import { checkPut, lockFile, patchFile, putFile, removeFiles } from './file-edits.ts';
import { FileListings } from './file-listings.ts';
import { FileMoves } from './file-moves.ts';
import type { RowSteps } from './file-parts.ts';
import { FilePurge } from './file-purge.ts';
import { FileSweep } from './file-sweep.ts';
import type { ChangeStamp } from './file-tables.ts';
import { FileUploads } from './file-uploads.ts';
import { checkedKey } from './row-keys.ts';
import { type FileStoreParts, openStoreParts } from './store-parts.ts';
import { weighTrash } from './trash-weights.ts';

export interface FilesCommand<Kind extends keyof StoreChanges = keyof StoreChanges> {
  readonly module: 'files';
  readonly kind: Kind;
  /** The time of day at the member that proposed it. */
  readonly nowMs: number;
  readonly input: ChangeInput<Kind>;
  /** The bytes of `input`. */
  readonly encoded: Uint8Array;
}

export type FilesResult = StateResult &
  (
    | { readonly kind: 'filesChanged'; readonly output: unknown }
    | { readonly kind: 'filesRefused'; readonly refusal: FileRefusal }
  );

type Changers = {
  [Kind in keyof StoreChanges]: (
    input: ChangeInput<Kind>,
    stamp: ChangeStamp,
  ) => ChangeOutput<Kind> | RowSteps<ChangeOutput<Kind>>;
};
type Answerers = {
  [Kind in keyof StoreQuestions]: (input: QuestionInput<Kind>, nowMs: number) => QuestionOutput<Kind>;
};

/** A step writes several rows, so the meter counts it as this many keys. */
const KEYS_A_STEP = 8;
/** A key may have 500 folders above it. So this many lookups of names count as a further step. */
const LOOKUPS_A_STEP = 16;

export class FilesState implements ModuleState<FilesCommand, FilesResult> {
  readonly store: FileStoreParts;
  readonly moves: FileMoves;
  readonly listings: FileListings;
  private readonly uploads: FileUploads;
  private readonly sweep: FileSweep;
  private readonly changers: Changers;
  private readonly answerers: Answerers;

  constructor(backend: Backend, cluster: Pick<ClusterVersion, 'current'>) {
    this.store = openStoreParts(backend, () => cluster.current >= REVISED_IN);
    this.moves = new FileMoves(this.store);
    this.listings = new FileListings(this.store);
    this.uploads = new FileUploads(this.store);
    this.sweep = new FileSweep(this.store, this.uploads);
    this.changers = this.makeChangers();
    this.answerers = this.makeAnswerers();
  }

  load(): void {
    this.store.disks.load();
    this.store.ledger.load();
    this.store.tree.ended.reset(this.store.buckets.revision);
  }

  /** The group has no users. */
  refusal(): undefined {
    return undefined;
  }

  apply(entry: Pick<EntryInProgress, 'index' | 'current' | 'meter'>, command: FilesCommand): FilesResult {
    const steps = this.applyInSteps(entry, command);
    for (;;) {
      const step = steps.next();
      if (step.done) return step.value;
    }
  }

  *applyInSteps<Kind extends keyof StoreChanges>(
    { index, current, meter }: Pick<EntryInProgress, 'index' | 'current' | 'meter'>,
    { kind, input, nowMs }: FilesCommand<Kind>,
  ): Generator<void, FilesResult> {
    const { tree } = this.store;
    const spend = (steps: number): boolean => {
      const deepSteps = Math.floor(tree.lookups / LOOKUPS_A_STEP);
      tree.lookups = 0;
      return meter.spend(KEYS_A_STEP * (steps + deepSteps));
    };
    tree.lookups = 0;
    spend(1);
    try {
      this.store.events.begin(kind, input);
      let output: unknown = this.changers[kind](input, { revision: index, nowMs });
      if (isSteps(output)) {
        let step = output.next();
        for (; !step.done; step = output.next()) if (spend(1)) yield;
        output = step.value;
      }
      spend(0);
      this.store.tables.counters.put('revision', index);
      return { kind: 'filesChanged', output, revision: current };
    } catch (refusal) {
      if (!(refusal instanceof FileRefusal)) throw refusal;
      return { kind: 'filesRefused', refusal, revision: current };
    }
  }

  /** Only while no entry is partly applied (F11). @throws FileRefusal */
  answer<Kind extends keyof StoreQuestions>(
    kind: Kind,
    question: QuestionInput<Kind>,
    nowMs: number,
  ): QuestionOutput<Kind> {
    return this.answerers[kind](question, nowMs);
  }

  private makeChangers(): Changers {
    const { store, moves, uploads, sweep } = this;
    const { buckets, locks, disks, ledger, events } = store;
    return {
      createBucket: (input, stamp) => buckets.create(stamp, input),
      configureBucket: (input) => buckets.configure(input),
      setEventRules(input) {
        buckets.configure(input);
        events.setRules(input.bucket, input.rules);
      },
      deleteBucket({ bucket }) {
        buckets.delete(buckets.named(bucket));
        events.setRules(bucket, []);
      },
      post: (input, stamp) => putFile(store, buckets.edit(stamp, input), input),
      put: (input, stamp) => putFile(store, buckets.edit(stamp, input), input),
      patch: (input, stamp) => patchFile(store, buckets.edit(stamp, input), input),
      remove: (input, stamp) => removeFiles(store, buckets.edit(stamp, input), input),
      removeFolder: (input, stamp) => moves.removeFolder(stamp, input),
      move: (input, stamp) => moves.move(stamp, input),
      copy: (input, stamp) => moves.copy(stamp, input),
      beginUpload: (input, stamp) => uploads.begin(buckets.edit(stamp, input), input),
      putPart: (input, stamp) => uploads.putPart(buckets.edit(stamp, input), input),
      completeUpload: (input, stamp) => uploads.complete(buckets.edit(stamp, input), input),
      abortUpload: (input, stamp) => uploads.end(buckets.edit(stamp, input), input),
      lock: (input, stamp) => lockFile(store, buckets.edit(stamp, input), input),
      refreshLock: (input, stamp) => locks.renew(buckets.edit(stamp, input), input, input.durationMs),
      unlock: (input, stamp) => void locks.renew(buckets.edit(stamp, input), input, 0),
      createSnapshot: (input, stamp) => buckets.createSnapshot(buckets.edit(stamp, input), input.name),
      deleteSnapshot: ({ bucket, name }) => buckets.deleteSnapshot(buckets.named(bucket), name),
      emptyTrash: (input, stamp) => sweep.emptyTrash(buckets.edit(stamp, input), input.untilMs),
      purge: (input, stamp) => new FilePurge(store, buckets.edit(stamp, input)).run(input.key),
      boot: (input, { revision }) => disks.boot(revision, input),
      raiseFloor: (input) => disks.raiseFloor(input),
      roster: (input) => disks.follow(input, (disk) => ledger.holdsBlobs(disk)),
      planCopies: ({ disk, blobs }, { revision }) =>
        this.forBlobs(blobs, (blob) => ledger.plan(blob, disk, revision)),
      haveCopies: ({ disk, blobs }) =>
        this.forBlobs(blobs, (blob, { plan }) => ledger.have(blob, disk, plan)),
      loseCopies: ({ disk, blobs }, { revision }) =>
        this.forBlobs(blobs, (blob) => ledger.lose(blob, disk, revision)),
      dropCopies: ({ disk, blobs }) => this.forBlobs(blobs, (blob) => ledger.drop(blob, disk)),
      sweep: (_, stamp) => sweep.sweep(stamp),
      takeEvents: (input) => events.take(input),
    };
  }

  private makeAnswerers(): Answerers {
    const { store, listings, uploads, sweep } = this;
    const { buckets, locks, parts, ledger } = store;
    return {
      buckets: () => buckets.all().map((bucket) => buckets.facts(bucket)),
      bucket: ({ bucket }) => buckets.facts(buckets.named(bucket)),
      find: (input, nowMs) => listings.find(input, nowMs),
      listSome: (input) => listings.list(input),
      versions: (input) => listings.versions(input),
      uploads: (input) => uploads.list(buckets.named(input.bucket), input),
      parts: (input) => uploads.parts(buckets.named(input.bucket), input),
      locks({ bucket, key }, nowMs) {
        const now = { bucket: buckets.named(bucket), nowMs };
        return [...locks.covering(now, checkedKey(key)), ...locks.below(now, checkedKey(key))];
      },
      snapshots: ({ bucket }) => buckets.snapshots(buckets.named(bucket)),
      trash: (input) => listings.trash(input),
      mayPut(input, nowMs) {
        const bucket = buckets.named(input.bucket);
        checkPut(store, { bucket, nowMs }, input, input.size);
        return buckets.facts(bucket);
      },
      layout: () => ledger.layout(),
      extents: (input) => parts.extents(input),
      verdicts: ({ disk, blobs }) => blobs.map((blob) => ledger.verdict(blob, disk)),
      placed: (input) => ledger.placed(input),
      thin: () => ledger.thin(),
      joining: (input) => ledger.joining(input),
      held: (input) => ledger.held(input),
      released: () => ledger.takeReleased(),
      isSweepDue: (_, nowMs) => sweep.isDue(nowMs),
      eventBacklogs: () => store.events.backlogs(),
      trashWeight: (input) => weighTrash(store, input),
      unreadable: (input) => listings.unreadable(input),
    };
  }

  /** Skips blobs that have been deleted since the command was made. */
  private *forBlobs<Id extends BlobId>(
    ids: readonly Id[],
    change: (blob: BlobFacts, id: Id) => void,
  ): RowSteps {
    for (const id of ids) {
      const blob = this.store.ledger.get(id);
      if (blob !== undefined) change(blob, id);
      yield;
    }
  }
}

function isSteps(output: unknown): output is RowSteps<unknown> {
  return typeof output === 'object' && output !== null && 'next' in output;
}
