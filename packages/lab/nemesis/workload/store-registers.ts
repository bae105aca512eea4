/** Files and rows as registers. No client repeats a write. */
import { hash } from 'node:crypto';
import { connectTo, databaseUrl } from '../../../server/src/capabilities/postgres/commands/database-url.ts';
import type { SqlConnection } from '../../../server/src/capabilities/postgres/wire/sql-connection.ts';
import { S3Client } from '../../harness/stores/files.ts';
import { postgresUrl } from '../../harness/stores/rows.ts';
import { successful } from '../../harness/stores/web-client.ts';
import type { Driver } from './actor.ts';
import { MISSING, type RegisterCalls } from './register-calls.ts';
import { REGISTER_SPACE } from './workload.ts';

export const S3: Driver<S3Client> = {
  library: 's3',
  open: ([member], access) => new S3Client(member!.s3, access),
  close: (client) => client.close(),
  isSpent: () => true,
};

/** One value in ten is too large for the log, and becomes a blob. */
const contentOf = (value: string): string => `${value} `.repeat(value.endsWith('0') ? 2_000 : 2);

export const S3_CALLS: RegisterCalls<S3Client> = {
  async read(client, key) {
    const { status, text } = await successful(client.send(`GET /${REGISTER_SPACE}/${key}`, {}), 404);
    if (status === 404) return { found: MISSING };
    const value = text.split(' ', 1)[0]!;
    return { found: { value: text === contentOf(value) ? value : `a damaged ${value}`, stamp: 0 } };
  },
  write: (client, key, value) =>
    successful(client.send(`PUT /${REGISTER_SPACE}/${key}`, {}, contentOf(value))).then(() => ({})),
  async swap(client, key, expected, value) {
    const condition =
      expected.value === null
        ? { 'if-none-match': '*' }
        : { 'if-match': `"${hash('md5', contentOf(expected.value))}"` };
    const { status } = await successful(
      client.send(`PUT /${REGISTER_SPACE}/${key}`, condition, contentOf(value)),
      412,
    );
    return { isRefused: status === 412 };
  },
  delete: (client, key) => successful(client.send(`DELETE /${REGISTER_SPACE}/${key}`, {})).then(() => ({})),
};

export const POSTGRES: Driver<SqlConnection> = {
  library: 'postgres',
  open: (members, access) => connectTo(databaseUrl({ url: postgresUrl(members, access) })),
  close: (connection) => connection.close(),
  isSpent: () => true,
};

const INSERT = `INSERT INTO ${REGISTER_SPACE} VALUES ($1, $2) ON CONFLICT (name) DO`;
const UPDATE = `UPDATE ${REGISTER_SPACE} SET value = $2 WHERE name = $1 AND value = $3`;

/** Has no delete. At READ COMMITTED it would skip a row that is deleted and inserted again meanwhile. */
export const POSTGRES_CALLS: RegisterCalls<SqlConnection> = {
  async read(connection, key) {
    const value = await connection.value(`SELECT value FROM ${REGISTER_SPACE} WHERE name = $1`, key);
    return { found: value === '' ? MISSING : { value, stamp: 0 } };
  },
  write: (connection, key, value) =>
    connection.query(`${INSERT} UPDATE SET value = $2`, key, value).then(() => ({})),
  async swap(connection, key, expected, value) {
    const rows = await (expected.value === null
      ? connection.query(`${INSERT} NOTHING RETURNING 1`, key, value)
      : connection.query(`${UPDATE} RETURNING 1`, key, value, expected.value));
    return { isRefused: rows.length === 0 };
  },
};
