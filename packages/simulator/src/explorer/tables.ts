/** The containers of a search. What there are millions of lives in typed arrays. */

/** Gives equal things one number. */
export class Numbering<Value> {
  private readonly numbers = new Map<string, number>();
  private readonly values: Value[] = [];

  get size(): number {
    return this.values.length;
  }

  at(number: number): Value {
    return this.values[number]!;
  }

  numberOf(key: string, create: () => Value): number {
    const known = this.numbers.get(key);
    if (known !== undefined) return known;
    this.numbers.set(key, this.values.length);
    return this.values.push(create()) - 1;
  }
}

/** Numbered sets of messages. Inbox 0 is empty. */
export class Inboxes {
  private readonly all = new Numbering<{
    readonly messages: readonly number[];
    readonly larger: Map<number, number>;
  }>();

  constructor() {
    this.numberOf([]);
  }

  /** Rising. */
  messagesOf(inbox: number): readonly number[] {
    return this.all.at(inbox).messages;
  }

  with(inbox: number, message: number): number {
    const { messages, larger } = this.all.at(inbox);
    if (messages.includes(message)) return inbox;
    return (
      larger.get(message) ??
      larger.set(message, this.numberOf([...messages, message].sort((a, b) => a - b))).get(message)!
    );
  }

  includes(whole: number, part: number): boolean {
    if (whole === part) return true;
    const wanted = this.messagesOf(part);
    let found = 0;
    for (const message of this.messagesOf(whole)) {
      if (found === wanted.length || message > wanted[found]!) break;
      if (message === wanted[found]) found++;
    }
    return found === wanted.length;
  }

  private numberOf(messages: readonly number[]): number {
    return this.all.numberOf(messages.join(), () => ({ messages, larger: new Map() }));
  }
}

const PAGE_BITS = 12;
const PAGE_MASK = 2 ** PAGE_BITS - 1;

/** Rows of integers. They are kept in pages, so growing copies nothing. */
export class IntegerRows {
  size = 0;
  protected readonly width: number;
  private readonly pages: Int32Array[] = [];

  constructor(width: number) {
    this.width = width;
  }

  get(row: number, column: number): number {
    return this.pages[row >> PAGE_BITS]![(row & PAGE_MASK) * this.width + column]!;
  }

  set(row: number, column: number, value: number): void {
    this.pages[row >> PAGE_BITS]![(row & PAGE_MASK) * this.width + column] = value;
  }

  read(row: number): number[] {
    const values: number[] = [];
    for (let column = 0; column < this.width; column++) values.push(this.get(row, column));
    return values;
  }

  add(values: readonly number[]): number {
    if ((this.size & PAGE_MASK) === 0) this.pages.push(new Int32Array(this.width << PAGE_BITS));
    for (let column = 0; column < this.width; column++) this.set(this.size, column, values[column]!);
    return this.size++;
  }
}

/** Rows without duplicates, found by open addressing. */
export class DistinctRows extends IntegerRows {
  /** A row's number plus one, or 0. At most half are taken. */
  private slots = new Int32Array(1024);

  numberOf(values: readonly number[]): number {
    if (2 * this.size >= this.slots.length) {
      this.slots = new Int32Array(2 * this.slots.length);
      for (let row = 0; row < this.size; row++) this.slots[this.slotOf(this.read(row))] = row + 1;
    }
    const slot = this.slotOf(values);
    this.slots[slot] ||= this.add(values) + 1;
    return this.slots[slot] - 1;
  }

  private slotOf(values: readonly number[]): number {
    let hash = 0;
    for (const value of values) {
      hash = Math.imul(hash ^ value, 0x9e3779b1);
      hash ^= hash >>> 15;
    }
    for (; ; hash++) {
      const slot = hash & (this.slots.length - 1);
      const row = this.slots[slot]! - 1;
      if (row < 0 || values.every((value, column) => this.get(row, column) === value)) return slot;
    }
  }
}
