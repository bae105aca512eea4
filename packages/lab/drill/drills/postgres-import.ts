/** The drill of docs/operate/postgres-import.md. `SYNOD_POSTGRES_BIN=OLD:NEW` names the source's programs and the cluster's. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { until } from '@synod/network/test/until.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { connectTo, databaseUrl } from '../../../server/src/capabilities/postgres/commands/database-url.ts';
import type { SqlConnection } from '../../../server/src/capabilities/postgres/wire/sql-connection.ts';
import { PlainPostgres, SOURCE_PASSWORD } from '../../harness/plain-postgres.ts';
import { postgresUrl } from '../../harness/stores/rows.ts';
import type { Machine } from '../machine.ts';
import { Section } from '../manual.ts';
import type { Operator } from '../operator.ts';
import type { Site } from '../site.ts';
import type { Drill } from './drill.ts';
import { init } from './managed.ts';

type Connect = () => Promise<SqlConnection>;

const [OLD = '', NEW = ''] = process.env['SYNOD_POSTGRES_BIN']?.split(delimiter) ?? [];
const MEGABYTES_PER_SCALE = 15;
const PAUSE_MS_MAX = 10_000;
/** A subscription applies one transaction per round, and must also make up for the time of the first copy. */
const PGBENCH_RATE = 30;
const WRITER_PAUSE_MS = 200;
const PATIENCE = { withinMs: 1_800_000, everyMs: 100 };
/** Not the import's own digest. */
const CONTENTS = `${['accounts', 'branches', 'tellers', 'history']
  .map(
    (name) =>
      `select count(*), sum(('x' || left(md5(t::text), 15))::bit(60)::bigint) from pgbench_${name} t;`,
  )
  .join('')} select last_value, is_called from pgbench_history_id_seq`;

