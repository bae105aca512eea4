/** Sends the same random requests of KV and Lease to a cluster and to a real etcd over gRPC, and compares the answers. */
import { test } from 'node:test';
import { Cluster } from '../../../harness/cluster.ts';
import { sharedCluster } from '../../../harness/shared-cluster.ts';
import { targetNamed } from '../../../harness/target.ts';
import { GrpcChannel } from '../grpc/channel.ts';
import { compareKeyspaces } from './comparison/keyspace.ts';

const SEED = Number(process.env['SYNOD_INTEROP_SEED'] ?? 20_240_229);
const REQUESTS = Number(process.env['SYNOD_INTEROP_REQUESTS'] ?? 10_000);

let reference: Cluster;
const cluster = sharedCluster(
  {},
  {
    started: async () => {
      reference = await Cluster.start({ target: targetNamed('etcd'), memberCount: 1 });
    },
    stopping: () => reference?.destroy(),
  },
);

test(`${REQUESTS} random requests of KV and Lease, seed ${SEED}`, async (context) => {
  const members = cluster().members.map((member) => new GrpcChannel(member));
  const etcd = new GrpcChannel(reference.members[0]!);
  await compareKeyspaces(context, { etcd, members, seed: SEED, count: REQUESTS });
  for (const channel of [...members, etcd]) channel.close();
});
