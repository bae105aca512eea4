/** Tells damage, which other members can repair, from all other reasons why a member's files do not open. */

import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describeJournalError, type JournalError, type RecoveredJournal } from '@synod/consensus';
import { replacementIn } from '@synod/coordination';
import { FROM_LATER_RELEASE } from '@synod/coordination/state/later-release.ts';
import { writeWhole } from '@synod/network/files/durable-files.ts';
import type { Log } from '../log/log.ts';
import { ConfigurationFault, StartFailure } from './start-failure.ts';

/** Without its journal a member needs a new id. A state can be fetched again. */
export type DamagedPart = 'journal' | 'state';

/** The message includes the manual remedy. */
export class Damage extends StartFailure {
  readonly part: DamagedPart;
  /** Undefined: group 0. */
  readonly group: string | undefined;

  constructor(part: DamagedPart, message: string, group?: string) {
    super(message);
    this.part = part;
    this.group = group;
  }
}

/** An observer's files can be read, but it must not go on with them. */
export class Superseded extends Damage {
  constructor(reason: string) {
    super('journal', reason);
  }
}

export function journalFailure(error: JournalError): StartFailure {
  const message = describeJournalError(error);
  switch (error.kind) {
    case 'damaged':
      if (error.detail.includes(FROM_LATER_RELEASE))
        return new StartFailure(`${error.path}: ${error.detail}`);
      // A snapshot file is named only if its checksums are right, so a newer release may have written it.
      return error.path.endsWith('.log') ? new Damage('journal', message) : new StartFailure(message);
    case 'journalMissing':
    case 'journalOutdated':
      return new Damage('journal', message);
    case 'stateBehindLog':
      return new Damage('state', message);
    case 'wrongMember':
      return replacementIn([{ id: error.expected }], error.found) === undefined
        ? new ConfigurationFault(message)
        : journalFailure({ kind: 'journalOutdated' });
    case 'wrongCluster':
    case 'wrongProtocol':
      return new ConfigurationFault(message);
    case 'wrongGroup':
    case 'unsupportedVersion':
    case 'disk':
      return new StartFailure(message);
  }
}

/** Finds lost segments: a journal has every untrimmed entry that was applied (D8), and a Raft log has no gaps. */
export function findMissingEntry(
  { state, segments }: RecoveredJournal,
  appliedIndex: number,
): JournalError | undefined {
  if (state.identity === undefined) return undefined;
  const { snapshot, entries } = state.log(state.identity);
  const present = new Set<number>(entries.map(({ index }) => index));
  const gaplessTo = state.identity.protocol === 'raft' ? (entries.at(-1)?.index ?? 0) : 0;
  for (let index = snapshot.index + 1; index <= Math.max(appliedIndex, gaplessTo); index++)
    if (!present.has(index))
      return {
        kind: 'damaged',
        path: segments[0]!.path,
        offset: 0,
        detail: `no segment has entry ${index}, which this member once had`,
      };
  return undefined;
}

/** In a data directory that a peer found to be an old copy. The next start might not reach a peer that knows. */
export const OUTDATED_MARK = 'synod.outdated';

export function markOutdated(dataDirectory: string, reason: string, log: Log): void {
  try {
    writeWhole(join(dataDirectory, OUTDATED_MARK), `${reason}\n`);
  } catch (error) {
    log.warn(`could not mark the data directory as an old copy: ${(error as Error).message}`);
  }
}

/** @param isForced the operator accepts the loss @throws Damage */
export function refuseOutdated(dataDirectory: string, isForced: boolean): void {
  const mark = join(dataDirectory, OUTDATED_MARK);
  if (!existsSync(mark)) return;
  if (isForced) rmSync(mark);
  else
    throw new Damage(
      'journal',
      `an earlier start found that ${dataDirectory} is an old copy. Put the current files back and delete ${mark}, or remove the member and add it again with an empty data directory.`,
    );
}
