/** The shop's rows in PostgreSQL. Each statement is safe to repeat, so the shop works on through a fail-over. */
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import type { Books } from './shop.ts';

// The unique invoice is the fence: it refuses the late write of a process that has lost the lock.
const TABLES = `
  create table if not exists orders (id text primary key, item text not null, invoice integer not null unique);
  create table if not exists uploads (key text primary key);
  create table if not exists reports (due timestamptz primary key, orders integer not null)`;
const RETRY_MS = 250;

export class Database implements Books {
  private readonly pool: pg.Pool;

  constructor(url: string) {
    this.pool = new pg.Pool({ connectionString: url, allowExitOnIdle: true });
    // Without these listeners, a connection that ends in a fail-over ends the process.
    this.pool.on('error', () => {});
    this.pool.on('connect', (client) => client.on('error', () => {}));
  }

  async createTables(signal: AbortSignal): Promise<void> {
    await this.query(TABLES, [], signal);
  }

  lastInvoice: Books['lastInvoice'] = async (signal) => {
    const { rows } = await this.query('select max(invoice) from orders', [], signal);
    return rows[0].max ?? 0;
  };

  addOrder: Books['addOrder'] = async ({ id, item }, invoice, signal) => {
    const sql = 'insert into orders values ($1, $2, $3) on conflict (id) do nothing';
    await this.query(sql, [id, item, invoice], signal);
  };

  addUpload: Books['addUpload'] = async (key, signal) => {
    await this.query('insert into uploads values ($1) on conflict do nothing', [key], signal);
  };

  addReport: Books['addReport'] = async (due, signal) => {
    await this.query(
      'insert into reports select $1, count(*) from orders on conflict do nothing',
      [due],
      signal,
    );
  };

  /** Repeats a statement whose connection has ended, until the signal fires. */
  private async query(sql: string, values: unknown[], signal: AbortSignal): Promise<pg.QueryResult> {
    for (;;) {
      signal.throwIfAborted();
      try {
        return await this.pool.query(sql, values);
      } catch (error) {
        const { code = '', message } = error as NodeJS.ErrnoException;
        if (!/^(08|57P|ECONN|EPIPE)/.test(code) && !message.includes('Connection terminated')) throw error;
        await sleep(RETRY_MS, undefined, { signal });
      }
    }
  }
}
