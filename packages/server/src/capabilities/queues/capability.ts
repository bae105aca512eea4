/** Durable queues and topics, for clients of Amazon SQS and SNS and for Synod's own. */

import { counted } from '@synod/dashboard/text/quantities.ts';
import type { Capability } from '../../host/contract/capability.ts';
import { identityVariables, signingVariables } from '../../host/contract/managed.ts';
import { commandsOf } from '../../terminal/commands/client-command.ts';
import { configureQueues, QUEUE_FLAGS } from './flags.ts';
import type { SqsSettings } from './model/settings.ts';

export const queues: Capability<SqsSettings> = {
  name: 'queues',
  flags: QUEUE_FLAGS,
  clientCertificates: { sqs: 'unusual' },
  configure: configureQueues,
  inWorker: 'too',
  // A new name must not begin like an older one, because scripts may abbreviate: `queue rec` is `queue receive`.
  commands: {
    ...commandsOf(() => import('./commands/queue.ts'), {
      'queue create': ['queueCreate', 'create a queue'],
      'queue list': ['queueList', 'list the queues, with the counts of their messages'],
      'queue get': ['queueGet', 'show the attributes of a queue'],
      'queue set': ['queueSet', 'change the attributes of a queue'],
      'queue redrive': ['queueRedrive', 'move dead letters back to their queues'],
      'queue purge': ['queuePurge', 'delete all messages of a queue'],
      'queue delete': ['queueDelete', 'delete a queue with its messages'],
    }),
    ...commandsOf(() => import('./commands/queue-messages.ts'), {
      'queue send': ['queueSend', 'send a message'],
      'queue set-recurring': ['queueSetRecurring', 'let the cluster send a job at each due time'],
      'queue receive': ['queueReceive', 'receive messages'],
      'queue ack': ['queueAck', 'delete a received message'],
      'queue peek': ['queuePeek', 'show messages without receiving them'],
    }),
    ...commandsOf(() => import('./commands/queue-jobs.ts'), {
      'queue job': ['queueJob', 'show a job with its errors and its result'],
      'queue show-jobs': ['queueJobs', 'list the jobs in one state'],
      'queue failed': ['queueFailed', 'list the dead letters of a queue, with their errors'],
      'queue retry': ['queueRetry', 'run a job now, or all failed ones again'],
      'queue remove': ['queueRemove', 'remove a job, or all failed ones'],
      'queue show-recurring': ['queueRecurring', 'list the recurring jobs, with their next due times'],
      'queue unset-recurring': ['queueRemoveRecurring', 'end a recurring job'],
      'queue pause': ['queuePause', 'hand out no messages'],
      'queue resume': ['queueResume', 'end a pause'],
      'queue limit': ['queueLimit', 'limit how fast all workers together receive, or how many jobs run'],
    }),
    ...commandsOf(() => import('./commands/queue-events.ts'), {
      'queue events': ['queueEvents', 'follow what happens to the jobs of a queue'],
    }),
    ...commandsOf(() => import('./commands/topic.ts'), {
      'topic create': ['topicCreate', 'create a topic'],
      'topic list': ['topicList', 'list the topics, with their queues'],
      'topic subscribe': ['topicSubscribe', 'let a queue get the messages of a topic'],
      'topic unsubscribe': ['topicUnsubscribe', 'end the subscription of a queue'],
      'topic publish': ['topicPublish', 'publish a message to all queues of a topic'],
      'topic delete': ['topicDelete', 'delete a topic with its subscriptions'],
    }),
  },
  helpLines: [['queue, topic', 'send, receive and publish messages; manage jobs']],
  dev: {
    usesAccessKeys: true,
    ports: [
      {
        name: 'queues',
        flag: 'listen-sqs-urls',
        offset: 7,
        tryIt: ([endpoint]) => `curl -d 'Action=CreateQueue&QueueName=mail' http://${endpoint}`,
      },
    ],
  },
  managed: {
    async survey({ synod }) {
      const list: { Ready: number }[] = JSON.parse(await synod('queue', 'list', '-w', 'json')).Queues;
      const ready = list.reduce((sum, { Ready }) => sum + Ready, 0);
      return `${counted(ready, 'ready message')} in ${counted(list.length, 'queue')}`;
    },
    variables: (given) => ({
      ...signingVariables(given, given.settings['sqs-region'] || QUEUE_FLAGS['sqs-region'].default),
      AWS_ENDPOINT_URL_SQS: `https://${given.addresses('queues', 8586)[0]}`,
      AWS_ENDPOINT_URL_SNS: `https://${given.addresses('queues', 8586)[0]}`,
      ...identityVariables(given, given.addresses('queues', 8586)),
    }),
  },
  dashboard: async (host) => (await import('./dashboard-calls.ts')).dashboardPart(host),
  simulated: async () => (await import('./simulated.ts')).startSimulated,
  async restore(parts, site) {
    const { QUEUE_GROUP_MODULES } = await import('@synod/coordination/topics/topics-module.ts');
    for (const part of parts) await site.restoreStore(part, QUEUE_GROUP_MODULES);
  },
  async leaveOut(site) {
    const { QUEUE_GROUP_MODULES } = await import('@synod/coordination/topics/topics-module.ts');
    const { queueDirectoryModule } = await import('@synod/coordination/queues/queue-directory.ts');
    const { topicDirectoryModule } = await import('@synod/coordination/topics/topic-directory.ts');
    site.dropFromMain([queueDirectoryModule, topicDirectoryModule, ...QUEUE_GROUP_MODULES]);
  },
  async load(settings) {
    const { QueuesOnDemand } = await import('./queues.ts');
    return (host) => new QueuesOnDemand(host, settings);
  },
};
