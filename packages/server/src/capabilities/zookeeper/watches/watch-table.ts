/**
 * Which connections of this member watch which paths, and whom a change concerns. Watches end with their connection; clients set them
 * again when they reconnect.
 */

import { TextMap } from '@synod/coordination/state/text-map.ts';
import type { StandingMemory } from '../../../base/admission/admission.ts';
import { WATCHES_ENDED_A_JOB } from '../../../base/admission/limits.ts';

/** Kinds of watches, as bits. A connection may have several of them at one path. */
export const WATCH = {
  /** Fires once, when the node is created, changed or deleted. */
  data: 1,
  /** Fires once, when a child is created or deleted, or the node is deleted. */
  child: 2,
  /** As both, and stays. */
  persistent: 4,
  /** Fires when the node or anything below it is created, changed or deleted, and stays. */
  recursive: 8,
} as const;

/** What a watch takes in memory besides its path. */
const WATCH_BYTES = 400;

const ANY = WATCH.data | WATCH.child | WATCH.persistent | WATCH.recursive;
const ONE_SHOT = WATCH.data | WATCH.child;

export type NodeEventKind = 'created' | 'deleted' | 'dataChanged' | 'childrenChanged';

/** The watches that each kind of event concerns at the path itself. */
const CONCERNED: Readonly<Record<NodeEventKind, number>> = {
  created: WATCH.data | WATCH.persistent | WATCH.recursive,
  dataChanged: WATCH.data | WATCH.persistent | WATCH.recursive,
  deleted: ANY,
  childrenChanged: WATCH.child | WATCH.persistent,
};

export interface WatchOwner {
  /** It must be the same each time. Undefined: its watches have no limit. */
  readonly watchMemory?: StandingMemory;
}

export class WatchTable<Watcher extends WatchOwner> {
  private readonly byPath = new TextMap<string, Set<Watcher>>();
  /** The kinds of watches of each watcher by path. */
  private readonly byWatcher = new Map<Watcher, TextMap<string, number>>();
  /** How many recursive watches have a path of each length. Parents of other lengths need no look. */
  private readonly recursiveLengths = new Map<number, number>();
  private total = 0;

  /** All watches; one path counts once for each watcher. */
  get count(): number {
    return this.total;
  }

  get pathCount(): number {
    return this.byPath.size;
  }

  get watcherCount(): number {
    return this.byWatcher.size;
  }

  /** @returns false if the watcher's share of the memory has no room for it */
  add(path: string, watcher: Watcher, kinds: number): boolean {
    const paths = this.byWatcher.get(watcher) ?? new TextMap<string, number>();
    const before = paths.get(path) ?? 0;
    if (before === 0) {
      if (watcher.watchMemory?.take(bytesOf(path)) === false) return false;
      if (paths.size === 0) this.byWatcher.set(watcher, paths);
      const watchers = this.byPath.get(path);
      if (watchers === undefined) this.byPath.set(path, new Set([watcher]));
      else watchers.add(watcher);
      this.total++;
    }
    if ((kinds & ~before & WATCH.recursive) !== 0) this.countRecursive(path, 1);
    paths.set(path, before | kinds);
    return true;
  }

  /** True if the watcher has one of these kinds at the path; `any`: whatever kind. */
  has(path: string, watcher: Watcher, kinds: number | 'any'): boolean {
    return ((this.byWatcher.get(watcher)?.get(path) ?? 0) & (kinds === 'any' ? ANY : kinds)) !== 0;
  }

  /** @returns false if the watcher has none of these kinds at the path */
  remove(path: string, watcher: Watcher, kinds: number | 'any'): boolean {
    const paths = this.byWatcher.get(watcher);
    const before = paths?.get(path) ?? 0;
    const removed = before & (kinds === 'any' ? ANY : kinds);
    if (paths === undefined || removed === 0) return false;
    if ((removed & WATCH.recursive) !== 0) this.countRecursive(path, -1);
    const left = before & ~removed;
    if (left !== 0) {
      paths.set(path, left);
      return true;
    }
    this.total--;
    watcher.watchMemory?.give(bytesOf(path));
    paths.delete(path);
    if (paths.size === 0) this.byWatcher.delete(watcher);
    const watchers = this.byPath.get(path)!;
    watchers.delete(watcher);
    if (watchers.size === 0) this.byPath.delete(path);
    return true;
  }

  isWatching(watcher: Watcher): boolean {
    return this.byWatcher.has(watcher);
  }

  /** Very many watches end over several turns. The watcher may hear of events until then. */
  removeAllOf(watcher: Watcher): void {
    if (!this.isWatching(watcher)) return;
    const steps = this.removeInSteps(watcher);
    const memory = watcher.watchMemory;
    if (memory === undefined) Array.from(steps);
    else memory.tearDown(steps);
  }

  private *removeInSteps(watcher: Watcher): Generator<void> {
    let weight = 0;
    for (const path of this.pathsOf(watcher)) {
      this.remove(path, watcher, 'any');
      weight += Math.ceil(bytesOf(path) / 1024);
      if (weight < WATCHES_ENDED_A_JOB) continue;
      weight = 0;
      yield;
    }
  }

  /** Those whom an event concerns, each once. Uses up their one-shot watches. */
  fire(path: string, kind: NodeEventKind): readonly Watcher[] {
    const concerned = CONCERNED[kind];
    const found: Watcher[] = [];
    for (const watcher of this.byPath.get(path) ?? [])
      if (this.has(path, watcher, concerned)) found.push(watcher);
    for (const watcher of found) this.remove(path, watcher, concerned & ONE_SHOT);
    if (this.recursiveLengths.size === 0 || kind === 'childrenChanged') return found;
    const all = new Set(found);
    for (const parent of this.watchedAbove(path))
      for (const watcher of this.byPath.get(parent) ?? [])
        if (this.has(parent, watcher, WATCH.recursive)) all.add(watcher);
    return [...all];
  }

  /** For the operator's commands. */
  *paths(): Generator<readonly [path: string, watchers: ReadonlySet<Watcher>]> {
    yield* this.byPath;
  }

  pathsOf(watcher: Watcher): Iterable<string> {
    return this.byWatcher.get(watcher)?.keys() ?? [];
  }

  private countRecursive({ length }: string, change: number): void {
    const count = (this.recursiveLengths.get(length) ?? 0) + change;
    if (count === 0) this.recursiveLengths.delete(length);
    else this.recursiveLengths.set(length, count);
  }

  /** The paths above this path that may have a recursive watch, nearest first. */
  private *watchedAbove(path: string): Generator<string> {
    for (let end = path.length - 1; end > 0; end--)
      if (path[end] === '/' && this.recursiveLengths.has(end)) yield path.slice(0, end);
    if (path !== '/') yield '/';
  }
}

/** A character may take two bytes. */
function bytesOf(path: string): number {
  return WATCH_BYTES + 2 * path.length;
}
