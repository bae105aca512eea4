/** Members in this process that serve both doors. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { until } from '@synod/network/test/until.ts';
import type { FileSettings } from '../../../src/capabilities/files/doors/door-config.ts';
import { type ClusterOptions, type Ending, TestCluster } from '../../member/test-cluster.ts';
import { type Credentials, DoorClient } from './door-client.ts';

const ANY_PORT = ['http://127.0.0.1:0'];
export const SETTINGS: FileSettings = {
  s3Urls: ANY_PORT,
  webdavUrls: ANY_PORT,
  region: 'us-east-1',
  domains: ['localhost'],
  allowsAnonymous: false,
  reserveBytes: 0,
};

export interface ServedDoors {
  readonly s3: DoorClient;
  readonly dav: DoorClient;
  /** For `synod`. */
  readonly endpoint: string;
}

export async function serveDoors(
  ending: Ending,
  settings: Partial<FileSettings> = {},
  options: ClusterOptions = {},
): Promise<ServedDoors> {
  const cluster = await TestCluster.started(ending, {
    ...options,
    size: 1,
    files: { ...SETTINGS, ...settings },
  });
  const { protocolPorts, clientPorts } = cluster.members[0]!.running!;
  const s3 = new DoorClient(protocolPorts['s3']![0]!);
  await untilOutcome(s3, 'GET /', '200');
  return { s3, dav: new DoorClient(protocolPorts['webdav']![0]!), endpoint: `127.0.0.1:${clientPorts[0]}` };
}

export function untilOutcome(client: DoorClient, line: string, outcome: string): Promise<true> {
  return until(`${line} gives ${outcome}`, async () => (await client.send(line)).outcome === outcome);
}

/** Runs a command whose arguments have no spaces, and returns its output. */
export async function synod(endpoint: string, line: string): Promise<string> {
  const main = join(import.meta.dirname, '../../../src/synod.js');
  return (
    await promisify(execFile)(process.execPath, [
      main,
      ...line.split(' '),
      `--endpoints=${endpoint}`,
      '--command-timeout=60s',
      '--dial-timeout=60s',
    ])
  ).stdout;
}

/** The user's password is `NAME-password`. */
export async function addUserWithKey(endpoint: string, name: string): Promise<Credentials> {
  await synod(endpoint, `user add ${name}:${name}-password`);
  return JSON.parse(await synod(endpoint, `access-key add ${name} -w json`));
}
