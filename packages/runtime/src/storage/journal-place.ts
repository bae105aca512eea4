/**
 * Keeps a data directory and a separate journal directory together. Each contains a file that names the other. If the
 * journal is not found, because its disk is not mounted or the flag is missing or mistyped, the member must not start:
 * with a new journal it would have forgotten its votes and acknowledgements.
 */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { JOURNAL_DIRECTORY } from '@synod/consensus/journal/segment-name.ts';
import { syncNames, writeWhole } from '@synod/network/files/durable-files.ts';

/** In the data directory: where the journal is. */
export const PLACE_FILE = 'journal-place.json';
/** In the journal directory: whose journal it is. */
export const OWNER_FILE = 'journal-owner.json';

interface Mark {
  /** The other directory, for operators. */
  readonly directory: string;
  /** Identifies the pair: the same in both files, and in no other pair. */
  readonly id: string;
}

export interface JournalPlace {
  readonly dataDirectory: string;
  /** Absolute. Undefined if the journal is in the data directory. */
  readonly journalDirectory?: string | undefined;
  /** The name that the data directory will get once it is complete. Undefined if it keeps its name. */
  readonly finalDirectory?: string;
}

export interface PlaceRefusal {
  /** Explains to the operator why the directories do not fit. */
  readonly message: string;
  /** Whether a later start with the same flags could find the journal. */
  readonly mayPass: boolean;
}

/**
 * Checks that the journal is where the data was created with it, or creates the link between both directories. Both
 * must be locked.
 * @returns the reason if they do not fit
 * @throws Error of the file system
 */
export function claimJournalPlace(where: JournalPlace): PlaceRefusal | undefined {
  const { dataDirectory, journalDirectory, finalDirectory = dataDirectory } = where;
  const place = readMark(join(dataDirectory, PLACE_FILE));
  if (place === 'unreadable') return unreadable(join(dataDirectory, PLACE_FILE));
  if (place === undefined)
    return journalDirectory === undefined
      ? undefined
      : found({ dataDirectory, journalDirectory, finalDirectory });
  if (journalDirectory !== place.directory)
    return refusal(
      `the journal of ${dataDirectory} is in ${place.directory}, not in ${journalDirectory ?? join(dataDirectory, JOURNAL_DIRECTORY)}. Start with --wal-dir ${place.directory}.`,
    );
  const owner = readMark(join(journalDirectory, OWNER_FILE));
  if (owner === 'unreadable') return unreadable(join(journalDirectory, OWNER_FILE));
  if (owner === undefined)
    return {
      message: `${journalDirectory} (--wal-dir) has nothing of the journal of ${dataDirectory}, which was made there. Is its disk mounted?`,
      mayPass: true,
    };
  if (owner.id !== place.id) return belongsTo(owner.directory, journalDirectory);
  return undefined;
}

/** The journal directory of existing data. Undefined if it is the data directory or cannot be determined. */
export function journalDirectoryOf(dataDirectory: string): string | undefined {
  const place = readMark(join(dataDirectory, PLACE_FILE));
  return place === 'unreadable' ? undefined : place?.directory;
}

/** The first start with this journal directory, or one after a first start that only wrote its first file. */
function found({
  dataDirectory,
  journalDirectory,
  finalDirectory,
}: Record<'dataDirectory' | 'journalDirectory' | 'finalDirectory', string>): PlaceRefusal | undefined {
  if (fs.existsSync(join(dataDirectory, 'state.lmdb')) || hasFiles(join(dataDirectory, JOURNAL_DIRECTORY)))
    return refusal(
      `${dataDirectory} was made without --wal-dir, and its journal is in ${join(dataDirectory, JOURNAL_DIRECTORY)}. Leave --wal-dir out, or give a new --data-dir.`,
    );
  if (hasSegments(journalDirectory)) {
    const owner = readMark(join(journalDirectory, OWNER_FILE));
    return belongsTo(
      owner === undefined || owner === 'unreadable' ? 'another data directory' : owner.directory,
      journalDirectory,
    );
  }
  const id = randomBytes(8).toString('hex');
  // Write the files in this order: then the journal directory names the data directory whenever the reverse is true.
  writeWhole(join(journalDirectory, OWNER_FILE), markText({ directory: finalDirectory, id }));
  syncNames(dirname(journalDirectory));
  writeWhole(join(dataDirectory, PLACE_FILE), markText({ directory: journalDirectory, id }));
  return undefined;
}

function refusal(message: string): PlaceRefusal {
  return { message, mayPass: false };
}

function belongsTo(owner: string, journalDirectory: string): PlaceRefusal {
  return refusal(
    `${journalDirectory} (--wal-dir) has the journal of ${owner}. Give this member its own --wal-dir, or the --data-dir that belongs to this one.`,
  );
}

function unreadable(path: string): PlaceRefusal {
  return refusal(
    `${path} cannot be understood: it says which journal and data belong together. Restore it from a backup of the directory, or replace this member.`,
  );
}

function hasFiles(directory: string): boolean {
  return fs.existsSync(directory) && fs.readdirSync(directory).length > 0;
}

function hasSegments(directory: string): boolean {
  return fs.readdirSync(directory).some((name) => name.endsWith('.log'));
}

function markText(mark: Mark): string {
  return `${JSON.stringify(mark)}\n`;
}

function readMark(path: string): Mark | 'unreadable' | undefined {
  let text: string;
  try {
    text = fs.readFileSync(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
  try {
    const { directory, id } = JSON.parse(text) as Record<string, unknown>;
    return typeof directory === 'string' && typeof id === 'string' ? { directory, id } : 'unreadable';
  } catch {
    return 'unreadable';
  }
}
