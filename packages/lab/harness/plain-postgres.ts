/** A PostgreSQL without Synod, as the source of an import. It is a child of this process. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdtempSync, openSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { until } from '@synod/network/test/until.ts';
import { connectTo, foreignUrl } from '../../server/src/capabilities/postgres/commands/database-url.ts';
import {
  findPrograms,
  type PostgresPrograms,
} from '../../server/src/capabilities/postgres/server/programs.ts';
import type { SqlConnection } from '../../server/src/capabilities/postgres/wire/sql-connection.ts';
import { removeData } from './remove-data.ts';

export const SOURCE_PASSWORD = "old 'pass\\word";

export class PlainPostgres {
  readonly port: number;
  private readonly programs: PostgresPrograms;
  private readonly directory = mkdtempSync(join(tmpdir(), 'synod-source-'));
  private server: ChildProcess | undefined;

  /** It does not run yet. */
  static async create(binDirectory: string): Promise<PlainPostgres> {
    const [port] = await freePorts(1);
    const plain = new PlainPostgres(await findPrograms({ binDirectory, systemUser: undefined }), port!);
    const { directory, programs } = plain;
    if (programs.account) chownSync(directory, programs.account.uid, programs.account.gid);
    writeFileSync(join(directory, 'password'), SOURCE_PASSWORD);
    await promisify(execFile)(
      join(binDirectory, 'initdb'),
      [
        '--pgdata=data',
        '--username=postgres',
        '--pwfile=password',
        '--auth=md5',
        '--locale=C',
        '--encoding=UTF8',
        '--no-sync',
      ],
      { cwd: directory, ...programs.account },
    );
    return plain;
  }

  private constructor(programs: PostgresPrograms, port: number) {
    this.programs = programs;
    this.port = port;
  }

  /** Without the password, which is `SOURCE_PASSWORD` for every role. */
  url(database: string, user = 'postgres'): string {
    return `postgres://${user}@127.0.0.1:${this.port}/${encodeURIComponent(database)}`;
  }

  connect(database: string, user?: string): Promise<SqlConnection> {
    return connectTo(foreignUrl(this.url(database, user), SOURCE_PASSWORD));
  }

  async start(walLevel = 'logical'): Promise<void> {
    const { directory, programs, port } = this;
    const settings = [
      `--port=${port}`,
      '--listen_addresses=127.0.0.1',
      '--unix_socket_directories=',
      '--fsync=off',
    ];
    this.server = spawn(
      join(programs.directory, 'postgres'),
      ['-D', 'data', ...settings, `--wal_level=${walLevel}`],
      {
        cwd: directory,
        stdio: ['ignore', 'ignore', openSync(join(directory, 'log'), 'a')],
        ...programs.account,
      },
    );
    (
      await until('the source answers', () => this.connect('postgres').catch(() => undefined), {
        withinMs: 60_000,
      })
    ).close();
  }

  async stop(): Promise<void> {
    if (this.server?.kill('SIGQUIT')) await once(this.server, 'exit');
  }

  async destroy(): Promise<void> {
    await this.stop();
    await removeData(this.directory);
  }
}
