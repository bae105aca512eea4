/** A key as 32-bit words: its length, then its bytes, big-endian and filled with zeros. Such words compare as the bytes do. */
import { type ByteReader, type ByteWriter, latin1Decode } from '@synod/consensus';
import { type Key, key as toKey } from '../state/values.ts';

function wordCountOf(keyBytes: number): number {
  return 1 + ((keyBytes + 3) >>> 2);
}

/** Holds one key at a time, so that a lookup allocates nothing. */
export class PackedKey {
  private words = new Uint32Array(16);
  wordCount = 1;
  hash = 0;

  set(key: Key): void {
    this.setLength(key.length);
    let hash = key.length;
    for (let at = 0; at < key.length; ) {
      let word = 0;
      do word = (word << 8) | (at < key.length ? key.charCodeAt(at) : 0);
      while (++at % 4 !== 0);
      this.words[at >>> 2] = word;
      hash = Math.imul(hash ^ word ^ (word >>> 16), 0x9e3779b1);
      hash ^= hash >>> 15;
    }
    this.hash = hash;
  }

  /** Takes a key from `writePacked`, but not its hash. */
  read(reader: ByteReader): void {
    this.setLength(reader.varint());
    for (let at = 1; at < this.wordCount; at++) this.words[at] = reader.u32();
  }

  private setLength(keyBytes: number): void {
    this.wordCount = wordCountOf(keyBytes);
    if (this.words.length < this.wordCount) this.words = new Uint32Array(2 * this.wordCount);
    this.words[0] = keyBytes;
  }

  /** Negative if this key comes before the one that begins at `words[start]`, and 0 if they are equal. */
  compare(words: Uint32Array, start: number): number {
    return comparePacked(this.words, 0, words, start);
  }

  copyTo(words: Uint32Array, start: number): void {
    for (let at = 0; at < this.wordCount; at++) words[start + at] = this.words[at]!;
  }
}

export function comparePacked(
  one: Uint32Array,
  oneStart: number,
  other: Uint32Array,
  otherStart: number,
): number {
  const shared = wordCountOf(Math.min(one[oneStart]!, other[otherStart]!));
  for (let at = 1; at < shared; at++)
    if (one[oneStart + at] !== other[otherStart + at])
      return one[oneStart + at]! < other[otherStart + at]! ? -1 : 1;
  return one[oneStart]! - other[otherStart]!;
}

/** 0 after the last word. */
export function packedWord(words: Uint32Array, start: number, at: number): number {
  return at < wordCountOf(words[start]!) ? words[start + at]! : 0;
}

export function writePacked(writer: ByteWriter, words: Uint32Array, start: number): void {
  writer.varint(words[start]!);
  for (let at = 1; at < wordCountOf(words[start]!); at++) writer.u32(words[start + at]!);
}

export function unpackKey(words: Uint32Array, start: number): Key {
  const bytes = new Uint8Array(words[start]!);
  for (let at = 0; at < bytes.length; at++)
    bytes[at] = words[start + 1 + (at >>> 2)]! >>> (24 - 8 * (at % 4));
  return toKey(latin1Decode(bytes));
}
