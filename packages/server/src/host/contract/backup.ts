/** How a capability gives a backup its data outside group 0, and takes it back (docs/internals/spec/backup.md). */
import type { BackendReplacement, StateModule } from '@synod/coordination';

/** A capability's share of one backup. Its methods are called in the order in which they stand here. */
export interface BackupShare {
  /** The names of its groups that it can give now. */
  groups(): readonly string[];
  /** Stops what it hands to other capabilities, until `capture`. No share is prepared before all are quiet. */
  quiet?(): Promise<void>;
  /** Catches up with its groups. Resolves to the names of those in which no quorum answers. */
  prepare(): Promise<readonly string[]>;
  /** Why this moment does not suit. It is asked again until there is no reason. */
  obstacle(): string | undefined;
  /** Called in the turn of `obstacle`, and of the capture of all other groups of this process. */
  capture(): readonly CapturedPart[] | Promise<readonly CapturedPart[]>;
}

export interface BackupUnderWay {
  /** Aborts when the backup ends, in whatever way. Release everything then. */
  readonly ended: AbortSignal;
  /** No member has all groups open. A share then gives what this member has stored of the others. */
  readonly takesStored: boolean;
  /** Notes that the backup lacks something. @throws BackupProblem unless the operator has allowed that */
  lacks(what: string, remedy: string): void;
}

export interface PartHead {
  readonly name: string;
  /** For `restore`, as JSON. */
  readonly facts?: unknown;
  /** For the progress. */
  readonly estimatedBytes: number;
  /** About how much a small change costs in the next backup. A power of two. */
  readonly chunkBytes: number;
  /** The part continues a log. It outlasts its scheduled backup for as long as an older one is kept (B9). */
  readonly span?: BackupSpan | undefined;
}

export interface BackupSpan {
  /** Positions can be compared only within one log of one cluster. */
  readonly log: string;
  readonly from: number;
  readonly to: number;
  /** A later branch of the log may replace the end of this one. */
  readonly branch: number;
}

/** A stream of bytes, as it was at the capture. Parts are read and restored in their order. */
export interface CapturedPart extends PartHead {
  runs(): AsyncIterable<PartRun> | Iterable<PartRun>;
}

export interface PartRun {
  /** Equal only for equal bytes. A run that the target has already is not read. */
  readonly stamp?: string | undefined;
  /** In pieces of at most about 1 MiB. */
  read(): AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
}

export interface RestoredPart extends Pick<PartHead, 'name' | 'facts'> {
  read(): AsyncIterable<Uint8Array>;
}

/** One member of the new cluster. All members must come to the same replicated state. */
export interface RestoreSite {
  readonly clusterId: string;
  /** The ids of all members, in ascending order. */
  readonly members: readonly string[];
  readonly self: string;
  /** The new cluster may run beside the original, and must have none of its secrets. */
  readonly isCopy: boolean;
  /** For the operator, when the restore has succeeded. */
  tell(note: string): void;
  /** The id of the member with this name, if there is one. */
  idOf(name: string): string | undefined;
  /** The rows of group 0 will pass through this. */
  rewriteMain(rewrite: RowRewrite): void;
  /** Group 0 will lack the rows of these modules, or those of them whose keys match. */
  dropFromMain(modules: readonly StateModule[], matches?: (key: Uint8Array) => boolean): void;
  /** As `Groups.directoryOf`. What is written there must be durable when the restore resolves. */
  directoryOf(name: string): string;
  /** Founds a group whose state is in its directory, as of this entry. */
  foundGroup(name: string, appliedIndex: number): Promise<void>;
  /** Founds the group of the part's name with the store in that part. `rewrite` gets the rows on their way. */
  restoreStore(part: RestoredPart, modules: readonly StateModule[], rewrite?: RowRewrite): Promise<void>;
}

export type RowRewrite = (store: RowSink) => RowSink & { end(): void };
export type RowSink = Pick<BackendReplacement, 'put'>;
