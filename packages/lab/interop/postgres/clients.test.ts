/** Real clients of PostgreSQL at a cluster's addresses: their own suites, migrations, TLS, passwords, and a hand-over under load. */
import assert from 'node:assert/strict';
import { cpSync, globSync, statSync, writeFileSync } from 'node:fs';
import { connect as connectSocket } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { connect as connectSecurely } from 'node:tls';
import { TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import {
  COPY,
  executeMessages,
  int32,
  message,
  OPENING,
  parseMessage,
  SYNC,
} from '../../../server/src/capabilities/postgres/wire/messages.ts';
import { passwordSecret } from '../../../server/src/capabilities/postgres/wire/scram.ts';
import { SqlConnection } from '../../../server/src/capabilities/postgres/wire/sql-connection.ts';
import { CACHE, ROOT, SYNOD_JS } from '../../harness/paths.ts';
import {
  connect,
  eventually,
  execute,
  PASSWORD,
  PostgresCluster,
  type PostgresMember,
  SUITE_TIMEOUT_MS,
  skip,
  skipLong,
  synodPostgres,
  urlOf,
  valueAt,
} from './cluster.ts';

/** `npm run test:interop` installs the clients there. */
const CLIENTS = join(CACHE, 'postgres');
const PGBENCH = join(CLIENTS, 'pgbench');

const authority = new TestAuthority();
let cluster: PostgresCluster;
/** Not the first primary, so its sessions pass two members. */
let entry: PostgresMember;
let securePort: number;

/** Runs a client with the variables that lead to the cluster. Resolves to all that it has printed. */
async function client(
  program: string,
  args: readonly string[],
  cwd = CLIENTS,
  more: NodeJS.ProcessEnv = {},
): Promise<string> {
  const env = {
    PATH: process.env['PATH'],
    PGHOST: '127.0.0.1',
    PGPORT: String(entry.port),
    PGUSER: 'postgres',
    PGPASSWORD: PASSWORD,
    PGDATABASE: 'postgres',
    PGSSLMODE: 'disable',
    DATABASE_URL: entry.url,
    ...more,
  };
  const { stdout, stderr } = await execute(program, args, { cwd, env }).catch((error) =>
    assert.fail(`${error.message}\n${error.stdout}`),
  );
  return stdout + stderr;
}

async function answerTo(bytes: Buffer, port = entry.port): Promise<string> {
  const socket = connectSocket(port, '127.0.0.1');
  socket.write(bytes);
  return (await socket.toArray()).join('');
}

describe('clients of PostgreSQL', { skip, timeout: SUITE_TIMEOUT_MS }, () => {
  before(async () => {
    cluster = await PostgresCluster.prepare({
      extraFlags: ['--postgres-settings=wal_level=logical;max_prepared_transactions=10'],
    });
    const { directory } = cluster.base;
    for (const [name, text] of Object.entries({ ...authority.issue(), ca: authority.certificate }))
      writeFileSync(join(directory, name), text);
    securePort = await cluster.unusedPort();
    const first = cluster.members[0]!;
    first.addFlags(
      `--cert-file=${directory}/certificate`,
      `--key-file=${directory}/key`,
      `--listen-postgres-urls=tcp://127.0.0.1:${first.port},tls://127.0.0.1:${securePort}`,
    );
    entry = cluster.others(await cluster.start())[0]!;
    await valueAt(entry.url, "create role app login password 'app'");
  });
  after(() => cluster.destroy());

  test('node-postgres: the integration tests of release 4.5.7', { skip: skipLong }, async () => {
    // These use other hosts or the native binding, or never connect. The last fails on plain PostgreSQL too.
    const leftOut = /\/(heroku|api|error-handling|force-native|981|ssl|configuration|type-coercion)-/;
    const cwd = join(CLIENTS, 'node_modules/pg-suite');
    const files = globSync('test/integration/**/*-tests.js', { cwd }).filter((file) => !leftOut.test(file));
    assert.equal(files.length, 49);
    const preload = `--import=${import.meta.dirname}/old-pg-preload.ts`;
    await valueAt(entry.url, 'create database pg_suite');
    for (const file of ['script/create-test-tables.js', ...files])
      await client(process.execPath, [preload, file], cwd, { PGDATABASE: 'pg_suite', TEST_TIMEOUT: '30000' });
  });

  test('node-postgres: the suites of pg-cursor and pg-pool', { skip: skipLong }, async (context) => {
    // These connect to ports that are not the cluster's, or race with timers of a few milliseconds.
    const leftOut =
      'uses promises in errors|passes connection errors|does not pass client to error|Connection strings|timeout|emits acquire';
    for (const suite of ['cursor-suite', 'pool-suite']) {
      const args = [
        '--no-deprecation',
        '../mocha/bin/mocha.js',
        '--exit',
        '--timeout=30000',
        '--reporter=dot',
        '--invert',
        `--grep=${leftOut}`,
      ];
      context.diagnostic(
        `${suite}: ${/\d+ passing/.exec(await client(process.execPath, args, join(CLIENTS, 'node_modules', suite)))![0]}`,
      );
    }
  });

  test('psycopg2: the parts of its suite that exercise the protocol', { skip: skipLong }, async (context) => {
    await valueAt(entry.url, 'create database psycopg2_test');
    const parts =
      'async cancel copy cursor fast_executemany green lobject notify psycopg2_dbapi20 replication transaction types_basic with'.split(
        ' ',
      );
    const cwd = join(CLIENTS, 'python');
    // The suite does not quote a password.
    await valueAt(entry.url, "create role tester superuser login password 'tester'");
    const output = await client(
      'python3',
      ['-m', 'unittest', ...parts.map((part) => `tests.test_${part}`)],
      cwd,
      { PYTHONPATH: cwd, PGUSER: 'tester', PGPASSWORD: 'tester', PSYCOPG2_TEST_REPL_DSN: '' },
    );
    context.diagnostic(/Ran \d+ tests.*/s.exec(output)![0]);
  });

  test('pg, postgres and Kysely', async () => {
    cpSync(join(import.meta.dirname, 'node-clients.mjs'), join(CLIENTS, 'node-clients.mjs'));
    assert.match(await client(process.execPath, ['node-clients.mjs']), /all passed/);
  });

  test('the example: Drizzle’s migrations and its application', async () => {
    const example = join(CLIENTS, 'example');
    cpSync(join(ROOT, 'examples/postgres-drizzle'), example, { recursive: true });
    await client(process.execPath, ['../node_modules/drizzle-kit/bin.cjs', 'migrate'], example);
    assert.match(await client(process.execPath, ['orders.js', '3'], example), /3 orders confirmed, 3 stored/);
  });

  test('PG6 there is no way in without a password', async () => {
    await assert.rejects(
      connect(entry.url.replace('postgres:it', 'postgres:x')),
      /password authentication failed/,
    );
    for (const port of [entry.port, entry.readPort])
      for (const words of [
        ['user', 'synod_member'],
        ['user', 'app', 'user', 'synod_member'],
        ['user', 'synod_member', 'replication', 'true'],
        ['user', 'synod_member', 'synod_operator', '1'],
      ])
        assert.match(
          await answerTo(message('', int32(OPENING.version3), ...words, ''), port),
          /is for Synod itself/,
        );
    await assert.rejects(
      synodPostgres('status', '--url', `postgres://app:app@127.0.0.1:${entry.port}`),
      /needs a superuser/,
    );
    assert.equal(await valueAt(entry.url, 'show listen_addresses'), '');
    for (const name of ['', 'server/run']) assert.equal(statSync(entry.pathOf(name)).mode & 0o077, 0);
  });

  test('a secure address needs TLS, asked for or direct', async () => {
    const url = `${urlOf(securePort)}?sslmode=verify-full`;
    const trusting = `${url}&sslrootcert=${cluster.base.directory}/ca`;
    assert.equal(await client('psql', ['-XAtc', 'select 7', trusting]), '7\n');
    assert.equal(await valueAt(trusting, 'select 7'), '7');
    await assert.rejects(connect(url), /certificate/);
    await assert.rejects(connect(`${urlOf(securePort)}?sslmode=disable`), /needs TLS/);
    const direct = connectSecurely({
      host: '127.0.0.1',
      port: securePort,
      ca: authority.certificate,
      ALPNProtocols: ['postgresql'],
    });
    (
      await SqlConnection.open(
        direct,
        { version: OPENING.version3, parameters: { user: 'postgres' } },
        passwordSecret(PASSWORD),
      )
    ).close();
  });

  test('bad input and unsafe statements get a clear answer', async () => {
    assert.match(await answerTo(Buffer.from('GET / HTTP/1.1\r\n\r\n')), /only PostgreSQL's protocol/);
    assert.match(await answerTo(message('', int32(2 << 16))), /use version 3/);
    assert.match(await answerTo(message('', int32(OPENING.version3), 'user')), /names and values/);
    assert.match(
      await client('psql', ['-Xc', 'SET synchronous_commit = off']),
      /NOTICE: .* only when a quorum has it/,
    );
    await assert.rejects(valueAt(entry.url, 'drop database synod_member with (force)'), /template/);
    const connection = await connect(entry.url, { allow_in_place_tablespaces: 'on' });
    await assert.rejects(connection.query("create tablespace other location ''"), /Permission denied/);
    // This ends the tap and the probe too.
    await connection.query(
      "select pg_terminate_backend(pid) from pg_stat_activity where usename = 'synod_member'",
    );
    await connection.query('create table after_terminate ()');
    connection.close();
    await assert.rejects(valueAt(entry.readUrl, 'select pg_promote()'), /could not create file "promote"/);
    for (const { readUrl } of cluster.members)
      await assert.rejects(valueAt(readUrl, 'create table t ()'), /read-only/);
  });

  test('a hand-over fails no transaction of pgbench, and sessions keep their state', async () => {
    await client(PGBENCH, ['-i', '-I', 'dtGp']);
    const old = await cluster.settled();
    const rebuilds = await old.metric('rebuilds_total');
    const kept = await connect(entry.url);
    await kept.query('set search_path = "é", public; set work_mem = \'5MB\'; set role app');
    await kept.query('prepare twice(int) as select 2 * $1');
    await kept.exchange(parseMessage('named', 'select $1::int + 1'), parseMessage('', 'select 9'), SYNC);
    const ends = [];
    for (const sql of [
      'listen x',
      'create temp table t ()',
      'select pg_advisory_lock(1)',
      "select set_config('app.' || 'tenant', '7', false)",
      'declare c cursor with hold for select',
    ]) {
      const bound = await connect(entry.url);
      await bound.query(sql);
      ends.push(assert.rejects(bound.next(), /this session cannot follow/));
    }
    const subscriber = await connect(entry.url, { replication: 'true' });
    const lsn = await valueAt(entry.url, 'select pg_current_wal_flush_lsn()');
    ends.push(assert.rejects(subscriber.query(`START_REPLICATION ${lsn}`), /cannot follow: it streams WAL/));
    // The extended protocol, as libpq uses it. PostgreSQL ignores the first Sync.
    const loader = await connect(entry.url);
    await loader.query('create table loaded (id int)');
    await loader.exchange(
      parseMessage('', 'copy loaded from stdin'),
      executeMessages('', []),
      SYNC,
      message(COPY.done),
      SYNC,
    );
    const load = client(PGBENCH, ['-n', '-M', 'prepared', '-c', '4', '-R', '100', '-T', '4']);
    await eventually('pgbench runs', () => valueAt(entry.url, 'select 1 from pgbench_history'));
    const next = cluster.others(old).at(-1)!;
    assert.equal(
      await synodPostgres('hand-over', next.name, '--url', cluster.url),
      `${next.name} is the primary.\n`,
    );
    assert.match(await load, /failed transactions: 0 /);
    await Promise.all(ends);
    assert.equal(await loader.value('select count(*) from loaded'), '0');
    loader.close();
    assert.deepEqual(await kept.exchange(executeMessages('', []), executeMessages('named', ['1']), SYNC), [
      ['9'],
      ['2'],
    ]);
    assert.deepEqual(
      (await kept.query('execute twice(4); show search_path; show work_mem; select current_user')).flat(),
      ['8', '"é", public', '5MB', 'app'],
    );
    const sleeping = assert.rejects(kept.query('select pg_sleep(200)'), { code: '57014' });
    await eventually('it sleeps', () =>
      valueAt(entry.url, "select 1 from pg_stat_activity where wait_event = 'PgSleep'"),
    );
    await answerTo(message('', int32(OPENING.cancel), Buffer.from(kept.cancelKey, 'hex')), old.port);
    await sleeping;
    kept.close();
    await cluster.settled();
    assert.equal(await old.metric('rebuilds_total'), rebuilds);
  });

  test('synod postgres status and psql', async () => {
    const { name } = await cluster.settled();
    assert.match(await synodPostgres('status', '--url', cluster.url), new RegExp(`^${name} +primary`, 'm'));
    assert.equal(await synodPostgres('psql', '--url', cluster.url, '-XAtc', 'select 5'), '5\n');
    const psqlWith = (options: string): Promise<string> =>
      synodPostgres('psql', '--url', `${cluster.url}?${options}`, '-XAtc', 'show application_name');
    assert.equal(await psqlWith('application_name=report'), 'report\n');
    await assert.rejects(psqlWith('target_session_attrs=standby'), /not in hot standby mode/);
    assert.equal(
      await client(process.execPath, [SYNOD_JS, 'postgres', 'psql', '-c', 'select 5 as five'], CLIENTS, {
        PATH: CLIENTS,
      }),
      'five\n5\nSELECT 1\n',
    );
    const piped = execute(process.execPath, [SYNOD_JS, 'postgres', 'psql', '--url', cluster.url], {
      env: { PATH: CLIENTS },
    });
    piped.child.stdin!.end("select 'café'", 'latin1');
    await assert.rejects(piped, /not text in UTF-8/);
    await assert.rejects(
      synodPostgres('hand-over', 'm9', '--url', cluster.url),
      /no member m9. The members are m1, m2, m3/,
    );
  });
});
