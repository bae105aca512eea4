/** What queues promise (U1 to U4 in docs/internals/spec/queues.md). Times are those of `performance.now()`. */
import type { Findings } from './findings.ts';

export interface Delivery {
  readonly body: string;
  /** The cluster's id of the message. */
  readonly id: string;
  readonly calledAtMs: number;
  readonly returnedAtMs: number;
  /** The timeout that the receive asked for. */
  readonly hiddenMs: number;
}

interface Sent {
  readonly sentAtMs: number;
  /** The body before it in its FIFO group. */
  readonly follows: string | undefined;
  isAcknowledged: boolean;
  /** By id. There is only one, unless a wrong clock has ended the deduplication early. */
  readonly copies: Map<string, { last: Delivery; deletedAtMs: number }>;
  /** A deletion was sent, so the message may be gone. */
  mayBeDeleted: boolean;
}

export class DeliveryRule {
  private readonly stage: { readonly findings: Findings; readonly clocksWrongUntilMs: number };
  /** By body. No body is sent twice, except to a FIFO queue under one deduplication id. */
  private readonly messages = new Map<string, Sent>();

  constructor(stage: DeliveryRule['stage']) {
    this.stage = stage;
  }

  /** Call it before the first attempt. The message `follows` must have been acknowledged. */
  sending(body: string, sentAtMs: number, follows?: string): void {
    this.messages.set(body, {
      sentAtMs,
      follows,
      isAcknowledged: false,
      copies: new Map(),
      mayBeDeleted: false,
    });
  }

  sent(body: string): void {
    this.messages.get(body)!.isAcknowledged = true;
    this.stage.findings.judged++;
  }

  /** Returns false if nobody sent this message. A FIFO queue must be asked for one message at a time. */
  received(who: string, delivery: Delivery): boolean {
    const message = this.messages.get(delivery.body);
    const fault = message === undefined ? 'which nobody sent' : this.faultOf(message, delivery);
    if (fault !== undefined)
      this.stage.findings.violate('delivery', `${who} received ${delivery.body}, ${fault}`);
    const deletedAtMs = message?.copies.get(delivery.id)?.deletedAtMs ?? Number.POSITIVE_INFINITY;
    message?.copies.set(delivery.id, { last: delivery, deletedAtMs });
    this.stage.findings.judged++;
    return message !== undefined;
  }

  deleting({ body }: Delivery): void {
    this.messages.get(body)!.mayBeDeleted = true;
  }

  deleted({ body, id }: Delivery, atMs: number): void {
    const copy = this.messages.get(body)!.copies.get(id)!;
    copy.deletedAtMs = Math.min(copy.deletedAtMs, atMs);
    this.stage.findings.judged++;
  }

  /** The acknowledged messages that must still be in a queue. */
  awaited(): string[] {
    return [...this.messages].flatMap(([body, { isAcknowledged, mayBeDeleted }]) =>
      isAcknowledged && !mayBeDeleted ? body : [],
    );
  }

  /** Call it when the clients have stopped, and the queues say that they are empty. */
  drained(): void {
    for (const body of this.awaited())
      this.stage.findings.violate('delivery', `${body} was acknowledged, and is lost`);
  }

  private faultOf({ copies, follows, sentAtMs }: Sent, now: Delivery): string | undefined {
    const { clocksWrongUntilMs } = this.stage;
    const copy = copies.get(now.id);
    if (follows !== undefined && !this.messages.get(follows)!.mayBeDeleted)
      return `which has overtaken ${follows}`;
    if (copy === undefined) {
      const mayDouble = now.body.includes('.fifo') && clocksWrongUntilMs > sentAtMs;
      return copies.size > 0 && !mayDouble
        ? `which is doubled: it has the ids ${[...copies.keys(), now.id]}`
        : undefined;
    }
    if (copy.deletedAtMs < now.calledAtMs) return 'which was deleted, and is back';
    // Either receive may have been the first.
    const beganAtMs = Math.min(copy.last.calledAtMs, now.calledAtMs);
    const spanMs = now.returnedAtMs - beganAtMs;
    const isEarly = spanMs < Math.min(copy.last.hiddenMs, now.hiddenMs) && clocksWrongUntilMs < beganAtMs;
    return isEarly ? `twice within ${Math.round(spanMs)} ms, while it was hidden` : undefined;
  }
}
