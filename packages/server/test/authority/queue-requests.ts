/** The table's requests for queues, over SQS and through Synod's own call. */
import { BURST_ACTIONS } from '@synod/client/queue-messages.ts';
import { until } from '@synod/network/test/until.ts';
import { ACTIONS } from '../../src/capabilities/queues/actions/action-list.ts';
import { EVENT_ACTIONS } from '../../src/capabilities/queues/topics/events.ts';
import { TOPIC_ACTIONS } from '../../src/capabilities/queues/topics/topic-actions.ts';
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
  const Policy = JSON.stringify({ Statement: ['old', SECRET].map((Sid) => ({ Sid, Effect: 'Allow' })) });
  await member.own('queues CreateQueue', { QueueName: name, tags: { old: SECRET }, Attributes: { Policy } });
  await member.own('queues SendMessage', { QueueUrl: name, MessageBody: SECRET });
  return name;
}

export function queueSurface(member: GuardedMember): Surface {
  let input: object;
  const ask = <Output>(action: string, more = {}) =>
    member.own<Output>(`queues ${action}`, { ...input, ...more });
  return {
    served: () => [...ACTIONS.keys(), ...BURST_ACTIONS.map((action) => `${action}Burst`)],
    forms: (call) => (call.endsWith('Burst') ? ['own call'] : ['SQS', 'own call']),
    state: () =>
      Promise.allSettled([
        ...[
          'ListQueues',
          'GetQueueAttributes',
          'ListQueueTags',
          'ListMessageMoveTasks',
          'GetJob',
          'ListFailedJobs',
          'ListRecurringJobs',
        ].map((action) => ask(action)),
        ask<{ Queues: { IsPaused: boolean }[] }>('DescribeQueues').then(({ Queues }) => Queues[0]?.IsPaused),
      ]),
    async prepare(call) {
      const name = await seedQueue(member);
      const arn = `arn:aws:sqs:us-east-1:000000000000:${name}`;
      input = inputFor(name, arn);
      const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: arn, maxReceiveCount: 1 });
      if (/Queues|Start/.test(call))
        await ask('CreateQueue', { QueueName: `${name}-${SECRET}`, Attributes: { RedrivePolicy } });
      const needsJob = /(Get|Retry|Remove)Job$|FailedJobs|Progress/.test(call);
      const Id = needsJob ? await seedJob(ask, call) : 'a';
      if (call.includes('Recurring')) await ask('SetRecurringJob', { Id, MessageBody: SECRET });
      const received = /^(Delete|Change|Fail|Finish|Postpone)Message|Progress/.test(call)
        ? await ask<{ Messages: { ReceiptHandle: string }[] }>('ReceiveMessage', {
            VisibilityTimeout: 43_200,
          })
        : undefined;
      const entry = {
        Id,
        MessageBody: 'new',
        ReceiptHandle: received?.Messages[0]?.ReceiptHandle,
        VisibilityTimeout: received ? 0 : 600,
      };
      input = {
        ...input,
        ...entry,
        Entries: [entry],
        Calls: [{ Input: { ...input, ...entry, Entries: [entry] } }],
        QueueName: call === 'CreateQueue' ? `${name}-new` : name,
        Label: call === 'AddPermission' ? 'new' : 'old',
      };
    },
    send: (call, sender, form) =>
      form === 'SQS' ? sendSqs(member, sender, call, input) : member.ownCall(sender, `queues ${call}`, input),
  };
}

/** Makes the message of the queue a dead letter, unless the call needs it held. @returns its id */
async function seedJob(
  ask: <Output>(action: string, more?: object) => Promise<Output>,
  call: string,
): Promise<string> {
  const { Messages } = await ask<{ Messages: { MessageId: string; ReceiptHandle: string }[] }>(
    'ReceiveMessage',
    { VisibilityTimeout: 0 },
  );
  const { MessageId, ReceiptHandle } = Messages[0]!;
  if (call === 'ReportProgress') return MessageId;
  const { QueueUrl } = await ask<{ QueueUrl: string }>('GetQueueUrl');
  await ask('CreateQueue', { QueueName: `${QueueUrl.split('/').at(-1)}-dead` });
  await ask('FailMessage', { ReceiptHandle, IsFinal: 'true' });
  await until(async () => (await ask<{ Jobs: [] }>('ListFailedJobs')).Jobs.length > 0);
  return MessageId;
}

/** Actions ignore the parameters of other actions. */
function inputFor(name: string, arn: string): object {
  return {
    QueueUrl: name,
    QueueName: name,
    QueueNamePrefix: name,
    Error: 'failed',
    Progress: '1',
    Result: '1',
    IsPaused: 'true',
    State: 'waiting',
    EverySeconds: 86_400,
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

/** A topic with one subscribed queue of the same name. */
export function topicSurface(member: GuardedMember): Surface {
  let input: object;
  const ask = <Output>(action: string, more = {}) =>
    member.own<Output>(`queues ${action}`, { ...input, ...more });
  return {
    served: () => [...TOPIC_ACTIONS.keys(), ...EVENT_ACTIONS.keys()],
    forms: (call) => (EVENT_ACTIONS.has(call) ? ['SQS', 'own call'] : ['own call']),
    state: () =>
      Promise.allSettled([
        ...['ListTopics', 'GetTopicAttributes', 'ListTagsForResource', 'DescribeTopic'].map((action) =>
          ask(action),
        ),
        ask<{ Messages: [] }>('PeekMessages').then(({ Messages }) => Messages.length),
      ]),
    async prepare(call) {
      const name = await seedQueue(member);
      const [Endpoint, TopicArn] = ['sqs', 'sns'].map(
        (kind) => `arn:aws:${kind}:us-east-1:000000000000:${name}`,
      );
      input = { Name: name, QueueUrl: name, TopicArn, ResourceArn: TopicArn, Endpoint, Protocol: 'sqs' };
      await ask('CreateTopic', { Tags: [{ Key: 'old', Value: 'tag' }] });
      if (call.endsWith('Topics')) await ask('CreateTopic', { Name: `${name}-${SECRET}` });
      const subscription = call === 'Subscribe' ? {} : await ask<object>('Subscribe');
      const isOfTopic = call === 'SetTopicAttributes';
      input = {
        ...input,
        ...subscription,
        Name: `${name}-new`,
        Message: 'new',
        Entries: [{ Id: 'a', Message: 'new' }],
        AttributeName: isOfTopic ? 'DisplayName' : 'RawMessageDelivery',
        AttributeValue: 'true',
        Tags: [{ Key: 'new', Value: 'tag' }],
        TagKeys: ['old'],
        ...(EVENT_ACTIONS.has(call) && {
          TargetArn: Endpoint,
          Source: name,
          Events: [{ Sequence: 1, Body: 'new' }],
        }),
      };
    },
    send: (call, sender, form) =>
      form === 'SQS' ? sendSqs(member, sender, call, input) : member.ownCall(sender, `queues ${call}`, input),
  };
}
