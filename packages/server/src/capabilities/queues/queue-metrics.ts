/** The metrics of queues. Those of messages come from the replicated state, so all hosts of a part report the same. */

import type { QueuePart } from '@synod/coordination/queues/queue-part.ts';
import type { Labels } from '@synod/runtime/metrics/distribution.ts';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import type { QueueMember } from './actions/action-call.ts';
import { oldestAgeMs } from './broker/part-reads.ts';
import type { QueueGroup } from './broker/queue-group.ts';
import type { DefinedQueue } from './model/queue-definition.ts';
import { retentionUsed } from './old-messages.ts';

type Rows = Generator<readonly [Labels, number]>;
type Join = (one: number, other: number) => number;

const sum: Join = (one, other) => one + other;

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
  function* byQueue(read: (part: QueuePart, group: QueueGroup) => number, join: Join, labels?: Labels): Rows {
    for (const queue of broker.all()) {
      const { groups } = queue.definition;
      // A sum without one part would look like a reset of the counters.
      if (groups.some((group) => broker.groups.open.get(group)?.isServed === false)) continue;
      const isSpread = groups.length > 1 && groups.some((group) => broker.groups.hasPlacement(group));
      const copies = broker.copiesOf(queue);
      const valueIn = (some: readonly QueueGroup[]): number =>
        some.reduce((value, copy) => {
          const part = copy.partOf(queue);
          return part === undefined ? value : join(value, read(part, copy));
        }, 0);
      if (isSpread)
        yield* copies.map(
          (copy) =>
            [{ queue: labelOf(queue), group: String(copy.number), ...labels }, valueIn([copy])] as const,
        );
      else if (copies.length > 0) yield [{ queue: labelOf(queue), ...labels }, valueIn(copies)];
    }
  }
  metrics.gauges('synod_queue_messages', 'Messages in a queue, by state.', function* () {
    for (const [status, state] of STATES) yield* byQueue(({ counts }) => counts[status], sum, { state });
  });
  metrics.counters('synod_queue_events_total', 'What happened to the messages of a queue.', function* () {
    for (const [total, event] of EVENTS) yield* byQueue(({ facts }) => facts[total], sum, { event });
  });
  metrics.gauges(
    'synod_queue_oldest_message_age_seconds',
    'How long ago the oldest message of a queue was sent.',
    () => byQueue((part) => oldestAgeMs(part, broker.time.nowMs()) / 1000, Math.max),
  );
  metrics.gauges(
    'synod_queue_retention_used_ratio',
    'How much of its retention the oldest message of a queue has used. At 1 it is deleted.',
    () => byQueue(retentionUsed, Math.max),
  );
  metrics.gauges(
    'synod_queue_waiting_receives',
    'Receives that wait for a message at this member.',
    function* (): Rows {
      for (const queue of broker.all()) yield [{ queue: labelOf(queue) }, broker.receivers.waitingAt(queue)];
    },
  );
  metrics.gauges('synod_queue_store_bytes', 'Bytes in use in the store of a group of queues.', () =>
    Array.from(broker.groups.open.values(), ({ number, service }) => [
      { group: String(number) },
      service.status().storeBytesUsed,
    ]),
  );
}
