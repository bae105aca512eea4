/**
 * Computes the events that each watch must receive from the history of all keys. Checks the server independently of the comparison
 * with etcd, and tells a test how many events to wait for.
 */
import type { Plain } from '../../grpc/message-shapes.ts';
import type { WatchCreation } from '../random/watch-steps.ts';

export interface HistoryEvent {
  /** 0 or undefined: a put. 1: a delete. */
  readonly type?: number;
  readonly kv: { readonly key: string; readonly modRevision: number };
  readonly prevKv?: Plain;
}

interface LiveWatch {
  readonly creation: WatchCreation;
  readonly fromRevision: number;
}

export class ExpectedWatches {
  /** Open watches by id. */
  private readonly live = new Map<number, LiveWatch>();

  has(id: number): boolean {
    return this.live.has(id);
  }

  /** @param revision the latest revision when the watch is created */
  created(id: number, creation: WatchCreation, revision: number): void {
    const fromRevision = creation.startRevision === 0 ? revision + 1 : creation.startRevision;
    this.live.set(id, { creation, fromRevision });
  }

  ended(id: number): void {
    this.live.delete(id);
  }

  /** True if a progress request gets an answer: there is at least one watch, and none begins at a future revision. */
  haveProgress(revision: number): boolean {
    const watches = [...this.live.values()];
    return watches.length > 0 && watches.every(({ creation }) => creation.startRevision <= revision);
  }

  /** The events that each watch receives, by watch id. Omits watches that receive none. */
  of(events: readonly HistoryEvent[]): Map<number, unknown[]> {
    const expected = new Map<number, unknown[]>();
    for (const id of this.live.keys()) {
      const own = this.ofOne(id, events);
      if (own.length > 0) expected.set(id, own);
    }
    return expected;
  }

  /** The events that one watch receives. Events up to the revision `compacted` have no previous record: compaction removed it. */
  ofOne(id: number, events: readonly HistoryEvent[], compacted = 0): unknown[] {
    const { creation, fromRevision } = this.live.get(id)!;
    return events
      .filter(({ kv, type }) => {
        if (kv.modRevision < fromRevision || creation.filters.includes(type === 1 ? 1 : 0)) return false;
        return isWithin(kv.key, creation);
      })
      .map((event) => {
        const hasPrevious = creation.previous && event.kv.modRevision > compacted;
        return hasPrevious ? event : { ...event, prevKv: undefined };
      })
      .map(withoutUndefined);
  }
}

function isWithin(key: string, { key: from, rangeEnd }: WatchCreation): boolean {
  const first = from === '' ? '\0' : from;
  if (rangeEnd === '') return key === first;
  return key >= first && (rangeEnd === '\0' || key < rangeEnd);
}

function withoutUndefined(event: object): object {
  return Object.fromEntries(Object.entries(event).filter(([, value]) => value !== undefined));
}
