/** `synod postgres backup`: saves a member's base copy and WAL, and may go on saving new WAL. */
import { existsSync, rmSync, statSync } from 'node:fs';
import { type FileHandle, open, rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import { lsnText } from '@synod/coordination/postgres/log/positions.ts';
import { syncPath } from '@synod/network/files/durable-files.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { EXIT_FAILED } from '../../../terminal/process/exit-codes.ts';
import { sayOnStderr } from '../../../terminal/process/say-on-stderr.ts';
import { BACKUP_MAGIC } from '../log/archive-image.ts';
import type { BackupPosition, OperatorRequest } from '../proxy/operator-requests.ts';
import { COPY, SQL_STATE } from '../wire/messages.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { connectAsOperator, type DatabaseUrl, type DatabaseUrlOption, databaseUrl } from './database-url.ts';

const FOLLOW_INTERVAL_MS = 1_000;
/** Another attempt would fail in the same way. */
const FINAL_CODES: readonly unknown[] = [SQL_STATE.wrongState, 'ENOSPC', 'EDQUOT', 'EIO', 'EFBIG'];

export async function backUp(
  path: string,
  options: DatabaseUrlOption & { readonly follow?: boolean },
): Promise<void> {
  const url = databaseUrl(options);
  if (statSync(path, { throwIfNoEntry: false })?.isFile() === false)
    throw new Error(`${path} is not a plain file`);
  const part = `${path}.${process.pid}.part`;
  const file = await open(part, 'ax', 0o600);
  const stopping = new AbortController();
  process.on('exit', () => rmSync(part, { force: true }));
  for (const signal of ['SIGINT', 'SIGTERM'])
    process.once(signal, () => (existsSync(part) ? process.exit(EXIT_FAILED) : stopping.abort()));
  try {
    await file.appendFile(BACKUP_MAGIC);
    const connection = await connectAsOperator(url);
    const position = await append(file, connection, undefined).finally(() => connection.close());
    await rename(part, path);
    await syncPath(dirname(path));
    describe(path, position);
    if (options.follow === true) describe(path, await follow(file, url, position, stopping.signal));
  } finally {
    await file.close();
  }
}

function describe(path: string, { earliestMs, lsn }: BackupPosition): void {
  process.stdout.write(
    `Saved ${path}. It restores any moment from ${new Date(earliestMs).toISOString()} to now (${lsnText(lsn)}).\n`,
  );
}

/** If it fails, the file stays as it was. */
async function append(
  file: FileHandle,
  connection: SqlConnection,
  since: BackupPosition | undefined,
): Promise<BackupPosition> {
  const { size } = await file.stat();
  try {
    connection.sendJson({ kind: 'backup', since } satisfies OperatorRequest);
    for (let next = await connection.next(); next.type === COPY.data; next = await connection.next())
      await file.appendFile(next.body);
    await file.sync();
    return await connection.nextJson();
  } catch (error) {
    await file.truncate(size);
    throw error;
  }
}

/** After the signal it fetches once more. */
async function follow(
  file: FileHandle,
  url: DatabaseUrl,
  from: BackupPosition,
  signal: AbortSignal,
): Promise<BackupPosition> {
  const hosts = [...url.hosts];
  let position = from;
  let connection: SqlConnection | undefined;
  for (let isLast = false; !isLast; ) {
    await sleep(FOLLOW_INTERVAL_MS, signal);
    isLast = signal.aborted;
    try {
      connection ??= await connectAsOperator({ ...url, hosts });
      position = await append(file, connection, position);
    } catch (error) {
      connection?.close();
      connection = undefined;
      if (isLast || FINAL_CODES.includes((error as NodeJS.ErrnoException).code)) throw error;
      sayOnStderr(`synod postgres: ${(error as Error).message}. Trying again.`);
      // The member may run and have no quorum.
      hosts.push(...hosts.splice(0, 1));
    }
  }
  connection?.close();
  return position;
}
