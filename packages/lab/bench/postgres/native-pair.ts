/** The same PostgreSQL without Synod: a primary on a TCP port, with one synchronous standby. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { findPrograms } from '../../../server/src/capabilities/postgres/server/programs.ts';
import {
  eventually,
  execute,
  PASSWORD,
  POSTGRES_BIN,
  urlOf,
  valueAt,
} from '../../interop/postgres/cluster.ts';

export async function withNativePair(work: (url: string) => Promise<void>): Promise<void> {
  const { directory: bin, account } = await findPrograms({
    binDirectory: POSTGRES_BIN,
    systemUser: undefined,
  });
  const cwd = mkdtempSync(join(tmpdir(), 'native-postgres-'));
  if (account !== undefined) chownSync(cwd, account.uid, account.gid);
  const options = { cwd, uid: account?.uid, gid: account?.gid, env: { LC_ALL: 'C' } };
  const servers: ChildProcess[] = [];
  const start = (...args: string[]): number =>
    servers.push(spawn(join(bin, 'postgres'), [...args, '-k', ''], { ...options, stdio: 'ignore' }));
  try {
    writeFileSync(join(cwd, 'password'), PASSWORD);
    await execute(
      join(bin, 'initdb'),
      ['-D', 'primary', '-U', 'postgres', '-E', 'UTF8', '-k', '-A', 'scram-sha-256', '--pwfile=password'],
      options,
    );
    await execute('cp', ['-a', 'primary', 'standby'], { cwd });
    writeFileSync(join(cwd, 'standby', 'standby.signal'), '');
    const [port] = await freePorts(1);
    const url = urlOf(port!);
    start('-D', 'primary', '-h', '127.0.0.1', '-p', String(port), '--synchronous_standby_names=*');
    await eventually('the primary starts', () => valueAt(url, 'select 1'));
    start('-D', 'standby', '-h', '127.0.0.1', '-p', String(await freePorts(1)), `--primary_conninfo=${url}`);
    await eventually(
      'the standby follows',
      async () => (await valueAt(url, 'select sync_state from pg_stat_replication')) === 'sync',
    );
    await work(url);
  } finally {
    await Promise.all(servers.map((server) => server.kill('SIGQUIT') && once(server, 'exit')));
    rmSync(cwd, { recursive: true });
  }
}
