/** Three processes that serve both doors and check signatures, and a way to run other programs against them. */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { type Credentials, DoorClient } from '../../../server/test/capabilities/files/door-client.ts';
import { addUserWithKey, untilOutcome } from '../../../server/test/capabilities/files/served-doors.ts';
import { Cluster, type ClusterOptions } from '../../harness/cluster.ts';

/** rclone's suite for S3 takes minutes on a busy machine. */
export const PROGRAM_TIMEOUT_MS = 900_000;

export interface DoorCluster {
  readonly cluster: Cluster;
  /** Temporary. Programs run in it, and have it as their home. */
  readonly directory: string;
  readonly key: Credentials;
  /** A client of each member. */
  readonly s3: readonly DoorClient[];
  readonly dav: readonly DoorClient[];
  /** Returns the program's output. Rejects with it if the program fails. */
  run(command: readonly string[], environment?: NodeJS.ProcessEnv): Promise<string>;
  destroy(): Promise<void>;
}

export async function startDoorCluster(memberCount = 3, options: ClusterOptions = {}): Promise<DoorCluster> {
  const directory = mkdtempSync(join(tmpdir(), 'synod-doors-'));
  const passphraseFile = join(directory, 'passphrase');
  writeFileSync(passphraseFile, randomBytes(32).toString('hex'), { mode: 0o600 });
  const clients = (await freePorts(3 * memberCount)).map((port) => new DoorClient(port));
  const [s3, dav, sqs] = [clients.splice(0, memberCount), clients.splice(0, memberCount), clients];
  const cluster = await Cluster.start({
    ...options,
    memberCount,
    extraFlags: [`--access-key-file=${passphraseFile}`],
    flagsOf: (place) => [
      `--listen-s3-urls=http://${s3[place]!.host}`,
      `--listen-webdav-urls=http://${dav[place]!.host}`,
      `--listen-sqs-urls=http://${sqs[place]!.host}`,
    ],
  });
  const destroy = async (): Promise<void> => {
    await cluster.destroy();
    rmSync(directory, { recursive: true, force: true });
  };
  try {
    const key = await addUserWithKey(cluster.endpoints, 'tester');
    for (const client of s3) await untilOutcome(client.signingWith(key), 'GET /', '200');
    // Programs get nothing else of this environment, so they find no other account, endpoint or proxy.
    const base = {
      PATH: process.env['PATH'],
      HOME: directory,
      AWS_ENDPOINT_URL: `http://${s3[0]!.host}`,
      AWS_ENDPOINT_URL_SQS: `http://${sqs[0]!.host}`,
      AWS_ENDPOINT_URL_SNS: `http://${sqs[0]!.host}`,
      AWS_ACCESS_KEY_ID: key.id,
      AWS_SECRET_ACCESS_KEY: key.secret,
      AWS_DEFAULT_REGION: 'us-east-1',
      AWS_EC2_METADATA_DISABLED: 'true',
    };
    return {
      cluster,
      directory,
      key,
      s3: s3.map((client) => client.signingWith(key)),
      dav: dav.map((client) => client.withPassword(key)),
      run: (command, more) => runIn(directory, command, { ...base, ...more }),
      destroy,
    };
  } catch (error) {
    await destroy();
    throw error;
  }
}

function runIn(cwd: string, [program, ...words]: readonly string[], env: NodeJS.ProcessEnv): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { cwd, env, timeout: PROGRAM_TIMEOUT_MS, maxBuffer: 2 ** 26 };
    execFile(program!, words, options, (error, output) =>
      error === null ? resolve(output) : reject(new Error(`${error.message}\n${output}`)),
    ).stdin?.end();
  });
}
