/** Recovers and rewinds the files of a former primary with PostgreSQL's programs (PG13). */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import type { MemberId } from '@synod/consensus';
import { PRIMARY_WAIT_MS, QUESTION_MS, STALL_MS } from '@synod/coordination/postgres/limits.ts';
import { databaseOf } from '@synod/coordination/postgres/log/log-state.ts';
import { parseLsn, SEGMENT_BYTES } from '@synod/coordination/postgres/log/positions.ts';
import type { Reign } from '@synod/coordination/postgres/reign/reign.ts';
import type { PrimaryMark } from '@synod/coordination/postgres/roles/role-ports.ts';
import type { RecoveredFiles } from '@synod/coordination/postgres/roles/server-steps.ts';
import { flushingMessage } from '../replication/commit-probe.ts';
import { runTap } from '../replication/tap.ts';
import { quoted } from '../server/server-directory.ts';
import { ServerProcess } from '../server/server-process.ts';
import { MEMBER_NAME, withoutWorkers } from '../settings/settings.ts';
import { restoreSegments } from '../slots/slot-files.ts';
import { MessageStream } from '../wire/message-stream.ts';
import { ANSWER, message } from '../wire/messages.ts';
import { SqlConnection } from '../wire/sql-connection.ts';
import { untilRecovered } from './recovery.ts';
import { printTo, type RoleParts } from './role-parts.ts';

/** The server only replays its WAL, and keeps all of it. */
const ONLY_RECOVERY = { fsync: 'off', autovacuum: 'off', wal_keep_size: '1TB' };
const SEGMENT_PATH = /^pg_wal\/[\dA-F]{24}/;
/** In a row, the first value follows the number of columns and its own length. */
const FIRST_VALUE_AT = 6;

/** As `FileSteps.recover`. */
export async function recover(
  parts: RoleParts,
  mark: PrimaryMark,
  judge: (recovered: RecoveredFiles) => void,
  reign?: Reign,
): Promise<void> {
  const { archive, directory, settings, log, stopped } = parts;
  const server = new ServerProcess(directory, {
    parameters: { ...withoutWorkers(settings.parameters), ...ONLY_RECOVERY },
    capacitiesMin: databaseOf(archive.state).capacities,
    printed: printTo(log),
  });
  try {
    judge(await untilRecovered(server, () => stopped.throwIfAborted()));
    if (reign !== undefined) await stopIntoLog(parts, server, mark, reign);
    else if (!(await server.stop(STALL_MS))) throw new Error('PostgreSQL has not stopped cleanly');
  } finally {
    await server.kill();
  }
}

async function stopIntoLog(
  { changes, log }: RoleParts,
  server: ServerProcess,
  timeline: PrimaryMark,
  reign: Reign,
): Promise<void> {
  const fromLsn = reign.acceptedLsn;
  const tap = runTap({ server, reign, timeline, fromLsn, broke: (error) => log.debug(error.message) });
  // A server that is stopping would refuse the tap. The checkpoint gives the tap something to read.
  await server.withConnection((connection) => connection.query('checkpoint'));
  await changes.until(() => reign.proposedLsn > fromLsn, PRIMARY_WAIT_MS);
  if (!(await server.stop(STALL_MS)) || !(await tap)) throw new Error('the log has not taken their last WAL');
}

/** As `FileSteps.rewind`. */
export async function rewind(
  parts: RoleParts,
  forkLsn: number,
  { member, reign }: { readonly member: MemberId; readonly reign: number },
): Promise<number> {
  const { directory, peers, stopped } = parts;
  const streams: Duplex[] = [];
  const close = (): void => {
    for (const stream of streams) stream.destroy();
  };
  const openSource = async (): Promise<MessageStream> => {
    const [, peer] = await peers.open(member, { kind: 'rewind', reign }, QUESTION_MS);
    streams.push(peer.stream);
    stopped.throwIfAborted();
    return peer;
  };
  stopped.addEventListener('abort', close);
  try {
    const source = new SqlConnection((await openSource()).release());
    await source.answersTo();
    // Before version 16, pg_rewind learns the source's timeline only from a checkpoint.
    if (directory.programs.major < 16) await source.query('checkpoint');
    await runRewind(parts, forkLsn, openSource);
    if (!existsSync(join(directory.data, 'backup_label'))) throw new Error('pg_rewind has found no fork');
    // The standby gets all WAL from the archive (PG4).
    for (const name of await readdir(join(directory.data, 'pg_wal')))
      if (SEGMENT_PATH.test(`pg_wal/${name}`)) await rm(join(directory.data, 'pg_wal', name));
    return parseLsn(await source.value(`select ${flushingMessage(directory.programs.major, 'false')}`));
  } finally {
    stopped.removeEventListener('abort', close);
    close();
  }
}

/** `pg_rewind` syncs the files at its end, and fails if the system has lost a write to them. */
async function runRewind(
  { archive, directory }: RoleParts,
  forkLsn: number,
  openSource: () => Promise<MessageStream>,
): Promise<void> {
  const listener = createServer((socket) => {
    relay(new MessageStream(socket), openSource).catch(() => socket.destroy());
  });
  await directory.listen(listener);
  const source = `host=${quoted(directory.inside)} port=5432 user=${MEMBER_NAME}`;
  const args = [
    `--target-pgdata=${directory.inside}/data`,
    `--source-server=${source}`,
    '--no-ensure-shutdown',
  ];
  try {
    // pg_rewind first reads back to the last checkpoint before the fork. A later checkpoint may have removed that WAL.
    for (let backBytes = 4 * SEGMENT_BYTES; ; backBytes *= 2) {
      await restoreSegments(directory, archive, forkLsn - backBytes, forkLsn);
      try {
        return await directory.run('pg_rewind', args);
      } catch (error) {
        const lacksWal = (error as Error).message.includes('could not find previous WAL record');
        if (!lacksWal || forkLsn - backBytes <= archive.content.firstLsn) throw error;
      }
    }
  } finally {
    listener.close();
  }
}

/** Hides the primary's WAL files from `pg_rewind`, which would copy them all. Rejects when the connection ends. */
async function relay(program: MessageStream, openSource: () => Promise<MessageStream>): Promise<void> {
  await program.opening();
  const source = await openSource();
  program.release().pipe(source.stream);
  for (;;) {
    const { type, body } = await source.nextOfAnyType();
    const path = type === ANSWER.row ? body.toString('latin1', FIRST_VALUE_AT, FIRST_VALUE_AT + 32) : '';
    if (!SEGMENT_PATH.test(path) && !program.stream.write(message(type, body)))
      await once(program.stream, 'drain');
  }
}
