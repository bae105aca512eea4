/** The state of one watcher in the hub: what it wants, and how far it was delivered. Only the hub changes it. */
import type { KeyEvent, KeySpan, Revision } from '../state/values.ts';
import type { WatchEvent, WatchSpec } from './watch.ts';
import type { HubStream } from './watch-stream.ts';

/**
 * - `synced`: everything published so far was delivered. The next change is delivered at once.
 * - `behind`: the history from `nextRevision` on has to be read for it.
 * - `over`: it was cancelled, or its next revision is compacted.
 */
export type WatcherPlace = 'synced' | 'behind' | 'over';

export class HubWatcher {
  readonly stream: HubStream;
  /** Unique among the current watchers of the stream. */
  readonly id: number;
  readonly span: KeySpan;
  readonly previous: boolean;
  readonly puts: boolean;
  readonly deletes: boolean;
  /** The first revision that the client wants. 0: from the watcher's creation on. */
  readonly startRevision: number;
  /** Volatile. Written by the hub only, together with the index that has the watcher. */
  place: WatcherPlace;
  /**
   * Behind: the first revision that was not delivered. Synced: the watcher wants nothing below it; it is not updated
   * while the watcher is synced, so that a change costs nothing for watchers of other keys. Monotonic. Written by the
   * hub only.
   */
  nextRevision: Revision;
  /** Events that the current step found for it. Undefined between steps. Written by the hub only. */
  gathered: WatchEvent[] | undefined = undefined;
  /** The audience in the current reading of a large revision, if the watcher takes part. Written by that reading only. */
  audience: Audience | undefined = undefined;

  constructor(options: {
    stream: HubStream;
    id: number;
    spec: WatchSpec;
    place: WatcherPlace;
    nextRevision: Revision;
  }) {
    this.stream = options.stream;
    this.id = options.id;
    this.span = options.spec.span;
    this.previous = options.spec.previous;
    this.puts = options.spec.puts;
    this.deletes = options.spec.deletes;
    this.startRevision = options.spec.startRevision;
    this.place = options.place;
    this.nextRevision = options.nextRevision;
  }

  /** Whether it wants a change of a key in its span (C13, C16). */
  wants(event: KeyEvent, revision: Revision): boolean {
    return revision >= this.nextRevision && (event.kind === 'put' ? this.puts : this.deletes);
  }
}

/** Consecutive changes of a revision, by their sub-revisions. `to` is the first change after them. */
export interface ChangeRun {
  readonly from: number;
  to: number;
}

/**
 * Watchers that want the same events of the same span. The events of a large revision are gathered once for all of
 * them, and each gets the same list.
 */
export class Audience {
  readonly span: KeySpan;
  readonly previous: boolean;
  private readonly puts: boolean;
  private readonly deletes: boolean;
  readonly members = new Set<HubWatcher>();
  /** The changes found so far. A deletion goes in the order of keys, so each span has few runs. */
  readonly runs: ChangeRun[] = [];
  /** The events of those changes, and their size. Undefined once they are too many to hold. */
  events: WatchEvent[] | undefined = [];
  bytes = 0;

  constructor(first: HubWatcher) {
    this.span = first.span;
    this.previous = first.previous;
    this.puts = first.puts;
    this.deletes = first.deletes;
  }

  /** Whether a watcher of the same span belongs here. */
  suits({ previous, puts, deletes }: HubWatcher): boolean {
    return previous === this.previous && puts === this.puts && deletes === this.deletes;
  }

  /** Whether it wants a change of a key in its span (C13). */
  wants({ kind }: KeyEvent): boolean {
    return kind === 'put' ? this.puts : this.deletes;
  }

  addChange(sub: number): void {
    const last = this.runs.at(-1);
    if (last?.to === sub) last.to++;
    else this.runs.push({ from: sub, to: sub + 1 });
  }
}
