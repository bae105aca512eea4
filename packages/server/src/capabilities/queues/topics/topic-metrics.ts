/** The metrics of topics. A member counts the messages that were published through it. */
import { Counts, type Labels } from '../../../base/metrics/distribution.ts';
import type { MetricFamilies } from '../../../base/metrics/families.ts';
import type { QueueMember } from '../actions/action-call.ts';
import type { DefinedTopic, TopicRegistry } from './topic-registry.ts';

const EVENTS = ['published', 'delivered', 'filtered_out', 'queue_missing'];

/** @returns the counts of TopicParts */
export function addTopicMetrics(metrics: MetricFamilies, member: QueueMember, topics: TopicRegistry): Counts {
  const { broker, auth, settings } = member;
  const labelOf = ({ id, name }: DefinedTopic): string =>
    auth.isEnabled && !settings.publishesNames ? `#${id.slice(0, 8)}` : name;
  let labels = new Map<string, Labels>();
  const counts = new Counts((key) => labels.get(key) ?? {});
  metrics.counters(
    'synod_topic_events_total',
    'Messages of a topic, and what became of their copies.',
    () => {
      labels = new Map(
        topics
          .all()
          .flatMap((topic) =>
            EVENTS.map((event) => [`${topic.id} ${event}`, { topic: labelOf(topic), event }]),
          ),
      );
      return counts.only(new Set(labels.keys()));
    },
  );
  metrics.gauges('synod_topic_subscriptions', 'Subscriptions of a topic.', () =>
    topics.all().map((topic) => [{ topic: labelOf(topic) }, topic.subscriptions.length]),
  );
  metrics.gauges(
    'synod_queue_outbox_messages',
    'Messages that wait in a group for a queue of another group.',
    () =>
      [...broker.groups.served.values()].map(({ number, state: { store } }) => {
        const waitingFor = (to: number): number => store.outbox.postedTo(to) - store.outbox.handedOverTo(to);
        return [{ group: String(number) }, store.outbox.targets.reduce((sum, to) => sum + waitingFor(to), 0)];
      }),
  );
  return counts;
}
