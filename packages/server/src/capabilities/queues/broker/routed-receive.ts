/** A receive from a queue of which this member lacks a part. */
import { present } from '@synod/coordination/state/present.ts';
import type { DefinedQueue } from '../model/queue-definition.ts';
import type { QueueBroker } from './broker.ts';
import { checkInFlight, type PartReceive, type ReceivedMessage, type ReceiveRequest } from './receivers.ts';

export class RoutedReceive {
  private readonly broker: QueueBroker;
  private readonly queue: DefinedQueue;
  private readonly request: ReceiveRequest;
  private readonly endMs: number;

  constructor(broker: QueueBroker, queue: DefinedQueue, request: ReceiveRequest, endMs: number) {
    this.broker = broker;
    this.queue = queue;
    this.request = request;
    this.endMs = endMs;
  }

  /** @returns undefined if the receive must begin again, because a group has moved or another receive was faster */
  run(): Promise<ReceivedMessage[] | undefined> {
    const { groups } = this.queue.definition;
    if (groups.length > 1) return this.fromAnyPart(groups);
    return this.from(present(groups[0], 'a queue has a group'), this.wanted(this.waitMs));
  }

  /** What is left of the wait. A long poll stays one. */
  private get waitMs(): number {
    return Math.min(this.request.waitMs, Math.max(1, Math.ceil(this.endMs - this.broker.clock.nowMs())));
  }

  private wanted(waitMs: number): PartReceive & { readonly queue: DefinedQueue } {
    const { attempt, count, hiddenMs, mayBeRepeated, wantsStories } = this.request;
    return { queue: this.queue, attempt, count, hiddenMs, mayBeRepeated, wantsStories, waitMs };
  }

  /** Only one part may give messages, so the receive waits at all of them for an offer, and takes none meanwhile. */
  private async fromAnyPart(groups: readonly number[]): Promise<ReceivedMessage[] | undefined> {
    const { broker, queue, request } = this;
    const { attempt, mayBeRepeated, waitMs, client } = request;
    const isCurrent = mayBeRepeated || waitMs === 0;
    const offers = await Promise.all(
      groups.map(async (group) => ({
        group,
        lot: Math.random(),
        ...(await broker.router.ask(group, 'offer', { queue, attempt }, { isCurrent })),
      })),
    );
    const offering = offers
      .filter(({ hasAttempt, available }) => hasAttempt || available > 0)
      .sort((one, other) => Number(other.hasAttempt) - Number(one.hasAttempt) || one.lot - other.lot);
    for (const { group } of offering) {
      const messages = await this.from(group, this.wanted(0));
      if (messages?.length !== 0) return messages;
    }
    checkInFlight(queue, request, offers);
    if (broker.clock.nowMs() >= this.endMs) return [];
    const offered = await broker.receivers.firstOf({ queue, client }, groups, async (group, inner) =>
      (await broker.router.ask(group, 'awaitOffer', this.wanted(this.waitMs), { client: inner }))
        ? group
        : undefined,
    );
    const messages = offered === undefined ? undefined : await this.from(offered, this.wanted(0));
    return messages?.length ? messages : undefined;
  }

  /** The host knows no users, and a hang-up may cross its answer. So this member may have to give the messages back (Q10). */
  private async from(group: number, wanted: ReturnType<RoutedReceive['wanted']>) {
    const { broker, queue } = this;
    const { client, checkRights } = this.request;
    checkRights();
    const messages = await broker.receivers.firstOf({ queue, client }, [group], (_, inner) =>
      broker.router.ask(group, 'receive', wanted, { client: inner }),
    );
    if (!messages?.length) return messages;
    try {
      checkRights();
    } catch (refusal) {
      await this.giveBack(group, messages);
      throw refusal;
    }
    return client.isGone ? await this.giveBack(group, messages) : messages;
  }

  private async giveBack(group: number, messages: readonly ReceivedMessage[]): Promise<[]> {
    const { broker, queue } = this;
    const receipts = messages.map(({ taken }) => taken);
    await broker.run(group, queue, { kind: 'giveBack', queue: queue.id, receipts });
    return [];
  }
}
