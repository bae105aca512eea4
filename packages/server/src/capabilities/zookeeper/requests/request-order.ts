/**
 * The order in which the requests of one connection take effect and are answered: as they were sent. Writes may be on their way
 * together, because the log keeps their order. Everything else waits for the writes before it, and holds back those behind it: a read
 * must show the first, and not the second.
 */

export interface OrderedRequest {
  readonly isWrite: boolean;
  /** Calls `go` when the request may use the member's time, possibly before it returns. */
  admit(go: () => void): void;
  /** Carries out and answers the request, then calls `done`, possibly before it returns. Writes must be answered in their order. */
  start(done: () => void): void;
}

export class RequestOrder {
  private waiting: OrderedRequest[] = [];
  /** The first of `waiting` that has not started. */
  private next = 0;
  private writesUnderWay = 0;
  /** A request that is no write has started and is not answered. */
  private isReading = false;
  /** The first request waits for its turn. */
  private isAdmitting = false;
  private isProceeding = false;
  private isClosed = false;
  private readonly hasRoom: () => boolean;

  /** @param hasRoom whether the client has read enough for another answer. Call `proceed` when it becomes true */
  constructor(hasRoom: () => boolean = () => true) {
    this.hasRoom = hasRoom;
  }

  /** Requests that are not answered. */
  get outstanding(): number {
    return (
      this.waiting.length - this.next + this.writesUnderWay + (this.isReading || this.isAdmitting ? 1 : 0)
    );
  }

  /** A request waits for its turn, and others have come behind it. */
  get isBackedUp(): boolean {
    return this.isAdmitting && this.next < this.waiting.length;
  }

  add(request: OrderedRequest): void {
    if (this.isClosed) return;
    if (this.waiting.length === 0 && !this.isProceeding && this.mayStart(request)) {
      this.start(request);
      return;
    }
    this.waiting.push(request);
    this.proceed();
  }

  /** Starts nothing any more. */
  close(): void {
    this.isClosed = true;
    this.waiting = [];
    this.next = 0;
  }

  proceed(): void {
    if (this.isProceeding) return;
    this.isProceeding = true;
    // A loop, because many in a row may be answered at once.
    while (this.next < this.waiting.length && this.mayStart(this.waiting[this.next]!)) {
      const request = this.waiting[this.next++]!;
      // A busy client never lets the list run empty.
      if (2 * this.next >= this.waiting.length) {
        this.waiting = this.waiting.slice(this.next);
        this.next = 0;
      }
      this.start(request);
    }
    this.isProceeding = false;
  }

  private mayStart({ isWrite }: OrderedRequest): boolean {
    return !this.isReading && !this.isAdmitting && (isWrite || this.writesUnderWay === 0) && this.hasRoom();
  }

  private start(request: OrderedRequest): void {
    this.isAdmitting = true;
    request.admit(() => {
      this.isAdmitting = false;
      this.carryOut(request);
      if (this.waiting.length > 0) this.proceed();
    });
  }

  private carryOut(request: OrderedRequest): void {
    if (request.isWrite) {
      this.writesUnderWay++;
      request.start(() => {
        this.writesUnderWay--;
        this.proceed();
      });
    } else {
      this.isReading = true;
      request.start(() => {
        this.isReading = false;
        this.proceed();
      });
    }
  }
}
