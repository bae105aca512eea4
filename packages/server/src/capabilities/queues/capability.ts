/** Durable queues for clients of Amazon SQS and for Synod's own. */

import { commandsOf } from '../../cli/client/client-command.ts';
import type { Capability } from '../../contract/capability.ts';
import { configureQueues, QUEUE_FLAGS } from './flags.ts';
import type { SqsSettings } from './model/settings.ts';

export const queues: Capability<SqsSettings> = {
  name: 'queues',
  flags: QUEUE_FLAGS,
  sharedFlags: ['sqs-region', 'sqs-account', 'queue-groups'],
  configure: configureQueues,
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
      'queue receive': ['queueReceive', 'receive messages'],
      'queue ack': ['queueAck', 'delete a received message'],
      'queue peek': ['queuePeek', 'show messages without receiving them'],
    }),
  },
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
  dashboard: async (host) => (await import('./dashboard-calls.ts')).dashboardPart(host),
  async restore(parts, site) {
    const { QUEUE_GROUP_MODULES } = await import('@synod/coordination/topics/topics-module.ts');
    for (const part of parts) await site.restoreStore(part, QUEUE_GROUP_MODULES);
  },
  async load(settings) {
    const { QueuesOnDemand } = await import('./queues.ts');
    return (host) => new QueuesOnDemand(host, settings);
  },
};
