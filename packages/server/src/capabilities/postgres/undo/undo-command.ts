/** `synod undo postgres`: opens the database as it was at an earlier moment, beside the running one. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { CallFailure } from '@synod/client/call-failure.ts';
import { WATCH_MS } from '@synod/coordination/postgres/limits.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import { timeText } from '../../../base/values/moments.ts';
import { BackupProblem } from '../../../services/backup/backup-problem.ts';
import { DamagedFile } from '../../../services/backup/repository/repository.ts';
import { ClusterBackups, SOURCE_FLAGS } from '../../../services/undo/cluster-backups.ts';
import { UNDO_CALLS } from '../../../services/undo/serve-undo.ts';
import { undoMomentOf } from '../../../services/undo/undo-moment.ts';
import { type CommandContext, clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { momentFlag, textFlag } from '../../../terminal/commands/flags.ts';
import { callService, checkFormat, firstWord, report } from '../../../terminal/commands/own-commands.ts';
import { EXIT_FAILED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { shellWord } from '../../../terminal/process/help-layout.ts';
import { ARCHIVE_CALLS, type ReadPiece } from '../backup/archive-service.ts';
import { binDirectoryOfCommand } from '../settings/settings.ts';
import { PastDatabase, type PastOrder } from './past-database.ts';
import { type PastSource, sourceAtMember, sourcesIn } from './past-sources.ts';
import { reachOf, wayBackTo } from './way-back.ts';

const FLAGS = {
  at: momentFlag('the moment: an age ("10m ago") or a time (14:30, 2027-03-01T12:00Z)'),
  ...SOURCE_FLAGS,
  'of-cluster': textFlag('read only the backups of the cluster with this id, and ask no member'),
  'postgres-bin': textFlag('as for synod start'),
  'postgres-user': textFlag('as for synod start'),
};

type Context = CommandContext<typeof FLAGS>;

/** Before version 16, `pg_dump` takes only the partitions that it is told. */
const TABLE_OPTIONS =
  'select $$-t$$ || coalesce(relid, t) from cast($$TABLE$$ as regclass) t left join pg_partition_tree(t) on true';
const NO_OFFERS = { archives: [], target: '', keyFile: '' };

export const undoPostgres = clientCommand({
  usage: '--at <moment> [options]',
  description:
    'It runs a read-only copy on this machine, in TMPDIR, until Ctrl-C. It prints the URL of the copy, and the command that copies a table back. The running database stays as it is.',
  flags: FLAGS,
  examples: [
    'synod undo postgres --at "10m ago"',
    'synod undo postgres --at "yesterday 18:00" --from /mnt/backups',
  ],
  async run(context) {
    const { flags, terminal } = context;
    firstWord(context, 'no argument', { min: 0, max: 0 });
    checkFormat(context);
    if (/^\s*\d*\s*$/.test(flags.at))
      throw badArguments('give a time or an age with its unit, such as --at "10m ago"');
    if (flags['of-cluster'] !== '' && flags.from === '')
      throw badArguments('--of-cluster needs the target with its backups: add --from');
    try {
      await keepOpen(context, {
        ...(await findWay(context)),
        choice: {
          binDirectory: binDirectoryOfCommand(flags['postgres-bin'], context.environment),
          systemUser: flags['postgres-user'] || context.environment['ETCD_POSTGRES_USER'] || undefined,
        },
        interrupted: terminal.interrupted,
        progress: (doing) => terminal.error(`${doing}.\n`),
      });
      return EXIT_OK;
    } catch (error) {
      if (error instanceof CommandFailure || error instanceof CallFailure) throw error;
      if (error instanceof DamagedFile)
        throw new CommandFailure(
          EXIT_FAILED,
          `${error.finding}, and the way to that moment needs it. \`synod backup verify --all\` names the sound backups. Choose a time just before one of them`,
        );
      throw new CommandFailure(EXIT_FAILED, (error as Error).message);
    }
  },
});

