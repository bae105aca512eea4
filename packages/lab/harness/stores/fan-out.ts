/** Writes that must arrive in two groups: a publish in two queues, and an upload in its bucket and as an event in a queue. */
import { randomUUID } from 'node:crypto';
import { until } from '@synod/network/test/until.ts';
import { attributeFields, RAW } from '../../../server/test/capabilities/queues/topic-client.ts';
import { S3Client } from './files.ts';
import { queueArnOf, SqsClient } from './messages.ts';
import { type Item, PARTIAL, type Store } from './store.ts';
import { successful } from './web-client.ts';

/** Begins the texts that a reader writes. All others are `NAME.VALUE`. */
const MARK = 'mark-';

/** The topic lies in the group of one of its two queues. */
export const PUBLISHES: Store = {
  name: 'publishes',
  groups: /^queues-/,
  valueBytesMax: 200,
  writeCost: 3,
  open(at, access, space) {
    const sqs = new SqsClient(at.sqs, access);
    const queues = [`${space}-copies-1`, `${space}-copies-2`];
    const publish = (Message: string) => sqs.callSns('Publish', { TopicArn: space, Message });
    return {
      async prepare() {
        await sqs.callSns('CreateTopic', { Name: space });
        for (const QueueName of queues) {
          await sqs.call('CreateQueue', { QueueName, tags: { 'synod:group': QueueName.at(-1) } });
          const subscription = { TopicArn: space, Protocol: 'sqs', Endpoint: queueArnOf(QueueName) };
          await sqs.callSns('Subscribe', { ...subscription, ...attributeFields(RAW) });
        }
      },
      create: (name, value) => publish(`${name}.${value}`),
      async readAll() {
        const mark = MARK + randomUUID();
        await publish(mark);
        return itemsIn(await Promise.all(queues.map((queue) => bodiesBefore(sqs, { queue, mark }))));
      },
      close: () => sqs.close(),
    };
  },
};

export const UPLOAD_EVENTS: Store = {
  name: 'events',
  groups: /^(files$|queues-)/,
  valueBytesMax: 16,
  writeCost: 4,
  open(at, access, space) {
    const [s3, sqs] = [new S3Client(at.s3, access), new SqsClient(at.sqs, access)];
    const [bucket, queue] = [`${space}-uploads`, `${space}-events`];
    const upload = (key: string) => successful(s3.send(`PUT /${bucket}/${key}`, {}, key));
    return {
      async prepare() {
        await sqs.call('CreateQueue', { QueueName: queue });
        await successful(s3.send(`PUT /${bucket}`, {}), 409);
        const rule = `<Queue>${queueArnOf(queue)}</Queue><Event>s3:ObjectCreated:*</Event>`;
        const rules = `<NotificationConfiguration><QueueConfiguration>${rule}</QueueConfiguration></NotificationConfiguration>`;
        await successful(s3.send(`PUT /${bucket}?notification=`, {}, rules));
      },
      create: (name, value) => upload(`${name}.${value}`),
      async readAll() {
        const keys = await s3.list(bucket);
        const mark = MARK + randomUUID();
        await upload(mark);
        const [events, keysNow] = await Promise.all([bodiesBefore(sqs, { queue, mark }), s3.list(bucket)]);
        if (keysNow.length > keys.length + 1) throw new Error('an unanswered upload took effect meanwhile');
        return itemsIn([keys, events.map((body) => JSON.parse(body).Records[0].s3.object.key)]);
      },
      close() {
        s3.close();
        sqs.close();
      },
    };
  },
};

/** An item appears as often as in the place that has it most often. It is `PARTIAL` if a place lacks it. */
export function itemsIn(places: readonly (readonly string[])[]): Item[] {
  const copies = places.map((texts) => Map.groupBy(texts, (text) => text));
  return [...new Set(places.flat())].flatMap((text) => {
    if (text.startsWith(MARK)) return [];
    const [name, value] = text.split('.') as [string, string];
    const counts = copies.map((place) => place.get(text)?.length ?? 0);
    return new Array<Item>(Math.max(...counts)).fill([name, counts.includes(0) ? PARTIAL : value]);
  });
}

/** Copies and events keep their order (TP4), so no earlier one is on its way when the mark has arrived. */
function bodiesBefore(sqs: SqsClient, { queue, mark }: { queue: string; mark: string }): Promise<string[]> {
  return until(`${mark} arrives in ${queue}`, async () => {
    const bodies = await sqs.peek(queue);
    const end = bodies.findIndex((body) => body.includes(mark));
    return end >= 0 && bodies.slice(0, end);
  });
}
