/** Remembers the writes to one store, and compares what the store holds with what was acknowledged. */
import { hash } from 'node:crypto';
import { type Item, PARTIAL, UNREADABLE } from './store.ts';

interface Write {
  /** The digest of the value. Undefined for a deletion. */
  readonly digest: string | undefined;
  readonly startedMs: number;
  /** Infinite while the outcome is unknown. */
  acknowledgedMs: number;
}

/** What a disaster may have cost. Times are those of `performance.now()`. */
export interface AllowedLoss {
  /** Writes that were acknowledged before this time must be there. */
  readonly sinceMs: number;
  /** The store has one log, which lost only its end: no write is there if an earlier one is lost. */
  readonly isEndOfLog?: boolean;
  /** Later messages may be there twice. */
  readonly mayDouble?: boolean;
  /** Later items may be in only some of their places. */
  readonly mayBePartial?: boolean;
  /** Later files that the cluster has reported as lost. */
  readonly isReported?: (name: string) => boolean;
}

export interface Comparison {
  readonly itemCount: number;
  /** Items that lack an acknowledged write, within the allowed loss. */
  readonly lostCount: number;
  readonly problems: readonly string[];
}

const NEVER = Number.POSITIVE_INFINITY;
const digestOf = (value: string | undefined): string | undefined => value && hash('sha1', value, 'base64');

export class Ledger {
  /** Only rises. */
  acknowledgedCount = 0;
  /** The writes to each item, in the order of their starts. */
  private readonly items = new Map<string, Write[]>();
  /** Items that a disaster was allowed to double. */
  private readonly doubled = new Set<string>();

  /** Records a write, or a deletion if `value` is undefined. Writes to one item must not overlap. */
  async record(name: string, value: string | undefined, send: () => Promise<unknown>): Promise<void> {
    const write = { digest: digestOf(value), startedMs: performance.now(), acknowledgedMs: NEVER };
    this.items.set(name, [...(this.items.get(name) ?? [settled(undefined)]), write]);
    await send();
    write.acknowledgedMs = performance.now();
    this.acknowledgedCount++;
  }

  /** All items that had a write. */
  names(): string[] {
    return [...this.items.keys()];
  }

  /** The items that must be there, and have no write with an unknown outcome. */
  certainNames(): string[] {
    return [...this.items]
      .filter(([, writes]) => writes.at(-1)!.digest && writes.every((write) => write.acknowledgedMs < NEVER))
      .map(([name]) => name);
  }

  /** After an allowed loss, what was found counts as acknowledged. */
  compare(found: readonly Item[], loss?: AllowedLoss): Comparison {
    const values = new Map(found);
    const problems = this.strangers(found, loss);
    let firstLost = { name: '', acknowledgedMs: NEVER };
    let lastKept = { name: '', startedMs: 0 };
    let lostCount = 0;
    for (const [name, writes] of this.items) {
      const value = values.get(name);
      const digest = digestOf(value);
      const due = writes.findLastIndex(({ acknowledgedMs }) => acknowledgedMs < (loss?.sinceMs ?? NEVER));
      const isExcused = due < writes.length - 1 && isAllowedDamage([name, value], loss);
      const at = writes.findLastIndex((write) => write.digest === digest);
      // A write with an unknown outcome may take effect after a later one.
      const isLate = writes.some((write) => write.digest === digest && write.acknowledgedMs === NEVER);
      if (isExcused) lostCount++;
      else if (at < due && !isLate) problems.push(`${name} ${faultOf(value, writes[due]!, at)}`);
      else if (!isLate) {
        // An absent item may be one that was never created, or one that was deleted. Assume what proves least.
        const { startedMs } = writes.find((write, place) => place >= due && write.digest === digest)!;
        const lost = writes.slice(at + 1).find(({ acknowledgedMs }) => acknowledgedMs < NEVER);
        if (startedMs > lastKept.startedMs) lastKept = { name, startedMs };
        if (lost !== undefined) lostCount++;
        if (lost !== undefined && lost.acknowledgedMs < firstLost.acknowledgedMs)
          firstLost = { name, ...lost };
      }
      if (loss !== undefined) this.items.set(name, [settled(digest)]);
    }
    if (loss?.isEndOfLog && firstLost.acknowledgedMs < lastKept.startedMs)
      problems.push(`${firstLost.name} lost a write, although a later one to ${lastKept.name} is there`);
    return { itemCount: values.size, lostCount, problems };
  }

  /** Items that nobody wrote, and second copies. */
  private strangers(found: readonly Item[], loss: AllowedLoss | undefined): string[] {
    return [...Map.groupBy(found, ([name]) => name)].flatMap(([name, copies]) => {
      const writes = this.items.get(name);
      if (writes === undefined) return [`${name} was never written`];
      const mayDouble = loss?.mayDouble === true && writes.at(-1)!.acknowledgedMs >= loss.sinceMs;
      if (mayDouble && copies.length > 1) this.doubled.add(name);
      return copies.length > 1 && !this.doubled.has(name) ? [`${name} is there ${copies.length} times`] : [];
    });
  }
}

function settled(digest: string | undefined): Write {
  return { digest, startedMs: 0, acknowledgedMs: 0 };
}

function isAllowedDamage(
  [name, value]: [string, string | undefined],
  loss: AllowedLoss | undefined,
): boolean {
  if (value === PARTIAL) return loss?.mayBePartial === true;
  return value === UNREADABLE && loss?.isReported?.(name) === true;
}

/** @param at the place of the write that was found, or -1 */
function faultOf(value: string | undefined, due: Write, at: number): string {
  if (value === undefined) return 'is lost';
  if (value === UNREADABLE) return 'cannot be read';
  if (value === PARTIAL) return 'has arrived in only some of its places';
  if (due.digest === undefined) return 'was deleted, and is back';
  return at < 0 ? 'has a value that was not written' : 'has an old value';
}
