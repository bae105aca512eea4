/** The metrics of queues. Those of messages come from the replicated state, so all hosts of a part report the same. */
import type { QueuePart } from '@synod/coordination/queues/queue-part.ts';
import type { Labels } from '../../base/metrics/distribution.ts';
import type { MetricFamilies } from '../../base/metrics/families.ts';
import type { QueueMember } from './actions/action-call.ts';
import { oldestAgeMs } from './broker/part-reads.ts';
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
  const { broker, auth, settings } = member;
  const labelOf = ({ id, name }: DefinedQueue): string =>
    auth.isEnabled && !settings.publishesNames ? `#${id}` : name;
  /** One series for each queue. If no member need have all its parts, one for each part. */
  const byQueue = (read: (parts: readonly QueuePart[]) => number, labels?: Labels): [Labels, number][] =>
    broker.all().flatMap((queue) => {
      const { groups } = queue.definition;
      const isSpread = groups.length > 1 && groups.some((group) => broker.groups.hasPlacement(group));
      const series = Map.groupBy(broker.copiesOf(queue), ({ number }) =>
        isSpread ? String(number) : undefined,
      );
      return Array.from(series, ([group, copies]): [Labels, number] => [
        { queue: labelOf(queue), ...(group && { group }), ...labels },
        read(copies.flatMap((copy) => copy.partOf(queue) ?? [])),
      ]);
    });
  metrics.gauges('synod_queue_messages', 'Messages in a queue, by state.', () =>
    STATES.flatMap(([status, state]) =>
      byQueue((parts) => parts.reduce((sum, { counts }) => sum + counts[status], 0), { state }),
    ),
  );
  metrics.counters('synod_queue_events_total', 'What happened to the messages of a queue.', () =>
    EVENTS.flatMap(([total, event]) =>
      byQueue((parts) => parts.reduce((sum, { facts }) => sum + facts[total], 0), { event }),
    ),
  );
  metrics.gauges(
    'synod_queue_oldest_message_age_seconds',
    'How long ago the oldest message of a queue was sent.',
    () =>
      byQueue(
        (parts) => Math.max(0, ...parts.map((part) => oldestAgeMs(part, broker.clock.dateMs()))) / 1000,
      ),
  );
  metrics.gauges('synod_queue_waiting_receives', 'Receives that wait for a message at this member.', () =>
    broker.all().map((queue) => [{ queue: labelOf(queue) }, broker.receivers.waitingAt(queue)]),
  );
  metrics.gauges('synod_queue_store_bytes', 'Bytes in use in the store of a group of queues.', () =>
    Array.from(broker.groups.served.values(), ({ number, service }) => [
      { group: String(number) },
      service.status().storeBytesUsed,
    ]),
  );
}
