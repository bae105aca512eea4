/**
 * Gives the events of a stream their client's time and memory (AD14). One large value may go to thousands of streams. A stream that
 * must wait keeps no events: it falls behind, and gets them from the history later.
 */
import { StoredEvents, type WatchEvents } from '@synod/coordination';
import type { Admission } from '../../../base/admission/admission.ts';
import type { RequestKind } from '../../../base/admission/lanes.ts';
import { SMALL_BYTES } from '../../../base/admission/limits.ts';
import type { Work } from '../../../base/admission/work.ts';
import { WATCH_BYTES_AT_ONCE_MAX } from '../calls/limits.ts';
import type { StreamCall } from '../calls/rpc.ts';

const SENDING: RequestKind = { name: '(sending events)', hasOwnShare: true };
/** What an event takes besides its keys and values, roughly. */
const EVENT_BYTES = 32;

export class EventPace {
  /** True from a `takes` that returned false until `resume` is called. */
  private isWaiting = false;
  private readonly call: StreamCall;
  private readonly begin: () => Work;
  private readonly resume: () => void;
  /** Holds the memory for the next response, or waits for it. */
  private next: Work | undefined = undefined;
  /** Holds the memory of what the client has yet to read. */
  private backlog: Work | undefined = undefined;
  private backlogBytes = 0;
  private isInPieces = false;
  private isOver = false;

  constructor(admission: Admission, call: StreamCall, user: string | undefined, resume: () => void) {
    this.call = call;
    this.begin = () => admission.begin(SENDING, call.peerAddress, user);
    this.resume = resume;
  }

  /** See `WatchSink.takes`. */
  takes(events: WatchEvents): boolean {
    if (this.next !== undefined) return !this.isWaiting;
    const bytes = sizeOf(events);
    if (this.backlog?.hold(0) !== false && (bytes <= SMALL_BYTES || this.admitNow(bytes))) return true;
    this.wait(bytes);
    return false;
  }

  /** Call it after each response, and after each piece of a response. @param isInPieces further pieces follow */
  sent(isInPieces = false): void {
    this.isInPieces = isInPieces;
    if (!this.isWaiting) {
      this.next?.end();
      this.next = undefined;
    }
    this.countBacklog();
  }

  stop(): void {
    this.isOver = true;
    this.next?.end();
    this.backlog?.end();
  }

  private admitNow(bytes: number): boolean {
    const work = this.begin();
    this.next = work;
    return work.hold(bytes) && work.runNow(() => work.countTransfer(bytes));
  }

  /** More events may have come by the end of the wait. So it asks for the memory of the largest response. */
  private wait(bytes: number): void {
    const work = this.begin();
    this.next?.end();
    this.next = work;
    this.isWaiting = true;
    const go = (): void => {
      work.countTransfer(bytes);
      this.isWaiting = false;
      this.resume();
    };
    work.reserve(WATCH_BYTES_AT_ONCE_MAX).then(
      () => work.later(go),
      () => this.isOver || this.wait(bytes),
    );
  }

  private countBacklog(): void {
    const { call } = this;
    const { unsentBytes = 0 } = call;
    const bytes = Math.max(unsentBytes, this.isInPieces ? WATCH_BYTES_AT_ONCE_MAX : 0);
    if (bytes <= SMALL_BYTES || this.isOver) {
      this.backlog?.end();
      this.backlog = undefined;
      this.backlogBytes = 0;
      return;
    }
    this.backlog ??= this.begin();
    this.backlog.hold(bytes - this.backlogBytes);
    this.backlogBytes = bytes;
    const resetIfUnread = () => (call.unsentBytes === unsentBytes ? call.breakOff?.() : this.countBacklog());
    this.backlog.awaitClient(unsentBytes > 0 ? resetIfUnread : undefined);
    if (unsentBytes > 0) call.whenSent?.(() => this.countBacklog());
  }
}

/** Stops counting where a response would go in pieces. */
function sizeOf(events: WatchEvents): number {
  if (events instanceof StoredEvents) return WATCH_BYTES_AT_ONCE_MAX;
  let bytes = 0;
  for (const { record, previous } of events) {
    bytes += EVENT_BYTES + record.key.length + record.value.length + (previous?.value.length ?? 0);
    if (bytes >= WATCH_BYTES_AT_ONCE_MAX) break;
  }
  return bytes;
}
