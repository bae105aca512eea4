/** Finds the backups of a running cluster for an undo or a rehearsal: in the schedule's target, and in the one from which it was restored. */
import { existsSync, readFileSync } from 'node:fs';
import { parseEnv } from 'node:util';
import { CallFailure } from '@synod/client/call-failure.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { passphrasesIn } from '../../base/flags/passphrase-file.ts';
import type { CommandContext } from '../../terminal/commands/client-command.ts';
import { textFlag } from '../../terminal/commands/flags.ts';
import { callService } from '../../terminal/commands/own-commands.ts';
import { BackupProblem } from '../backup/backup-problem.ts';
import { givenPassphrases, leadsToOwnStore, openRepository } from '../backup/repository/open-repository.ts';
import type { BackupRepository } from '../backup/repository/repository.ts';
import { BackupSeal } from '../backup/repository/seal.ts';
import { BACKUP_CALLS } from '../backup/taking/declared-calls.ts';
import { openTarget } from '../backup/targets/open-target.ts';
import type { TargetVariables } from '../backup/targets/s3-access.ts';
import { s3Place } from '../backup/targets/s3-place.ts';
import type { BackupPlaces, ClusterOrigin } from './backup-places.ts';
import { UNDO_CALLS } from './serve-undo.ts';

export const SOURCE_FLAGS = {
  from: textFlag('a target with backups; empty: that of the schedule, or of the restore'),
  'backup-key-file': textFlag('file with the key of an encrypted target; empty: that of the cluster'),
};

type Context = CommandContext<typeof SOURCE_FLAGS>;

/** Where a member under systemd has its credentials for a bucket. */
const UNIT_VARIABLES = '/etc/synod/environment';

/** The user lacks the role root, or the member runs an earlier release. */
const REFUSALS: readonly number[] = [STATUS.permissionDenied, STATUS.unimplemented];

export class ClusterBackups {
  readonly origin: ClusterOrigin | undefined;
  private readonly context: Context;
  private readonly places: readonly BackupPlaces[];

  /** Without places, only the flags count. */
  constructor(context: Context, places: readonly BackupPlaces[] = []) {
    this.context = context;
    this.places = places;
    this.origin = places.find(({ origin }) => origin)?.origin;
  }

  /** A user without the root role learns of no place. @param offered what a member of an earlier release has told already */
  static async ask(context: Context, offered?: { target: string; keyFile: string }): Promise<ClusterBackups> {
    const refused = (error: unknown): undefined => {
      if (!(error instanceof CallFailure)) throw error;
      // With a given target, the command can do without the cluster.
      if (context.flags.from === '' && !REFUSALS.includes(error.status.code)) throw error;
    };
    const answer = await callService(context, UNDO_CALLS, 'places', {}).catch(refused);
    if (answer !== undefined) return new ClusterBackups(context, answer.places);
    const history = await callService(context, BACKUP_CALLS, 'history', {}).catch(refused);
    const { target } = { ...history } as { target?: string };
    return new ClusterBackups(context, [
      { target, keyFiles: offered?.keyFile ? [offered.keyFile] : [], origin: undefined },
    ]);
  }

  /** The targets to read, in order. Only the earlier cluster has the times before the restore. */
  addresses(timeMs = Infinity): string[] {
    const { context, origin, places } = this;
    if (context.flags.from !== '') return [context.flags.from];
    const known = [places.find(({ target }) => target)?.target, origin?.target];
    if (origin !== undefined && timeMs < origin.restoredAtMs) known.reverse();
    return [...new Set(known.filter((address) => address !== undefined))];
  }

  /** Whether the schedule writes there. */
  isOwn(address: string): boolean {
    return this.places.some(({ target }) => target === address);
  }

  /** Rejects with BackupProblem or ConfigFailure. */
  async open(address: string): Promise<BackupRepository> {
    const { context } = this;
    if (s3Place(address) === undefined && context.flags.from === '' && !existsSync(address))
      throw new BackupProblem(
        `the cluster's backups are in ${address}, which this machine lacks. Run the command on a member's machine, or name a copy of that directory`,
      );
    const given = givenPassphrases(context);
    return await openRepository(
      openTarget(address, this.variables(address)),
      given.length > 0 ? given : this.keyFiles().flatMap(passphrasesOrNone),
      { mayBePlain: given.length === 0 },
      context.terminal,
    );
  }

  /** Empty: no file has a key of this name, as for a backup without a key. */
  keyFileWith(keyName: string | undefined): string {
    const fits = (passphrase: string) => new BackupSeal(passphrase).keyName === keyName;
    return this.keyFiles().find((file) => passphrasesOrNone(file).some(fits)) ?? '';
  }

  /** The environment in which this target opens. @throws BackupProblem */
  variables(address: string): TargetVariables {
    return s3Place(address) === undefined ? this.context.environment : bucketVariables(this.context);
  }

  /** The highest `--min-free-bytes` of the members. */
  get floorBytes(): number {
    return Math.max(0, ...this.places.map(({ floorBytes = 0 }) => floorBytes));
  }

  /** The given one, or else those of the members. The schedule's comes first. */
  private keyFiles(): string[] {
    const given = this.context.flags['backup-key-file'];
    return given === '' ? [...new Set(this.places.flatMap(({ keyFiles }) => keyFiles))] : [given];
  }
}

function passphrasesOrNone(text: string): string[] {
  const sources = { readFile: readFileSync, workingDirectory: process.cwd() };
  return orNone(() => passphrasesIn({ text, origin: '' }, sources)) ?? [];
}

/** The shell's, unless it has none for S3, or those of `admin.env`. */
function bucketVariables(context: Context): TargetVariables {
  const { environment } = context;
  const names = Object.keys(environment).filter((name) => name.startsWith('AWS_'));
  if (names.length > 0 && !leadsToOwnStore(context)) return environment;
  const ofUnit = orNone(() => parseEnv(readFileSync(UNIT_VARIABLES, 'utf8')));
  if (names.length === 0) return { ...environment, ...ofUnit };
  if (!ofUnit?.['AWS_SECRET_ACCESS_KEY'])
    throw new BackupProblem(
      'the backups are in a bucket, but the AWS_ variables lead to this cluster’s own file store. Unset them, also AWS_ENDPOINT_URL_S3 and AWS_CA_BUNDLE, and set those that the bucket needs',
    );
  return { ...environment, ...Object.fromEntries(names.map((name) => [name, ''])), ...ofUnit };
}

function orNone<Content>(read: () => Content): Content | undefined {
  try {
    return read();
  } catch {
    // The file is on another machine, or not for this user. Opening the target then says what is lacking.
    return undefined;
  }
}
