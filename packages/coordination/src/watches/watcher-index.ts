/** Finds the watchers of a key: those of single keys in a map, those of spans in a tree. */
import { TextMap } from '../state/text-map.ts';
import { isWithin, type Key, type KeySpan } from '../state/values.ts';
import { SpanTree } from './span-tree.ts';
import type { HubWatcher } from './watcher.ts';

/** `Member`: a watcher, or an audience of several watchers. */
export class WatcherIndex<Member extends { readonly span: KeySpan } = HubWatcher> {
  /** Watchers of one key each. No set is empty. */
  private readonly singles = new TextMap<Key, Set<Member>>();
  /** Watchers of spans, by span, because many watch the same. No set is empty. */
  private readonly spans = new SpanTree<Set<Member>>();

  get isEmpty(): boolean {
    return this.singles.size === 0 && this.spans.isEmpty;
  }

  /** Adds a watcher that is not in the index. */
  add(watcher: Member): void {
    const { from, to } = watcher.span;
    const others = this.of(watcher.span);
    if (others !== undefined) {
      others.add(watcher);
      return;
    }
    const alone = new Set([watcher]);
    if (to === undefined) this.singles.set(from, alone);
    else this.spans.add(from, to, alone);
  }

  /** Removes a watcher that is in the index. */
  remove(watcher: Member): void {
    const { from, to } = watcher.span;
    const watchers = this.of(watcher.span);
    if (watchers === undefined) return;
    watchers.delete(watcher);
    if (watchers.size > 0) return;
    if (to === undefined) this.singles.delete(from);
    else this.spans.remove(from, to);
  }

  /** The watchers of exactly this span. */
  of({ from, to }: KeySpan): Set<Member> | undefined {
    return to === undefined ? this.singles.get(from) : this.spans.get(from, to);
  }

  /** Appends the watchers of a key. */
  collect(key: Key, into: Member[]): void {
    const single = this.singles.get(key);
    if (single !== undefined) for (const watcher of single) into.push(watcher);
    if (this.spans.isEmpty) return;
    const around: Set<Member>[] = [];
    this.spans.collect(key, around);
    for (const watchers of around) for (const watcher of watchers) into.push(watcher);
  }

  /** How many watch a key. It does not visit them. */
  countOf(key: Key): number {
    const single = this.singles.get(key)?.size ?? 0;
    if (this.spans.isEmpty) return single;
    const around: Set<Member>[] = [];
    this.spans.collect(key, around);
    return around.reduce((count, { size }) => count + size, single);
  }

  /** The watchers of any key in a span. Visits every watched single key. */
  overlapping(span: KeySpan): Member[] {
    const found: Member[] = [];
    for (const [key, watchers] of this.singles)
      if (isWithin(span, key)) for (const watcher of watchers) found.push(watcher);
    const spans: Set<Member>[] = [];
    this.spans.collectOverlapping(span, spans);
    for (const watchers of spans) for (const watcher of watchers) found.push(watcher);
    return found;
  }
}
