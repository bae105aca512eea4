/** Faults for a cluster that serves PostgreSQL. Each is over when it resolves, except that killed members are still down. */
import { existsSync, readFileSync } from 'node:fs';
import { connect as connectSocket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { OPENING } from '../../../server/src/capabilities/postgres/wire/messages.ts';
import { SqlConnection } from '../../../server/src/capabilities/postgres/wire/sql-connection.ts';
import {
  connect,
  eventually,
  isAlive,
  type PostgresCluster,
  type PostgresMember,
  valueAt,
} from './cluster.ts';

type Fault = (cluster: PostgresCluster, primary: PostgresMember) => Promise<unknown>;

const LONG_RECORD_BYTES = 30_000_000;
const TAP_DELAY_MS = 500;
const PROMOTION_WAIT_MS = 60_000;

export const FAULTS: Readonly<Record<string, Fault>> = {
  'the leader is killed': async (cluster, primary) => {
    const { postmasterId } = primary;
    await primary.kill();
    await eventually('its PostgreSQL ends with it', () => !isAlive(postmasterId));
    await cluster.primary();
  },
  'the leader is paused': (cluster, primary) =>
    whilePaused([primary.processId], () => cluster.primary(cluster.others(primary))),
  'the leader is cut off': async (cluster, primary) => {
    cluster.network.cut(primary.id);
    await cluster.primary(cluster.others(primary)).finally(() => cluster.network.heal());
  },
  'the tap is delayed and cut': async (_, primary) => {
    const sender = await senderOf(primary);
    await whilePaused([sender], async () => {
      await sleep(TAP_DELAY_MS);
      process.kill(sender, 'SIGTERM');
    });
  },
  'PostgreSQL is killed alone, with commits that the tap has not read': async (_, primary) => {
    const { postmasterId } = primary;
    const sender = await senderOf(primary);
    process.kill(sender, 'SIGSTOP');
    await sleep(TAP_DELAY_MS);
    process.kill(postmasterId, 'SIGKILL');
    process.kill(sender, 'SIGKILL');
    await eventually('it starts again', () => primary.postmasterId !== postmasterId);
  },
  'a backend is killed, again and again': async (cluster) => {
    for (let count = 0; count < 3; count++) await killBackend(await cluster.primary());
  },
  'the next leader is killed in its promotion': async (cluster, primary) => {
    await cluster.settled();
    await primary.kill();
    // PostgreSQL removes this file when it has chosen its timeline, before it writes the first record.
    const isPromoted = (member: PostgresMember): boolean =>
      !existsSync(member.pathOf('server/data/standby.signal'));
    const others = cluster.others(primary);
    const deadline = performance.now() + PROMOTION_WAIT_MS;
    while (!others.some(isPromoted) && performance.now() < deadline) await sleep(1);
    await others.find(isPromoted)!.kill();
  },
  'the leader is killed while the log has half of a record': async (_, primary) => {
    const before = await primary.metric('wal_position_bytes');
    const writing = valueAt(
      primary.url,
      `select pg_logical_emit_message(true, '', repeat('x', ${LONG_RECORD_BYTES}))`,
    ).catch(() => {});
    await eventually(
      'the record begins',
      async () => (await primary.metric('wal_position_bytes')) > before + LONG_RECORD_BYTES / 20,
    );
    await primary.kill();
    await writing;
  },
  'the leader is killed while it has paused a bulk load': async (_, primary) => {
    const { isPaused } = await pausedFlood(await connect(primary.url));
    for (const id of [primary.processId, primary.postmasterId]) process.kill(id, 'SIGKILL');
    await primary.kill();
    await eventually('the load runs again', () => !isPaused());
  },
  'the leader and its postmaster are killed while a statement computes': async (_, primary) => {
    await startComputing(primary);
    for (const id of [primary.processId, primary.postmasterId]) process.kill(id, 'SIGKILL');
    await primary.kill();
  },
  'all members are killed at once': (cluster) => cluster.base.killAll(),
};

/** Writes 300 MB. Returns how many of them the log has lacked at most. `limit i` makes each row read the slot anew. */
export const flood = (hasTransactionId: boolean): string => `select max(
    pg_logical_emit_message(${hasTransactionId}, '', repeat('x', 50000) || md5(repeat('y', 50000) || i))
    - (select (pg_get_replication_slots()).restart_lsn limit i)
  ) / 1e6 from generate_series(1, 6000) i`;

/** Resolves when the member has paused the statement. */
export async function pausedFlood(session: SqlConnection) {
  const id = Number(await session.value('select pg_backend_pid()'));
  const isPaused = () => isAlive(id) && /^State:\s+T/m.test(readFileSync(`/proc/${id}/status`, 'utf8'));
  const errorCode = session
    .query(flood(true))
    .then(
      () => undefined,
      ({ code }) => code,
    )
    .finally(() => session.close());
  await eventually('the load is paused', isPaused);
  return { isPaused, errorCode };
}

/** Keeps a backend busy for a minute. It waits for nothing, so it does not notice the end of its postmaster. */
export async function startComputing({ url }: PostgresMember): Promise<void> {
  const loop = "do $$ begin while clock_timestamp() < now() + '1 min' loop end loop; end $$";
  void valueAt(url, loop).catch(() => {});
  await eventually('the statement runs', async () =>
    Number(await valueAt(url, "select count(*) from pg_stat_activity where query like 'do %'")),
  );
}

/** As the system does when memory runs out. Resolves when PostgreSQL has started again. */
export async function killBackend(member: PostgresMember): Promise<void> {
  const { postmasterId } = member;
  const session = await behindGate(member);
  process.kill(Number(await session.value('select pg_backend_pid()')), 'SIGKILL');
  session.close();
  await eventually('it starts again', () => member.postmasterId !== postmasterId);
}

/** A view behind the gate, which only the owner of the data directory can have. */
export function behindGate(member: PostgresMember): Promise<SqlConnection> {
  const parameters = { user: 'synod_member', database: 'postgres' };
  return SqlConnection.open(connectSocket(member.pathOf('server/run/.s.PGSQL.5432')), {
    version: OPENING.version3,
    parameters,
  });
}

/** The process of PostgreSQL that sends WAL to the tap. */
export function senderOf({ url }: PostgresMember): Promise<number> {
  return eventually('the tap reads', async () =>
    Number(
      await valueAt(url, "select active_pid from pg_replication_slots where slot_name = 'synod_member'"),
    ),
  );
}

export async function whilePaused<Result>(
  processIds: readonly number[],
  work: () => Promise<Result>,
): Promise<Result> {
  for (const id of processIds) process.kill(id, 'SIGSTOP');
  try {
    return await work();
  } finally {
    for (const id of processIds.filter(isAlive)) process.kill(id, 'SIGCONT');
  }
}
