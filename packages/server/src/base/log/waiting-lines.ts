/**
 * A bounded queue of lines for the reader of an output. When it is full, the oldest lines are dropped and counted.
 */

export class WaitingLines {
  private readonly bytesMax: number;
  private readonly noticeOf: (dropped: number) => string;
  private readonly onLost: ((count: number) => void) | undefined;
  private lines: Buffer[] = [];
  /** The position in `lines` of the oldest waiting line. */
  private first = 0;
  private bytes = 0;
  /** Lines dropped since the last notice. */
  private dropped = 0;
  /** The number of lines in the last `take`, and of those that its notice reported as missing. */
  private taken = 0;
  private noticed = 0;

  /** `noticeOf`: makes the notice that this many lines are missing here. */
  constructor(bytesMax: number, noticeOf: (dropped: number) => string, onLost?: (count: number) => void) {
    this.onLost = onLost;
    this.bytesMax = bytesMax;
    this.noticeOf = noticeOf;
  }

  get isEmpty(): boolean {
    return this.bytes === 0 && this.dropped === 0;
  }

  /** The newest line is always kept, because the last lines of a process say why it ended. */
  add(line: string): void {
    const bytes = Buffer.from(line);
    this.lines.push(bytes);
    this.bytes += bytes.length;
    while (this.bytes > this.bytesMax && this.first < this.lines.length - 1) {
      this.bytes -= this.shift().length;
      this.dropped++;
      this.onLost?.(1);
    }
  }

  /** The lines taken last could not be written. */
  lostTaken(): void {
    this.dropped += this.noticed + this.taken;
    this.onLost?.(this.taken);
  }

  dropAll(): void {
    this.take(Number.POSITIVE_INFINITY);
    this.lostTaken();
  }

  /** Takes the next complete lines, up to `bytesMax` together, or one longer line. */
  take(bytesMax: number): Buffer {
    const taken: Buffer[] = [];
    let length = 0;
    this.taken = 0;
    this.noticed = this.dropped;
    if (this.dropped > 0) {
      const notice = Buffer.from(this.noticeOf(this.dropped));
      this.dropped = 0;
      taken.push(notice);
      length = notice.length;
    }
    while (this.first < this.lines.length && (length === 0 || length + this.next.length <= bytesMax)) {
      const line = this.shift();
      this.bytes -= line.length;
      length += line.length;
      taken.push(line);
      this.taken++;
    }
    return taken.length === 1 ? taken[0]! : Buffer.concat(taken);
  }

  private get next(): Buffer {
    return this.lines[this.first]!;
  }

  private shift(): Buffer {
    const line = this.next;
    this.first++;
    // Moves the rest only after as many lines have left, so the cost of each line stays constant.
    if (this.first * 2 >= this.lines.length) {
      this.lines = this.lines.slice(this.first);
      this.first = 0;
    }
    return line;
  }
}

const PAUSE_MS = 2;
const never = new Int32Array(new SharedArrayBuffer(4));

/** Blocks the process for a few milliseconds. Only for its end, when no more events arrive. */
export function pause(): void {
  Atomics.wait(never, 0, 0, PAUSE_MS);
}
