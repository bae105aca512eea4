/**
 * `node packages/lab/bench/postgres/main.ts [SECONDS] [ROUNDS] [KILLS]`: transactions a second beside PostgreSQL with a
 * native synchronous standby, and the time of a fail-over. Needs pgbench.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually, execute, PostgresCluster, valueAt } from '../../interop/postgres/cluster.ts';
import { withNativePair } from './native-pair.ts';

const [seconds = 4, rounds = 3, kills = 9] = process.argv.slice(2).map(Number);
const CONNECTIONS_A_SECOND = 30;
/** Node compiles a member's code during its first thousands of commits. */
const WARM_UP_SECONDS = 10;
const INSERT = 'insert into pgbench_history values (1, 1, 1, 1, now());';

const say = (line: string): boolean => process.stdout.write(`${line}\n`);
const median = (values: readonly number[]): number =>
  values.toSorted((one, other) => one - other)[values.length >> 1]!;

async function rate(url: string, load: string, clients: number, duration = seconds): Promise<number> {
  // The time includes connecting, which the rate leaves out.
  const time = duration + Math.round(clients / CONNECTIONS_A_SECOND);
  const { stdout } = await execute('pgbench', ['-n', load, `--client=${clients}`, `--time=${time}`, url]);
  return Math.round(Number(/tps = ([\d.]+)/.exec(stdout)![1]));
}

async function compare(cluster: PostgresCluster, nativeUrl: string): Promise<void> {
  const { url } = await cluster.start();
  const script = join(cluster.base.directory, 'insert.sql');
  writeFileSync(script, INSERT);
  for (const one of [nativeUrl, url]) {
    await execute('pgbench', ['-i', '-s', '2', one]);
    await rate(one, '-N', 8);
    await rate(one, `--file=${script}`, 2, WARM_UP_SECONDS);
  }
  say('| load | clients | native | Synod | ratio |\n|---|---|---|---|---|');
  for (const [name, load] of Object.entries({
    'one INSERT': `--file=${script}`,
    '`pgbench -N`': '-N',
    '`pgbench -S`': '-S',
  }))
    for (const clients of [1, 8, 32]) {
      const native: number[] = [];
      const synod: number[] = [];
      for (let round = 0; round < rounds; round++) {
        native.push(await rate(nativeUrl, load, clients));
        synod.push(await rate(url, load, clients));
      }
      say(
        `| ${name} | ${clients} | ${median(native)} | ${median(synod)} | ${(median(synod) / median(native)).toFixed(2)} |`,
      );
    }
}

async function failOverMs(cluster: PostgresCluster): Promise<number> {
  const primary = await cluster.start();
  const killedAtMs = performance.now();
  await primary.kill();
  await eventually('a commit', () => valueAt(cluster.url, `${INSERT} select 1`));
  return Math.round(performance.now() - killedAtMs);
}

const cluster = await PostgresCluster.prepare();
try {
  await withNativePair((url) => compare(cluster, url));
  const times: number[] = [];
  while (times.length < kills) times.push(await failOverMs(cluster));
  if (kills > 0) say(`From kill -9 to the next commit: median ${median(times)} ms (${times.join(', ')})`);
} finally {
  await cluster.destroy();
}
