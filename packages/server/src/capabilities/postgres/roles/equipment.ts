/** Finds out whether this machine can run PostgreSQL: its programs, its directory and its settings (PG16). */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { STALL_MS, WATCH_MS } from '@synod/coordination/postgres/limits.ts';
import { foundedDatabase } from '@synod/coordination/postgres/log/log-state.ts';
import { sleep, withTimeout } from '@synod/runtime/time/waiting.ts';
import { type DatabaseNeeds, faultOf, misfitOf } from '../server/builds.ts';
import { findPrograms } from '../server/programs.ts';
import type { RoleParts } from './role-parts.ts';

/** How often a member that cannot run PostgreSQL tries again. */
const EQUIP_AGAIN_MS = 3_000;

/** Resolves when PostgreSQL can run, or the group closes. It leaves the server's files alone, because they are not to blame. */
export async function waitForPrograms(
  parts: RoleParts,
  tell: (problem: string | undefined) => void,
): Promise<void> {
  const { archive, changes, directory, log, stopped } = parts;
  const before = directory.programs;
  let problem: string | undefined;
  while (!stopped.aborted) {
    const attempt = equip(parts, foundedDatabase(archive.state), false).then(
      () => true,
      (error: Error) => error,
    );
    let outcome: unknown;
    // A program that hangs must not keep the member from stopping.
    while (!outcome && !stopped.aborted) outcome = await Promise.race([attempt, changes.next(WATCH_MS)]);
    if (!(outcome instanceof Error)) break;
    // PostgreSQL's own messages have a time and a process id.
    if (outcome.message.replace(/\d/g, '') !== problem?.replace(/\d/g, ''))
      log.error(`runs no PostgreSQL, and keeps trying: ${outcome.message}`);
    problem = outcome.message;
    tell(problem);
    await sleep(EQUIP_AGAIN_MS, stopped);
  }
  if (problem !== undefined) tell(undefined);
  const { version, account, directory: place } = directory.programs;
  const user = account === undefined ? '' : ` as user ${account.name}, because it does not run as root`;
  if (directory.programs === before) return;
  log.info(`uses PostgreSQL ${version}${user}`, { directory: place });
  const fault = faultOf(version);
  if (fault !== undefined) log.warn(fault);
}

/**
 * Only while no server runs. Rejects with the cause and the remedy.
 * @param isThorough also loads the libraries and takes the shared memory, if there is a database
 */
export async function equip(
  { directory, settings }: Pick<RoleParts, 'directory' | 'settings'>,
  database: DatabaseNeeds | undefined,
  isThorough: boolean,
): Promise<void> {
  const known = directory.programs;
  const isKept =
    known.major > 0 && !misfitOf(database, known) && existsSync(join(known.directory, 'postgres'));
  const programs = isKept
    ? known
    : await withTimeout(
        findPrograms(settings, database),
        2 * STALL_MS,
        'reading the programs of --postgres-bin',
      );
  try {
    directory.open(programs);
    await directory.endOrphans();
    directory.configure(settings.parameters);
  } catch (error) {
    if (!('code' in (error as Error))) throw error;
    throw new Error(
      `${directory.path} cannot be used (${(error as Error).message}). Repair it, or remove it: the member builds it again`,
    );
  }
  const hasFiles = existsSync(join(directory.data, 'global/pg_control'));
  const run = (...words: string[]) =>
    directory.run('postgres', [...words, '-D', directory.inside], {}, STALL_MS);
  const refuse = ({ message }: Error): never => {
    throw new Error(
      `PostgreSQL does not accept --postgres-settings: ${message}. Correct them, or repair ${programs.directory}`,
    );
  };
  for (const trial of ['-Cport', ...(isThorough && hasFiles ? ['-Cshared_memory_size', '--check'] : [])])
    await run(trial).catch(refuse);
  // PostgreSQL would start without these libraries, and refuse every login. Loaded as shared ones, they may fail for other reasons.
  const libraries = settings.parameters['session_preload_libraries'];
  if (libraries && hasFiles)
    await run('-Cshared_memory_size', `--shared_preload_libraries=${libraries}`).catch(
      (error: Error) => /could not (access file|load library)/.test(error.message) && refuse(error),
    );
}