async function findWay(context: Context): Promise<Pick<PastOrder, 'way' | 'timeMs' | 'floorBytes'>> {
  const { at, 'of-cluster': other } = context.flags;
  const cluster = other
    ? { clusterId: other, nowMs: Date.now() }
    : await callService(context, UNDO_CALLS, 'identify', { of: '' });
  const timeMs = Math.min(undoMomentOf(at, cluster, context.terminal).timeMs ?? 0, Math.floor(cluster.nowMs));
  const { archives, ...offered } = other ? NO_OFFERS : await offersOf(context);
  const read: ReadPiece = (wanted) => callService(context, ARCHIVE_CALLS, 'read', wanted);
  const sources = archives.map((offer) => sourceAtMember(offer, read, cluster));
  const floorBytes = Math.max(0, ...archives.map((one) => one.floorBytes));
  const inArchive = wayBackTo(sources, timeMs);
  if (inArchive !== undefined) return { way: inArchive, timeMs, floorBytes };

  const backups = other ? new ClusterBackups(context) : await ClusterBackups.ask(context, offered);
  const { origin } = backups;
  const clusterAt = (atMs: number) => (origin && atMs < origin.restoredAtMs ? origin : cluster).clusterId;
  const addresses = backups.addresses(timeMs);
  // Any way leads to the same moment, so what cannot be read matters only if there is none.
  const unread: string[] = [];
  for (const address of addresses) {
    sources.push(...(await readableIn(backups, address, unread)));
    const way = wayBackTo(
      sources.filter(({ clusterId }) => clusterId === clusterAt(timeMs)),
      timeMs,
    );
    if (way === undefined) continue;
    for (const text of unread) context.terminal.error(`Warning: ${text}.\n`);
    return { way, timeMs, floorBytes };
  }
  const reach = reachLines(sources, (id, untilMs) => id === cluster.clusterId || id === clusterAt(untilMs));
  const lines = [
    `${timeText(timeMs)} cannot be reached.${reach.length === 0 ? '' : ' These times can:'}`,
    ...reach,
    archives.length === 0 && !other && 'No member offers its archive of PostgreSQL. See `synod health`.',
    unread.length > 0 && 'What cannot be read may have that moment:',
    ...unread.map((text) => `  ${text}.`),
    addresses.length === 0
      ? 'To read backups too, add --from TARGET'
      : 'A backup that is still running may add more.',
  ];
  throw new Error(lines.filter(Boolean).join('\n'));
}

/** @param unread gets the reason for each part of the target that cannot be read */
async function readableIn(backups: ClusterBackups, address: string, unread: string[]): Promise<PastSource[]> {
  try {
    return await sourcesIn(await backups.open(address), (text) => unread.push(text));
  } catch (error) {
    if (!(error instanceof BackupProblem)) throw error;
    unread.push(error.message);
    return [];
  }
}

function reachLines(
  sources: readonly PastSource[],
  isOurs: (id: string, untilMs: number) => boolean,
): string[] {
  return [...Map.groupBy(sources, ({ clusterId }) => clusterId)].flatMap(([id, ofCluster]) =>
    reachOf(ofCluster).map(
      ([fromMs, untilMs]) =>
        `  ${timeText(fromMs)} to ${timeText(untilMs)}${isOurs(id, untilMs) ? '' : ` with --of-cluster ${id}`}`,
    ),
  );
}

function offersOf(context: Context) {
  return callService(context, ARCHIVE_CALLS, 'offers', {}).catch((error: unknown) => {
    // PostgreSQL is off at that member. The backups may still have it.
    if (error instanceof CallFailure && error.status.code === STATUS.unimplemented) return NO_OFFERS;
    throw error;
  });
}

/** The password stays out of the arguments, which other users of the machine can see. */
function copyBackCommand({ user, password, directory: { programs } }: PastDatabase, place: string): string {
  const [psql, dump, restore] = ['psql', 'pg_dump', 'pg_restore'].map((name) => {
    const path = join(programs.directory, name);
    return existsSync(path) ? shellWord(path) : name;
  });
  const atCopy = (command: string): string =>
    `PGPASSWORD=${password} ${command} -d ${shellWord(`postgresql://${user}@${place}`)}`;
  const dumping =
    programs.major >= 16
      ? [`${dump} -Fc --table-and-children 'TABLE'`]
      : [`${psql} -XAt0 -c '${TABLE_OPTIONS}'`, `xargs -0r ${dump} -Fc`];
  return [...dumping.map(atCopy), `${restore} --single-transaction -d "$DATABASE_URL"`].join(' | ');
}

async function keepOpen(context: Context, order: PastOrder): Promise<void> {
  const { terminal, environment } = context;
  const { way, timeMs, interrupted } = order;
  terminal.error(`Going back to ${timeText(timeMs)}, from ${way[0]?.text}.\n`);
  terminal.giveWay();
  const past = new PastDatabase(order);
  try {
    const { port, databases } = await past.open();
    const { user, password } = past;
    const names = databases.map(encodeURIComponent);
    const usual = /\/\/[^/]*\/([^?]+)/.exec(environment['DATABASE_URL'] ?? '')?.[1] ?? 'postgres';
    const place = `127.0.0.1:${port}/${names.includes(usual) ? usual : names[0]}?sslmode=disable`;
    const url = `postgresql://${user}:${password}@${place}`;
    const copyBack = copyBackCommand(past, place);
    report(context, { timeMs, url, databases, copyBack }, [
      `The database of that moment is open, read-only:\n  ${url}`,
      `To copy a dropped table back, run this in another terminal:\n  ${copyBack}`,
      ...(databases.length > 1
        ? [`For another database, change its name in both URLs: ${databases.join(', ')}`]
        : []),
      'Ctrl-C closes the copy, and removes its files.',
    ]);
    await pollUntil(() => void past.check(), { everyMs: WATCH_MS, signal: interrupted });
  } finally {
    await past.close();
  }
}
