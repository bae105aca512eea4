/** Opens each database of a rehearsal's copy, and counts its tables. */
import { counted } from '@synod/dashboard/text/quantities.ts';
import type { CopyReader } from '../../../host/contract/managed.ts';
import { connectTo, databaseUrl } from './database-url.ts';

/** A limit of -2 marks a database whose DROP was interrupted. */
const DATABASES =
  'select datname from pg_database where datallowconn and not datistemplate and datconnlimit <> -2';
const TABLES = 'select count(*) from pg_stat_user_tables';

export async function survey({ variables }: CopyReader): Promise<string> {
  const { DATABASE_URL = '', PGSSLROOTCERT = '' } = variables;
  const url = databaseUrl({ url: DATABASE_URL });
  url.options.set('sslrootcert', PGSSLROOTCERT);
  const ask = async (database: string, sql: string): Promise<string[]> => {
    const connection = await connectTo({ ...url, database });
    return (await connection.query(sql).finally(() => connection.close())).flat();
  };
  const databases = await ask('template1', DATABASES);
  let tables = 0;
  for (const database of databases) tables += Number(await ask(database, TABLES));
  return `${counted(tables, 'table')} in ${counted(databases.length, 'database')}`;
}
