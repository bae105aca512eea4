/**
 * `synod rebuild`: makes a stopped member fetch its state from the other members at its next start. Sets the state aside, and
 * checks and keeps the journal, which holds the member's votes and everything that it acknowledged.
 */

import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline/promises';
import {
  allMembers,
  decodeMembership,
  describeJournalError,
  JOURNAL_DIRECTORY,
  type JournalIdentity,
  type Membership,
  type RecoveredState,
  recoverJournal,
} from '@synod/consensus';
import { SHIPPED_MODULES } from '@synod/coordination';
import { LaterRelease } from '@synod/coordination/state/later-release.ts';
import { readMeta } from '@synod/coordination/state/meta-row.ts';
import { journalDirectoryOf } from '@synod/runtime/storage/journal-place.ts';
import { NodeDisk } from '@synod/runtime/storage/node-disk.ts';
import {
  type DataDirectoryLock,
  describeHolder,
  lockDataDirectory,
} from '@synod/runtime/storage/node-disk-lock.ts';
import { groupDirectory, isGroupName } from '@synod/runtime/volume/group-directory.ts';
import { type LmdbBackend, STATE_FILE } from '../engine/storage/lmdb-backend.ts';
import { setStateAside } from '../engine/storage/replaced-state.ts';
import { openBackend } from '../member/storage.ts';
import { EXIT_FAILED, EXIT_OK } from '../terminal/process/exit-codes.ts';

export interface RebuildOptions {
  readonly dataDir: string;
  /** Do not ask for confirmation. */
  readonly yes?: boolean;
  /** Rebuild from the member's own journal, not from the other members. */
  readonly fromJournal?: boolean;
  /** Rebuild the store of this group, not that of group 0. */
  readonly group?: string;
}

/** Nothing was changed. The message tells the user why. */
class Refusal extends Error {}

/** @returns the exit code */
export async function rebuild(options: RebuildOptions): Promise<number> {
  try {
    await rebuildOrRefuse(resolve(options.dataDir), options);
    return EXIT_OK;
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    process.stderr.write(`synod rebuild: ${error.message}\n`);
    return EXIT_FAILED;
  }
}

async function rebuildOrRefuse(directory: string, options: RebuildOptions): Promise<void> {
  if (!existsSync(directory)) throw new Refusal(`there is no directory ${directory}`);
  const locks = [taken(directory)];
  try {
    const journalDirectory = journalDirectoryOf(directory);
    if (journalDirectory !== undefined && existsSync(journalDirectory)) locks.push(taken(journalDirectory));
    const place = placeOfState(directory, options);
    for (const one of new Set([directory, place])) await refuseLaterState(one);
    const source = sourceOfState(directory, journalDirectory, options.fromJournal === true);
    if (options.yes !== true) await ask(place, source);
    const replaced = setStateAside(place, source.kind);
    process.stdout.write(
      `${replaced === undefined ? 'There was no state to set aside' : `The old state is in ${replaced}`}; the journal is as it was.\n` +
        (source.kind === 'journal'
          ? 'Start the member: it rebuilds its state from the journal, which is complete.\n'
          : `Start the member: it fetches its state from the other ${source.others}, and then serves clients. If there was an alarm,\n` +
            'compare the members with "synod endpoint hashkv --cluster", then clear it with "synod alarm disarm".\n'),
    );
  } finally {
    for (const lock of locks) lock.release();
  }
}

function placeOfState(directory: string, { group, fromJournal }: RebuildOptions): string {
  if (group === undefined) return directory;
  if (fromJournal === true)
    throw new Refusal('a group is rebuilt from the other members only. Leave --from-journal out.');
  const place = groupDirectory(directory, group);
  if (!isGroupName(group) || !existsSync(join(place, STATE_FILE)))
    throw new Refusal(
      `this member has no store of a group "${group}". Its groups are the folders in ${groupDirectory(directory, '')}.`,
    );
  return place;
}

/** A store that does not open is left to the rebuild. */
async function refuseLaterState(directory: string): Promise<void> {
  const path = join(directory, STATE_FILE);
  if (!existsSync(path)) return;
  let backend: LmdbBackend | undefined;
  try {
    backend = openBackend({ directory }, () => {});
    const meta = readMeta(backend);
    if (meta !== undefined && meta.clusterVersion > SHIPPED_MODULES.version) throw new LaterRelease(meta);
  } catch (error) {
    if (error instanceof LaterRelease) throw new Refusal(`the state in ${path} ${error.reason}.`);
  } finally {
    await backend?.close();
  }
}

function taken(directory: string): DataDirectoryLock {
  const locked = lockDataDirectory(directory);
  if (locked.ok) return locked.lock;
  const { error } = locked;
  throw new Refusal(
    error.kind === 'inUse' || error.kind === 'inUseElsewhere'
      ? `${directory} is in use by ${describeHolder(error)}. Stop that member first.`
      : `${directory} cannot be used (${error.kind === 'noPlace' ? error.detail : error.error.detail})`,
  );
}

/** Where the member gets its state from at its next start. */
type StateSource =
  | { readonly kind: 'members'; readonly others: number }
  /** The member's own journal, which was never trimmed. */
  | { readonly kind: 'journal' };

/** @throws Refusal if the journal is damaged: then the state may be the only good copy */
function sourceOfState(
  directory: string,
  journalDirectory: string | undefined,
  fromJournal: boolean,
): StateSource {
  const disk = new NodeDisk(
    directory,
    journalDirectory === undefined ? {} : { [JOURNAL_DIRECTORY]: journalDirectory },
  );
  try {
    const recovery = recoverJournal(disk);
    if (!recovery.ok) throw new Refusal(describeJournalError(recovery.error));
    const { state } = recovery.journal;
    if (state.identity === undefined) throw new Refusal(`${directory} holds no member: it has no journal`);
    const others = allMembers(newestMembership(state, state.identity)).length - 1;
    const hasEverything = state.base === undefined;
    if (fromJournal && !hasEverything)
      throw new Refusal(
        `the journal begins after entry ${state.base?.index}: it no longer has everything. Leave --from-journal out, or use a backup.`,
      );
    if (fromJournal) return { kind: 'journal' };
    if (others > 0) return { kind: 'members', others };
    throw new Refusal(
      `this is the only member of its cluster: no other member has the state. ${hasEverything ? 'Its journal has everything: add --from-journal. Or use' : 'Use'} a backup (synod snapshot restore).`,
    );
  } finally {
    disk.close();
  }
}

function newestMembership(state: RecoveredState, identity: JournalIdentity): Membership {
  const { snapshot, entries } = state.log(identity);
  const newest = entries.filter(({ kind }) => kind === 'membership').at(-1);
  return newest === undefined ? snapshot.membership : decodeMembership(newest.payload);
}

async function ask(directory: string, source: StateSource): Promise<void> {
  if (process.stdin.isTTY !== true)
    throw new Refusal('add --yes where there is no terminal to ask on. Nothing was changed.');
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const next =
    source.kind === 'journal' ? 'rebuilds it from its journal' : `fetches it from the other ${source.others}`;
  const answer = await terminal.question(
    `This sets the state in ${directory} aside. The member ${next} at its next start. Continue? [y/N] `,
  );
  terminal.close();
  if (!/^y(es)?$/i.test(answer.trim())) throw new Refusal('nothing was changed');
}
