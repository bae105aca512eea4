/** Three nodes of Garage. Like Synod they keep three copies, and answer when two are synced. */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { persistently } from '@synod/network/test/until.ts';
import { DoorClient } from '../../../server/test/capabilities/files/door-client.ts';
import { Cluster } from '../../harness/cluster.ts';
import type { MemberOptions, MemberProcess } from '../../harness/member-process.ts';
import { target } from '../../harness/target.ts';
import type { ObjectServer } from './minio.ts';

const randomHex = (bytes: number): string => randomBytes(bytes).toString('hex');
const settingsFile = (node: MemberProcess): string => `${node.options.dataDir}.toml`;

export async function startGarage(): Promise<ObjectServer> {
  const cluster = await Cluster.prepare({ target: { ...target, command: 'garage', leadingArguments: [] } });
  const first = cluster.members[0]!;
  const garage = async (line: string, node = first): Promise<string> =>
    (await promisify(execFile)('garage', ['-c', settingsFile(node), ...line.split(' ')])).stdout.trim();
  const secret = randomHex(32);
  for (const node of cluster.members) {
    writeFileSync(settingsFile(node), settingsOf(node.options, secret));
    node.spawn(['-c', settingsFile(node), 'server']);
    await persistently(() => garage('status', node));
    const id = await garage('node id --quiet', node);
    if (node !== first) await garage(`node connect ${id}`);
    await persistently(() => garage(`layout assign --zone ${node.name} --capacity 100G ${id.split('@')[0]}`));
  }
  await garage('layout apply --version 1');
  const key = { id: `GK${randomHex(12)}`, secret: randomHex(32) };
  await persistently(() => garage(`key import --yes ${key.id} ${key.secret}`));
  await garage(`key allow --create-bucket ${key.id}`);
  return {
    client: new DoorClient(first.options.clientPort).signingWith(key),
    processIds: cluster.members.map(({ processId }) => processId),
    destroy: () => cluster.destroy(),
  };
}

function settingsOf({ dataDir, clientPort, peerPort }: MemberOptions, secret: string): string {
  return `replication_factor = 3
metadata_dir = ${JSON.stringify(`${dataDir}/metadata`)}
data_dir = ${JSON.stringify(`${dataDir}/data`)}
metadata_fsync = true
data_fsync = true
compression_level = "none"
rpc_secret = "${secret}"
rpc_bind_addr = "127.0.0.1:${peerPort}"
rpc_public_addr = "127.0.0.1:${peerPort}"
[s3_api]
api_bind_addr = "127.0.0.1:${clientPort}"
s3_region = "us-east-1"
`;
}
