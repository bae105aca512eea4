/** A set of keys in byte order. It is cut into blocks, so that a change moves few keys. */
import type { Key } from '../state/values.ts';

const BLOCK_KEYS_MAX = 512;

export type ReadonlySortedKeys = Omit<SortedKeys, 'add' | 'delete'>;

export class SortedKeys {
  size = 0;
  /** None is empty. */
  private blocks: Key[][] = [];

  /** The lowest key that is not below `from`. */
  firstFrom(from: string): Key | undefined {
    const { block, position } = this.placeOf(from);
    return block[position];
  }

  add(key: Key): void {
    const { at, block, position } = this.placeOf(key);
    if (block[position] === key) return;
    if (this.size++ === 0) this.blocks = [[key]];
    else block.splice(position, 0, key);
    if (block.length > BLOCK_KEYS_MAX) this.blocks.splice(at + 1, 0, block.splice(BLOCK_KEYS_MAX / 2));
  }

  delete(key: Key): void {
    const { at, block, position } = this.placeOf(key);
    if (block[position] !== key) return;
    this.size--;
    block.splice(position, 1);
    if (block.length === 0) this.blocks.splice(at, 1);
  }

  toArray(): Key[] {
    const keys: Key[] = [];
    for (const block of this.blocks) keys.push(...block);
    return keys;
  }

  /** The set may change meanwhile. */
  *[Symbol.iterator](): Generator<Key, undefined> {
    for (let key = this.firstFrom(''); key !== undefined; key = this.firstFrom(`${key}\0`)) yield key;
  }

  /** Where a key is, or would be added. */
  private placeOf(key: string): { at: number; block: Key[]; position: number } {
    const { blocks } = this;
    const at = countBelow(key, blocks.length - 1, (place) => blocks[place]!.at(-1)!);
    const block = blocks[at] ?? [];
    return { at, block, position: countBelow(key, block.length, (place) => block[place]!) };
  }
}

export const NO_KEYS: ReadonlySortedKeys = new SortedKeys();

function countBelow(key: string, length: number, keyAt: (place: number) => Key): number {
  let low = 0;
  for (let high = length; low < high; ) {
    const middle = (low + high) >>> 1;
    if (keyAt(middle) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
