/** Which messages of a part are received next. Derived from their states, so a member that loads them gets the same order. */

import { SortedPairs } from '../order/sorted-pairs.ts';
import type { MessageShelf } from './message-shelf.ts';
import type { MessageState } from './message-state.ts';

/** Higher than every turn. A message that has lost its priority has as many of these added to its turn. */
const PRIORITY_STEP = 2 ** 48;

export class MessageOrder {
  private readonly shelf: MessageShelf;
  private readonly isOrdered: boolean;
  /** Ready messages by priority and turn. In an ordered queue, only those that are the first of their strand (Q11). */
  private readonly offered = new SortedPairs();
  /** By strand: all messages that have one. An ordered queue lists their numbers, and another one their turns. */
  private readonly strands = new SortedPairs();

  constructor(shelf: MessageShelf, isOrdered: boolean) {
    this.shelf = shelf;
    this.isOrdered = isOrdered;
  }

  /** How many receives of one message each would succeed. */
  get offeredCount(): number {
    return this.offered.size;
  }

  /** Messages are added in the order of their numbers. */
  added(message: MessageState): void {
    if (this.hasStrand(message)) this.strands.add(message.strand, this.placeInStrand(message));
    if (message.status === 'ready') this.offer(message);
  }

  removed(message: MessageState): void {
    if (message.status === 'ready') this.withdraw(message);
    if (!this.hasStrand(message)) return;
    this.strands.delete(message.strand, this.placeInStrand(message));
    if (!this.isOrdered) return;
    const first = this.strands.first(message.strand);
    if (first?.rank !== message.strand || first.number < message.number) return;
    const successor = this.shelf.indexed(first.number);
    if (successor.status === 'ready') this.offer(successor);
  }

  /** The message became ready. */
  offer(message: MessageState): void {
    if (this.mayBeNext(message)) this.offered.add(rankOf(message), message.number);
  }

  /** The message is no longer ready. */
  withdraw(message: MessageState): void {
    this.offered.delete(rankOf(message), message.number);
  }

  /** The messages that a receive gets. An ordered queue gives a strand up to its first hidden message, then the next (Q12, Q13). */
  next(count: number): MessageState[] {
    const offered = this.offered.numbers(count).map((number) => this.shelf.indexed(number));
    if (!this.isOrdered) return offered;
    const messages: MessageState[] = [];
    for (const { strand } of offered)
      for (const number of this.strands.numbers(count - messages.length, { from: strand, to: strand })) {
        const message = this.shelf.indexed(number);
        if (message.status !== 'ready') break;
        messages.push(message);
      }
    return messages;
  }

  /** Gives a message that is not offered another turn. */
  reassign(message: MessageState, turn: number, keepsPriority: boolean): void {
    const isListed = !this.isOrdered && this.hasStrand(message);
    if (isListed) this.strands.delete(message.strand, turnOf(message));
    message.turn = turn + (keepsPriority ? 0 : message.priority * PRIORITY_STEP);
    if (isListed) this.strands.add(message.strand, turn);
  }

  /** The highest turn in a strand of a queue without order. 0: it has no message. */
  lastTurnOf(strand: number): number {
    const last = this.strands.last(strand);
    return last?.rank === strand ? last.number : 0;
  }

  private placeInStrand(message: MessageState): number {
    return this.isOrdered ? message.number : turnOf(message);
  }

  private mayBeNext({ strand, number }: MessageState): boolean {
    return !this.isOrdered || this.strands.first(strand)?.number === number;
  }

  private hasStrand({ strand }: MessageState): boolean {
    return this.isOrdered || strand !== 0;
  }
}

export function turnOf({ turn }: MessageState): number {
  return turn % PRIORITY_STEP;
}

function rankOf({ priority, turn }: MessageState): number {
  return turn - priority * PRIORITY_STEP;
}
