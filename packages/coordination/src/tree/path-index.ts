/**
 * Finds znodes by path. A single Map would stop the member for a quarter of a second when it grows past a million paths, so there
 * are many small ones.
 */
import { TextMap } from '../state/text-map.ts';

const PARTS = 256;

export class PathIndex {
  /** By a hash of the path. Undefined until needed. */
  private readonly parts: (TextMap<string, number> | undefined)[] = [];
  size = 0;

  get(path: string): number | undefined {
    return this.parts[partOf(path)]?.get(path);
  }

  /** The path must not be there yet. */
  add(path: string, slot: number): void {
    const part = partOf(path);
    const map = this.parts[part];
    if (map === undefined) this.parts[part] = new TextMap<string, number>().set(path, slot);
    else map.set(path, slot);
    this.size++;
  }

  /** The path must be there. */
  remove(path: string): void {
    this.parts[partOf(path)]!.delete(path);
    this.size--;
  }

  clear(): void {
    this.parts.length = 0;
    this.size = 0;
  }
}

function partOf(path: string): number {
  let hash = 0;
  for (let at = 0; at < path.length; at++) hash = (Math.imul(hash, 31) + path.charCodeAt(at)) | 0;
  return (hash ^ (hash >>> 16)) & (PARTS - 1);
}
