/** `synod files ls|rm|bucket|snapshot|empty-trash|purge|health`. */
import { DAY_MS } from '@synod/coordination/files/model/limits.ts';
import { timeText } from '../../../base/values/moments.ts';
import { sizeText } from '../../../base/values/sizes.ts';
import type { FilesHealth } from '../../../capabilities/files/core/health-report.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments } from '../../../terminal/commands/command-failure.ts';
import {
  booleanFlag,
  optionalDurationFlag,
  optionalSizeFlag,
  textFlag,
} from '../../../terminal/commands/flags.ts';
import { columns, firstWord, type OwnContext, report } from '../../../terminal/commands/own-commands.ts';
import { EXIT_FAILED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { AT_FLAG, callFiles, entriesOf, findPath, momentOf, placeOf, trashOf } from './file-calls.ts';
import { keyText } from './file-texts.ts';

export const filesLs = clientCommand({
  usage: '[<bucket>[/<key>]]',
  description: 'Without a path, it lists the buckets. With -w json, each file is one line.',
  flags: {
    recursive: booleanFlag('list all files below the folder', { short: 'r' }),
    at: AT_FLAG,
    trash: booleanFlag('list what was deleted or replaced, with the revision that still has it'),
  },
  examples: ['synod files ls', 'synod files ls -r team/2026 --at 2h', 'synod files ls --trash team'],
  async run(context) {
    const { recursive, at, trash } = context.flags;
    const word = firstWord(context, 'one path', { min: trash || recursive || at !== '' ? 1 : 0 });
    if (word === '') return await listBuckets(context);
    if (trash && at !== '') throw badArguments('--trash and --at exclude each other');
    if (trash) {
      for await (const entry of trashOf(context, placeOf(word)))
        report(context, entry, [
          `${timeAndSize(entry.removedMs, entry.size)}  --at ${entry.revision}  ${keyText(entry.key || '/')}`,
        ]);
      return EXIT_OK;
    }
    const found = await findPath(context, placeOf(word), await momentOf(context, placeOf(word)));
    for await (const entry of found.file === undefined
      ? entriesOf(context, found, recursive ? '' : '/')
      : [found.file])
      report(context, entry, [`${timeAndSize(entry.modifiedMs, entry.size)}  ${keyText(entry.key)}`]);
    return EXIT_OK;
  },
});

function timeAndSize(timeMs: number | undefined, size = 0): string {
  return timeMs === undefined ? 'folder'.padStart(32) : secondText(timeMs) + sizeText(size).padStart(12);
}

function secondText(timeMs: number): string {
  return timeText(timeMs - (timeMs % 1000));
}

async function listBuckets(context: OwnContext): Promise<number> {
  const output = await callFiles(context, 'buckets', {});
  const rows = output.buckets.map(({ name, files, bytes, keptBytes, quotaBytes, trashMs, versioning }) => [
    name,
    String(files),
    sizeText(bytes + keptBytes),
    quotaBytes === 0 ? 'none' : sizeText(quotaBytes),
    `${Number((trashMs / DAY_MS).toPrecision(3))}d`,
    versioning,
  ]);
  return report(
    context,
    output,
    columns(context, ['Bucket', 'Files', 'Size', 'Quota', 'Trash', 'Versioning'], rows),
  );
}

export const filesRm = clientCommand({
  usage: '<bucket>/<key>',
  description: 'It goes to the trash, from which synod files restore brings it back.',
  flags: { recursive: booleanFlag('remove a folder with its content', { short: 'r' }) },
  examples: ['synod files rm team/notes.txt', 'synod files rm -r team/2026'],
  async run(context) {
    const { bucket, key, file } = await findPath(context, placeOf(firstWord(context, 'one path')));
    if (file === undefined && !context.flags.recursive)
      throw badArguments(`${bucket}/${key} is a folder: add -r`);
    return report(
      context,
      await callFiles(context, file === undefined ? 'removeFolder' : 'remove', { bucket, key }),
      [`Removed ${bucket}/${key}`],
    );
  },
});

export const filesBucket = clientCommand({
  usage: '<name>',
  description: 'A new bucket has no quota, and keeps its trash for 30 days.',
  flags: {
    quota: optionalSizeFlag('the most that its files and versions may take, such as 500GiB; 0 for no limit', {
      hasDecimalUnits: true,
    }),
    trash: optionalDurationFlag('how long deleted and replaced files are kept, such as 7d or 12h'),
  },
  examples: ['synod files bucket team', 'synod files bucket backups --quota 2TiB --trash 1d'],
  async run(context) {
    const bucket = firstWord(context, 'the name of a bucket');
    const { quota, trash } = context.flags;
    const settings = { bucket, quotaBytes: quota, trashMs: trash && Math.round(trash) };
    const output = await callFiles(context, 'setBucket', settings);
    return report(context, output, [`Bucket ${bucket} ${output.isCreated ? 'created' : 'updated'}`]);
  },
});

export const filesSnapshot = clientCommand({
  usage: '<bucket> [<name>]',
  description: 'A snapshot keeps the bucket as it is now, and copies nothing. Without a name, it lists them.',
  flags: { delete: booleanFlag('delete the snapshot') },
  examples: ['synod files snapshot team friday', 'synod files snapshot team friday --delete'],
  async run(context) {
    const isDeleted = context.flags.delete;
    const bucket = firstWord(context, 'a bucket and the name of a snapshot', {
      min: isDeleted ? 2 : 1,
      max: 2,
    });
    const name = context.words[1];
    if (name !== undefined) {
      const output = await callFiles(context, isDeleted ? 'deleteSnapshot' : 'createSnapshot', {
        bucket,
        name,
      });
      return report(context, output, [`Snapshot ${name} ${isDeleted ? 'deleted' : 'created'}`]);
    }
    const output = await callFiles(context, 'snapshots', { bucket });
    const rows = output.snapshots.map((one) => [one.name, String(one.revision), secondText(one.createdMs)]);
    return report(context, output, columns(context, ['Snapshot', 'Revision', 'Created'], rows));
  },
});

export const filesEmptyTrash = clientCommand({
  usage: '<bucket>',
  description: 'This cannot be undone. Snapshots and versions stay.',
  flags: {},
  examples: ['synod files empty-trash backups'],
  async run(context) {
    const bucket = firstWord(context, 'the name of a bucket');
    let batch = await callFiles(context, 'emptyTrash', { bucket });
    while (!batch.isDone) batch = await callFiles(context, 'emptyTrash', { bucket, untilMs: batch.untilMs });
    return report(context, {}, [`The trash of ${bucket} is empty`]);
  },
});

export const filesPurge = clientCommand({
  usage: '<bucket>/<key>',
  description:
    'The file leaves the present, its versions, the trash and all snapshots. This cannot be undone. Backups keep it. The exit code is 1 if a copy keeps its data.',
  flags: {},
  examples: ['synod files purge site/.env'],
  async run(context) {
    const { bucket, key } = placeOf(firstWord(context, 'one path'));
    if (key === '' || key.endsWith('/'))
      throw badArguments(
        'purge takes one file, not a bucket or a folder. For those, use `files rm` and `files empty-trash`',
      );
    const output = await callFiles(context, 'purge', { bucket, key });
    const kept = `${bucket}/${key} was copied or moved, and another key still has its data: purge that one too`;
    report(context, output, [output.isKeptElsewhere ? kept : `Purged ${bucket}/${key}`]);
    return output.isKeptElsewhere ? EXIT_FAILED : EXIT_OK;
  },
});

export const filesHealth = clientCommand({
  usage: '',
  description: 'The exit code is 0 if all copies are there, or with --without if the answer is yes.',
  flags: { without: textFlag('ask whether these members may be switched off', { isList: true }) },
  examples: ['synod files health', 'synod files health --without m2'],
  async run(context) {
    firstWord(context, 'no argument; name members with --without', { min: 0, max: 0 });
    const without = context.flags.without.split(',').filter((name) => name !== '');
    const health = await callFiles(context, 'health', { without });
    const { problems, warnings, unreadable } = health;
    const members = health.members.map((one) => [
      one.name,
      one.state,
      String(one.blobs),
      sizeText(one.heldBytes),
      sizeText(one.freeBytes),
    ]);
    const copies = health.copies
      .map((one) => [String(one.copies), String(one.blobs), sizeText(one.bytes)])
      .reverse();
    const isGood = problems.length === 0 && (without.length > 0 || warnings.length === 0);
    report(context, { isGood, ...health }, [
      ...columns(context, ['Member', 'State', 'Blobs', 'Holds', 'Free'], members),
      '',
      ...columns(context, [without.length > 0 ? 'Copies left' : 'Copies', 'Blobs', 'Size'], copies),
      '',
      verdict(health, without.join(' and ')),
      ...[...problems, ...warnings, ...unreadable.map((path) => `unreadable: ${keyText(path)}`)].map(
        (line) => `  ${line}`,
      ),
    ]);
    return isGood ? EXIT_OK : EXIT_FAILED;
  },
});

function verdict({ problems, warnings }: FilesHealth, without: string): string {
  if (without !== '')
    return problems.length > 0
      ? `No, do not switch off ${without}:`
      : `Yes, you may switch off ${without}. All files can still be read and written.`;
  if (problems.length > 0) return 'Not healthy:';
  return warnings.length > 0
    ? 'All files can be read and written, but:'
    : 'Healthy: every file has all its copies.';
}
