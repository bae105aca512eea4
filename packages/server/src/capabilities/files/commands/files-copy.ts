/** `synod files cp|restore`. */
import { statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { CallFailure } from '@synod/client/call-failure.ts';
import type { FilePlace } from '@synod/coordination/files/model/file-values.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { sizeText } from '../../../base/values/sizes.ts';
import { type CommandContext, clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag, textFlag } from '../../../terminal/commands/flags.ts';
import { firstWord, type OwnContext, report } from '../../../terminal/commands/own-commands.ts';
import { EXIT_FAILED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { shellWord } from '../../../terminal/process/help-layout.ts';
import {
  AT_FLAG,
  asFolder,
  callFiles,
  type FoundPath,
  findPath,
  lookUpPath,
  momentOf,
  placeOf,
  REMOTE,
  trashOf,
} from './file-calls.ts';
import { FileTransfers } from './file-transfers.ts';

const COPY_FLAGS = { recursive: booleanFlag('copy the content of a folder', { short: 'r' }), at: AT_FLAG };
type CopyContext = CommandContext<typeof COPY_FLAGS>;

export const filesCp = clientCommand({
  usage: '<source> <target>',
  description: 'A path in the store is files:BUCKET/KEY. The path - is standard input or output.',
  flags: COPY_FLAGS,
  examples: [
    'synod files cp report.pdf files:team/2026/',
    'synod files cp -r files:team/2026 ./2026',
    'synod files cp --at 2h files:team/notes.txt -',
  ],
  async run(context) {
    const source = firstWord(context, 'a source and a target', { min: 2, max: 2 });
    const [, target = ''] = context.words;
    const transfers = new FileTransfers(context);
    const copy = source.startsWith(REMOTE) ? copyFromStore : copyIntoStore;
    await copy(context, transfers, { source, target }).catch((error: NodeJS.ErrnoException) => {
      throw error.syscall === undefined ? error : new CommandFailure(EXIT_FAILED, error.message);
    });
    const { totals } = transfers;
    if (target !== '-')
      report(context, totals, [
        `Copied ${totals.files} ${totals.files === 1 ? 'file' : 'files'}, ${sizeText(totals.bytes)}`,
      ]);
    return totals.skipped === 0 ? EXIT_OK : EXIT_FAILED;
  },
});

interface Paths {
  readonly source: string;
  readonly target: string;
}

async function copyIntoStore(
  context: CopyContext,
  transfers: FileTransfers,
  { source, target }: Paths,
): Promise<void> {
  if (!target.startsWith(REMOTE)) throw badArguments('the source or the target must be files:BUCKET/KEY');
  if (context.flags.at !== '') throw badArguments('--at needs a source in the store');
  const to = placeOf(target);
  if (source === '-') {
    if (asFolder(to.key) === to.key)
      throw badArguments('standard input needs the key of a file as its target');
    await transfers.upload(context.terminal.stdin, to);
  } else if (!statSync(source).isDirectory())
    await transfers.uploadFile(source, await fileTarget(context, to, source));
  else if (context.flags.recursive) await transfers.uploadFolder(source, { ...to, key: asFolder(to.key) });
  else throw badArguments(`${source} is a directory: add -r`);
}

async function copyFromStore(
  context: CopyContext,
  transfers: FileTransfers,
  { source, target }: Paths,
): Promise<void> {
  const from = await findPath(context, placeOf(source), await momentOf(context, placeOf(source)));
  const isFolder = from.file === undefined;
  if (isFolder && (!context.flags.recursive || target === '-'))
    throw badArguments(`${source} is a folder: add -r, and copy it to a folder`);
  if (target.startsWith(REMOTE)) {
    const to = placeOf(target);
    await transfers.copy(
      from,
      isFolder ? { ...to, key: asFolder(to.key) } : await fileTarget(context, to, from.key),
    );
  } else if (isFolder) await transfers.downloadFolder(from, target);
  else if (target === '-') await transfers.downloadToOutput(from);
  else {
    const isInto = target.endsWith('/') || statSync(target, { throwIfNoEntry: false })?.isDirectory();
    await transfers.downloadFile(from, isInto ? join(target, basename(from.key)) : target);
  }
}

/** A file that is copied to a folder keeps its name. */
async function fileTarget(context: OwnContext, to: FilePlace, source: string): Promise<FilePlace> {
  const { bucket, key } = (await lookUpPath(context, to)) ?? to;
  return { bucket, key: asFolder(key) === key ? key + basename(source) : key };
}

export const filesRestore = clientCommand({
  usage: '<bucket>[/<key>]',
  description:
    'Without --at, it undoes the last deletion or replacement. What it replaces goes to the trash.',
  flags: { at: AT_FLAG, to: textFlag('restore to this path instead') },
  examples: [
    'synod files restore team/notes.txt',
    'synod files restore team --at friday --to team/as-of-friday',
  ],
  async run(context) {
    const place = placeOf(firstWord(context, 'the path of a file, folder or bucket'));
    const moment = await momentOf(context, place);
    const from =
      moment === undefined ? await lastTrashed(context, place) : await findPath(context, place, moment);
    const isFolder = from.file === undefined;
    let to = context.flags.to === '' ? place : placeOf(context.flags.to);
    if (isFolder) to = { ...to, key: asFolder(to.key) };
    else if (context.flags.to !== '') to = await fileTarget(context, to, from.key);
    await callFiles(context, 'copy', { from, to, isFolder, at: from.at }).catch((error) => {
      if (!(error instanceof CallFailure) || error.status.code !== STATUS.outOfRange) throw error;
      const at = context.flags.at || Object.values(from.at ?? {})[0];
      throw new CommandFailure(
        EXIT_FAILED,
        `${error.status.text}. Restore its folders one by one, or use synod files cp -r --at ${shellWord(`${at}`)}`,
      );
    });
    return report(context, to, [`Restored ${to.bucket}/${to.key}`]);
  },
});

async function lastTrashed(context: OwnContext, place: FilePlace): Promise<FoundPath> {
  for await (const { key, isFolder, revision } of trashOf(context, place)) {
    // A folder that was deleted file by file ends with its marker, and would come back empty.
    const isMeant = isFolder ? asFolder(place.key).startsWith(key) : key === place.key && !key.endsWith('/');
    const found = isMeant ? await lookUpPath(context, place, { revision }) : undefined;
    if (found !== undefined) return found;
  }
  const path = `${place.bucket}/${place.key}`;
  throw new CommandFailure(
    EXIT_FAILED,
    `${path} is not in the trash as a whole: find a moment with synod files ls --trash, and give it with --at`,
  );
}
