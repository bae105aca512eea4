/** Three processes that serve SQS clients, for the interop tests and the benchmark. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { until, untilReading } from '@synod/network/test/until.ts';
import { QueueClient } from '../../../server/test/capabilities/queues/queue-client.ts';
import type { TestKey } from '../../../server/test/capabilities/queues/signing.ts';
import { run } from '../../../server/test/cli/client/recorded-terminal.ts';
import { Cluster, type ClusterOptions } from '../../harness/cluster.ts';

/** No client of AWS looks for credentials or settings anywhere else. */
export const OFFLINE = {
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_CONFIG_FILE: '/dev/null',
  AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
  AWS_SDK_JS_SUPPRESS_MAINTENANCE_MODE_MESSAGE: '1',
  NO_PROXY: '127.0.0.1',
  no_proxy: '127.0.0.1',
};

export class QueueCluster {
  readonly cluster: Cluster;
  readonly clients: readonly QueueClient[];

  private constructor(cluster: Cluster, ports: readonly number[]) {
    this.cluster = cluster;
    this.clients = ports.map((port) => new QueueClient(port));
  }

  /** @param listening how many members have a port for SQS clients */
  static async start(listening = 3, options: ClusterOptions = {}): Promise<QueueCluster> {
    const ports = await freePorts(listening);
    const cluster = await Cluster.start({
      ...options,
      extraFlags: [`--access-key-file=${join(import.meta.dirname, 'passphrase.txt')}`],
      flagsOf: (place) => (place < listening ? [`--listen-sqs-urls=http://127.0.0.1:${ports[place]}`] : []),
    });
    return new QueueCluster(cluster, ports);
  }

  get processIds(): number[] {
    return this.cluster.members.map(({ processId }) => processId);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.cluster.destroy();
  }

  url(place: number): string {
    return `http://127.0.0.1:${this.clients[place]!.port}`;
  }

  /** From now on, signatures are checked. */
  async addAccessKey(): Promise<TestKey> {
    await this.synod('user add signer --no-password');
    return JSON.parse(await this.synod('access-key add signer -w json'));
  }

  /** Resolves when every member serves unsigned requests again. */
  async deleteAccessKey(): Promise<void> {
    await this.synod('user delete signer');
    for (const client of this.clients) await until(() => client.call('ListQueues').catch(() => false));
  }

  /** For each member: the sum of the samples that begin with this text. */
  metric(start: string): Promise<number[]> {
    return Promise.all(
      this.cluster.members.map(async ({ clientUrl }) => {
        const lines = (await (await fetch(`${clientUrl}/metrics`)).text()).split('\n');
        return lines
          .filter((line) => line.startsWith(start))
          .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
      }),
    );
  }

  /** The place of the member that leads the first group of queues. */
  async leader(): Promise<number> {
    const leading = await untilReading(
      () => this.metric('synod_group_is_leader{group="queues-1"}'),
      (values) => values.includes(1),
    );
    return leading.indexOf(1);
  }

  private async synod(line: string): Promise<string> {
    const { stdout, stderr } = await run([`--endpoints=${this.cluster.endpoints}`, ...line.split(' ')]);
    // These clusters have access keys and no authentication, of which the commands warn.
    assert.match(stderr, /^(Warning: authentication is off.*\n)?$/);
    return stdout;
  }
}
