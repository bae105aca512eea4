/**
 * Makes the files of a former primary fit for a standby, at the cost of what has changed (PG13). The files may hold WAL that
 * the log lacks. `pg_rewind` undoes that WAL with pages from the next primary. If no other server can become the primary,
 * the log takes that WAL instead.
 */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { PRIMARY_WAIT_MS, QUESTION_MS, STALL_MS, WATCH_MS } from '@synod/coordination/postgres/limits.ts';
import { databaseOf, type WalLogState } from '@synod/coordination/postgres/log/log-state.ts';
import { SEGMENT_BYTES, timelineAfter } from '@synod/coordination/postgres/log/positions.ts';
import { Reign } from '@synod/coordination/postgres/reign/reign.ts';
import { runTap } from '../replication/tap.ts';
import { type PrimaryMark, quoted } from '../server/server-directory.ts';
import { ServerProcess } from '../server/server-process.ts';
import { MEMBER_NAME, withoutWorkers } from '../settings/settings.ts';
import { restoreSegments } from '../slots/slot-files.ts';
import { MessageStream } from '../wire/message-stream.ts';
import { ANSWER, message } from '../wire/messages.ts';
import { SqlConnection } from '../wire/sql-connection.ts';
import type { PostgresReport } from './peers.ts';
import { checkRecovered, untilRecovered } from './recovery.ts';
import { otherVoters, printTo, type RoleParts } from './role-parts.ts';

/** The server only replays its WAL, and keeps all of it. */
const ONLY_RECOVERY = { fsync: 'off', autovacuum: 'off', wal_keep_size: '1TB' };
const SEGMENT_PATH = /^pg_wal\/[\dA-F]{24}/;
/** In a row, the first value follows the number of columns and its own length. */
const FIRST_VALUE_AT = 6;

export type ReusePlan =
  | { readonly kind: 'rebuild'; readonly reason: string }
  /** The files' timeline is still the last in the log. */
  | { readonly kind: 'unreplaced' }
  | { readonly kind: 'rewind'; readonly forkLsn: number };

export function planReuse(mark: PrimaryMark, pageCache: string | undefined, state: WalLogState): ReusePlan {
  const { systemId, timelines } = databaseOf(state);
  if (pageCache === undefined || mark.pageCache !== pageCache)
    return { kind: 'rebuild', reason: 'a restart of the machine or its volume may have lost writes to them' };
  const isInLog = timelines.some(({ id, startLsn }) => id === mark.id && startLsn === mark.startLsn);
  if (mark.systemId !== systemId || !isInLog)
    return { kind: 'rebuild', reason: 'the log has another history' };
  const next = timelineAfter(timelines, mark.id);
  return next === undefined ? { kind: 'unreplaced' } : { kind: 'rewind', forkLsn: next.startLsn };
}

/** Rejects with the reason why the files must be rebuilt. */
export async function reuseFiles(parts: RoleParts, mark: PrimaryMark): Promise<void> {
  const { archive, directory, changes, peers, stopped } = parts;
  const canRewind = existsSync(join(directory.programs.directory, 'pg_rewind'));
  for (let serverSeenMs = performance.now(); ; await changes.next(WATCH_MS)) {
    stopped.throwIfAborted();
    const reports = await Promise.all(otherVoters(parts).map((id) => peers.report(id, QUESTION_MS)));
    const plan = planReuse(mark, directory.pageCache, archive.state);
    if (plan.kind === 'rebuild') throw new Error(plan.reason);
    if (reports.some(mayServe)) {
      serverSeenMs = performance.now();
      if (!canRewind) throw new Error(`${directory.programs.directory} has no pg_rewind`);
      const hasPrimary = archive.state.phase === 'serving' && reports.some((one) => one?.role === 'primary');
      if (plan.kind === 'rewind' && hasPrimary) return rewind(parts, mark, plan.forkLsn);
    } else {
      const reign = plan.kind === 'unreplaced' ? Reign.resume(parts) : undefined;
      if (reign !== undefined) return completeLog(parts, mark, reign).finally(() => reign.end());
      if (performance.now() - serverSeenMs > PRIMARY_WAIT_MS) throw new Error('no other member serves');
    }
  }
}

/** Whether a member is the primary, or can become it without help. */
function mayServe(report: PostgresReport | undefined): boolean {
  if (report === undefined || report.role === 'witness' || report.role === 'rewinding') return false;
  return report.role === 'primary' || report.role === 'standby' || report.problem === undefined;
}

/** Ends the member's own primary term as a hand-over would have: by a clean stop whose WAL the log accepts. */
async function completeLog(parts: RoleParts, mark: PrimaryMark, reign: Reign): Promise<void> {
  const { directory, log } = parts;
  await withRecovered(parts, mark, reign.acceptedLsn, async (server) => {
    const fromLsn = reign.acceptedLsn;
    const tap = runTap({
      server,
      reign,
      timeline: mark,
      fromLsn,
      broke: (error) => log.debug(error.message),
    });
    // A server that is stopping would refuse the tap. The checkpoint gives the tap something to read.
    await server.withConnection((connection) => connection.query('checkpoint'));
    await parts.changes.until(() => reign.proposedLsn > fromLsn, PRIMARY_WAIT_MS);
    if (!(await server.stop(STALL_MS)) || !(await tap))
      throw new Error('the log has not taken their last WAL');
  });
  await directory.syncData();
}

/** Starts the server on the files, with no clients. @param endLsn the files must have the log's WAL up to here */
async function withRecovered(
  parts: RoleParts,
  mark: PrimaryMark,
  endLsn: number,
  work: (server: ServerProcess) => Promise<void>,
): Promise<void> {
  const { archive, directory, settings, log, stopped } = parts;
  const server = new ServerProcess(directory, {
    parameters: { ...withoutWorkers(settings.parameters), ...ONLY_RECOVERY },
    capacitiesMin: databaseOf(archive.state).capacities,
    printed: printTo(log),
  });
  try {
    checkRecovered(archive, await untilRecovered(server, mark.id, () => stopped.throwIfAborted()), endLsn);
    await work(server);
  } finally {
    await server.kill();
  }
}

async function rewind(parts: RoleParts, mark: PrimaryMark, forkLsn: number): Promise<void> {
  const { archive, directory, peers, self, stopped } = parts;
  await withRecovered(parts, mark, forkLsn, async (server) => {
    if (!(await server.stop(STALL_MS))) throw new Error('PostgreSQL has not stopped cleanly');
  });
  const { reign, primary = self } = archive.state;
  const streams: Duplex[] = [];
  const close = (): void => {
    for (const stream of streams) stream.destroy();
  };
  const openSource = async (): Promise<MessageStream> => {
    const [, peer] = await peers.open(primary, { kind: 'rewind', reign }, QUESTION_MS);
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
    await directory.distrust();
    await runRewind(parts, forkLsn, openSource);
    // The answer to a commit passes the gate only when the log has all WAL before it, and so all that was copied.
    await source.query("select pg_logical_emit_message(true, '', '')");
  } finally {
    stopped.removeEventListener('abort', close);
    close();
  }
  if (!existsSync(join(directory.data, 'backup_label'))) throw new Error('pg_rewind has found no fork');
  // The standby gets all WAL from the archive (PG4).
  for (const name of await readdir(join(directory.data, 'pg_wal')))
    if (SEGMENT_PATH.test(`pg_wal/${name}`)) await rm(join(directory.data, 'pg_wal', name));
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
