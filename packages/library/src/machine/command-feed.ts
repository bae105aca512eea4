/** The applied commands, for readers outside `apply`. The member only queues bytes, so no reader can hold it up or change its state. */
import { atAbort } from '@synod/sdk/cancellation.ts';
import { FEED_BYTES_MAX, FEED_EVENT_BYTES } from './limits.ts';

/** A command that this member has applied. */
export interface FeedEntry<Command> {
  /** Whether the command is from before this member's start. The member may have applied it before. */
  readonly isReplay: boolean;
  /** As in `ApplyContext`. */
  readonly index: number;
  /** As in `ApplyContext`. */
  readonly time: number;
  /** A copy of what `submit` was given. */
  readonly command: Command;
}

/** What `follow()` yields. */
export type FeedEvent<Command, Result> =
  | (FeedEntry<Command> & { readonly kind: 'command'; readonly result: Result })
  /** `apply` has thrown. */
  | (FeedEntry<Command> & { readonly kind: 'error'; readonly error: unknown })
  /**
   * The state has changes that no news has told, so read it anew. `start`: the first event. `caughtUp`: the replay has ended.
   * `snapshot`: the member took another's state. `overflow`: this reader fell too far behind.
   */
  | { readonly kind: 'reset'; readonly cause: 'start' | 'caughtUp' | 'snapshot' | 'overflow' };

type AnyEvent = FeedEvent<unknown, unknown>;
type ResetCause = Extract<AnyEvent, { kind: 'reset' }>['cause'];

/** All readers share one list of events. An event is freed once every reader has passed it. */
interface QueuedEvent {
  /** The size of all events up to this one. */
  readonly endBytes: number;
  /** Runs in the reader's turn, and makes a copy for it. */
  decode(): AnyEvent;
  next?: QueuedEvent;
}

class FeedReader implements AsyncIterableIterator<AnyEvent> {
  /** The event that was read last. Undefined after `return`. */
  private position: QueuedEvent | undefined;
  /** Comes before the next event. */
  private reset: ResetCause | undefined = 'start';
  private more: PromiseWithResolvers<void> | undefined;
  private hasEnded = false;
  private readonly left: () => void;

  constructor(position: QueuedEvent, left: () => void) {
    this.position = position;
    this.left = left;
  }

  /** A new event follows `before`. */
  grew(before: QueuedEvent): void {
    if (before.endBytes - this.position!.endBytes > FEED_BYTES_MAX) {
      this.position = before;
      this.reset = 'overflow';
    }
    this.wake();
  }

  async next(): Promise<IteratorResult<AnyEvent, undefined>> {
    while (this.reset === undefined && this.position?.next === undefined) {
      if (this.hasEnded) return { done: true, value: undefined };
      this.more ??= Promise.withResolvers();
      await this.more.promise;
    }
    const { reset: cause } = this;
    this.reset = undefined;
    if (cause !== undefined) return { done: false, value: { kind: 'reset', cause } };
    this.position = this.position!.next!;
    return { done: false, value: this.position.decode() };
  }

  async return(): Promise<IteratorResult<AnyEvent, undefined>> {
    this.position = this.reset = undefined;
    this.end();
    return { done: true, value: undefined };
  }

  /** What is queued can still be read. */
  end(): void {
    this.hasEnded = true;
    this.left();
    this.wake();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  private wake(): void {
    this.more?.resolve();
    this.more = undefined;
  }
}

export class CommandFeed {
  /** Until this member's start is in its state. */
  private isReplaying = true;
  private readonly readers = new Set<FeedReader>();
  private last: QueuedEvent = { endBytes: 0, decode: () => ({ kind: 'reset', cause: 'start' }) };
  private hasEnded = false;

  get hasReaders(): boolean {
    return this.readers.size > 0;
  }

  follow(signal: AbortSignal | undefined): AsyncIterableIterator<AnyEvent> {
    let forget = (): void => undefined;
    const reader: FeedReader = new FeedReader(this.last, () => {
      this.readers.delete(reader);
      forget();
    });
    this.readers.add(reader);
    forget = atAbort([signal], () => void reader.return());
    if (this.hasEnded) void reader.return();
    return reader;
  }

  /** @param bytes the size of what `decode` keeps */
  add(bytes: number, decode: (isReplay: boolean) => AnyEvent): void {
    const { isReplaying } = this;
    this.tell(bytes, () => decode(isReplaying));
  }

  endReplay(): void {
    if (this.isReplaying) this.tell(0, () => ({ kind: 'reset', cause: 'caughtUp' }));
    this.isReplaying = false;
  }

  replaced(): void {
    this.tell(0, () => ({ kind: 'reset', cause: 'snapshot' }));
  }

  end(): void {
    this.hasEnded = true;
    for (const reader of this.readers) reader.end();
  }

  private tell(bytes: number, decode: () => AnyEvent): void {
    if (this.hasEnded) return;
    const before = this.last;
    this.last = before.next = { endBytes: before.endBytes + bytes + FEED_EVENT_BYTES, decode };
    for (const reader of this.readers) reader.grew(before);
  }
}
