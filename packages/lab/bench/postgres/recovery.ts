/**
 * `node packages/lab/bench/postgres/recovery.ts [MEGABYTES]`: what a killed backend and a member that has missed WAL cost
 * at a database of this size.
 */
import {
  connect,
  eventually,
  PostgresCluster,
  type PostgresMember,
  valueAt,
} from '../../interop/postgres/cluster.ts';
import { killBackend } from '../../interop/postgres/faults.ts';

const [megabytes = 100] = process.argv.slice(2).map(Number);
const MISSED_MEGABYTES = 150;
const STEP_MEGABYTES = 50;

const say = (line: string): boolean => process.stdout.write(`${line}\n`);
const secondsSince = (startMs: number): string => `${((performance.now() - startMs) / 1000).toFixed(1)} s`;

/** Rows of a kilobyte, which compress to about half. */
async function fill({ url }: PostgresMember, count: number): Promise<void> {
  const session = await connect(url);
  const text = "(select string_agg(md5(i::text || ':' || j || random()), '') from generate_series(1, 31) j)";
  for (let done = 0; done < count; done += STEP_MEGABYTES)
    await session.query(`insert into bulk select ${text} from generate_series(1, ${STEP_MEGABYTES * 880}) i`);
  session.close();
}

async function replayed(primary: PostgresMember, members: readonly PostgresMember[]): Promise<void> {
  const lsn = await valueAt(primary.url, 'select pg_current_wal_flush_lsn()');
  for (const { readUrl } of members)
    await eventually('the replay', () =>
      valueAt(readUrl, `select 1 where pg_last_wal_replay_lsn() >= '${lsn}'`),
    );
}

const cluster = await PostgresCluster.prepare();
try {
  let primary = await cluster.start();
  await valueAt(primary.url, 'create table bulk (text text) with (autovacuum_enabled = off)');
  await fill(primary, megabytes);
  await valueAt(primary.url, 'checkpoint');
  await replayed(primary, cluster.others(primary));
  let startMs = performance.now();
  await killBackend(primary);
  await eventually('a commit', () => valueAt(cluster.url, "insert into bulk values ('') returning 1"));
  const committed = secondsSince(startMs);
  primary = await cluster.settled();
  await replayed(primary, cluster.others(primary));
  say(`killed backend: a commit after ${committed}, all members ready after ${secondsSince(startMs)}`);

  const away = cluster.others(primary)[0]!;
  await away.stop();
  await fill(primary, MISSED_MEGABYTES);
  startMs = performance.now();
  await replayed(await cluster.start(), [away]);
  const snapshots = away
    .log()
    .split('\n')
    .filter((line) => /snapshot/.test(line));
  say(
    `missed ${MISSED_MEGABYTES} MB: ready after ${secondsSince(startMs)}, ${await away.metric('rebuilds_total')} rebuilds`,
  );
  say(snapshots.join('\n'));
} finally {
  await cluster.destroy();
}
