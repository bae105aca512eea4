/** The same PostgreSQL without Synod: a primary behind HAProxy, whose commits wait for one of two standbys. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { installBundle } from '../../../server/src/capabilities/postgres/commands/install.ts';
import { findPrograms } from '../../../server/src/capabilities/postgres/server/programs.ts';
import {
  eventually,
  execute,
  PASSWORD,
  POSTGRES_BIN,
  urlOf,
  valueAt,
} from '../../interop/postgres/cluster.ts';
import { distantRelay } from './zones.ts';

export async function startNativeCluster(
  isInZones = false,
): Promise<{ url: string; destroy(): Promise<void> }> {
  if (POSTGRES_BIN === 'npm') await installBundle();
  const { directory: bin, account } = await findPrograms({
    binDirectory: POSTGRES_BIN,
    systemUser: undefined,
  });
  const cwd = mkdtempSync(join(tmpdir(), 'native-postgres-'));
  if (account !== undefined) chownSync(cwd, account.uid, account.gid);
  const options = { cwd, uid: account?.uid, gid: account?.gid, env: { LC_ALL: 'C' } };
  const servers: ChildProcess[] = [];
  const start = (name: string, port: number, setting: string): void => {
    const words = ['-D', name, '-h', '127.0.0.1', '-p', String(port), '-k', '', setting];
    servers.push(spawn(join(bin, 'postgres'), words, { ...options, stdio: 'ignore' }));
  };
  writeFileSync(join(cwd, 'password'), PASSWORD);
  await execute(
    join(bin, 'initdb'),
    ['-D', 'primary', '-U', 'postgres', '-E', 'UTF8', '-k', '-A', 'scram-sha-256', '--pwfile=password'],
    options,
  );
  const [proxyPort = 0, port = 0, relayPort = 0, ...standbyPorts] = await freePorts(5);
  const relay = await distantRelay(relayPort, port);
  for (const standbyPort of standbyPorts) {
    const name = `standby-${standbyPort}`;
    await execute('cp', ['-a', 'primary', name], { cwd });
    writeFileSync(join(cwd, name, 'standby.signal'), '');
    start(name, standbyPort, `--primary_conninfo=${urlOf(isInZones ? relayPort : port)}`);
  }
  start('primary', port, '--synchronous_standby_names=ANY 1 (*)');
  writeFileSync(
    join(cwd, 'haproxy.cfg'),
    `global\n maxconn 100\nlisten postgres\n mode tcp\n bind 127.0.0.1:${proxyPort}\n server primary 127.0.0.1:${port}\n`,
  );
  servers.push(spawn('haproxy', ['-f', 'haproxy.cfg'], { cwd, stdio: 'ignore' }));
  const url = urlOf(proxyPort);
  await eventually(
    'both standbys follow',
    async () =>
      (await valueAt(url, "select count(*) from pg_stat_replication where sync_state = 'quorum'")) === '2',
  );
  return {
    url,
    async destroy() {
      for (const server of servers.toReversed()) if (server.kill('SIGINT')) await once(server, 'exit');
      relay.close();
      rmSync(cwd, { recursive: true });
    },
  };
}
