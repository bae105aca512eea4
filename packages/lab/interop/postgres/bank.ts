/** Transfers between accounts by several clients at a bounded rate, and the checks of what must hold afterwards. */
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { withTimeout } from '@synod/runtime/time/waiting.ts';
import type { SqlConnection } from '../../../server/src/capabilities/postgres/wire/sql-connection.ts';
import { connect, eventually, type PostgresCluster, valueAt } from './cluster.ts';

const ACCOUNTS = 200;
const BALANCE = 1_000;
const CLIENTS = 8;
const PAUSE_MS = 50;
const ATTEMPT_MS = 20_000;
const DIGEST = `select (select md5(string_agg(a::text, '' order by id)) from accounts a)
  || (select md5(coalesce(string_agg(t::text, '' order by id), '')) from transfers t)`;

export class Bank {
  private readonly cluster: PostgresCluster;
  /** Transfers whose commit was answered, in that order. */
  readonly acknowledged: number[] = [];
  /** Transfers that a client has read. They must stay too. */
  private readonly seen = new Set<number>();
  private readonly wrongReads: string[] = [];
  readonly errors: string[] = [];
  private nextId = 1;
  private clients: Promise<void>[] = [];
  private isRunning = false;

  constructor(cluster: PostgresCluster) {
    this.cluster = cluster;
  }

  async create(): Promise<void> {
    await valueAt(
      this.cluster.url,
      `create extension amcheck;
      create table accounts (id int primary key, balance int not null);
      create table transfers (id int primary key, payer int, payee int, amount int);
      create index on accounts (balance);
      insert into accounts select id, ${BALANCE} from generate_series(1, ${ACCOUNTS}) id`,
    );
  }

  /** Runs the clients before, during and after `work`. */
  async during(work: () => Promise<unknown>): Promise<void> {
    this.isRunning = true;
    this.clients = Array.from({ length: CLIENTS }, (_, at) => this.runClient(at));
    try {
      await this.progress();
      await work();
      await this.progress();
    } finally {
      this.isRunning = false;
      await Promise.all(this.clients);
    }
  }

  async progress(): Promise<void> {
    const goal = this.acknowledged.length + 2 * CLIENTS;
    await eventually('transfers go on', () => this.acknowledged.length >= goal);
  }

  async verify(): Promise<void> {
    assert.deepEqual(this.wrongReads, []);
    const { url } = await this.cluster.settled();
    const stored = new Set(
      (await valueAt(url, "select string_agg(id::text, ',') from transfers")).split(',').map(Number),
    );
    assert.deepEqual(
      [...this.acknowledged, ...this.seen].filter((id) => !stored.has(id)),
      [],
      'transfers are lost',
    );
    const wrongAccounts = `select count(*) from accounts a where balance <> ${BALANCE}
      + (select coalesce(sum(amount * ((payee = a.id)::int - (payer = a.id)::int)), 0) from transfers where a.id in (payer, payee))`;
    assert.equal(await valueAt(url, wrongAccounts), '0');
    assert.equal(Number(await valueAt(url, 'select sum(balance) from accounts')), ACCOUNTS * BALANCE);
    const digest = await valueAt(url, DIGEST);
    const lsn = await valueAt(url, 'select pg_current_wal_flush_lsn()');
    const hasAll = `select not pg_is_in_recovery() or pg_last_wal_replay_lsn() >= '${lsn}'`;
    for (const { name, readUrl } of this.cluster.members) {
      await eventually(`${name} replays`, async () => (await valueAt(readUrl, hasAll)) === 't');
      assert.equal(await valueAt(readUrl, DIGEST), digest, `${name} differs from the primary`);
      await valueAt(
        readUrl,
        "select bt_index_check(indexrelid, true) from pg_index where indrelid::regclass::text in ('accounts', 'transfers')",
      );
      assert.equal(
        await valueAt(
          readUrl,
          "select count(*) from unnest('{accounts,transfers}'::regclass[]) t, verify_heapam(t)",
        ),
        '0',
      );
    }
  }

  private async runClient(place: number): Promise<void> {
    const { members } = this.cluster;
    let connection: SqlConnection | undefined;
    let at = place;
    while (this.isRunning) {
      try {
        connection ??= await connect(members[at++ % members.length]!.url, {
          synchronous_commit: ['off', 'on', 'local', 'off'][place % 4]!,
        });
        await withTimeout(this.transfer(connection), ATTEMPT_MS, 'a transfer');
        await sleep(PAUSE_MS);
        await withTimeout(this.read(connection), ATTEMPT_MS, 'a read');
      } catch (error) {
        this.errors.push((error as Error).message);
        connection?.close();
        connection = undefined;
        await sleep(PAUSE_MS);
      }
    }
    connection?.close();
  }

  /** The payer has the lower number, so there are no deadlocks. */
  private async transfer(connection: SqlConnection): Promise<void> {
    const id = this.nextId++;
    const payer = randomInt(1, ACCOUNTS);
    const payee = randomInt(payer + 1, ACCOUNTS + 1);
    const amount = randomInt(-50, 50);
    await connection.query(`begin; update accounts set balance = balance - (${amount}) where id = ${payer}`);
    await connection.query(`update accounts set balance = balance + (${amount}) where id = ${payee};
      insert into transfers values (${id}, ${payer}, ${payee}, ${amount}); commit`);
    this.acknowledged.push(id);
  }

  private async read(connection: SqlConnection): Promise<void> {
    const last = this.acknowledged.at(-1)!;
    const rows = await connection.query(
      `select id, (select sum(balance) from accounts) from transfers where id >= ${last}`,
    );
    for (const [id] of rows) this.seen.add(Number(id));
    if (!rows.some(([id, sum]) => Number(id) === last && Number(sum) === ACCOUNTS * BALANCE))
      this.wrongReads.push(`after transfer ${last} was acknowledged, a client read ${JSON.stringify(rows)}`);
  }
}
