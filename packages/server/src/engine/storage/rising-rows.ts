/**
 * Rows that arrive in the order of their keys, in typed arrays. They wait up to a second for their commit. As objects they would
 * reach the old generation in that time, with every buffer that they are views of.
 */
import { latin1Of } from '@synod/consensus';

const PAGE_BYTES = 32 * 1024;
/** A larger value has a buffer of its own, and is not copied. */
const COPIED_BYTES_MAX = 2 * 1024;
/** For the key and for the value of each row: the page, and the start and end in it. */
const SPAN_WORDS = 3;

export class RisingRows {
  private readonly pages: Uint8Array[] = [];
  private spans = new Uint32Array(64 * SPAN_WORDS);
  private usedWords = 0;
  /** The page that takes copies, and its first free byte. */
  private openPage = -1;
  private openAt = Number.POSITIVE_INFINITY;

  get size(): number {
    return this.usedWords / (2 * SPAN_WORDS);
  }

  /** Returns false, and takes nothing, unless the key comes after all others. */
  append(key: Uint8Array, value: Uint8Array): boolean {
    if (this.size > 0 && this.compare(key, this.size - 1) <= 0) return false;
    this.store(key);
    this.store(value);
    return true;
  }

  /** The rows so far, for reading. It shares their bytes, which never change. */
  frozen(): RisingRows {
    return Object.assign(new RisingRows(), this);
  }

  get(key: Uint8Array): Uint8Array | undefined {
    for (let low = 0, high = this.size; low < high; ) {
      const middle = (low + high) >>> 1;
      const order = this.compare(key, middle);
      if (order === 0) return this.valueAt(middle);
      if (order > 0) low = middle + 1;
      else high = middle;
    }
    return undefined;
  }

  keyAt(row: number): string {
    const at = 2 * row * SPAN_WORDS;
    return latin1Of(this.pages[this.spans[at]!]!, this.spans[at + 1]!, this.spans[at + 2]!);
  }

  valueAt(row: number): Uint8Array {
    const at = (2 * row + 1) * SPAN_WORDS;
    return this.pages[this.spans[at]!]!.subarray(this.spans[at + 1], this.spans[at + 2]);
  }

  private compare(key: Uint8Array, row: number): number {
    const at = 2 * row * SPAN_WORDS;
    const page = this.pages[this.spans[at]!]!;
    const start = this.spans[at + 1]!;
    const length = this.spans[at + 2]! - start;
    for (let i = 0; i < length && i < key.length; i++)
      if (key[i] !== page[start + i]) return key[i]! - page[start + i]!;
    return key.length - length;
  }

  private store(bytes: Uint8Array): void {
    if (bytes.length > COPIED_BYTES_MAX) {
      this.addSpan(this.pages.push(bytes) - 1, 0, bytes.length);
      return;
    }
    if (this.openAt + bytes.length > PAGE_BYTES) {
      this.openPage = this.pages.push(new Uint8Array(PAGE_BYTES)) - 1;
      this.openAt = 0;
    }
    this.pages[this.openPage]!.set(bytes, this.openAt);
    this.addSpan(this.openPage, this.openAt, bytes.length);
    this.openAt += bytes.length;
  }

  private addSpan(page: number, start: number, length: number): void {
    if (this.usedWords === this.spans.length) {
      const full = this.spans;
      this.spans = new Uint32Array(2 * full.length);
      this.spans.set(full);
    }
    this.spans[this.usedWords++] = page;
    this.spans[this.usedWords++] = start;
    this.spans[this.usedWords++] = start + length;
  }
}
