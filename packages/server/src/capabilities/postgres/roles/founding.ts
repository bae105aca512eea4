/** Puts the first base copy into the log: of a new database, or of one that `synod postgres restore` has prepared. */

import { randomBytes } from 'node:crypto';
import { createReadStream, existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { PIECE_BYTES, POLL_MS } from '@synod/coordination/postgres/limits.ts';
import type { BaseCopy, DatabaseFacts } from '@synod/coordination/postgres/log/log-state.ts';
import { lastTimeline } from '@synod/coordination/postgres/log/log-state.ts';
import { segmentStart } from '@synod/coordination/postgres/log/positions.ts';
import type { Reign } from '@synod/coordination/postgres/reign/reign.ts';
import { replaceFile } from '@synod/network/files/durable-files.ts';
import { CREATE_SLOT, DROP_SLOTS, runTap } from '../replication/tap.ts';
import { identify, takeBaseCopy } from '../server/base-copy.ts';
import { PLATFORM } from '../server/builds.ts';
import { RESTORED_DIRECTORY } from '../server/restore-backup.ts';
import { quoted, ServerDirectory } from '../server/server-directory.ts';
import { ServerProcess } from '../server/server-process.ts';
import { INITIAL_PASSWORD_FILE, MEMBER_NAME, withoutWorkers } from '../settings/settings.ts';
import { printTo, type RoleParts } from './role-parts.ts';

const FOUNDING_DIRECTORY = 'founding';

type DatabaseOrigin = Pick<DatabaseFacts, 'isRestored' | 'initialPassword' | 'restoration'>;

export function hasRestored({ home }: RoleParts): boolean {
  return existsSync(join(home, RESTORED_DIRECTORY));
}

/** No client reaches this server. Afterwards the founder builds its own from the log, like all members. */
export async function found(parts: RoleParts, reign: Reign): Promise<void> {
  const { home, settings, log, stopped } = parts;
  const isRestored = hasRestored(parts);
  log.info(isRestored ? 'copies the restored database to all members' : 'creates the PostgreSQL database');
  const directory = new ServerDirectory(
    join(home, isRestored ? RESTORED_DIRECTORY : FOUNDING_DIRECTORY),
    parts.directory.programs,
  );
  let server: ServerProcess | undefined;
  const abandon = (): void => {
    reign.end();
    void server?.kill();
  };
  stopped.addEventListener('abort', abandon);
  try {
    await directory.endOrphans();
    if (!isRestored) await initialize(directory);
    server = new ServerProcess(directory, {
      parameters: withoutWorkers(settings.parameters),
      printed: printTo(log),
    });
    await server.untilStarted(() => reign.check());
    const password = settings.password ?? randomBytes(16).toString('hex');
    const initialPassword = isRestored || settings.password !== undefined ? undefined : password;
    if (!isRestored) await createRoleAndDatabase(server, password);
    const restoration = isRestored ? { id: randomBytes(8).toString('hex'), isCopy: false } : undefined;
    await copyIntoLog(parts, server, reign, { isRestored, initialPassword, restoration });
  } finally {
    stopped.removeEventListener('abort', abandon);
    await server?.kill();
    directory.close();
  }
}

/** What each member does once the log has a database. */
export async function finishFounding(
  parts: RoleParts,
  { isRestored, initialPassword }: DatabaseFacts,
): Promise<void> {
  const { home, log } = parts;
  await rm(join(home, FOUNDING_DIRECTORY), { recursive: true, force: true });
  if (isRestored) await rm(join(home, RESTORED_DIRECTORY), { recursive: true, force: true });
  if (hasRestored(parts))
    log.error(
      `the cluster has created an empty database, and ignores ${join(home, RESTORED_DIRECTORY)}. Restore on every member before the first start`,
    );
  const path = join(home, INITIAL_PASSWORD_FILE);
  if (initialPassword === undefined || existsSync(path)) return;
  await replaceFile(path, `${initialPassword}\n`);
  log.info(`the first password of the role postgres is in ${path}`);
}

/** Makes an empty database. Resolves to the variables that give PostgreSQL's user a name, if it has none. */
export async function initialize(directory: ServerDirectory): Promise<NodeJS.ProcessEnv> {
  await directory.emptyData();
  // The order of text must not depend on a member's C library, or its indexes would be wrong at the others.
  const locale =
    directory.programs.major >= 17 ? ['--locale-provider=builtin', '--builtin-locale=C.UTF-8'] : [];
  const characters = process.platform === 'linux' ? 'C.UTF-8' : 'UTF-8';
  const args = [
    `--pgdata=${directory.inside}/data`,
    `--username=${MEMBER_NAME}`,
    '--auth=reject',
    '--encoding=UTF8',
    '--locale=C',
    `--lc-ctype=${characters}`,
    ...locale,
    '--data-checksums',
    '--no-sync',
  ];
  return directory.run('initdb', args).then(
    () => ({}),
    (error: Error) => {
      if (!error.message.includes('could not look up effective user ID')) throw error;
      return initializeWithoutName(directory, args);
    },
  );
}

/** `initdb` and `pg_upgrade` need their user to have a name. A container may have none, so nss_wrapper makes one up. */
async function initializeWithoutName(
  directory: ServerDirectory,
  args: readonly string[],
): Promise<NodeJS.ProcessEnv> {
  const [uid, gid] = [process.getuid?.(), process.getgid?.()];
  directory.writeFile('passwd', `postgres:x:${uid}:${gid}::/:/bin/false\n`);
  const variables = {
    LD_PRELOAD: 'libnss_wrapper.so',
    NSS_WRAPPER_PASSWD: join(directory.path, 'passwd'),
    NSS_WRAPPER_GROUP: '/etc/group',
  };
  await directory.run('initdb', args, variables).catch(({ message }: Error) => {
    if (!message.includes('libnss_wrapper')) throw new Error(message);
    throw new Error(
      `a new database needs a user with a name, and user ${uid} has none. Add it to /etc/passwd, or install the package libnss-wrapper`,
    );
  });
  return variables;
}

function createRoleAndDatabase(server: ServerProcess, password: string): Promise<void> {
  const statements = [
    `create role postgres superuser createdb createrole replication bypassrls login password E${quoted(password)}`,
    'alter database postgres owner to postgres',
    // A template cannot be dropped, and most tools leave it out.
    `create database ${MEMBER_NAME} is_template true`,
    `revoke all on database ${MEMBER_NAME} from public`,
  ];
  return server.withConnection(
    async (connection) => {
      for (const statement of statements) await connection.query(statement);
    },
    { database: 'postgres' },
  );
}

interface SeedProgress {
  compressed(bytes: number): void;
  sent(bytes: number, allBytes: number): void;
}

/** Takes a base copy and proposes its pieces. A slot keeps its WAL in the server's directory. */
export async function seedLog(
  server: ServerProcess,
  reign: Reign,
  origin: DatabaseOrigin,
  progress?: SeedProgress,
): Promise<{ base: BaseCopy; database: DatabaseFacts }> {
  await server.withConnection((connection) => connection.query(`${DROP_SLOTS}; ${CREATE_SLOT}`));
  const path = join(server.directory.path, 'first.base');
  const base = await takeBaseCopy(server, path, undefined, progress?.compressed);
  await reign.seed(createReadStream(path, { highWaterMark: PIECE_BYTES }), (bytes) =>
    progress?.sent(bytes, base.bytes),
  );
  const database: DatabaseFacts = {
    ...origin,
    ...(await identify(server)),
    founding: reign.number,
    major: server.directory.programs.major,
    platform: PLATFORM,
    features: server.directory.programs.features,
    foundedLsn: base.endLsn,
    capacities: server.capacities,
  };
  return { base, database };
}

async function copyIntoLog(
  parts: RoleParts,
  server: ServerProcess,
  reign: Reign,
  origin: DatabaseOrigin,
): Promise<void> {
  const { base, database } = await seedLog(server, reign, origin);
  const fromLsn = segmentStart(base.startLsn);
  reign.propose({ kind: 'found', database, base, lsn: fromLsn }, (state) => state.database !== undefined);
  void runTap({
    server,
    reign,
    timeline: lastTimeline(database),
    fromLsn,
    broke: ({ message }) => parts.log.warn(`cannot read PostgreSQL's first WAL: ${message}`),
  });
  while (reign.acceptedLsn < base.endLsn) {
    reign.check();
    server.checkRunning();
    await parts.changes.next(POLL_MS);
  }
}
