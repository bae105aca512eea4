/** MinIO on one temporary directory, without its console and without calls to its makers. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { until } from '@synod/network/test/until.ts';
import { type Credentials, DoorClient } from '../../../server/test/capabilities/files/door-client.ts';

export interface ObjectServer {
  readonly client: DoorClient;
  readonly processIds: readonly number[];
  /** Only Synod has keys too. */
  readonly keysEndpoint?: string;
  destroy(): Promise<void>;
}

export async function startMinio(): Promise<ObjectServer & { readonly key: Credentials }> {
  const directory = mkdtempSync(join(tmpdir(), 'synod-minio-'));
  const key = { id: 'benchmark', secret: randomUUID() };
  const client = new DoorClient((await freePorts(1))[0]!).signingWith(key);
  const env = {
    PATH: process.env['PATH'],
    HOME: directory,
    MINIO_ROOT_USER: key.id,
    MINIO_ROOT_PASSWORD: key.secret,
    MINIO_UPDATE: 'off',
    MINIO_BROWSER: 'off',
    MINIO_CALLHOME_ENABLE: 'off',
  };
  const server = spawn('minio', ['server', '--quiet', '--address', client.host, join(directory, 'data')], {
    env,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  await until('MinIO serves', () => client.ok('GET /').then(Boolean, () => false));
  return {
    client,
    key,
    processIds: [server.pid!],
    async destroy() {
      if (server.kill('SIGKILL')) await once(server, 'exit');
      rmSync(directory, { recursive: true, force: true });
    },
  };
}
