/** The records of one kind, by key, with groups for fast look-ups. Knows neither rows nor indexes for clients. */

import { plain } from '../state/plain-name.ts';
import { TextMap, TextSet } from '../state/text-map.ts';

export interface Stored<Facts> {
  readonly facts: Facts;
  /** The catalogue's index when the record was created, and when it changed last. */
  readonly createIndex: number;
  readonly modifyIndex: number;
  /** The number of its row in the store. */
  readonly row: number;
}

export { plain };

/** The key of something on a node. No name contains the separator, because protocols refuse control characters. */
export function onNode(node: string, id: string): string {
  return `${plain(node)}\0${plain(id)}`;
}

export interface RecordView<Facts> {
  get(key: string): Stored<Facts> | undefined;
  /** In arbitrary order. Undefined: of all records. */
  keys(group?: string): string[];
  close(): void;
}

export class RecordTable<Facts> {
  private records = new TextMap<string, Stored<Facts>>();
  private groups = new TextMap<string, TextSet<string>>();
  /** For each open view: keeps what a key had when the view was opened. */
  private keepers = new Set<(key: string, before: Stored<Facts> | undefined) => void>();
  private readonly groupsOf: (facts: Facts) => readonly string[];

  /** @param groupsOf names the groups of a record */
  constructor(groupsOf: (facts: Facts) => readonly string[]) {
    this.groupsOf = groupsOf;
  }

  get size(): number {
    return this.records.size;
  }

  get(key: string): Stored<Facts> | undefined {
    return this.records.get(key);
  }

  /** Undefined: removes the record. */
  set(key: string, record: Stored<Facts> | undefined): void {
    const before = this.records.get(key);
    for (const keep of this.keepers) keep(key, before);
    if (before !== undefined) this.leaveGroups(key, before.facts);
    if (record === undefined) {
      this.records.delete(key);
      return;
    }
    this.records.set(key, record);
    for (const group of this.groupsOf(record.facts)) {
      const keys = this.groups.get(group);
      if (keys === undefined) this.groups.set(group, new TextSet<string>().add(key));
      else keys.add(key);
    }
  }

  hasGroup(group: string): boolean {
    return this.groups.has(group);
  }

  /** In an order that differs between members. */
  unsortedInGroup(group: string): Stored<Facts>[] {
    return Array.from(this.groups.get(group) ?? [], (key) => this.records.get(key)!);
  }

  /** Sorted by key, so that every member gives the same list. */
  inGroup(group: string): Stored<Facts>[] {
    return [...(this.groups.get(group) ?? [])].sort().map((key) => this.records.get(key)!);
  }

  /**
   * Sorted by row, as a member has them after a restart. The order in memory differs between members, and must not decide in which
   * order sessions end.
   */
  keysInGroup(group: string): readonly string[] {
    const rowOf = (key: string): number => this.records.get(key)!.row;
    return [...(this.groups.get(group) ?? [])].sort((one, other) => rowOf(one) - rowOf(other));
  }

  /** Sorted by key. */
  all(): Stored<Facts>[] {
    return [...this.records.keys()].sort().map((key) => this.records.get(key)!);
  }

  /** Takes the records of another table, which must not be used again. Open views keep the former records. */
  replaceBy(other: RecordTable<Facts>): void {
    this.records = other.records;
    this.groups = other.groups;
    this.keepers = new Set();
  }

  /** The records as they are now. Until it is closed, it keeps those that change. */
  view(): RecordView<Facts> {
    const { records, groups, keepers } = this;
    const changed = new TextSet<string>();
    const former = new RecordTable(this.groupsOf);
    const keep = (key: string, before: Stored<Facts> | undefined): void => {
      if (!changed.has(key)) former.set(key, before);
      changed.add(key);
    };
    keepers.add(keep);
    return {
      get: (key) => (changed.has(key) ? former.get(key) : records.get(key)),
      keys(group) {
        const now = [...(group === undefined ? records.keys() : (groups.get(group) ?? []))];
        if (changed.size === 0) return now;
        const then = group === undefined ? former.records.keys() : (former.groups.get(group) ?? []);
        return [...now.filter((key) => !changed.has(key)), ...then];
      },
      close: () => void keepers.delete(keep),
    };
  }

  private leaveGroups(key: string, facts: Facts): void {
    for (const group of this.groupsOf(facts)) {
      const keys = this.groups.get(group);
      keys?.delete(key);
      if (keys?.size === 0) this.groups.delete(group);
    }
  }
}