export const POSTGRES_IMPORT: Drill = {
  lacks: NEW === '' ? 'SYNOD_POSTGRES_BIN=OLD:NEW, the programs of two major versions' : undefined,
  runsAlone: true,
  isOneSite: true,
  pauseMs: 500,
  configure({ machines }) {
    for (const { settings } of machines) settings['postgres-bin'] = NEW;
  },
  init,
  async run(site, operator) {
    const { directory, say } = site.plan;
    const source = await PlainPostgres.create(OLD);
    const atSource = () => source.connect('shop');
    const inCluster = () =>
      connectTo({
        ...databaseUrl({
          url: postgresUrl(
            site.serving.map(({ addresses }) => addresses),
            site.access,
          ),
        }),
        database: 'shop',
      });
    const pgbench = (...words: string[]) =>
      promisify(execFile)(join(OLD, 'pgbench'), [...words, source.url('shop')], {
        env: { PGPASSWORD: SOURCE_PASSWORD },
      });
    await source.start();
    await rowsAt(() => source.connect('postgres'), 'create database shop');
    const scale = Math.ceil(Number(process.env['SYNOD_DRILL_MEGABYTES']) / MEGABYTES_PER_SCALE);
    await pgbench('--initialize', '--quiet', '--init-steps=dtGvpf', `--scale=${scale}`);
    await rowsAt(
      atSource,
      'alter table pgbench_history add id bigserial; create table orders (id serial primary key)',
    );
    say(`the source has ${await rowsAt(atSource, "select pg_size_pretty(pg_database_size('shop'))")}`);
    const bench = pgbench('--client=4', `--rate=${PGBENCH_RATE}`, '--time=7200').catch(({ stdout }) => ({
      stdout,
    }));
    const writer = new Writer([atSource, inCluster]);

    const [check, begin, finish] = new Section('postgres-import', 'Import').block('--finish');
    writeFileSync(join(directory, 'source-password'), SOURCE_PASSWORD);
    const words = {
      'postgres://admin@old.example.com/shop': source.url('shop'),
      PLANT: process.env['NODE_OPTIONS'] ?? '',
    };
    const place = { on: site.founders[0], words, timeoutMs: PATIENCE.withinMs };
    const typed = (line = '') => `SOURCE_PGPASSWORD=$(cat source-password) NODE_OPTIONS='PLANT' ${line}`;
    const read = (name: string) => readFileSync(join(directory, name), 'utf8');
    await operator.follow([typed(check)], place);
    const killed = operator.attempt(`${typed(begin)} > import.log & echo $! > import.pid; wait $!`, place);
    const copying =
      "select from pg_stat_activity where backend_type = 'walsender' and query ~ '^COPY.*accounts'";
    await until('the first copy runs', async () => (await rowsAt(atSource, copying)).length > 0, PATIENCE);
    const victim = await killPrimary(site, operator);
    await until(
      'the command reconnects',
      () => read('import.log').match(/cluster follows/g)?.length === 2,
      PATIENCE,
    );
    try {
      process.kill(Number(read('import.pid')), 'SIGKILL');
    } catch {
      say('the command has caught up before it could be killed. Raise --megabytes to try that');
    }
    await Promise.all([killed, victim.start()]);
    await operator.follow([typed(begin)], place);
    await (await killPrimary(site, operator)).start();
    say(await operator.follow([typed(finish)], place));

    await writer.stopAfter(5);
    const orders = new Set(await rowsAt(inCluster, 'table orders'));
    assert.deepEqual(
      writer.acknowledged.filter((id) => !orders.has(id)),
      [],
      'acknowledged orders are lost',
    );
    assert.equal(
      new Set(writer.acknowledged).size,
      writer.acknowledged.length,
      'a sequence has repeated a value',
    );
    say(`pgbench: ${/number of transactions actually processed.*/.exec((await bench).stdout)}`);
    const [expected, found] = await Promise.all([rowsAt(atSource, CONTENTS), rowsAt(inCluster, CONTENTS)]);
    assert.deepEqual(found, expected);
    assert.deepEqual(await rowsAt(atSource, 'table pg_replication_slots'), []);
    say(
      `all rows and sequences are equal; the writer's longest pause was ${(writer.pauseMsMax / 1_000).toFixed(1)} s`,
    );
    assert.ok(writer.pauseMsMax < PAUSE_MS_MAX);
    await source.destroy();
  },
};

/** Writes to the first database that lets it. Like some drivers, it overrides a default of read-only. */
class Writer {
  readonly acknowledged: string[] = [];
  pauseMsMax = 0;
  private countMax = Infinity;
  private readonly running: Promise<void>;

  constructor(databases: readonly Connect[]) {
    this.running = this.run(databases);
  }

  async stopAfter(count: number): Promise<void> {
    this.countMax = this.acknowledged.length + count;
    await until('the writer writes', () => this.acknowledged.length >= this.countMax, {
      withinMs: 6 * PAUSE_MS_MAX,
    });
    await this.running;
  }

  private async run(databases: readonly Connect[]): Promise<void> {
    for (
      let lastMs = performance.now();
      this.acknowledged.length < this.countMax;
      await sleep(WRITER_PAUSE_MS)
    )
      for (const database of databases) {
        const sql = 'begin read write; insert into orders default values returning id; commit';
        const [id] = await rowsAt(database, sql).catch(() => []);
        if (id === undefined) continue;
        this.acknowledged.push(id);
        this.pauseMsMax = Math.max(this.pauseMsMax, performance.now() - lastMs);
        lastMs = performance.now();
        break;
      }
  }
}

async function rowsAt(connect: Connect, sql: string): Promise<string[]> {
  const session = await connect();
  return (await session.query(sql).finally(() => session.close())).map(String);
}

async function killPrimary(site: Site, operator: Operator): Promise<Machine> {
  const status = await operator.follow(['synod postgres status --json'], { on: site.founders[0] });
  const primary = site.founders.find(({ name }) => name === JSON.parse(status).primary)!;
  await primary.kill();
  site.plan.say(`killed the primary ${primary.name}`);
  await site.load.progress(2);
  return primary;
}
