/**
 * One key in the index: where its changes are in the revisions' table. The last change has its own fields. Earlier
 * ones are in a flat array, because most keys have none.
 *
 * A key put at revision 5, put again at 7 as the second change of that revision, and deleted at 9:
 *
 *     revision 9, sub 0, version 0 (a tombstone)      past: [5, 0, 1,  7, 1, 2]
 *                                                            revision, sub, version of each, oldest first
 */
import type { Key } from '../state/values.ts';

/** Numbers in `past` for each change. */
const STRIDE = 3;
/** A push reserves room for at least 16 more numbers, so a short past is copied instead. */
const EXACT_PAST_MAX = 4 * STRIDE;

export interface ChangePlace {
  readonly revision: number;
  readonly sub: number;
  /** 0: the change deleted the key. */
  readonly version: number;
}

export class KeyEntry {
  readonly key: Key;
  /** The revision of the last change. Monotonic. */
  revision: number;
  sub: number;
  /** The key's version after the last change. 0: deleted. */
  version: number;
  /** The revision at which the key was last created. 0 while it is deleted. */
  createRevision: number;
  /** Earlier changes that compaction has not removed yet, oldest first. */
  private past: number[] | undefined = undefined;

  constructor(key: Key, revision: number, sub: number, version: number, createRevision: number) {
    this.key = key;
    this.revision = revision;
    this.sub = sub;
    this.version = version;
    this.createRevision = createRevision;
  }

  get isAlive(): boolean {
    return this.version > 0;
  }

  /** Whether compaction may find something to remove here. */
  get hasHistory(): boolean {
    return this.past !== undefined || this.version === 0;
  }

  /** Adds a change after all others. */
  change(revision: number, sub: number, version: number, createRevision: number): void {
    if (this.past === undefined) this.past = [this.revision, this.sub, this.version];
    else if (this.past.length < EXACT_PAST_MAX)
      this.past = this.past.concat([this.revision, this.sub, this.version]);
    else this.past.push(this.revision, this.sub, this.version);
    this.revision = revision;
    this.sub = sub;
    this.version = version;
    this.createRevision = createRevision;
  }

  /** The last change at or before a revision. Undefined: there is none, or compaction removed it. */
  changeAt(atRevision: number): ChangePlace | undefined {
    if (this.revision <= atRevision) return this;
    const index = this.pastIndexAt(atRevision);
    return index < 0 ? undefined : this.placeAt(index);
  }

  /**
   * Forgets the changes that no read at or above `compactRevision` needs, and returns them. All changes of the
   * compact revision itself stay, including deletions, because watches may begin there.
   */
  compact(compactRevision: number): ChangePlace[] {
    const taken: ChangePlace[] = [];
    let visible = this.revision <= compactRevision ? this.pastLength : this.pastIndexAt(compactRevision);
    while (visible > 0 && this.placeAt(visible - 1).revision === compactRevision) visible--;
    for (let index = 0; index < visible; index++) taken.push(this.placeAt(index));
    let first = Math.max(visible, 0);
    if (first < this.pastLength) {
      const oldest = this.placeAt(first);
      if (oldest.version === 0 && oldest.revision < compactRevision) {
        taken.push(oldest);
        first++;
      }
    } else if (this.isGone(compactRevision)) {
      taken.push({ revision: this.revision, sub: this.sub, version: 0 });
    }
    if (first > 0) this.past = first === this.pastLength ? undefined : this.past!.slice(first * STRIDE);
    return taken;
  }

  /** Whether no read at or above a compact revision can see anything of the key. */
  isGone(compactRevision: number): boolean {
    return this.version === 0 && this.revision < compactRevision;
  }

  private get pastLength(): number {
    return this.past === undefined ? 0 : this.past.length / STRIDE;
  }

  /** The last change at or before a revision and all later ones, oldest first. */
  changesFrom(fromRevision: number): ChangePlace[] {
    const changes: ChangePlace[] = [];
    const first =
      this.revision <= fromRevision ? this.pastLength : Math.max(this.pastIndexAt(fromRevision), 0);
    for (let index = first; index < this.pastLength; index++) changes.push(this.placeAt(index));
    changes.push({ revision: this.revision, sub: this.sub, version: this.version });
    return changes;
  }

  private placeAt(index: number): ChangePlace {
    const start = index * STRIDE;
    return { revision: this.past![start]!, sub: this.past![start + 1]!, version: this.past![start + 2]! };
  }

  /** The index in `past` of the last change at or before a revision. −1: none. */
  private pastIndexAt(atRevision: number): number {
    let low = 0;
    let high = this.pastLength;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.past![middle * STRIDE]! <= atRevision) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}
