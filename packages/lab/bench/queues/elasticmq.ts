/** ElasticMQ with its defaults: one process, and everything in memory. Maven downloads it. */
import { freePorts } from '@synod/network/test/free-ports.ts';
import { until } from '@synod/network/test/until.ts';
import { QueueClient } from '../../../server/test/capabilities/queues/queue-client.ts';
import { JavaProgram } from '../../harness/java-programs.ts';
import type { MeasuredServer } from './load.ts';

export async function startElasticMq(): Promise<MeasuredServer & AsyncDisposable> {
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
