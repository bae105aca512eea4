/** What a recording holds: the changes to each member's disk, its acknowledgements, and what the cluster committed. */
import type { Entry } from '@synod/consensus';

/** Files and directories have numbers, like inodes. This one is the directory that holds a member's directories. */
export const ROOT = 0;

export interface Name {
  readonly directory: number;
  readonly name: string;
}

/** Creating and linking have only `to`, removing has only `from`, renaming has both. */
export interface NameChange {
  readonly kind: 'name';
  readonly file: number;
  readonly isDirectory: boolean;
  readonly from?: Name;
  readonly to?: Name;
}

export type DiskChange =
  | NameChange
  | { readonly kind: 'write'; readonly file: number; readonly offset: number; readonly bytes: Buffer }
  | { readonly kind: 'resize'; readonly file: number; readonly size: number };

export type TimedChange = DiskChange & {
  /** When the call returned. Times are line numbers of the trace. */
  readonly at: number;
  /** When the first sync returned that began after it. Infinity if there was none. */
  durableAt: number;
};

/** Something that a member told others, and must therefore remember. */
export type Acknowledgement =
  | { readonly kind: 'revision'; readonly revision: number }
  | { readonly kind: 'compaction'; readonly revision: number }
  | { readonly kind: 'entries'; readonly first: number; readonly last: number }
  | { readonly kind: 'vote'; readonly epoch: number; readonly candidate: string }
  | { readonly kind: 'incarnation'; readonly incarnation: number };

export interface DiskHistory {
  readonly changes: TimedChange[];
  readonly acknowledgements: (Acknowledgement & { readonly at: number })[];
}

/** The new value of each key that a transaction changed; null if it deleted the key. */
export type KeyChanges = Readonly<Record<string, string | null>>;

/** The recorded process writes these to a file, so that the trace shows them in order with its other calls. */
export type Note =
  | { readonly kind: 'acknowledged'; readonly member: string; readonly what: Acknowledgement }
  | { readonly kind: 'written' | 'committed'; readonly entries: readonly string[] }
  | { readonly kind: 'answered'; readonly revision: number; readonly changes: KeyChanges }
  /** The following calls belong to this restart. */
  | { readonly kind: 'restart'; readonly number: number };

export interface ClusterHistory {
  /** Every entry that a core gave to its journal, as `entryText`. */
  readonly written: Set<string>;
  /** By index. */
  readonly committed: Map<number, Entry>;
  /** What clients were told, by revision. */
  readonly answers: Map<number, KeyChanges>;
}

export function entryText({ index, epoch, kind, payload }: Entry): string {
  return `${index} ${epoch} ${kind} ${Buffer.from(payload).toString('base64')}`;
}

export function parseEntry(text: string): Entry {
  const [index, epoch, kind, base64] = text.split(' ');
  const payload = new Uint8Array(Buffer.from(base64!, 'base64'));
  return { index: Number(index), epoch: Number(epoch), kind, payload } as Entry;
}

export function acknowledgedBy(disk: DiskHistory, time: number): DiskHistory['acknowledgements'] {
  return disk.acknowledgements.filter(({ at }) => at <= time);
}
