/** Warns before a queue deletes messages that nobody has finished. */
import type { QueuePart } from '@synod/coordination/queues/queue-part.ts';
import { durationText } from '@synod/dashboard/text/quantities.ts';
import { type HealthFinding, warning } from '../../host/health.ts';
import type { QueueMember } from './actions/action-call.ts';
import type { QueueGroup } from './broker/queue-group.ts';
import { RETENTION_SECONDS } from './model/limits.ts';
import type { DefinedQueue } from './model/queue-definition.ts';

/** With the default retention, that is one day before the deletion. The alert SynodQueueMessagesExpireSoon has the same number. */
const WARNING_SHARE = 0.75;
/** Whoever sets a shorter retention wants old messages to go. */
const RETENTION_MS_MIN = 86_400_000;
const FINDINGS_MAX = 5;

/** How much of its retention the oldest message has used, from 0 to 1. It is 0 for a short retention, and for a part with only dead letters. */
export function retentionUsed(part: QueuePart, { state }: QueueGroup): number {
  const { retentionMs } = part.facts.settings;
  const { ready, inFlight } = part.counts;
  const deadLetters = [...part.deadLetters.values()].reduce((sum, count) => sum + count, 0);
  if (retentionMs < RETENTION_MS_MIN || ready + inFlight <= deadLetters) return 0;
  return Math.max(0, state.store.clock.nowMs - part.oldestBirthMs) / retentionMs;
}

/** For the groups that this member leads. */
export function oldMessageFindings(member: QueueMember): HealthFinding[] {
  const { broker } = member;
  const shares = new Map<DefinedQueue, number>();
  for (const group of [...broker.groups.served.values()].filter(({ leads }) => leads))
    for (const [id, part] of group.parts) {
      const [queue, share] = [broker.withId(id), retentionUsed(part, group)];
      if (queue !== undefined && share > (shares.get(queue) ?? WARNING_SHARE)) shares.set(queue, share);
    }
  const nearest = [...shares].sort(([, one], [, other]) => other - one).slice(0, FINDINGS_MAX);
  return nearest.map(([{ name, settings }, share]) =>
    warning(
      `The queue ${name} deletes its oldest message in ${durationText((Math.max(0, 1 - share) * settings.retentionMs) / 1000)}, although no worker has finished it.`,
      settings.retentionMs < RETENTION_SECONDS.max * 1000
        ? `Start its workers, or resume it. To gain time, run \`synod queue set ${name} MessageRetentionPeriod=${RETENTION_SECONDS.max}\`.`
        : 'Start its workers, or resume it.',
    ),
  );
}
