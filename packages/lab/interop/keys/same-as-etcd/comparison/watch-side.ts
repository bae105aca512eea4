/** A watch stream to one of the two compared clusters. Separates events from other answers. */
import assert from 'node:assert/strict';
import type { GrpcChannel } from '../../grpc/channel.ts';
import { type ComparedPath, type Plain, plainAnswer, plainWatchResponse } from '../../grpc/message-shapes.ts';
import type { GrpcStream } from '../../grpc/stream.ts';
import { type WatchStep, watchRequest } from '../random/watch-steps.ts';

export interface WatchEvents {
  readonly watchId: number;
  readonly headerRevision: number;
  readonly events: readonly unknown[];
}

export class WatchSide {
  private readonly channel: GrpcChannel;
  private readonly stream: GrpcStream;
  /** Ids of open watches, according to the answers on this stream. */
  private readonly known = new Set<number>();

  constructor(channel: GrpcChannel) {
    this.channel = channel;
    this.stream = channel.open('/etcdserverpb.Watch/Watch');
  }

  send(step: Exclude<WatchStep, { readonly kind: 'call' }>): void {
    this.stream.send(watchRequest(step));
  }

  async unary(
    path: ComparedPath,
    bytes: Buffer,
  ): Promise<{ readonly status: number; readonly text: string; readonly answer: unknown }> {
    const { status, text, message } = await this.channel.unary(path, bytes);
    return { status, text, answer: message === undefined ? undefined : plainAnswer(path, message) };
  }

  /** Returns the next answer, which must not have events. */
  async answer(): Promise<Plain> {
    const response = await this.next();
    assert.equal(response['events'], undefined, `unexpected events: ${JSON.stringify(response)}`);
    const id = Number(response['watchId'] ?? 0);
    if (response['created'] !== undefined && response['canceled'] === undefined) this.known.add(id);
    else if (response['canceled'] !== undefined) this.known.delete(id);
    return response;
  }

  /** Returns `count` events of one watch. Past events can arrive in several answers. */
  async eventsOf(watchId: number, count: number): Promise<unknown[]> {
    const events: unknown[] = [];
    while (events.length < count) {
      const received = await this.nextEvents();
      assert.equal(received.watchId, watchId);
      events.push(...received.events);
    }
    return events;
  }

  /** Returns one answer with events for each of these watches, ordered by watch id. */
  async live(watches: ReadonlyMap<number, readonly unknown[]>): Promise<WatchEvents[]> {
    const received: WatchEvents[] = [];
    while (received.length < watches.size) received.push(await this.nextEvents());
    return received.sort((left, right) => left.watchId - right.watchId);
  }

  close(): void {
    this.stream.cancel();
  }

  private async nextEvents(): Promise<WatchEvents> {
    const response = await this.next();
    const {
      watchId = 0,
      header,
      events,
      ...rest
    } = response as {
      watchId?: number;
      header: { revision: number };
      events?: unknown[];
    };
    assert.deepEqual(rest, {}, JSON.stringify(response));
    assert.ok(events !== undefined, `no events: ${JSON.stringify(response)}`);
    assert.ok(this.known.has(watchId), `events of an unknown watch: ${JSON.stringify(response)}`);
    return { watchId, headerRevision: header.revision, events };
  }

  private async next(): Promise<Plain> {
    const message = await this.stream.next();
    if (message === undefined) assert.fail(`the stream ended: ${JSON.stringify(await this.stream.ended)}`);
    return plainWatchResponse(message);
  }
}
