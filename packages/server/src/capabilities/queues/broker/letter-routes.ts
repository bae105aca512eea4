/**
 * Letters between two groups, and their numbers. A group that a recovery or a restore has set back uses numbers again, and the
 * receiver would take those letters for duplicates. So the receiver begins a new series first (RC7).
 */
import { nextSeries } from '@synod/coordination/queues/outbox.ts';
import type { NumberedLetter } from '@synod/coordination/queues/queue-commands.ts';
import type { AskedCopy } from './group-questions.ts';
import type { GroupRouter } from './group-router.ts';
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
  private readonly router: GroupRouter;
  private readonly checks = new Map<string, RouteCheck>();

  constructor(router: GroupRouter) {
    this.router = router;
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
    const adopted = () => this.router.read(toGroup, 'adoptedFrom', { from: from.number });
    const { series, last } = await adopted();
    await catchUp(from.service);
    const sequence = from.state.store.outbox.postedTo(toGroup);
    // If another member has begun the next series meanwhile, `sequence` may count letters of that one.
    if (last <= sequence || (await adopted()).series !== series) return;
    await this.router.ask(toGroup, 'openSeries', { series: nextSeries(series), sequence });
  }
}

export async function openSeries(
  { group }: AskedCopy,
  { series, sequence }: { readonly series: number; readonly sequence: number },
): Promise<void> {
  await group.submit({ kind: 'adopt', fromGroup: series, letters: [{ sequence, letter: OPENING_LETTER }] });
}

export async function adoptLetters(
  { broker, group }: AskedCopy,
  { from, letters }: { readonly from: number; readonly letters: readonly NumberedLetter[] },
): Promise<void> {
  // A group drops a letter for a queue that it does not have, so it must have each one that exists.
  for (const id of new Set(letters.map(({ letter }) => letter.queue))) {
    const queue = await broker.atLeast({ id, version: 1 });
    if (queue !== undefined) await group.configure(queue);
  }
  await catchUp(group.service);
  const { series } = group.state.store.outbox.adoptedFrom(from);
  const kind = letters.some(({ letter }) => letter.story !== undefined) ? 'adoptStories' : 'adopt';
  await group.submit({ kind, fromGroup: series, letters });
}
