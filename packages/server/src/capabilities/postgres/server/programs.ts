/** Chooses PostgreSQL's programs, and the user that runs them. */
import { execFile } from 'node:child_process';
import { existsSync, globSync, realpathSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { STALL_MS } from '@synod/coordination/postgres/limits.ts';
import { BUNDLED, type PostgresSettings } from '../settings/settings.ts';
import { type BuildFacts, buildFactsOf, type DatabaseNeeds, misfitOf } from './builds.ts';
import { BUNDLE_VERSION, findBundle, linkLibraries, sharedCopy } from './bundle.ts';

export interface PostgresPrograms extends BuildFacts {
  readonly directory: string;
  /** Such as 19.0. */
  readonly version: string;
  readonly major: number;
  /** It has a pg_cron that knows `cron.launch_active_jobs`. */
  readonly hasCronSwitch: boolean;
  readonly extensionDirectory?: string;
  /** Undefined: the programs run as this process's user. */
  readonly account: SystemAccount | undefined;
}

export interface SystemAccount {
  readonly name: string;
  readonly uid: number;
  readonly gid: number;
}

export type ProgramChoice = Pick<PostgresSettings, 'binDirectory' | 'systemUser'>;

const MAJOR_MIN = 15;
const USUAL_USERS = ['postgres', 'node', 'nobody'];
/** Where Debian, the project's RPMs, Alpine, Homebrew and Postgres.app put the programs, outside of PATH. */
export const USUAL_DIRECTORIES = [
  '/usr/lib/postgresql/*/bin',
  '/usr/pgsql-*/bin',
  '/usr/libexec/postgresql*',
  '/{opt/homebrew,usr/local}/opt/postgresql*/bin',
  '/Applications/Postgres.app/Contents/Versions/*/bin',
];

const run = promisify(execFile);

/**
 * Without `binDirectory`: the latest PostgreSQL of this machine that can read the database, and else npm's. Rejects with a message
 * for the operator.
 * @param database undefined if there is none yet
 */
export async function findPrograms(
  { binDirectory, systemUser }: ProgramChoice,
  database?: DatabaseNeeds,
): Promise<PostgresPrograms> {
  const account = await findAccount(systemUser);
  const isGiven = binDirectory !== undefined && binDirectory !== BUNDLED;
  const given = isGiven ? await givenPrograms(binDirectory, account) : [];
  const installed = binDirectory === undefined ? await installedPrograms(systemUser) : [];
  const fits = (programs: PostgresPrograms): boolean => misfitOf(database, programs) === undefined;
  // Releases that recorded no features took npm's build by default. Its indexes depend on its own ICU.
  const prefersBundle = database !== undefined && database.features === undefined;
  const needsBundle = !isGiven && (prefersBundle || !installed.some(fits));
  const candidates = [...given, ...(needsBundle ? await bundledPrograms(account) : []), ...installed];
  const first = candidates.find(({ major }) => major === database?.major) ?? candidates[0];
  const chosen = candidates.find(fits);
  if (chosen !== undefined) return chosen;
  const isDefaultRelease = database === undefined || database.major === Number.parseInt(BUNDLE_VERSION, 10);
  const install = `synod postgres install DIRECTORY${isDefaultRelease ? '' : ' --release VERSION'}`;
  const remedy = `Install it from your system’s packages, or npm’s build with "${install}". If it is not found, name its programs with --postgres-bin`;
  if (first !== undefined) throw new Error(`${misfitOf(database, first)}. ${remedy}`);
  throw new Error(`PostgreSQL ${database?.major ?? `${MAJOR_MIN} or later`} is not installed. ${remedy}`);
}

/** The major versions among which `findPrograms` chooses, apart from its last resort. */
export async function availableMajors({ binDirectory, systemUser }: ProgramChoice): Promise<number[]> {
  const all = await (binDirectory === undefined
    ? installedPrograms(systemUser)
    : givenPrograms(binDirectory, await findAccount(systemUser)));
  return [...new Set(all.map(({ major }) => major))];
}

/** One that runs is enough: the new version may not be installed yet, or the old one no longer. */
async function givenPrograms(list: string, account: SystemAccount | undefined): Promise<PostgresPrograms[]> {
  const attempts = (existsSync(list) ? [list] : list.split(delimiter)).map((one) =>
    one === BUNDLED ? bundledPrograms(account) : programsIn(one, account),
  );
  const found = (await Promise.allSettled(attempts)).flatMap((one) =>
    one.status === 'fulfilled' ? one.value : [],
  );
  if (found.length === 0) await Promise.all(attempts);
  return found;
}

/** Those of this machine that run, the latest first. */
export async function installedPrograms(systemUser?: string): Promise<PostgresPrograms[]> {
  const account = await findAccount(systemUser);
  const directories = [...globSync(USUAL_DIRECTORIES), ...(process.env['PATH']?.split(delimiter) ?? [])]
    .map((directory) => join(directory, 'postgres'))
    .filter(existsSync)
    .map((program) => dirname(realpathSync(program)));
  const tried = await Promise.allSettled([...new Set(directories)].map((one) => programsIn(one, account)));
  return tried
    .flatMap((one) => (one.status === 'fulfilled' ? one.value : []))
    .sort((a, b) => b.major - a.major);
}

async function programsIn(directory: string, account: SystemAccount | undefined): Promise<PostgresPrograms> {
  for (const name of ['postgres', 'initdb'])
    if (!existsSync(join(directory, name)))
      throw new Error(
        `${directory} has no program ${name}. --postgres-bin must name a directory such as /usr/lib/postgresql/17/bin`,
      );
  const version = await versionIn(directory, account).catch((error: Error) => {
    const who = account === undefined ? '' : ` as user ${account.name}`;
    throw new Error(
      `PostgreSQL in ${directory} does not run${who} (${error.message.trim()}). Name another one with --postgres-bin`,
    );
  });
  const major = Number.parseInt(version, 10);
  if (!(major >= MAJOR_MIN))
    throw new Error(`${directory} has PostgreSQL ${version}. Synod needs ${MAJOR_MIN} or later`);
  return { directory, version, major, account, ...(await buildFactsOf(directory)) };
}

/** Empty if the bundle is not installed. */
async function bundledPrograms(account: SystemAccount | undefined): Promise<PostgresPrograms[]> {
  const bundle = findBundle();
  if (bundle === undefined) return [];
  await linkLibraries(bundle);
  const directory = join(bundle, 'native', 'bin');
  const isHidden =
    account !== undefined &&
    (await versionIn(directory, account).then(
      () => false,
      ({ code }) => code === 'EACCES',
    ));
  return [await programsIn(isHidden ? join(await sharedCopy(bundle), 'bin') : directory, account)];
}

async function versionIn(directory: string, account: SystemAccount | undefined): Promise<string> {
  const { stdout } = await run(join(directory, 'postgres'), ['--version'], {
    cwd: '/',
    timeout: STALL_MS,
    killSignal: 'SIGKILL',
    uid: account?.uid,
    gid: account?.gid,
  });
  return /\d\S*/.exec(stdout)?.[0] ?? stdout;
}

/** PostgreSQL refuses to run as root. */
async function findAccount(given: string | undefined): Promise<SystemAccount | undefined> {
  if (process.platform === 'win32')
    throw new Error('Synod runs PostgreSQL on Linux and macOS. Use WSL or a container');
  if (process.getuid?.() !== 0) return undefined;
  if (process.platform !== 'linux')
    throw new Error('PostgreSQL does not run as root. Start Synod as another user');
  const names = given === undefined ? USUAL_USERS : [given];
  for (const name of names) {
    const idOf = (flag: string): Promise<number> =>
      run('id', [flag, '--', name]).then(
        ({ stdout }) => Number(stdout),
        () => 0,
      );
    const uid = await idOf('-u');
    if (uid !== 0) return { name, uid, gid: await idOf('-g') };
  }
  throw new Error(
    `PostgreSQL does not run as root, and there is no ordinary user ${names.join(' or ')}. Name one with --postgres-user, or start Synod as another user`,
  );
}
