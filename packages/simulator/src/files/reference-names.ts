/** The names of the file store as plainly as possible: one map from path to ETag, copied for each change. */
import type { ChangeInput, StoreChanges } from '@synod/coordination/files/model/blob-upkeep.ts';
import type { CopyFiles } from '@synod/coordination/files/model/file-changes.ts';
import type { FileListing } from '@synod/coordination/files/model/file-questions.ts';
import type { FilePlace, ListedName } from '@synod/coordination/files/model/file-values.ts';

/** A command whose `kind` tells the type of its input. */
export type KnownChange = {
  [Kind in keyof StoreChanges]: { kind: Kind; input: ChangeInput<Kind> };
}[keyof StoreChanges];

export interface NameChange extends FilePlace {
  /** Undefined: the file was removed. */
  readonly etag: string | undefined;
}

type Names = Map<string, string>;

const pathOf = ({ bucket, key }: FilePlace): string => `${bucket}/${key}`;

export class ReferenceNames {
  /** Oldest first. */
  readonly revisions: { readonly revision: number; readonly names: Names }[] = [
    { revision: 0, names: new Map() },
  ];
  /** The ETags of all puts that took effect. */
  readonly written = new Set<string>();

  /** Follows a change that the store has accepted. @returns the files that it has written and removed */
  apply(revision: number, { kind, input }: KnownChange): NameChange[] {
    const names = new Map(this.at(revision));
    const changes: NameChange[] = [];
    const write = (place: FilePlace, etag: string): void => {
      names.set(pathOf(place), etag);
      changes.push({ ...place, etag });
    };
    const remove = ({ bucket, key }: FilePlace, isFolder: boolean): Names => {
      const taken = take(names, { bucket, key }, isFolder);
      for (const rest of taken.keys()) changes.push({ bucket, key: key + rest, etag: undefined });
      return taken;
    };
    if (kind === 'put') {
      write(input, input.etag);
      this.written.add(input.etag);
    } else if (kind === 'remove')
      for (const { key } of input.files) {
        const { bucket } = input;
        // With versions, a key that is not there gets a delete marker too.
        if (names.delete(`${bucket}/${key}`) || bucket === 'versioned')
          changes.push({ bucket, key, etag: undefined });
      }
    else if (kind === 'removeFolder') remove(input, true);
    else if (kind === 'move' || kind === 'copy') {
      const { from, to, at, isFolder = false } = input as CopyFiles;
      const content =
        kind === 'move'
          ? remove(from, isFolder)
          : take(new Map(this.at(at && 'revision' in at ? at.revision : revision)), from, isFolder);
      if (isFolder) remove(to, true);
      for (const [rest, etag] of content)
        if (to.key + rest !== '') write({ bucket: to.bucket, key: to.key + rest }, etag);
    } else return [];
    this.revisions.push({ revision, names });
    return changes;
  }

  at(revision: number): ReadonlyMap<string, string> {
    return this.revisions.findLast((one) => one.revision <= revision)!.names;
  }

  /** The right entries of a listing without a limit, in the form of `describeEntry`. */
  list(revision: number, { bucket, prefix, delimiter = '', after = '' }: FileListing): string[] {
    const entries = new Map<string, string>();
    for (const [rest, etag] of take(new Map(this.at(revision)), { bucket, key: prefix }, true)) {
      const end = delimiter === '' ? -1 : rest.indexOf(delimiter);
      if (end < 0) entries.set(prefix + rest, etag);
      else entries.set(prefix + rest.slice(0, end + delimiter.length), 'prefix');
    }
    const keys = [...entries.keys()].filter((key) => sortable(key) > sortable(after));
    return keys
      .sort((a, b) => (sortable(a) < sortable(b) ? -1 : 1))
      .map((key) => `${key}=${entries.get(key)}`);
  }
}

export function describeEntry(entry: ListedName): string {
  return `${entry.key}=${entry.kind === 'file' ? entry.file.etag : 'prefix'}`;
}

/** Code points sort as their UTF-8 does. */
function sortable(key: string): string {
  return Array.from(key, (sign) => sign.codePointAt(0)!.toString(16).padStart(6, '0')).join('');
}

/** Removes a file or all below a prefix. @returns them by the rest of their paths */
function take(names: Names, place: FilePlace, isPrefix: boolean): Names {
  const start = pathOf(place);
  const taken: Names = new Map();
  for (const [path, etag] of names)
    if (isPrefix ? path.startsWith(start) : path === start) {
      taken.set(path.slice(start.length), etag);
      names.delete(path);
    }
  return taken;
}
