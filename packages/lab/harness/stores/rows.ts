/** Rows of a table in PostgreSQL. */
import { connectTo, databaseUrl } from '../../../server/src/capabilities/postgres/commands/database-url.ts';
import type { Access, Addresses } from '../everything-on.ts';
import type { Store } from './store.ts';

export const ROWS: Store = {
  name: 'rows',
  groups: /^postgres$/,
  valueBytesMax: 1_000,
  open(at, access, space) {
    const connection = connectTo(databaseUrl({ url: postgresUrl([at], access) }));
    connection.catch(() => {});
    const query = async (sql: string, ...values: string[]) => (await connection).query(sql, ...values);
    return {
      prepare: () => query(`CREATE TABLE IF NOT EXISTS ${space} (name text PRIMARY KEY, value text)`),
      create: (name, value) => query(`INSERT INTO ${space} VALUES ($1, $2)`, name, value),
      replace: (name, value) => query(`UPDATE ${space} SET value = $2 WHERE name = $1`, name, value),
      delete: (name) => query(`DELETE FROM ${space} WHERE name = $1`, name),
      readAll: async () => (await query(`SELECT name, value FROM ${space}`)) as [string, string][],
      close: () =>
        void connection.then(
          (open) => open.close(),
          () => {},
        ),
    };
  },
};

/** For libpq too. */
export function postgresUrl(members: readonly Addresses[], access: Access): string {
  const { tls, user = 'postgres', postgresPassword: password = access.password } = access;
  const own = tls?.cert ? `&sslcert=${tls.cert}&sslkey=${tls.key}` : '';
  const options = tls ? `?sslmode=verify-full&sslrootcert=${tls.ca}${own}` : '';
  return `postgres://${user}:${password}@${members.map(({ postgres }) => postgres).join()}/${user}${options}`;
}
