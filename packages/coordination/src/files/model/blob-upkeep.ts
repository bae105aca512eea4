/** What the blob keepers of the members ask of the replicated state, and tell it. */
import type { EventBacklog, EventBatch } from './bucket-events.ts';
import type { FileChanges } from './file-changes.ts';
import type { FileQuestions } from './file-questions.ts';

/** Never used twice. A *life* is one run of a member, numbered by the log entry that began it. */
export interface BlobId {
  readonly life: number;
  readonly number: number;
}

/** One member's directory of blobs. */
export interface DiskFacts {
  readonly number: number;
  readonly member: string;
  /** Only the copies of a disk that is `in` service count. One that is `leaving` can still be read. */
  readonly status: 'in' | 'leaving' | 'gone';
  readonly life: number;
  /** No entry can bring a lower blob of this life into the state (F5). Only rises within a life. */
  readonly floor: number;
}

/** All blobs that have the same holders. */
export interface BlobPlacement {
  /** Disks that have synced a copy, in ascending order. */
  readonly have: readonly number[];
  /** Disks that are to get one. */
  readonly join: readonly number[];
  readonly blobs: number;
  readonly bytes: number;
}

export interface BlobLayout {
  readonly disks: readonly DiskFacts[];
  readonly placements: readonly BlobPlacement[];
  /** The cluster's voters that have started, as the last `roster` counted them. */
  readonly voters: number;
  readonly receiptsNeeded: number;
  readonly copiesWanted: number;
}

export interface BlobJoin {
  readonly disk: number;
  /** The index of the entry that planned it (F6). */
  readonly plan: number;
}

export interface BlobFacts extends BlobId {
  readonly size: number;
  readonly have: readonly number[];
  readonly join: readonly BlobJoin[];
}

/** What a disk does with a blob's file. `open`: its upload may still give it a name. */
export type BlobVerdict = 'have' | 'join' | 'open' | 'garbage';

export interface BlobsAtDisk {
  readonly disk: number;
  readonly blobs: readonly BlobId[];
}

export interface UpkeepChanges {
  /** Begins a life, and ends the member's earlier ones. A repetition with the same `run` changes nothing. */
  boot(change: {
    readonly member: string;
    /** Random, and stored on the disk. */
    readonly token: string;
    /** The last life that the disk has recorded. 0: none. */
    readonly lastLife: number;
    readonly run: string;
    readonly voters: number;
  }): DiskFacts;
  raiseFloor(change: { readonly life: number; readonly floor: number }): void;
  roster(change: { readonly voters: number; readonly removed: readonly string[] }): void;
  planCopies(change: BlobsAtDisk): void;
  haveCopies(change: {
    readonly disk: number;
    readonly blobs: readonly (BlobId & { readonly plan: number })[];
  }): void;
  /** The copies are missing or bad. The disk is to get them again. */
  loseCopies(change: BlobsAtDisk): void;
  dropCopies(change: BlobsAtDisk): void;
  /** Ends a batch of what has expired. */
  sweep(change: object): void;
  /** Removes the target's batch if it ends with the sequence `done`, and gives the one that is due. A new one gets this `source`. */
  takeEvents(change: {
    readonly target: string;
    readonly source: string;
    readonly done: number;
  }): EventBatch | undefined;
}

export interface BlobBatch {
  readonly blobs: readonly BlobFacts[];
  /** Where the next batch begins. '': at the start, because this was the last. */
  readonly next: string;
}

/** What can run full: the store of names and small files, or the disks of blobs. */
export type FileSpace = 'store' | 'blobs';

export interface UpkeepQuestions {
  layout(question: object): BlobLayout;
  /** The bytes of a small part, or some blobs of a large one from an offset on. */
  extents(question: { readonly part: number; readonly offset: number }): {
    readonly inline: Uint8Array;
    readonly blobs: readonly (BlobFacts & { readonly offset: number })[];
  };
  verdicts(question: BlobsAtDisk): BlobVerdict[];
  placed(question: { readonly placement: BlobPlacement; readonly limit: number }): BlobId[];
  /** The first blobs of each placement with too few copies. */
  thin(question: object): BlobId[];
  /** Blobs with fewer copies come first. */
  joining(question: { readonly disk: number; readonly from: string }): BlobBatch;
  /** Looks at `limit` blobs, and gives those that the disk has. */
  held(question: { readonly disk: number; readonly from: string; readonly limit: number }): BlobBatch;
  /** The blobs that have lost a holder since this was last asked at this member. Undefined: any may have. */
  released(question: object): BlobId[] | undefined;
  isSweepDue(question: object): boolean;
  eventBacklogs(question: object): EventBacklog[];
  /** About how much room `emptyTrash` with this `untilMs` would give. It ends after a page, or at `bytesMax`. */
  trashWeight(question: {
    readonly bucket: string;
    readonly space: FileSpace;
    readonly from: string;
    readonly bytesMax: number;
  }): { readonly bytes: number; readonly untilMs: number; readonly next: string | undefined };
  /** Some current files of which a blob is on none of these disks. */
  unreadable(question: {
    readonly bucket: string;
    readonly disks: readonly number[];
    readonly from: string;
  }): {
    readonly keys: readonly string[];
    readonly next: string | undefined;
  };
  /** As `list`. After `rowsMax` rows, it gives the point from which to go on. */
  listSome(
    question: Parameters<FileQuestions['list']>[0] & ListingRest & { readonly rowsMax?: number },
  ): ReturnType<FileQuestions['list']> & ListingRest;
}

interface ListingRest {
  /** With the moment of the page, and the length of the attributes that it has so far. */
  readonly resume?:
    | { readonly key: string; readonly revision: number; readonly attributesLength: number }
    | undefined;
}

export type StoreChanges = FileChanges & UpkeepChanges;
export type StoreQuestions = Omit<FileQuestions, 'list' | 'space'> & UpkeepQuestions;

export type ChangeInput<Kind extends keyof StoreChanges> = Parameters<StoreChanges[Kind]>[0];
export type ChangeOutput<Kind extends keyof StoreChanges> = ReturnType<StoreChanges[Kind]>;
export type QuestionInput<Kind extends keyof StoreQuestions> = Parameters<StoreQuestions[Kind]>[0];
export type QuestionOutput<Kind extends keyof StoreQuestions> = ReturnType<StoreQuestions[Kind]>;

/** The replicated state at this member. All methods reject with a `FileRefusal`. */
export interface FileStatePort {
  /** Answers after a quorum round. */
  ask<Kind extends keyof StoreQuestions>(
    kind: Kind,
    question: QuestionInput<Kind>,
  ): Promise<QuestionOutput<Kind>>;
  /** Answers from what this member has applied. */
  peek<Kind extends keyof StoreQuestions>(
    kind: Kind,
    question: QuestionInput<Kind>,
  ): Promise<QuestionOutput<Kind>>;
  /** Resolves when this member has applied it (F2). */
  change<Kind extends keyof StoreChanges>(kind: Kind, change: ChangeInput<Kind>): Promise<ChangeOutput<Kind>>;
}
