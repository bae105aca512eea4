/** The applied commands, for readers outside `apply`. The member only queues bytes, so no reader can hold it up or change its state. */
import { atAbort } from '@synod/sdk/cancellation.ts';
import { ENTRY_OVERHEAD_BYTES, FEED_BYTES_MAX } from './limits.ts';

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

interface QueuedEvent {
  readonly bytes: number;
  /** Runs in the reader's turn, and makes a copy for it. */
  decode(): AnyEvent;
  next?: QueuedEvent;
}

class FeedReader implements AsyncIterableIterator<AnyEvent> {
  private first: QueuedEvent | undefined;
  private last: QueuedEvent | undefined;
  private bytes = 0;
  private more = Promise.withResolvers<void>();
  private isAwaited = false;
  private hasEnded = false;
  private readonly left: () => void;

  constructor(left: () => void) {
    this.left = left;
  }

  push(event: QueuedEvent): void {
    if (this.bytes > FEED_BYTES_MAX) {
      this.drop();
      this.push(resetOf('overflow'));
    }
    const queued = { bytes: event.bytes, decode: event.decode };
    if (this.first === undefined) this.first = queued;
    else this.last!.next = queued;
    this.last = queued;
    this.bytes += event.bytes;
    if (this.isAwaited) this.wake();
  }

  async next(): Promise<IteratorResult<AnyEvent, undefined>> {
    while (this.first === undefined) {
      if (this.hasEnded) return { done: true, value: undefined };
      this.isAwaited = true;
      await this.more.promise;
    }
    const { bytes, decode, next } = this.first;
    this.first = next;
    this.bytes -= bytes;
    return { done: false, value: decode() };
  }

  async return(): Promise<IteratorResult<AnyEvent, undefined>> {
    this.drop();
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

  private drop(): void {
    this.first = this.last = undefined;
    this.bytes = 0;
  }

  private wake(): void {
    this.isAwaited = false;
    this.more.resolve();
    this.more = Promise.withResolvers();
  }
}

export class CommandFeed {
  /** Until this member's start is in its state. */
  private isReplaying = true;
  private readonly readers = new Set<FeedReader>();
  private hasEnded = false;

  get hasReaders(): boolean {
    return this.readers.size > 0;
  }

  follow(signal: AbortSignal | undefined): AsyncIterableIterator<AnyEvent> {
    let forget = (): void => undefined;
    const reader: FeedReader = new FeedReader(() => {
      this.readers.delete(reader);
      forget();
    });
    this.readers.add(reader);
    reader.push(resetOf('start'));
    forget = atAbort([signal], () => void reader.return());
    if (this.hasEnded) void reader.return();
    return reader;
  }

  /** @param bytes the size of what `decode` keeps */
  add(bytes: number, decode: (isReplay: boolean) => AnyEvent): void {
    const { isReplaying } = this;
    this.tell({ bytes: bytes + ENTRY_OVERHEAD_BYTES, decode: () => decode(isReplaying) });
  }

  endReplay(): void {
    if (this.isReplaying) this.tell(resetOf('caughtUp'));
    this.isReplaying = false;
  }

  replaced(): void {
    this.tell(resetOf('snapshot'));
  }

  end(): void {
    this.hasEnded = true;
    for (const reader of this.readers) reader.end();
  }

  private tell(event: QueuedEvent): void {
    for (const reader of this.readers) reader.push(event);
  }
}

function resetOf(cause: ResetCause): QueuedEvent {
  return { bytes: ENTRY_OVERHEAD_BYTES, decode: () => ({ kind: 'reset', cause }) };
}
