/**
 * The numbers of letters between two groups. A group that a recovery or a restore has set back uses numbers again, and the
 * receiver would take those letters for duplicates. So the receiver begins a new series first (RC7).
 */
import { nextSeries } from '@synod/coordination/queues/outbox.ts';
import type { QueueGroup } from './queue-group.ts';
import { catchUp } from './service-calls.ts';

/** No queue has the id 0, so this letter only sets the number after which a series begins. */
const OPENING_LETTER = {
  queue: 0,
  content: new Uint8Array(0),
  strand: 0,
  priority: 0,
  receives: 0,
  firstReceivedMs: 0,
  ageMs: 0,
  source: 0,
};

interface RouteCheck {
  /** Of the sending group, which goes back only together with a new term. */
  readonly term: number;
  /** Stays rejected while a failed check is repeated, so that a group that is down delays only the first caller. */
  outcome: Promise<void>;
  mustRepeat: boolean;
}

export class LetterRoutes {
  private readonly group: (number: number) => QueueGroup | Promise<QueueGroup>;
  private readonly checks = new Map<string, RouteCheck>();

  constructor(group: (number: number) => QueueGroup | Promise<QueueGroup>) {
    this.group = group;
  }

  /** Afterwards `from` may post letters. Rejects with SqsError if one of the groups does not answer. */
  prepare(from: QueueGroup, to: number): Promise<void> {
    const key = `${from.number} ${to}`;
    const { term } = from.service;
    const known = this.checks.get(key);
    if (known?.term === term && !known.mustRepeat) return known.outcome;
    const outcome = this.align(from, to);
    const check = { term, outcome: known?.mustRepeat ? known.outcome : outcome, mustRepeat: false };
    this.checks.set(key, check);
    outcome.then(
      () => (check.outcome = outcome),
      () => (check.mustRepeat = true),
    );
    return check.outcome;
  }

  private async align(from: QueueGroup, toGroup: number): Promise<void> {
    const to = await this.group(toGroup);
    const adopted = async () => {
      await catchUp(to.service);
      return to.state.store.outbox.adoptedFrom(from.number);
    };
    const { series, last } = await adopted();
    await catchUp(from.service);
    const sequence = from.state.store.outbox.postedTo(toGroup);
    // If another member has begun the next series meanwhile, `sequence` may count letters of that one.
    if (last <= sequence || (await adopted()).series !== series) return;
    await to.submit({
      kind: 'adopt',
      fromGroup: nextSeries(series),
      letters: [{ sequence, letter: OPENING_LETTER }],
    });
  }
}
