/**
 * `node packages/lab/bench/postgres/recovery.ts [MEGABYTES...]`: what a hand-over, a killed primary and a new member cost
 * while one database grows through these sizes. It needs Linux. `SYNOD_POSTGRES_BIN` should name a build with pg_rewind.
 */
import { globSync, readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { eventually as withPatience } from '@synod/network/test/until.ts';
import { askMember } from '../../../server/src/capabilities/postgres/commands/status.ts';
import { execute, PostgresCluster, type PostgresMember, valueAt } from '../../interop/postgres/cluster.ts';
import { addMegabytes, replaceMember, SteadyWriter } from '../../interop/postgres/growth.ts';

const MB = 1e6;
const STEP_MEGABYTES = 50;
const ROUNDS = 3;
const SAMPLE_MS = 2_000;
const sizes = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [100, 200];
if (!sizes.every((size, at) => size > (sizes[at - 1] ?? 0)))
  throw new Error('give rising sizes in megabytes, such as: 500 5000');

const cluster = await PostgresCluster.prepare();
const writer = new SteadyWriter(cluster);
/** Each figure at each size. */
const figures = new Map<string, number[]>();
/** Of any one member, since the last size. */
let peak = { memoryBytes: 0, diskBytes: 0, parts: '' };
let isDone = false;

const say = (line: string): boolean =>
  process.stdout.write(`${(performance.now() / 1000).toFixed(0).padStart(5)} s  ${line}\n`);
const until = (what: string, attempt: () => unknown): Promise<unknown> =>
  withPatience(what, attempt, { withinMs: 900_000, everyMs: 100 });

function record(name: string, values: readonly number[], remark = ''): void {
  const median = values.toSorted((a, b) => a - b)[values.length >> 1]!;
  figures.set(name, [...(figures.get(name) ?? []), median]);
  const all = values.length > 1 ? ` (median of ${values.map(Math.round).join(', ')})` : '';
  say(`${name}: ${Math.round(median)}${all}${remark}`);
}

async function sample(member: PostgresMember): Promise<void> {
  const memoryBytes = Math.max(peak.memoryBytes, memoryOf(member.processId!));
  peak = { ...peak, memoryBytes };
  // du counts a file only for the first directory that has it. It fails if a file vanishes, and still prints the sums.
  const directories = [
    ...['server/data/pg_wal', 'server', 'archive'].map((name) => member.pathOf(name)),
    member.options.dataDir,
  ];
  const { stdout } = await execute('du', ['-sB1', ...directories]).catch((error) => error);
  const parts = Array.from(String(stdout).matchAll(/^(\d+)\t.*\/(.+)$/gm), ([, bytes, name]) => ({
    name,
    bytes: Number(bytes),
  }));
  const diskBytes = parts.reduce((sum, { bytes }) => sum + bytes, 0);
  const texts = parts.map(
    ({ name, bytes }, at) =>
      `${at < parts.length - 1 ? name : 'journals and the rest'} ${Math.round(bytes / MB)}`,
  );
  if (diskBytes > peak.diskBytes) peak = { ...peak, diskBytes, parts: texts.join(', ') };
}

/** The highest resident memory of a member and its workers, without PostgreSQL. */
function memoryOf(processId: number | string): number {
  const status = readFileSync(`/proc/${processId}/status`, 'utf8');
  if (/^Name:\s+(postgres|initdb|pg_|sh$)/m.test(status)) return 0;
  const children = readFileSync(`/proc/${processId}/task/${processId}/children`, 'utf8').match(/\d+/g) ?? [];
  return [...children].reduce(
    (sum, id) => sum + memoryOf(id),
    1024 * Number(/VmHWM:\s+(\d+)/.exec(status)?.[1] ?? 0),
  );
}

async function keepSampling(): Promise<void> {
  for (; !isDone; await delay(SAMPLE_MS)) await Promise.allSettled(cluster.members.map(sample));
}

async function replayed(): Promise<void> {
  const lsn = await valueAt(cluster.url, 'select pg_current_wal_flush_lsn()');
  const sql = `select 1 where not pg_is_in_recovery() or pg_last_wal_replay_lsn() >= '${lsn}'`;
  for (const { readUrl } of cluster.members) await until('the replay', () => valueAt(readUrl, sql));
}

async function databaseMegabytes(): Promise<number> {
  return Number(await valueAt(cluster.url, 'select sum(pg_database_size(oid)) from pg_database')) / MB;
}

async function growTo(megabytes: number): Promise<void> {
  for (
    let step = 1, size = await databaseMegabytes();
    size < megabytes;
    step++, size = await databaseMegabytes()
  ) {
    await addMegabytes(cluster.url, Math.ceil(Math.min(STEP_MEGABYTES, megabytes - size))).catch(
      ({ message }) => say(`a step of the load has failed: ${message}`),
    );
    if (step % 10 === 0)
      say(`loaded ${Math.round(size)} MB, with at most ${Math.round(peak.memoryBytes / MB)} MB of memory`);
  }
  await valueAt(cluster.url, 'checkpoint');
  await replayed();
  for (const member of cluster.members) {
    await valueAt(member.readUrl, 'checkpoint');
    await until('the base copy', () => globSync(member.pathOf('archive/*.base')).length === 1);
  }
  await execute('sync', ['-f', cluster.base.directory]);
}

async function msUntilStandby(member: PostgresMember): Promise<number> {
  const startMs = performance.now();
  member.spawn();
  await until(`${member.name} is a standby`, async () => (await member.role()) === 'standby');
  return performance.now() - startMs;
}

async function measureHandOvers(): Promise<void> {
  const pauses: number[] = [];
  while (pauses.length < ROUNDS) {
    const { url, name: to } = cluster.others(await cluster.settled())[0]!;
    await replayed();
    pauses.push(
      await writer.pauseMsOf(() =>
        until('the hand-over', () => askMember({ url }, { kind: 'handOver', to })),
      ),
    );
  }
  record('pause of a hand-over, ms', pauses);
}

async function measureKills(): Promise<void> {
  const pauses: number[] = [];
  const returns: number[] = [];
  let rebuilds = 0;
  while (pauses.length < ROUNDS) {
    const victim = await cluster.settled();
    await replayed();
    pauses.push(await writer.pauseMsOf(() => victim.kill()));
    returns.push(await msUntilStandby(victim));
    rebuilds += await victim.metric('rebuilds_total');
  }
  record('pause of a fail-over, ms', pauses);
  record('killed primary, from its start to standby, ms', returns, `, ${rebuilds} rebuilds`);
}

async function measureAt(megabytes: number): Promise<void> {
  await growTo(megabytes);
  record('database, MB', [await databaseMegabytes()]);
  await measureHandOvers();
  await measureKills();
  const old = cluster.others(await cluster.settled())[0]!;
  const recruit = await replaceMember(cluster, old, `new${megabytes}`);
  record('new member, from its start to standby, ms', [await msUntilStandby(recruit)]);
  await sample(recruit);
  record('peak memory of the new member, MB', [memoryOf(recruit.processId!) / MB]);
  record('peak memory of a member, MB', [peak.memoryBytes / MB]);
  const bound = Math.round(3 * (await databaseMegabytes()) + 3_000);
  const isWithin = peak.diskBytes / MB <= bound;
  if (!isWithin) process.exitCode = 1;
  record(
    'peak disk of a member, MB',
    [peak.diskBytes / MB],
    ` (${peak.parts}), ${isWithin ? 'within' : 'ABOVE'} the manual's ${bound}`,
  );
  peak = { memoryBytes: 0, diskBytes: 0, parts: '' };
  say(`all members have all ${await writer.verify()} acknowledged writes`);
}

const sampling = keepSampling();
try {
  await cluster.start();
  for (const megabytes of sizes) await measureAt(megabytes);
  for (const [name, values] of sizes.length > 1 ? figures : [])
    say(`${name}: ${values.map(Math.round).join(' → ')}, ratio ${(values.at(-1)! / values[0]!).toFixed(2)}`);
} catch (error) {
  for (const member of cluster.members) say(`${member.name}:\n${member.logTail()}`);
  throw error;
} finally {
  isDone = true;
  await Promise.all([writer.stop(), sampling, cluster.destroy()]);
}
