/**
 * Sets a member's state aside and marks that it is missing, so that the next start gets one from the other members. The
 * journal stays, because the member must not forget its votes and acknowledgements.
 */
import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { syncNames, writeWhole } from '@synod/network/files/durable-files.ts';
import { CACHE_FILE } from './cache-file.ts';
import { STATE_FILE } from './lmdb-backend.ts';
import { isForeign } from './other-disks.ts';

/** In the data directory while the member waits for its state. */
const MARK = 'synod.rebuild';
/** The place for the old state. A state that is already there is removed. */
const REPLACED_FILE = 'state.replaced.lmdb';
const SNAPSHOT_DIRECTORY = 'snapshot';
/** Everything in a directory that belongs to its state. */
export const STATE_NAMES: readonly string[] = [
  STATE_FILE,
  CACHE_FILE,
  REPLACED_FILE,
  SNAPSHOT_DIRECTORY,
  MARK,
];

/**
 * May be interrupted after any step. Without a state and a mark, a start reports what is missing or replays the whole
 * log. A mark beside a state would mean that the new state has arrived already.
 * @param next where the next state comes from: other members, or this member's complete journal
 * @returns where the old state is now, or undefined if there was none
 */
export function setStateAside(directory: string, next: 'members' | 'journal'): string | undefined {
  // Snapshots made here contain the old state.
  removeSnapshots(directory);
  const state = join(directory, STATE_FILE);
  const replaced = join(directory, REPLACED_FILE);
  const wasThere = existsSync(state);
  if (wasThere) renameSync(state, replaced);
  rmSync(`${state}-lock`, { force: true });
  syncNames(directory);
  if (next === 'members') writeMark(directory);
  return wasThere ? replaced : undefined;
}

/**
 * For a former host of a group (H3). The mark comes first, because a journal without a state or a mark counts as damage.
 * @returns whether there was a state
 */
export function deleteState(directory: string): boolean {
  const state = join(directory, STATE_FILE);
  if (!existsSync(state)) return false;
  writeMark(directory);
  removeSnapshots(directory);
  for (const path of [join(directory, REPLACED_FILE), `${state}-lock`, state]) rmSync(path, { force: true });
  syncNames(directory);
  return true;
}

/** And the saved index. */
function removeSnapshots(directory: string): void {
  rmSync(join(directory, CACHE_FILE), { force: true });
  const snapshots = join(directory, SNAPSHOT_DIRECTORY);
  for (const name of existsSync(snapshots) ? readdirSync(snapshots) : [])
    if (!isForeign(name)) rmSync(join(snapshots, name));
}

function writeMark(directory: string): void {
  writeWhole(
    join(directory, MARK),
    'The state of this member was set aside; its next start gets it from the others.\n',
  );
}

export function isStateAwaited(directory: string): boolean {
  return existsSync(join(directory, MARK));
}

/** Undefined: no state is awaited. A state that was set aside is still there. */
export function lackOfState(directory: string): 'setAside' | 'deleted' | undefined {
  if (!isStateAwaited(directory)) return undefined;
  return existsSync(join(directory, REPLACED_FILE)) ? 'setAside' : 'deleted';
}

/** The new state has arrived and is durable. */
export function forgetAwaitedState(directory: string): void {
  rmSync(join(directory, MARK), { force: true });
  syncNames(directory);
}
