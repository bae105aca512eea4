/** The results of jobs. A write sends an id twice, and finishes the job. Writes must not overlap, or they take each other's jobs. */
import type { AnsweredJob } from '@synod/client/queue-messages.ts';
import { SqsClient } from './messages.ts';
import type { Item, Store } from './store.ts';

/** Ends the body of the second send. Nobody finishes such a job, so it would stay in the queue. */
const AGAIN = ' again';
/** Keeps the jobs of failed writes out of the way. */
const HIDDEN_SECONDS = 36_000;
const READERS = 16;

export const JOBS: Store = {
  name: 'jobs',
  groups: /^queues-/,
  valueBytesMax: 200,
  writeCost: 4,
  open(at, access, space) {
    const sqs = new SqsClient(at.sqs, access);
    const QueueUrl = `${space}-jobs`;
    const resultOf = async (Id: string): Promise<Item[]> => {
      const { Job } = (await sqs.call('GetJob', { QueueUrl, Id })) as { Job?: AnsweredJob };
      return Job?.Result === undefined ? [] : [[Id, JSON.parse(Job.Result)]];
    };
    return {
      prepare: () => sqs.call('CreateQueue', { QueueName: QueueUrl }),
      async create(Id, value) {
        const send = (MessageBody: string) => sqs.call('SendJob', { QueueUrl, Id, MessageBody });
        const repeatsEarly = Math.random() < 0.5;
        await send(Id);
        if (repeatsEarly) await send(Id + AGAIN);
        const messages = await sqs.receive(QueueUrl, { VisibilityTimeout: HIDDEN_SECONDS });
        const ReceiptHandle = messages.find(({ Body }) => Body === Id)?.ReceiptHandle;
        if (ReceiptHandle === undefined) throw new Error(`the job ${Id} was not received`);
        await sqs.call('FinishMessage', { QueueUrl, ReceiptHandle, Result: JSON.stringify(value) });
        if (!repeatsEarly) await send(Id + AGAIN);
      },
      async readAll(names) {
        const items = (await sqs.peek(QueueUrl))
          .filter((body) => body.endsWith(AGAIN))
          .map((body): Item => [`the second job ${body.replace(AGAIN, '')}`, body]);
        for (let from = 0; from < names.length; from += READERS)
          items.push(...(await Promise.all(names.slice(from, from + READERS).map(resultOf))).flat());
        return items;
      },
      close: () => sqs.close(),
    };
  },
};
