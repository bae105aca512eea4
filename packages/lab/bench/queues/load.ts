/** Closed loops of clients on one queue. Each call has an invocation id, as those of the SDKs of AWS. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import {
  entries,
  type Output,
  type QueueClient,
} from '../../../server/test/capabilities/queues/queue-client.ts';
import { signed, type TestKey } from '../../../server/test/capabilities/queues/signing.ts';
import { measureRate, type Rate } from '../comparison/rate.ts';

export interface MeasuredServer {
  /** The loops are spread over these. */
  readonly clients: readonly QueueClient[];
  readonly processIds: readonly number[];
}

type Step = (client: QueueClient) => Promise<unknown>;

const LOOPS = 32;
const MESSAGE = { MessageBody: 'x'.repeat(256) };
const BATCH = entries(10, MESSAGE);

export class QueueLoad {
  key: TestKey | undefined;
  private readonly server: MeasuredServer;
  private readonly url: unknown;

  private constructor(server: MeasuredServer, url: unknown) {
    this.server = server;
    this.url = url;
  }

  static async open(server: MeasuredServer): Promise<QueueLoad> {
    return new QueueLoad(
      server,
      (await server.clients[0]!.call('CreateQueue', { QueueName: 'load' }))['QueueUrl'],
    );
  }

  /** Every kind of call. The queue has as many messages afterwards as before. */
  async round(count: number): Promise<Record<string, Rate>> {
    return {
      'sends, single': await this.send(count),
      'receives and deletes, single': await this.drain(count, 1),
      'sends by ten': await this.sendByTen(4 * count),
      'receives and deletes by ten': await this.drain(4 * count, 10),
    };
  }

  send(count: number): Promise<Rate> {
    return this.run(count, 1, (client) => this.call(client, 'SendMessage', MESSAGE));
  }

  /** Sends that the member reads and checks, but that never reach the log. */
  sendNowhere(count: number): Promise<Rate> {
    return this.run(count, 1, (client) =>
      assert.rejects(this.call(client, 'SendMessage', { ...MESSAGE, DelaySeconds: -1 })),
    );
  }

  sendByTen(count: number): Promise<Rate> {
    return this.run(count, 10, (client) => this.call(client, 'SendMessageBatch', BATCH));
  }

  call(client: QueueClient, action: string, fields: object): Promise<Output> {
    const input = { QueueUrl: this.url, ...fields };
    const signature = this.key && signed(this.key, action, input).headers;
    return client.call(action, input, {
      headers: { 'amz-sdk-invocation-id': randomUUID(), 'amz-sdk-request': 'attempt=1', ...signature },
    });
  }

  private drain(count: number, each: number): Promise<Rate> {
    return this.run(count, each, async (client) => {
      const { Messages = [] } = await this.call(client, 'ReceiveMessage', { MaxNumberOfMessages: each });
      assert.equal(Messages.length, each);
      const Entries = Messages.map(({ ReceiptHandle }, at) => ({ Id: `e${at}`, ReceiptHandle }));
      if (each === 1) await this.call(client, 'DeleteMessage', { ReceiptHandle: Entries[0]!.ReceiptHandle });
      else
        assert.equal((await this.call(client, 'DeleteMessageBatch', { Entries })).Successful?.length, each);
    });
  }

  private run(count: number, each: number, step: Step): Promise<Rate> {
    return runLoops(this.server, { count, each }, step);
  }
}

/** Repeats a step that handles `each` messages, until `count` are done. */
export function runLoops(
  { clients, processIds }: MeasuredServer,
  { count, each }: Record<'count' | 'each', number>,
  step: Step,
): Promise<Rate> {
  let begun = 0;
  const loop = async (at: number): Promise<void> => {
    while (begun < count) {
      begun += each;
      await step(clients[at % clients.length]!);
    }
  };
  return measureRate(processIds, async () => {
    await Promise.all(Array.from({ length: LOOPS }, (_, at) => loop(at)));
    return begun;
  });
}

/** Runs rounds on the loads in turn. @returns a line for each kind of call and load, with the medians */
export async function alternate(
  loads: Record<string, Pick<QueueLoad, 'round'>>,
  { count, rounds, warmUps }: Record<'count' | 'rounds' | 'warmUps', number>,
): Promise<string[]> {
  const measured: [string, Rate][] = [];
  for (let round = -warmUps; round < rounds; round++)
    for (const [name, load] of Object.entries(loads)) {
      const rates = Object.entries(await load.round(count));
      process.stderr.write(`  ${name}: ${rates.map(([, rate]) => Math.round(rate.perSecond)).join(' ')}\n`);
      if (round >= 0) for (const [kind, rate] of rates) measured.push([`${kind}: ${name}`, rate]);
    }
  return Array.from(
    Map.groupBy(measured, ([title]) => title),
    ([title, own]) => {
      const rates = own.map(([, rate]) => Math.round(rate.perSecond));
      return `${title}: ${median(rates)} a second (${rates.join(', ')}), ${median(own.map(([, rate]) => rate.cpuMicroseconds))} µs of processor each`;
    },
  ).sort();
}

export function median(values: readonly number[]): number {
  return Math.round(values.toSorted((one, other) => one - other)[values.length >> 1]!);
}
