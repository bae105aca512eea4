/**
 * Quotas: limits that clients write into znodes of their own, and the use of each limited subtree, which the tree keeps beside them.
 * The nearest limited ancestor counts, or the znode itself.
 */

import { latin1Decode, latin1Encode } from '@synod/consensus';
import { atOnce, type LoadSteps } from '../state/load-steps.ts';
import { TextSet } from '../state/text-map.ts';
import type { TreeEdits } from './tree-edits.ts';
import { parentEnd } from './znode-paths.ts';
import { NARROW, type Slot, type ZnodeTable } from './znode-table.ts';

/** What is below it has the same paths as the rest of the tree. */
export const QUOTAS = '/zookeeper/quota';
const LIMITS = '/zookeeper_limits';
const USE = '/zookeeper_stats';
const ZNODES_A_STEP = 4_096;

interface Use {
  readonly count: number;
  readonly bytes: number;
}

/** -1: no limit. */
interface Limits {
  readonly countHardLimit: number;
  readonly byteHardLimit: number;
}

export class Quotas {
  private readonly table: ZnodeTable;
  private readonly edits: TreeEdits;
  /** Paths that have limits. */
  private limited = new TextSet<string>();
  /** The use of subtrees before the current command, which is what hard limits of a multi compare with. */
  private readonly before = new Map<string, Use>();

  constructor(table: ZnodeTable, edits: TreeEdits) {
    this.table = table;
    this.edits = edits;
  }

  /** A command begins. */
  begin(): void {
    if (this.before.size > 0) this.before.clear();
  }

  /** Finds the limits again, after changes were undone. */
  reload(): void {
    atOnce(this.prepareLoad(this.table))();
  }

  /** Finds the limits in a table. @returns what puts them in force */
  *prepareLoad(table: ZnodeTable): LoadSteps<() => void> {
    const limited = new TextSet<string>();
    const top = table.find(QUOTAS);
    let count = 0;
    for (const slot of top === undefined ? [] : table.descendants(top)) {
      const path = table.path(slot);
      if (path.endsWith(LIMITS)) limited.add(path.slice(QUOTAS.length, -LIMITS.length));
      if (++count % ZNODES_A_STEP === 0) yield;
    }
    return () => {
      this.limited = limited;
    };
  }

  /** Whether a hard limit forbids so many more znodes and bytes. */
  forbids(path: string, count: number, bytes: number): boolean {
    const top = this.nearest(path);
    const limits = top === undefined ? undefined : this.limitsOf(top);
    const use = top === undefined ? undefined : (this.before.get(top) ?? this.useOf(top));
    if (limits === undefined || use === undefined) return false;
    const { countHardLimit, byteHardLimit } = limits;
    return (
      (count !== 0 && countHardLimit > -1 && use.count + count > countHardLimit) ||
      (bytes !== 0 && byteHardLimit > -1 && use.bytes + bytes > byteHardLimit)
    );
  }

  created(path: string, slot: Slot): void {
    if (path.startsWith(QUOTAS)) {
      const parent = path.slice(QUOTAS.length, parentEnd(path));
      if (path.endsWith(LIMITS)) this.limited.add(parent);
      if (path.endsWith(USE)) this.countAgain(parent);
    }
    this.changed(path, 1, Math.max(0, this.table.narrow(slot, NARROW.dataLength)));
  }

  /** `bytes`: the length of its data. */
  deleted(path: string, bytes: number): void {
    if (path.startsWith(QUOTAS) && path.endsWith(LIMITS))
      this.limited.delete(path.slice(QUOTAS.length, -LIMITS.length));
    this.changed(path, -1, -bytes);
  }

  /** So many more znodes and bytes are at or below a path. */
  changed(path: string, count: number, bytes: number): void {
    const top = this.nearest(path);
    const use = top === undefined ? undefined : this.useOf(top);
    if (top === undefined || use === undefined) return;
    if (!this.before.has(top)) this.before.set(top, use);
    this.write(top, { count: use.count + count, bytes: use.bytes + bytes });
  }

  private nearest(path: string): string | undefined {
    if (this.limited.size === 0) return undefined;
    let top = path;
    while (top !== '' && !this.limited.has(top)) top = top.slice(0, parentEnd(top));
    return top === '' ? undefined : top;
  }

  private countAgain(top: string): void {
    const slot = this.table.find(top);
    if (slot === undefined) return;
    let count = 1;
    let bytes = Math.max(0, this.table.narrow(slot, NARROW.dataLength));
    for (const below of this.table.descendants(slot)) {
      count++;
      bytes += Math.max(0, this.table.narrow(below, NARROW.dataLength));
    }
    this.write(top, { count, bytes });
  }

  private write(top: string, { count, bytes }: Use): void {
    const slot = this.table.find(QUOTAS + top + USE);
    if (slot !== undefined) this.edits.replaceData(slot, latin1Encode(`count=${count},bytes=${bytes}`));
  }

  private useOf(top: string): Use | undefined {
    const numbers = this.numbersOf(QUOTAS + top + USE);
    return numbers && { count: numbers.get('count') ?? -1, bytes: numbers.get('bytes') ?? -1 };
  }

  private limitsOf(top: string): Limits | undefined {
    const numbers = this.numbersOf(QUOTAS + top + LIMITS);
    return (
      numbers && {
        countHardLimit: numbers.get('countHardLimit') ?? -1,
        byteHardLimit: numbers.get('byteHardLimit') ?? -1,
      }
    );
  }

  /** Reads `count=-1,bytes=-1=;byteHardLimit=10`. Clients may write anything, so what is no number is left out. */
  private numbersOf(path: string): ReadonlyMap<string, number> | undefined {
    const slot = this.table.find(path);
    if (slot === undefined) return undefined;
    const text = latin1Decode(this.table.data(slot) ?? new Uint8Array(0));
    const numbers = new Map<string, number>();
    for (const [, name, value] of text.matchAll(/\b(\w+)=(-?\d{1,15})(?!\d)/g))
      numbers.set(name!, Number(value));
    return numbers;
  }
}
