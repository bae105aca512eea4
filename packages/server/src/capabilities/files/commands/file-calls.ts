/** What the `synod files` commands share: their calls, and how they read paths and moments. */

import type { ActionInput, ActionOutput } from '@synod/client/own-calls.ts';
import type { FilePlace, PastMoment, TrashedName } from '@synod/coordination/files/model/file-values.ts';
import { present } from '@synod/coordination/state/present.ts';
import { parseMoment, timeText } from '../../../base/values/moments.ts';
import type { AdminEntry, FileAdminActions } from '../../../capabilities/files/core/admin-actions.ts';
import type { CommandContext } from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { momentFlag } from '../../../terminal/commands/flags.ts';
import { SKEW_MS, timeMsOfOption, warnOfMoment } from '../../../terminal/commands/moment-option.ts';
import { callService, type OwnContext } from '../../../terminal/commands/own-commands.ts';
import { EXIT_FAILED } from '../../../terminal/process/exit-codes.ts';
import { FILE_CALLS } from '../core/declared-calls.ts';

export const REMOTE = 'files:';
export const AT_FLAG = momentFlag(
  'a moment of the past: snapshot, revision, time (2026-03-01T12:00Z) or age (90m)',
);

export function callFiles<Action extends keyof FileAdminActions>(
  context: OwnContext,
  action: Action,
  input: ActionInput<FileAdminActions[Action]>,
): Promise<ActionOutput<FileAdminActions[Action]>> {
  return callService(context, FILE_CALLS, action, input);
}

/** Reads `bucket/key`, with or without `files:` in front. */
export function placeOf(word: string): FilePlace {
  const [bucket = '', ...names] = (word.startsWith(REMOTE) ? word.slice(REMOTE.length) : word).split('/');
  if (bucket === '' || bucket.endsWith(':'))
    throw badArguments(`a path in the store is BUCKET or BUCKET/KEY, not "${word}"`);
  return { bucket, key: names.join('/') };
}

export function asFolder(key: string): string {
  return key === '' || key.endsWith('/') ? key : `${key}/`;
}

/** The moment of `--at`, in this bucket. */
export async function momentOf(
  context: CommandContext<{ at: typeof AT_FLAG }>,
  { bucket }: FilePlace,
): Promise<PastMoment | undefined> {
  const { flags, terminal } = context;
  const [text, nowMs] = [flags.at, Date.now()];
  if (text === '') return undefined;
  if (/^\d{10}$/.test(text))
    warnOfMoment(terminal, `${text} is read as a revision. For seconds since 1970, write @${text}`);
  if (/^\d+$/.test(text)) return { revision: Number(text) };
  const moment = parseMoment(text, { nowMs });
  if (/^[a-z][\w.-]*$/i.test(text)) {
    if (typeof moment === 'string') return { snapshot: text };
    if ((await callFiles(context, 'snapshots', { bucket })).snapshots.some(({ name }) => name === text)) {
      warnOfMoment(
        terminal,
        `${text} is read as the snapshot. For the day, write ${timeText(moment.timeMs)}`,
      );
      return { snapshot: text };
    }
  }
  const guessed = typeof moment === 'string' ? asJavaScriptReads(text) : undefined;
  if (guessed !== undefined) warnOfMoment(terminal, `the meaning of ${text} is a guess. Write ${guessed}`);
  const timeMs = timeMsOfOption(guessed ?? text, { nowMs }, terminal);
  if (timeMs > nowMs + SKEW_MS) warnOfMoment(terminal, 'that is in the future, so the present is used');
  return { timeMs };
}

/** Scripts may rely on the further spellings of `Date.parse` after a day, such as `2027-01-06 12:00 EST`. */
function asJavaScriptReads(text: string): string | undefined {
  const [day = '?'] = /^\d{4}-\d\d-\d\d/.exec(text) ?? [];
  return new Date(day).toJSON()?.startsWith(day) ? (new Date(text).toJSON() ?? undefined) : undefined;
}

/** A file, or a folder with the slash at the end of its key. */
export interface FoundPath extends FilePlace {
  readonly file: AdminEntry | undefined;
  readonly at: PastMoment | undefined;
}

export async function lookUpPath(
  context: OwnContext,
  place: FilePlace,
  at?: PastMoment,
): Promise<FoundPath | undefined> {
  const { file, isFolder } = await callFiles(context, 'find', { ...place, at });
  if (file !== undefined && !place.key.endsWith('/')) return { ...place, file, at };
  return isFolder ? { bucket: place.bucket, key: asFolder(place.key), file: undefined, at } : undefined;
}

export async function findPath(context: OwnContext, place: FilePlace, at?: PastMoment): Promise<FoundPath> {
  const found = await lookUpPath(context, place, at);
  if (found !== undefined) return found;
  throw new CommandFailure(
    EXIT_FAILED,
    `${place.bucket}/${place.key} ${at === undefined ? 'does not exist' : 'did not exist then'}`,
  );
}

/** All pages are of one revision. */
export async function* entriesOf(
  context: OwnContext,
  folder: FoundPath,
  delimiter: '/' | '',
): AsyncGenerator<AdminEntry> {
  const question = { bucket: folder.bucket, prefix: folder.key, delimiter, limit: 1000 };
  let page = await callFiles(context, 'list', { ...question, at: folder.at });
  yield* page.entries;
  while (page.isTruncated) {
    page = await callFiles(context, 'list', {
      ...question,
      at: { revision: page.revision },
      after: present(page.entries.at(-1), 'a truncated page has an entry').key,
    });
    yield* page.entries;
  }
}

export async function* trashOf(
  context: OwnContext,
  { bucket, key: prefix }: FilePlace,
): AsyncGenerator<TrashedName> {
  let from: string | undefined;
  do {
    const page = await callFiles(context, 'trash', { bucket, prefix, from });
    yield* page.entries;
    from = page.next;
  } while (from !== undefined);
}
