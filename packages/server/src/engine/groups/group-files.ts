/** Deletes what a member no longer needs of a group. Each step may be interrupted, and is then taken again. */
import { existsSync, lstatSync, readdirSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { groupNumber, groupPrefix } from '@synod/consensus';
import type { GroupRecord } from '@synod/coordination';
import { syncNames } from '@synod/network/files/durable-files.ts';
import { isForeign } from '../storage/other-disks.ts';
import { groupDirectory } from './group-directory.ts';
import type { GroupSurroundings } from './group-surroundings.ts';

/** For a dropped group. Its directory goes last, because that shows the work to be done. @returns whether there was any */
export function deleteGroup(
  { dataDirectory, journalDirectory }: Pick<GroupSurroundings, 'dataDirectory' | 'journalDirectory'>,
  { name, number }: GroupRecord,
): boolean {
  const directory = groupDirectory(dataDirectory, name);
  if (!existsSync(directory)) return false;
  const prefix = groupPrefix(groupNumber(number));
  const journal = readdirSync(journalDirectory).filter((file) => file.startsWith(prefix));
  for (const file of journal) rmSync(join(journalDirectory, file));
  syncNames(journalDirectory);
  const files = readdirSync(directory).filter((file) => !isForeign(file));
  for (const file of files) rmSync(join(directory, file), { recursive: true });
  // The operator's link or mount stays.
  if (lstatSync(directory).isDirectory() && statSync(directory).dev === statSync(dirname(directory)).dev)
    rmSync(directory, { recursive: true });
  return journal.length + files.length > 0;
}
