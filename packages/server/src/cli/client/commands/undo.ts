/** `synod undo`: takes a prefix, subtree or folder of a running cluster back to an earlier moment. */

import { randomUUID } from 'node:crypto';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { UndoSummary } from '@synod/dashboard/api/calls.ts';
import { escaped } from '@synod/dashboard/text/byte-text.ts';
import type {
  CallMember,
  UndoBackup,
  UndoKind,
  UndoMoment,
  UndoSubject,
} from '../../../host/contract/undo.ts';
import { BackupProblem } from '../../../services/backup/backup-problem.ts';
import type { BackupManifest, BackupSummary } from '../../../services/backup/repository/manifest.ts';
import { warnIfBlind } from '../../../services/backup/repository/open-repository.ts';
import { type BackupRepository, EmptyTarget } from '../../../services/backup/repository/repository.ts';
import { ClusterBackups, SOURCE_FLAGS } from '../../../services/undo/cluster-backups.ts';
import { UNDO_CALLS } from '../../../services/undo/serve-undo.ts';
import { locate, momentText, undoMomentOf } from '../../../services/undo/undo-moment.ts';
import { EXAMPLES_MAX, planUndo } from '../../../services/undo/undo-plan.ts';
import {
  type ClientCommand,
  type CommandContext,
  clientCommand,
} from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag, momentFlag, textFlag } from '../../../terminal/commands/flags.ts';
import { callService, firstWord, report } from '../../../terminal/commands/own-commands.ts';
import { EXIT_FAILED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { shellWord } from '../../../terminal/process/help-layout.ts';
import { bytesOf } from '../argument-bytes.ts';
import { newestBackup, progressOn, warnOfGaps, withBackups } from '../backup/backup-command.ts';
import { confirm } from '../confirm.ts';

const FLAGS = {
  at: momentFlag('the moment: an age ("10m ago"), a time (14:30, 2027-03-01T12:00Z) or a revision'),
  backup: textFlag('instead of --at: the id of a backup, or its beginning'),
  ...SOURCE_FLAGS,
  namespace: textFlag('work in this namespace of the cluster'),
  'dry-run': booleanFlag('list every change, and make none'),
  yes: booleanFlag('do not ask'),
};

type UndoContext = CommandContext<typeof FLAGS>;

interface Undo {
  readonly context: UndoContext;
  readonly kind: UndoKind;
  readonly subject: UndoSubject;
  readonly cluster: { readonly clusterId: string; readonly namespace: string | undefined };
  readonly now: number;
}

interface Source {
  readonly past: number | UndoBackup;
  readonly text: string;
  /** For `-w json`. */
  readonly facts: UndoMoment & { readonly backup?: string };
  /** The flags that choose it again. An age would name a later moment by then. */
  readonly flags: Readonly<Record<string, string>>;
}

export function undoCommand(kind: UndoKind): ClientCommand {
  const { namespace: _, ...ofCluster } = FLAGS;
  return clientCommand({
    usage: '<path> --at <moment> [options]',
    description:
      'It shows what would change, and asks. The changes are new writes, and it prints the command that undoes them. The exit code is 1 if it leaves something that others wrote meanwhile.',
    flags: (kind.protocols ? FLAGS : ofCluster) as typeof FLAGS,
    examples: ['"10m ago"', '"yesterday 18:00"', '1w --from /mnt/backups'].map(
      (at) => `synod undo ${kind.name} ${kind.examplePath} --at ${at}`,
    ),
    run: (context) => run(context, kind),
  });
}

async function run(context: UndoContext, kind: UndoKind): Promise<number> {
  const { at, backup, namespace } = context.flags;
  const path = bytesOf(firstWord(context, 'one path'));
  if ((at === '') === (backup === ''))
    throw badArguments('give either --at, such as --at "10m ago", or --backup');
  const cluster = await callService(context, UNDO_CALLS, 'identify', { of: namespace });
  if (cluster.protocol !== undefined && !kind.protocols?.includes(cluster.protocol))
    throw badArguments(
      `the namespace ${namespace} speaks ${cluster.protocol}, so it has no ${kind.name}. See \`synod help undo\``,
    );
  const moment = at === '' ? {} : undoMomentOf(at, cluster, context.terminal);
  const call: CallMember = (service, action, input) => {
    if (context.terminal.interrupted.aborted) throw new CommandFailure(EXIT_FAILED, 'interrupted');
    return callService(
      context,
      service,
      action,
      namespace ? ({ ...(input as object), namespace } as never) : input,
    );
  };
  const subject = kind.open(call, path);
  const { past, now } = await locate(kind, subject, moment);
  const undo = { context, cluster, kind, subject, now };
  if (past !== undefined) {
    const text = `${momentText(kind, past)}, from the history`;
    return await carryOut(undo, {
      past: past.position,
      text,
      facts: past,
      flags: { at: `${past.position}` },
    });
  }
  const backups = await ClusterBackups.ask(context);
  const isKnown = backups.addresses().length > 0;
  if (!isKnown && backup !== '') throw badArguments('--backup needs the target that has it: add --from');
  if (!isKnown || moment.position !== undefined)
    throw new CommandFailure(
      EXIT_FAILED,
      `the history does not have that moment. To read a backup, give a time${isKnown ? '' : ' and --from TARGET'}`,
    );
  return await withBackups(context.terminal, async () =>
    fromBackup(undo, await chooseBackup(undo, backups, moment)),
  );
}

interface ChosenBackup {
  readonly repository: BackupRepository;
  readonly manifest: BackupManifest;
}

/** @throws BackupProblem */
async function chooseBackup(
  { context, cluster }: Undo,
  backups: ClusterBackups,
  { timeMs }: UndoMoment,
): Promise<ChosenBackup> {
  const { flags, terminal } = context;
  const { origin } = backups;
  // What the earlier cluster wrote after its restored backup never was in this one.
  const isWanted = ({ clusterId, takenAtMs }: BackupSummary): boolean =>
    clusterId === cluster.clusterId ||
    (clusterId === origin?.clusterId && (timeMs! < origin.restoredAtMs || takenAtMs <= origin.takenAtMs));
  const addresses = backups.addresses(timeMs);
  for (const address of addresses) {
    const isLast = address === addresses.at(-1);
    const repository = await backups.open(address).catch((error: Error) => {
      if (isLast || !(error instanceof EmptyTarget)) throw error;
      terminal.error(`Warning: ${error.message}.\n`);
    });
    if (!repository) continue;
    warnIfBlind(repository, terminal);
    if (timeMs !== undefined) {
      const flag = '--backup ID in the place of --at';
      const manifest = await newestBackup(repository, { untilMs: timeMs, isWanted, flag });
      if (manifest !== undefined) return { repository, manifest };
    } else if (isLast || (await repository.ids()).some((id) => id.startsWith(flags.backup)))
      return { repository, manifest: await repository.manifest(await repository.find(flags.backup)) };
  }
  throw new BackupProblem(
    `neither the history nor a backup of this cluster in ${addresses.join(' or ')} reaches back to that time. Choose a backup from \`synod backup list\`, and give --backup instead of --at`,
  );
}

async function fromBackup(undo: Undo, { repository, manifest }: ChosenBackup): Promise<number> {
  const { flags, terminal } = undo.context;
  const { clusterId, namespace = flags.namespace } = undo.cluster;
  const { id } = manifest;
  warnOfGaps(terminal, manifest);
  const { OpenedBackup } = await import('../backup/opened-backup.ts');
  const past = new OpenedBackup(repository, manifest, namespace);
  return await carryOut(undo, {
    past,
    text: `${new Date(manifest.takenAtMs).toISOString()}, from the backup ${id}${manifest.clusterId === clusterId ? '' : ` of the cluster ${manifest.clusterId}`}`,
    facts: { timeMs: manifest.takenAtMs, backup: id },
    flags: { from: flags.from, backup: id, 'backup-key-file': flags['backup-key-file'] },
  }).finally(() => past.close());
}

async function carryOut(undo: Undo, source: Source): Promise<number> {
  const { context, kind, subject, now } = undo;
  const { flags, terminal } = context;
  const tell = (...lines: string[]): void => {
    const text = `${lines.join('\n')}\n`;
    if (context.globals['write-out'] === 'json') terminal.error(text);
    else context.say(text);
  };
  const spool = await Spool.open();
  try {
    tell(`Going back to ${source.text}.`);
    const summary = await planUndo(
      subject.differences(source.past, now),
      (batch) => spool.add(batch),
      flags['dry-run'] ? Number.POSITIVE_INFINITY : undefined,
    );
    tell(...summaryLines(kind, summary));
    const output = { moment: source.facts, ...summary, written: 0 };
    if (summary.total === 0 || flags['dry-run']) return report(context, output, ['Nothing was changed.']);
    if (!flags.yes) await confirm(terminal, 'Make these changes?');
    const wayBack = commandLine(undo, { at: `${now}` });
    tell(
      `To undo this undo: ${wayBack}`,
      `To finish it after an interruption: ${commandLine(undo, source.flags)}`,
    );
    const progress = progressOn(terminal);
    let leftCount = 0;
    for await (const writes of spool.batches()) {
      const left = await subject.write(writes);
      for (const name of left) if (++leftCount <= EXAMPLES_MAX) tell(`  left    ${escaped(name)}`);
      output.written += writes.length - left.length;
      progress(output.written / summary.total);
    }
    terminal.progress('');
    report(context, { ...output, wayBack }, [`Made ${output.written} of ${summary.total} changes.`]);
    if (leftCount === 0) return EXIT_OK;
    throw new CommandFailure(
      EXIT_FAILED,
      `others have changed or locked ${leftCount} of the ${kind.name} meanwhile, and those were left. To take them back too, run the undo again`,
    );
  } finally {
    await spool.close();
  }
}

function summaryLines({ name, whyKept }: UndoKind, { counts, examples, total }: UndoSummary): string[] {
  const hidden = total + counts.keep - examples.length;
  return [
    examples.map((one) => `  ${one.effect.padEnd(8)}${one.name}`).join('\n'),
    hidden > 0 ? `  and ${hidden} more, which --dry-run lists` : '',
    `The ${name}: ${counts.create} to create, ${counts.change} to change, ${counts.delete} to delete.`,
    counts.keep > 0 ? `It keeps ${counts.keep} as they are, because ${whyKept}.` : '',
  ].filter(Boolean);
}

/** Names the same cluster, and no credentials. */
function commandLine({ context, kind }: Undo, chosen: Source['flags']): string {
  const { flags, globals, environment, words } = context;
  const endpoints =
    context.isGiven('endpoints') && !environment['ETCDCTL_ENDPOINTS'] ? globals.endpoints : '';
  const options = Object.entries({ ...chosen, namespace: flags.namespace, endpoints }).flatMap(
    ([name, value]) => (value ? [`--${name}`, value] : []),
  );
  const rest = words[0]!.startsWith('-') ? [...options, '--', ...words] : [...words, ...options];
  return ['synod', 'undo', kind.name, ...rest].map(shellWord).join(' ');
}

/** The batches of writes, in a temporary file without a name. */
class Spool {
  private readonly file: FileHandle;
  private readonly lengths: number[] = [];

  static async open(): Promise<Spool> {
    const path = join(tmpdir(), `synod-undo-${randomUUID()}`);
    const file = await open(path, 'wx+', 0o600).catch(cannotSpool);
    await rm(path);
    return new Spool(file);
  }

  private constructor(file: FileHandle) {
    this.file = file;
  }

  async add(batch: string): Promise<void> {
    this.lengths.push(Buffer.byteLength(batch));
    await this.file.appendFile(batch).catch(cannotSpool);
  }

  async *batches(): AsyncGenerator<unknown[]> {
    let position = 0;
    for (const length of this.lengths) {
      yield JSON.parse((await this.file.read({ buffer: Buffer.alloc(length), position })).buffer.toString());
      position += length;
    }
  }

  close(): Promise<void> {
    return this.file.close();
  }
}

function cannotSpool({ message }: Error): never {
  throw new CommandFailure(
    EXIT_FAILED,
    `the list of changes cannot be written (${message}): set TMPDIR to a directory with room`,
  );
}
