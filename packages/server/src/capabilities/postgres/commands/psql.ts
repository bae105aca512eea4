/** `synod postgres psql`. npm's PostgreSQL has no psql, so a small shell stands in where the machine has none either. */

import { spawnSync } from 'node:child_process';
import { createInterface } from 'node:readline';
import { buffer } from 'node:stream/consumers';
import { textOfFile } from '@synod/network/files/file-text.ts';
import { EXIT_FAILED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { alignedText } from '../../../terminal/process/help-layout.ts';
import { sayOnStderr } from '../../../terminal/process/say-on-stderr.ts';
import { ANSWER, COPY, message, REQUEST, readFailure, readRow } from '../wire/messages.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { connectTo, type DatabaseUrl, type DatabaseUrlOption, databaseUrl } from './database-url.ts';

/** What follows the name of a column in the description of a row. */
const COLUMN_FACTS_BYTES = 18;
/** For its other options, libpq's variable is PG and the name without underscores. */
const IRREGULAR_VARIABLES = new Map([
  ['application_name', 'PGAPPNAME'],
  ['connect_timeout', 'PGCONNECT_TIMEOUT'],
]);

export async function psql(words: readonly string[], options: DatabaseUrlOption): Promise<number> {
  const url = databaseUrl(options);
  // Ctrl-C is for psql.
  const ignore = (): void => {};
  process.on('SIGINT', ignore);
  const { status, error } = spawnSync('psql', words, {
    stdio: 'inherit',
    env: { ...process.env, ...variablesOf(url) },
  });
  process.off('SIGINT', ignore);
  if (error === undefined) return status ?? EXIT_FAILED;
  if (words.length > 0 && (words.length !== 2 || words[0] !== '-c'))
    throw new Error(
      'psql is not installed, and the small shell knows only -c SQL. Install the package postgresql-client',
    );
  const connection = await connectTo(url);
  try {
    if (words.length === 0 && process.stdin.isTTY) return await converse(connection);
    return await runSql(connection, words[1] ?? (await scriptOnStdin()));
  } finally {
    connection.close();
  }
}

/** Refuses what the small shell would misread. */
async function scriptOnStdin(): Promise<string> {
  const script = textOfFile(await buffer(process.stdin));
  if (script === undefined || script.includes('\0'))
    throw new Error(
      'the input is not text in UTF-8 or UTF-16. Convert it, or install the package postgresql-client',
    );
  if (/^\\(\.\r?$|connect |restrict )/m.test(script))
    throw new Error('a dump needs the real psql. Install the package postgresql-client');
  return script;
}

/** Unlike arguments, variables are hidden from other users. */
export function variablesOf({ hosts, user, password, database, options }: DatabaseUrl): NodeJS.ProcessEnv {
  const ports = hosts.map(({ port }) => port);
  return {
    ...Object.fromEntries(Array.from(options, ([name, value]) => [variableOf(name), value])),
    PGHOST: hosts.map(({ host }) => host).join(),
    // A list would stop `psql -h`.
    PGPORT: new Set(ports).size === 1 ? String(ports[0]) : ports.join(),
    PGUSER: user,
    PGPASSWORD: password,
    PGDATABASE: database,
  };
}

function variableOf(option: string): string {
  return IRREGULAR_VARIABLES.get(option) ?? `PG${option.replaceAll('_', '').toUpperCase()}`;
}

async function converse(connection: SqlConnection): Promise<number> {
  sayOnStderr('psql is not installed. This small shell runs SQL that ends with a semicolon. Ctrl-D leaves.');
  const lines = createInterface({ input: process.stdin, output: process.stdout, prompt: 'sql> ' });
  let isOpen = true;
  lines.once('close', () => {
    isOpen = false;
  });
  let sql = '';
  lines.prompt();
  try {
    for await (const line of lines) {
      if (line.trim() === '\\q') break;
      sql += `${line}\n`;
      if (/;\s*$/.test(line)) {
        await runSql(connection, sql);
        sql = '';
      }
      if (isOpen) lines.prompt();
    }
  } finally {
    lines.close();
  }
  return EXIT_OK;
}

async function runSql(connection: SqlConnection, sql: string): Promise<number> {
  await connection.send(message(REQUEST.query, sql));
  const rows: string[][] = [];
  let exitCode: number = EXIT_OK;
  for (;;) {
    const { type, body } = await connection.nextOfAnyType();
    if (type === ANSWER.ready) return exitCode;
    if (type === ANSWER.error) exitCode = EXIT_FAILED;
    if (type === ANSWER.error || type === ANSWER.notice) sayOnStderr(readFailure(body).message);
    else if (type === ANSWER.columns) rows.push(columnNames(body));
    else if (type === ANSWER.row) rows.push(readRow(body));
    else if (type === COPY.data) process.stdout.write(body);
    else if (type === ANSWER.copyIn)
      await connection.send(message(REQUEST.copyFail, 'this needs the real psql'));
    else if (type === ANSWER.complete)
      process.stdout.write(`${alignedText(rows.splice(0))}${body.subarray(0, -1)}\n`);
  }
}

function columnNames(body: Buffer): string[] {
  const names: string[] = [];
  for (let at = 2; at < body.length; ) {
    const end = body.indexOf(0, at);
    names.push(body.toString('utf8', at, end));
    at = end + 1 + COLUMN_FACTS_BYTES;
  }
  return names;
}
