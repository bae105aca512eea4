/** Planted bugs in topics, each with the promise whose checker must find it. */
import type { Publish } from '@synod/coordination/topics/topic-commands.ts';
import type { Topics } from '@synod/coordination/topics/topics-module.ts';
import type { QueueMutant } from './queue-mutants.ts';

export interface TopicMutant extends QueueMutant {
  /** Changes the state of each member when it is opened. */
  readonly inTopics?: (topics: Topics) => void;
  /** What the members apply in place of a command. */
  readonly misreadPublish?: (command: Publish) => Publish;
}

export const TOPIC_MUTANTS: readonly TopicMutant[] = [
  {
    name: 'one-letter-for-a-group',
    of: 'TP1',
    what: 'of two queues in another group, only the first gets a message',
    misreadPublish: (command) => ({
      ...command,
      messages: command.messages.map((message) => ({
        ...message,
        forms: message.forms.map((form) => ({
          ...form,
          to: form.to.filter(({ group }, at) => group === undefined || group !== form.to[at - 1]?.group),
        })),
      })),
    }),
  },
  {
    name: 'old-event-hides-new-ones',
    of: 'TP1',
    what: 'all events of a call are judged by the sequence of the first',
    misreadPublish: (command) => ({
      ...command,
      messages: command.messages.map((message) => ({ ...message, sequence: command.messages[0]!.sequence })),
    }),
  },
  {
    name: 'repeated-publish-counts',
    of: 'TP2',
    what: 'the invocation id of a publish is ignored',
    misreadPublish: (command) => ({ ...command, invocation: '' }),
  },
  {
    name: 'last-event-counts-again',
    of: 'TP3',
    what: 'the last event of a source arrives again when it is brought again',
    inTopics(topics) {
      const lastOf = topics.lastOf.bind(topics);
      topics.lastOf = (stream) => (lastOf(stream) ?? 0) - 1;
    },
  },
  {
    name: 'letters-adopted-backwards',
    of: 'TP4',
    what: 'the letters of one hand-over arrive in reverse',
    inState({ store: { outbox } }) {
      const adopt = outbox.adopt.bind(outbox);
      outbox.adopt = (series, letters) => adopt(series, letters).reverse();
    },
  },
];
