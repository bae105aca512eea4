/** The metrics of topics. A member counts the messages that were published through it. */
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import type { QueueMember } from '../actions/action-call.ts';
import type { DefinedTopic, TopicRegistry } from './topic-registry.ts';

const EVENTS = ['published', 'delivered', 'filtered_out', 'queue_missing'];

/** By the id of a topic, and then by event. */
export type TopicCounts = Map<string, Record<string, number>>;

export function addTopicMetrics(
  metrics: MetricFamilies,
  member: QueueMember,
  topics: TopicRegistry,
): TopicCounts {
  const { broker, auth, settings } = member;
  const labelOf = ({ id, name }: DefinedTopic): string =>
    auth.isEnabled && !settings.publishesNames ? `#${id.slice(0, 8)}` : name;
  const counts: TopicCounts = new Map();
  metrics.counters(
    'synod_topic_events_total',
    'Messages of a topic, and what became of their copies.',
    function* () {
      const all = topics.all();
      const ids = new Set(all.map(({ id }) => id));
      for (const id of counts.keys()) if (!ids.has(id)) counts.delete(id);
      for (const topic of all)
        for (const event of EVENTS)
          yield [{ topic: labelOf(topic), event }, counts.get(topic.id)?.[event] ?? 0];
    },
  );
  metrics.gauges('synod_topic_subscriptions', 'Subscriptions of a topic.', function* () {
    for (const topic of topics.all()) yield [{ topic: labelOf(topic) }, topic.subscriptions.length];
  });
  metrics.gauges(
    'synod_queue_outbox_messages',
    'Messages that wait in a group for a queue of another group.',
    () =>
      [...broker.groups.open.values()].map(({ number, state: { store } }) => {
        const waitingFor = (to: number): number => store.outbox.postedTo(to) - store.outbox.handedOverTo(to);
        return [{ group: String(number) }, store.outbox.targets.reduce((sum, to) => sum + waitingFor(to), 0)];
      }),
  );
  return counts;
}
