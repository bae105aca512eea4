/** The metrics of queues. Those of messages come from the replicated state, so all members report the same. */
import type { Labels } from '../../metrics/distribution.ts';
import type { MetricFamilies } from '../../metrics/families.ts';
import type { QueueMember } from './actions/action-call.ts';
import type { DefinedQueue } from './model/queue-definition.ts';

const STATES = [
  ['ready', 'ready'],
  ['inFlight', 'in_flight'],
  ['delayed', 'delayed'],
] as const;
const EVENTS = [
  ['sent', 'sent'],
  ['received', 'received'],
  ['deleted', 'deleted'],
  ['deadLettered', 'dead_lettered'],
  ['expired', 'expired'],
] as const;

export function addQueueMetrics(metrics: MetricFamilies, member: QueueMember): void {
  const { broker, receivers, auth, settings } = member;
  const labelOf = ({ id, name }: DefinedQueue): string =>
    auth.isEnabled && !settings.publishesNames ? `#${id}` : name;
  const byQueue = (read: (queue: DefinedQueue) => number, labels?: Labels): [Labels, number][] =>
    broker.all().map((queue) => [{ queue: labelOf(queue), ...labels }, read(queue)]);
  metrics.gauges('synod_queue_messages', 'Messages in a queue, by state.', () =>
    STATES.flatMap(([status, state]) => byQueue((queue) => broker.countOf(queue, status), { state })),
  );
  metrics.counters('synod_queue_events_total', 'What happened to the messages of a queue.', () =>
    EVENTS.flatMap(([total, event]) =>
      byQueue((queue) => broker.partsOf(queue).reduce((sum, { facts }) => sum + facts[total], 0), { event }),
    ),
  );
  metrics.gauges(
    'synod_queue_oldest_message_age_seconds',
    'How long ago the oldest message of a queue was sent.',
    () => byQueue((queue) => broker.oldestAgeMs(queue) / 1000),
  );
  metrics.gauges('synod_queue_waiting_receives', 'Receives that wait for a message at this member.', () =>
    byQueue((queue) => receivers.waitingAt(queue)),
  );
  metrics.gauges('synod_queue_store_bytes', 'Bytes in use in the store of a group of queues.', () =>
    Array.from(broker.groups.values(), ({ number, service }) => [
      { group: String(number) },
      service.status().storeBytesUsed,
    ]),
  );
}
