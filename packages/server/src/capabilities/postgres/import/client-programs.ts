/** Finds and runs `pg_dump`, `pg_dumpall` and `psql`. They get addresses and passwords in variables, which other users cannot see. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, globSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import type { DatabaseUrl } from '../commands/database-url.ts';
import { variablesOf } from '../commands/psql.ts';
import { USUAL_DIRECTORIES } from '../server/programs.ts';
import { majorAt, type Sides } from './sides.ts';

const NAMES = ['pg_dump', 'pg_dumpall', 'psql'] as const;
type ProgramName = (typeof NAMES)[number];

const LOAD = ['--no-psqlrc', '--quiet', '--set=ON_ERROR_STOP=1', '--set=VERBOSITY=terse', '--file=-'];
const LOAD_SETTINGS = `set default_transaction_read_only = off; set session_replication_role = replica;`;

export class ClientPrograms {
  readonly major: number;
  private readonly directory: string;
  private readonly sides: Sides;
  private readonly encoding: string;

  /** `pg_dump` refuses a later server, and an earlier server refuses what it writes. */
  static async find(sides: Sides, preferredMajor?: number): Promise<ClientPrograms> {
    const [from, to] = [await majorAt(sides.source), await majorAt(sides.cluster)];
    const directories = [
      ...['ETCD_POSTGRES_BIN', 'PATH'].flatMap((name) => process.env[name]?.split(delimiter) ?? []),
      ...globSync(USUAL_DIRECTORIES),
    ];
    const found = await Promise.all(
      directories
        .filter((directory) => NAMES.every((name) => existsSync(join(directory, name))))
        .map(async (directory) => ({ directory, major: await majorIn(directory) })),
    );
    const fitting = found
      .filter(({ major }) => major >= from && major <= to)
      .sort((a, b) => b.major - a.major);
    const chosen = fitting.find(({ major }) => major === preferredMajor) ?? fitting[0];
    if (chosen === undefined)
      throw new Error(
        `this machine needs pg_dump, pg_dumpall and psql of PostgreSQL ${from === to ? to : `${from} to ${to}`}. Install the package postgresql-client-${to}, or add their directory to PATH`,
      );
    // SQL_ASCII holds any bytes, which nothing can convert.
    const isRaw = (await sides.source.value('show server_encoding')) === 'SQL_ASCII';
    return new ClientPrograms(sides, chosen, isRaw ? 'SQL_ASCII' : 'UTF8');
  }

  private constructor(sides: Sides, place: { directory: string; major: number }, encoding: string) {
    this.sides = sides;
    this.directory = place.directory;
    this.major = place.major;
    this.encoding = encoding;
  }

  /** What the program writes about the source. */
  async dump(name: ProgramName, ...words: string[]): Promise<Buffer> {
    const { child, ended } = this.start(name, this.sides.plan.sourceUrl, words);
    return (await Promise.all([buffer(child.stdout), ended]))[0];
  }

  /** Runs a script in the copy. */
  async load(script: Buffer | Readable): Promise<void> {
    const { child, ended } = this.start('psql', this.sides.copyUrl, LOAD);
    child.stdout.resume();
    child.stdin.write(LOAD_SETTINGS);
    // The pipe breaks if psql fails, and psql has the better message.
    pipeline(Buffer.isBuffer(script) ? Readable.from(script) : script, child.stdin).catch(() => {});
    await ended;
  }

  /** Pipes `pg_dump` into the copy. */
  async transfer(...words: string[]): Promise<void> {
    const { child, ended } = this.start('pg_dump', this.sides.plan.sourceUrl, words);
    await Promise.all([ended, this.load(child.stdout)]);
  }

  private start(name: ProgramName, url: DatabaseUrl, words: readonly string[]) {
    const inherited = Object.entries(process.env).filter(([key]) => !(url.isForeign && key.startsWith('PG')));
    // pg_dumpall prints the end of a role's password as the source's defaults say, and the cluster would misread it.
    const own = {
      PGAPPNAME: 'synod_import',
      PGCLIENTENCODING: this.encoding,
      PGDATESTYLE: 'ISO',
      PGTZ: 'UTC',
    };
    const child = spawn(join(this.directory, name), ['--no-password', ...words], {
      env: { ...Object.fromEntries(inherited), ...variablesOf(url), ...own },
      signal: this.sides.signal,
    });
    const ended = Promise.all([text(child.stderr), once(child, 'close')]).then(([errors, [code]]) => {
      if (code !== 0) throw new Error(`${name} has failed: ${errors.trim()}`);
    });
    return { child, ended };
  }
}

/** NaN: the programs do not run. */
async function majorIn(directory: string): Promise<number> {
  const { stdout } = await promisify(execFile)(join(directory, 'pg_dump'), ['--version']).catch(() => ({
    stdout: '',
  }));
  return Number(/\d+/.exec(stdout)?.[0]);
}
