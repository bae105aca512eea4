/** Senders and consumers of a standard queue, a FIFO queue, and a queue whose messages all move to dead letters in another group. */
import { SqsClient } from '../../harness/stores/messages.ts';
import { DeliveryRule } from '../verdict/delivery-rule.ts';
import type { Actor, Driver } from './actor.ts';
import type { Stage } from './stage.ts';

export const SQS: Driver<SqsClient> = {
  library: 'sqs',
  open: ([member], access) => new SqsClient(member!.sqs, access),
  close: (client) => client.close(),
  isSpent: () => true,
};

const [PLAIN, FIFO, FAILING, DEAD] = ['plain', 'ordered.fifo', 'failing', 'dead'] as const;
const HIDDEN_SECONDS = 2;
/** Delayed messages stay while members come and go. */
const DELAY_SECONDS_MAX = 20;
const LETTER_MS_MAX = 15_000;
const SEND_PAUSE_MS = 1_000;
const RECEIVE_PAUSE_MS = 250;

export class Messages {
  private readonly rule: DeliveryRule;
  /** When `drain` first found all queues empty. */
  private emptySinceMs: number | undefined;

  constructor(stage: Stage) {
    this.rule = new DeliveryRule(stage);
  }

  /** A queue that is created with its policy would join the group of its dead letters. */
  async prepare(client: SqsClient): Promise<void> {
    for (const QueueName of [DEAD, FAILING, PLAIN]) await client.call('CreateQueue', { QueueName });
    await client.call('CreateQueue', { QueueName: FIFO, Attributes: { FifoQueue: 'true' } });
    const policy = { deadLetterTargetArn: `arn:aws:sqs:us-east-1:000000000000:${DEAD}`, maxReceiveCount: 1 };
    await client.call('SetQueueAttributes', {
      QueueUrl: FAILING,
      Attributes: { RedrivePolicy: JSON.stringify(policy) },
    });
  }

  /** Never repeats a send. */
  employSender(actor: Actor<SqsClient>): void {
    const { random, stage } = actor;
    actor.repeat('sends', async (worked) => {
      await stage.pause(random.below(SEND_PAUSE_MS));
      const QueueUrl = random.pick([PLAIN, FAILING]);
      const MessageBody = `${QueueUrl}/${stage.uniqueNumber()}`;
      this.rule.sending(MessageBody, performance.now());
      await this.send(actor, { QueueUrl, MessageBody, DelaySeconds: random.below(DELAY_SECONDS_MAX) });
      worked();
    });
  }

  /** Has its own message group. Repeats a send until it is acknowledged, and sometimes beyond that. */
  employOrderedSender(actor: Actor<SqsClient>): void {
    const { random, stage } = actor;
    let body: string | undefined;
    let isDone = true;
    actor.repeat('ordered sends', async (worked) => {
      await stage.pause(random.below(2 * SEND_PAUSE_MS));
      if (isDone) {
        const follows = body;
        body = `${FIFO}/${stage.uniqueNumber()}`;
        this.rule.sending(body, performance.now(), follows);
        isDone = false;
      }
      await this.send(actor, {
        QueueUrl: FIFO,
        MessageBody: body!,
        MessageGroupId: `${actor.id}`,
        MessageDeduplicationId: body,
      });
      isDone = random.chance(0.8);
      worked();
    });
  }

  employConsumer(actor: Actor<SqsClient>): void {
    const { random, stage } = actor;
    actor.repeat('receives', async (worked) => {
      await stage.pause(random.below(RECEIVE_PAUSE_MS));
      if ((await this.consume(actor, random.pick([PLAIN, FIFO, FIFO, FAILING, DEAD]), 0.9)) > 0) worked();
    });
  }

  /** For the end of a run. Rejects while messages are left. */
  async drain(actor: Actor<SqsClient>): Promise<void> {
    for (const QueueUrl of [PLAIN, FIFO, FAILING, DEAD]) {
      while ((await this.consume(actor, QueueUrl, 1)) > 0);
      const { Attributes } = await actor.call({ kind: 'count', QueueUrl }, (client) =>
        client.call('GetQueueAttributes', { QueueUrl, AttributeNames: ['All'] }),
      );
      const left = Object.entries(Attributes!).filter(
        ([name, count]) => name.startsWith('ApproximateNumber') && Number(count) > 0,
      );
      if (left.length > 0) throw new Error(`${QueueUrl} still has messages: ${left.join(' ')}`);
    }
    // No queue counts a letter on its way between two groups.
    this.emptySinceMs ??= performance.now();
    if (this.rule.awaited().length > 0 && performance.now() < this.emptySinceMs + LETTER_MS_MAX)
      throw new Error('letters may be on their way');
    this.rule.drained();
  }

  private async send(
    actor: Actor<SqsClient>,
    input: { MessageBody: string; [name: string]: unknown },
  ): Promise<void> {
    await actor.call(
      { kind: 'send', ...input },
      async (client) => (await client.call('SendMessage', input))['MessageId'],
    );
    this.rule.sent(input.MessageBody);
  }

  /** Returns the number of messages that it received. */
  private async consume(actor: Actor<SqsClient>, queue: string, deleteShare: number): Promise<number> {
    const VisibilityTimeout = queue === FAILING ? 0 : HIDDEN_SECONDS;
    const calledAtMs = performance.now();
    const messages = await actor.call({ kind: 'receive', queue }, (client) =>
      client.receive(queue, { VisibilityTimeout, MaxNumberOfMessages: queue === FIFO ? 1 : 5 }),
    );
    const times = { calledAtMs, returnedAtMs: performance.now(), hiddenMs: 1_000 * VisibilityTimeout };
    const known = messages
      .map(({ Body, MessageId, ReceiptHandle }) => ({ body: Body, id: MessageId, ReceiptHandle, ...times }))
      .filter((delivery) => this.rule.received(actor.name, delivery));
    for (const delivery of known) {
      if (queue === FAILING || !actor.random.chance(deleteShare)) continue;
      const { body, ReceiptHandle } = delivery;
      this.rule.deleting(delivery);
      await actor.call({ kind: 'delete', body }, (client) =>
        client.call('DeleteMessage', { QueueUrl: queue, ReceiptHandle }),
      );
      this.rule.deleted(delivery, performance.now());
    }
    return messages.length;
  }
}
