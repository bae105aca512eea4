/** Tells health of letters that wait long for another group. An outbox stores no times, so its numbers are sampled. */
import type { QueueOutbox } from '@synod/coordination/queues/outbox.ts';
import { type HealthFinding, warning } from '../../../host/health.ts';

/** With a sample each second, a letter is late after half a minute, as an event of a bucket is. */
export const LATE_SAMPLES = 30;

export class LateLetters {
  private readonly group: number;
  private readonly outbox: QueueOutbox;
  /** The last number that was posted to each group for which letters waited. Oldest sample first. */
  private readonly samples: Map<number, number>[] = [];

  constructor(group: number, outbox: QueueOutbox) {
    this.group = group;
    this.outbox = outbox;
  }

  sample(): void {
    const { outbox, samples } = this;
    samples.push(new Map(outbox.targets.map((target) => [target, outbox.postedTo(target)])));
    if (samples.length > LATE_SAMPLES + 1) samples.shift();
  }

  *findings(): Generator<HealthFinding> {
    if (this.samples.length <= LATE_SAMPLES) return;
    for (const [target, posted] of this.samples[0] ?? []) {
      const count = posted - this.outbox.handedOverTo(target);
      if (count > 0)
        yield warning(
          `Messages have waited in ${nameOfGroup(this.group)} for ${nameOfGroup(target)} for more than ${LATE_SAMPLES} s: ${count} of them. None is lost.`,
          `If ${nameOfGroup(target)} is down or full, repair it or make room in it. Otherwise send more slowly until they have arrived.`,
        );
    }
  }
}

export const nameOfGroup = (group: number): string => (group === 0 ? 'group 0' : `queues-${group}`);
