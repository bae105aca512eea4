/** The table's requests for queues, over SQS and through Synod's own call. */
import { ACTIONS } from '../../src/capabilities/queues/actions/action-list.ts';
import { signed } from '../capabilities/queues/signing.ts';
import type { Surface } from './authority-table.ts';
import { type GuardedMember, SECRET } from './guarded-member.ts';
import { inWords, type Reply, type Sender } from './secure-requests.ts';

export async function sendSqs(
  member: GuardedMember,
  { tls, key, signatureAgeMs = 0 }: Sender,
  action: string,
  body: object,
): Promise<Reply> {
  const headers = {
    ...(key && (signed(key, action, body, Date.now() - signatureAgeMs).headers as object)),
    'content-type': 'application/x-amz-json-1.0',
    'x-amz-target': `AmazonSQS.${action}`,
  };
  return inWords(await tls.http(member.port('sqs'), 'POST /', { headers, body }));
}

/** A queue with one message. */
export async function seedQueue(member: GuardedMember, name = member.newName()): Promise<string> {
  const Policy = JSON.stringify({ Statement: [{ Sid: 'old' }, { Sid: SECRET }] });
  await member.own('queues CreateQueue', { QueueName: name, tags: { old: SECRET }, Attributes: { Policy } });
  await member.own('queues SendMessage', { QueueUrl: name, MessageBody: SECRET });
  return name;
}

export function queueSurface(member: GuardedMember): Surface {
  let input: object;
  const ask = <Output>(action: string, more = {}) =>
    member.own<Output>(`queues ${action}`, { ...input, ...more });
  return {
    served: () => ACTIONS.keys(),
    forms: () => ['SQS', 'own call'],
    state: () =>
      Promise.allSettled(
        ['ListQueues', 'GetQueueAttributes', 'ListQueueTags', 'ListMessageMoveTasks'].map((action) =>
          ask(action),
        ),
      ),
    async prepare(call) {
      const name = await seedQueue(member);
      const arn = `arn:aws:sqs:us-east-1:000000000000:${name}`;
      input = inputFor(name, arn);
      const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: arn, maxReceiveCount: 1 });
      if (/Queues|Start/.test(call))
        await ask('CreateQueue', { QueueName: `${name}-${SECRET}`, Attributes: { RedrivePolicy } });
      const received = /^(Delete|Change)Message/.test(call)
        ? await ask<{ Messages: { ReceiptHandle: string }[] }>('ReceiveMessage', {
            VisibilityTimeout: 43_200,
          })
        : undefined;
      const entry = {
        Id: 'a',
        MessageBody: 'new',
        ReceiptHandle: received?.Messages[0]?.ReceiptHandle,
        VisibilityTimeout: received ? 0 : 600,
      };
      input = {
        ...input,
        ...entry,
        Entries: [entry],
        QueueName: call === 'CreateQueue' ? `${name}-new` : name,
        Label: call === 'AddPermission' ? 'new' : 'old',
      };
    },
    send: (call, sender, form) =>
      form === 'SQS' ? sendSqs(member, sender, call, input) : member.ownCall(sender, `queues ${call}`, input),
  };
}

/** Actions ignore the parameters of other actions. */
function inputFor(name: string, arn: string): object {
  return {
    QueueUrl: name,
    QueueNamePrefix: name,
    SourceArn: arn,
    TaskHandle: btoa(JSON.stringify({ taskId: 'none', sourceArn: arn })),
    AttributeNames: ['All'],
    Attributes: { DelaySeconds: '1' },
    Tags: { new: 'tag' },
    TagKeys: ['old'],
    AWSAccountIds: ['000000000000'],
    Actions: ['*'],
  };
}
