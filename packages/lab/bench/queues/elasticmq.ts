/** Queues beside ElasticMQ with its defaults: one process, and everything in memory. Maven downloads it. */
import { freePorts } from '@synod/network/test/free-ports.ts';
import { until } from '@synod/network/test/until.ts';
import { QueueClient } from '../../../server/test/capabilities/queues/queue-client.ts';
import { JavaProgram } from '../../harness/java-programs.ts';
import { QueueCluster } from '../../interop/queues/cluster.ts';
import type { Comparison } from '../comparison/compare.ts';
import { recordRate } from '../comparison/rate.ts';
import { type MeasuredServer, QueueLoad } from './load.ts';

const MESSAGES = 5_000;
/** Java's compiler needs this many. */
const WARM_UP_MESSAGES = 30_000;

export async function queues(comparison: Comparison): Promise<void> {
  const loaded = async (server: MeasuredServer & AsyncDisposable) => ({
    load: await QueueLoad.open(server),
    destroy: async () => await server[Symbol.asyncDispose](),
  });
  const servers = await comparison.start({
    peerName: 'ElasticMQ',
    peer: () => startElasticMq().then(loaded),
    synod: (target) => QueueCluster.start(3, { target }).then(loaded),
  });
  await servers.once(({ load }) => load.round(WARM_UP_MESSAGES));
  await servers.inRounds(async ({ load }, record) => {
    for (const [title, rate] of Object.entries(await load.round(MESSAGES))) recordRate(record, title, rate);
  });
}

async function startElasticMq(): Promise<MeasuredServer & AsyncDisposable> {
  const [port] = await freePorts(1);
  const settings = [
    'rest-sqs.bind-hostname=127.0.0.1',
    `rest-sqs.bind-port=${port}`,
    'node-address.host=127.0.0.1',
    `node-address.port=${port}`,
    'rest-stats.enabled=false',
  ];
  const java = new JavaProgram('elasticMq', [
    ...settings.map((setting) => `-D${setting}`),
    'org.elasticmq.server.Main',
  ]);
  const client = new QueueClient(port!);
  await until(() => client.call('ListQueues').catch(() => false));
  return { clients: [client], processIds: [java.child.pid!], [Symbol.asyncDispose]: () => java.kill() };
}
