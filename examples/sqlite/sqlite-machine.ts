/** A SQLite database as a `DiskMachine`. One transaction is always open, and each command is a savepoint in it. */
import { createHash, randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { mkdir, open, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { backup } from 'node:sqlite';
import type { CommittedCommand, DiskMachine } from 'synod/consensus';
import { clientError, GuardedDatabase, type SqlResult, type Statement } from './guarded-database.ts';

export type SqlCommand =
  | { kind: 'execute'; statements: Statement[] }
  /** New in version 2: fails unless `condition` finds a row. */
  | { kind: 'executeIf'; condition: Statement; statements: Statement[] };

export class SqliteMachine implements DiskMachine<SqlCommand, SqlResult[], Statement, SqlResult> {
  readonly machineVersion = 2;
  private directory!: string;
  private database!: GuardedDatabase;
  /** Resolves when no snapshot reads the database's file any more. */
  private copied: Promise<unknown> = Promise.resolve();

  versionNeeded(command: SqlCommand): number {
    return command.kind === 'executeIf' ? 2 : 1;
  }

  async open(directory: string): Promise<number> {
    this.directory = directory;
    await rm(join(directory, 'copies'), { recursive: true, force: true });
    await mkdir(join(directory, 'copies'));
    this.connect();
    return Number(this.database.value('SELECT applied FROM _replica'));
  }

  private connect(): void {
    this.database = new GuardedDatabase(join(this.directory, 'data.db'));
    this.database.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;
      CREATE TABLE IF NOT EXISTS _replica AS SELECT 0 AS applied, 0 AS commands; BEGIN`);
  }

  applyBatch(batch: readonly CommittedCommand<SqlCommand>[]): (SqlResult[] | Error)[] {
    this.transaction().exec(`UPDATE _replica SET commands = commands + ${batch.length}`);
    return batch.map((context) => {
      const { command } = context;
      this.transaction().exec('SAVEPOINT command');
      try {
        if (command.kind === 'executeIf' && this.database.query(command.condition, context).rows.length === 0)
          throw new Error('The condition found no row, so nothing was changed.');
        const results = this.database.execute(command.statements, context);
        this.database.exec('RELEASE command');
        return results;
      } catch (error) {
        const result = clientError(error);
        this.database.exec('ROLLBACK TO command; RELEASE command');
        return result;
      }
    });
  }

  commit(index: number): void {
    this.transaction().exec(`UPDATE _replica SET applied = ${index}; COMMIT; BEGIN`);
  }

  read(query: Statement): SqlResult {
    try {
      return this.transaction().query(query, { time: Date.now(), random: Math.random });
    } catch (error) {
      throw clientError(error);
    }
  }

  /** After an I/O error, even in a query, SQLite may roll back by itself. Going on would lose commands. */
  private transaction(): GuardedDatabase {
    if (this.database.isTransaction) return this.database;
    const error = new Error('SQLite has rolled back. Check the disk, and start this member again.');
    throw Object.assign(error, { code: 'ROLLED_BACK', errcode: 516 });
  }

  async *snapshot(): AsyncGenerator<Uint8Array> {
    const copy = join(this.directory, 'copies', randomUUID());
    // A read transaction pins the state. `backup` copies it in another thread.
    const reader = new GuardedDatabase(join(this.directory, 'data.db'));
    reader.exec('BEGIN; SELECT * FROM _replica');
    const copying = backup(reader, copy, { rate: 4096 }).finally(() => reader.close());
    this.copied = Promise.allSettled([this.copied, copying]).then(() => undefined);
    try {
      yield new Uint8Array(); // Commands go on from here.
      await copying;
      yield* createReadStream(copy, { highWaterMark: 256 * 1024 });
    } finally {
      await copying.finally(() => rm(copy, { force: true }));
    }
  }

  /** A crash leaves the old file or the new one, and each has its own index. */
  async restore(snapshot: AsyncIterable<Uint8Array>): Promise<void> {
    const incoming = join(this.directory, 'copies', 'incoming');
    await writeFile(incoming, snapshot, { flush: true });
    await this.copied;
    // The old file's write-ahead log must be gone before the new file has its name.
    this.database.exec('ROLLBACK; PRAGMA journal_mode = DELETE');
    this.database.close();
    await rename(incoming, join(this.directory, 'data.db'));
    const directory = await open(this.directory);
    await directory.sync().finally(() => directory.close());
    this.connect();
  }

  /** Reading a gigabyte would hold up commands. So this samples each table: its end, and a place that moves with each command. */
  stateDigest(): string {
    const hash = createHash('sha256');
    const add = (sql: string): void => {
      try {
        for (const row of this.database.rows([sql])) hash.update(JSON.stringify(row));
      } catch (error) {
        // A client's generated column can fail, which must not stop the members.
        clientError(error);
      }
    };
    add('SELECT name, sql FROM sqlite_schema ORDER BY name, type');
    const share = (Number(this.transaction().value('SELECT commands FROM _replica')) * Math.SQRT2) % 1;
    for (const { table, hasRowid } of this.database.tables()) {
      const place = `(SELECT min(_rowid_) FROM ${table}) * ${1 - share} + (SELECT max(_rowid_) FROM ${table}) * ${share}`;
      const parts = hasRowid ? ['ORDER BY _rowid_ DESC', `WHERE _rowid_ >= ${place} ORDER BY _rowid_`] : [''];
      for (const part of parts) add(`SELECT * FROM ${table} NOT INDEXED ${part} LIMIT 100`);
    }
    return hash.digest('hex');
  }

  async close(): Promise<void> {
    await this.copied;
    if (this.database?.isOpen) this.database.close();
  }
}
