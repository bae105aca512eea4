/**
 * Turns a data directory into that of a new member, and keeps the old files in `damaged`. The new identity is written
 * first, under another name. From then on every start finishes the change before it opens a file. Links and mounts stay, and each
 * disk has a `damaged` of its own.
 */
import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join, sep } from 'node:path';
import { JOURNAL_DIRECTORY } from '@synod/consensus';
import { makeDirectory, syncNames } from '@synod/network/files/durable-files.ts';
import { OUTDATED_MARK } from '@synod/runtime/start/damage.ts';
import {
  IDENTITY_FILE,
  type MemberIdentity,
  readIdentityFile,
  writeIdentityFile,
} from '@synod/runtime/start/identity-file.ts';
import { JOURNAL_END_FILE } from '@synod/runtime/storage/journal-end.ts';
import type { JournalPlace } from '@synod/runtime/storage/journal-place.ts';
import { DAMAGED_DIRECTORY, isForeign, otherDisksIn } from '../engine/storage/other-disks.ts';
import { STATE_NAMES } from '../engine/storage/replaced-state.ts';

const NEXT_IDENTITY_FILE = 'member.next.json';
/** Everything else stays, such as locks and certificates. */
const DATA_NAMES = [...STATE_NAMES, JOURNAL_DIRECTORY, JOURNAL_END_FILE, OUTDATED_MARK, 'groups'];
const SEGMENT_NAME = /^([0-9a-f]{4}-)?([0-9a-f]{16}\.log|prepared)$/;

/** Deletes what an earlier replacement kept. The directories must be locked. @throws Error of the file system */
export function beginReplacement(
  { dataDirectory, journalDirectory }: JournalPlace,
  next: MemberIdentity,
): void {
  for (const directory of [
    dataDirectory,
    journalDirectory ?? [],
    otherDisksIn(dataDirectory, DATA_NAMES),
  ].flat())
    rmSync(join(directory, DAMAGED_DIRECTORY), { recursive: true, force: true });
  makeDirectory(join(dataDirectory, DAMAGED_DIRECTORY));
  writeIdentityFile(join(dataDirectory, DAMAGED_DIRECTORY), readIdentityFile(dataDirectory)!);
  writeIdentityFile(dataDirectory, next, NEXT_IDENTITY_FILE);
}

/** Does nothing unless a replacement has begun. The directories must be locked. @throws Error of the file system */
export function finishReplacement({ dataDirectory, journalDirectory }: JournalPlace): void {
  const next = join(dataDirectory, NEXT_IDENTITY_FILE);
  if (!existsSync(next)) return;
  // The last process may have died before the name was durable.
  syncNames(dataDirectory);
  const disks = otherDisksIn(dataDirectory, DATA_NAMES);
  const setAside = (directory: string, isMoved: (name: string) => boolean): void =>
    moveEntries(directory, join(directory, DAMAGED_DIRECTORY), isMoved, disks);
  if (journalDirectory !== undefined) setAside(journalDirectory, (name) => SEGMENT_NAME.test(name));
  for (const disk of disks.filter(existsSync)) setAside(disk, (name) => !isForeign(name));
  setAside(dataDirectory, (name) => DATA_NAMES.includes(name));
  renameSync(next, join(dataDirectory, IDENTITY_FILE));
  syncNames(dataDirectory);
}

/** Leaves the paths in `kept`, and the directories that lead to them. */
function moveEntries(
  from: string,
  to: string,
  isMoved: (name: string) => boolean,
  kept: readonly string[],
): void {
  makeDirectory(to);
  for (const name of readdirSync(from).filter(isMoved)) {
    const path = join(from, name);
    if (kept.includes(path)) continue;
    if (kept.some((one) => one.startsWith(path + sep))) moveEntries(path, join(to, name), () => true, kept);
    else renameSync(path, join(to, name));
  }
  syncNames(to);
  syncNames(from);
}
