/** A database that grows under steady writes, for the tests of transfers and the benchmark of recovery. */
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { SYNOD_JS } from '../../harness/paths.ts';
import {
  connect,
  eventually,
  execute,
  type PostgresCluster,
  type PostgresMember,
  valueAt,
} from './cluster.ts';

const WRITE_INTERVAL_MS = 20;

/** Adds rows to the table `bulk`. A third of each row is random, so they compress about as real data does. */
export async function addMegabytes(url: string, megabytes: number): Promise<void> {
  // The sample has a megabyte. Its repetitions lie too far apart for gzip.
  await valueAt(
    url,
    `set client_min_messages = warning;
    create table if not exists sample as select string_agg(sha256(random()::text::bytea) || repeat('text', 16)::bytea, '') as body
      from generate_series(1, 488) i, generate_series(1, 20) j group by i;
    create table if not exists bulk (body bytea) with (autovacuum_enabled = off);
    insert into bulk select body from generate_series(1, ${megabytes}) i, lateral (select body from sample offset i - i) s`,
  );
}

/** Removes a member with its data. Resolves to its successor, which does not run yet. */
export async function replaceMember(
  cluster: PostgresCluster,
  old: PostgresMember,
  name: string,
): Promise<PostgresMember> {
  const change = (...words: string[]) =>
    eventually('the change is accepted', () =>
      execute(process.execPath, [
        SYNOD_JS,
        '--endpoints',
        cluster.others(old)[0]!.endpoint,
        'member',
        ...words,
      ]),
    );
  await old.kill();
  await change('remove', old.id);
  cluster.members.splice(cluster.members.indexOf(old), 1);
  await rm(old.options.dataDir, { recursive: true, maxRetries: 5 });
  const recruit = await cluster.equip(await cluster.base.recruit(name));
  await change('add', name, '--peer-urls', recruit.peerUrl);
  return recruit;
}

/** Commits a row of a kilobyte every 20 ms, through any member, and remembers which were acknowledged. */
export class SteadyWriter {
  private readonly cluster: PostgresCluster;
  private readonly acknowledged: { readonly id: number; readonly atMs: number }[] = [];
  private readonly ended: Promise<void>;
  private isStopped = false;
  private lastId = 0;

  constructor(cluster: PostgresCluster) {
    this.cluster = cluster;
    this.ended = this.run();
  }

  /** The longest time between two commits, from before the event until some commits after it. */
  async pauseMsOf(event: () => Promise<unknown>): Promise<number> {
    await this.progress();
    const first = this.acknowledged.length - 1;
    await event();
    await this.progress();
    const times = this.acknowledged.slice(first).map(({ atMs }) => atMs);
    return times.reduce((longest, atMs, at) => Math.max(longest, atMs - (times[at - 1] ?? atMs)), 0);
  }

  /** Rejects unless these members have all acknowledged rows. Resolves to their number. */
  async verify(members = this.cluster.members): Promise<number> {
    await this.progress();
    const ids = this.acknowledged.map(({ id }) => id);
    for (const { readUrl, name } of members) {
      await eventually('the replay', () => valueAt(readUrl, `select 1 from steady where id = ${ids.at(-1)}`));
      const lost = await valueAt(readUrl, `select unnest('{${ids}}'::int[]) except select id from steady`);
      assert.equal(lost, '', `${name} lacks the acknowledged row ${lost}`);
    }
    return ids.length;
  }

  stop(): Promise<void> {
    this.isStopped = true;
    return this.ended;
  }

  private async progress(): Promise<void> {
    const count = this.acknowledged.length + 20;
    await eventually('commits', () => this.acknowledged.length >= count);
  }

  private async run(): Promise<void> {
    while (!this.isStopped) await this.write().catch(() => delay(WRITE_INTERVAL_MS));
  }

  private async write(): Promise<void> {
    const session = await connect(this.cluster.url);
    try {
      if (this.lastId === 0)
        await session.query('create table if not exists steady (id int primary key, body text)');
      while (!this.isStopped) {
        const [id, pause] = [++this.lastId, delay(WRITE_INTERVAL_MS)];
        await session.query(`insert into steady values (${id}, repeat('x', 1000))`);
        this.acknowledged.push({ id, atMs: performance.now() });
        await pause;
      }
    } finally {
      session.close();
    }
  }
}
