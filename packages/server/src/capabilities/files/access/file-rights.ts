/**
 * What a user may do with files. Roles have permissions for keys only, so each file stands for the key
 * `//files/BUCKET/KEY`, and its past also for `//past/BUCKET/KEY`. No such key is stored.
 */
import type { Permission } from '@synod/coordination/auth/auth-commands.ts';
import { reachesQueuesAndFiles } from '@synod/coordination/auth/guarded-names.ts';
import { spansByAccess } from '@synod/coordination/auth/rights.ts';
import type { FileLookup } from '@synod/coordination/files/model/file-questions.ts';
import type { FilePlace } from '@synod/coordination/files/model/file-values.ts';
import { type Key, key } from '@synod/coordination/state/values.ts';

/**
 * `read` and `write` are about one file. `readAll` and `writeAll` are about all keys that begin with the place's key.
 * `see` needs any right to one of those keys.
 */
export type FileRight = 'read' | 'write' | 'readAll' | 'writeAll' | 'see';

export type GuardedPlace = FilePlace & Pick<FileLookup, 'at'>;

export type FileRights = (right: FileRight, place: GuardedPlace) => boolean;

export function rightsOf(permissions: readonly Permission[] | 'all'): FileRights {
  if (permissions === 'all') return () => true;
  const { read: readable, write: writable } = spansByAccess(permissions.filter(reachesQueuesAndFiles));
  // UTF-8 has no byte 0xff.
  const below = (from: Key) => ({ from, to: key(`${from}\xff`) });
  const checks: Readonly<Record<FileRight, (name: Key) => boolean>> = {
    read: (name) => readable.has(name),
    write: (name) => writable.has(name),
    readAll: (name) => readable.covers(below(name)),
    writeAll: (name) => writable.covers(below(name)),
    see: (name) =>
      readable.has(name) || writable.has(name) || permissions.some(({ span }) => span.from.startsWith(name)),
  };
  return (right, place) =>
    guardsOf(place).every((guard) => checks[right](key(Buffer.from(guard).toString('latin1'))));
}

/** The keys that a user needs permissions for. The past has what was deleted, so the right to read does not cover it. */
export function guardsOf(place: GuardedPlace): string[] {
  const trees = place.at === undefined ? ['files'] : ['files', 'past'];
  return trees.map((tree) => `//${tree}/${place.bucket}/${place.key}`);
}
