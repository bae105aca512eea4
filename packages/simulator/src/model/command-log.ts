/**
 * The committed log, as members apply it. Every member applies the same entry at an index (R7, P1, checked outside the core).
 * An entry is here before any member has applied it, because the core's effects pass through here first.
 */
import type { Entry } from '@synod/consensus';
import { require } from './rule-broken.ts';

export class CommandLog {
  /** entries[i] has index i + 1. */
  private readonly entries: Entry[] = [];
  private readonly appended: (entry: Entry) => void;

  constructor(appended: (entry: Entry) => void) {
    this.appended = appended;
  }

  get last(): number {
    return this.entries.length;
  }

  at(index: number): Entry | undefined {
    return this.entries[index - 1];
  }

  has(entry: Entry): boolean {
    const known = this.at(entry.index);
    return known !== undefined && isSameEntry(known, entry);
  }

  /** A member is about to apply these. */
  applies(place: number, entries: readonly Entry[]): void {
    for (const entry of entries) {
      const known = this.entries[entry.index - 1];
      if (known !== undefined) {
        if (known !== entry)
          require(isSameEntry(known, entry), 'R7', () => `m${place} applies another entry at ${entry.index}`);
        continue;
      }
      require(entry.index === this.entries.length + 1, 'R7', () =>
        `m${place} applies ${entry.index}, but no member has applied ${this.entries.length + 1}`);
      this.entries.push(entry);
      this.appended(entry);
    }
  }
}

export function isSameEntry(left: Entry, right: Entry): boolean {
  if (left.kind !== right.kind || left.payload.length !== right.payload.length) return false;
  for (let i = 0; i < left.payload.length; i++) if (left.payload[i] !== right.payload[i]) return false;
  return true;
}
