/** When the ends of jobs are forgotten. A timer first awaits the tick that tells its time. Timers that came together share a row. */
import { BYTES, COUNT, fieldsOf, listOf } from '@synod/consensus/bytes/fields.ts';
import { joined } from '@synod/consensus/bytes/writer.ts';
import type { Backend } from '../backend/backend.ts';
import { rowOf } from '../state/field-codec.ts';
import { present } from '../state/present.ts';
import type { StampTime } from './queue-part.ts';
import { FACTS_TABLE, ROW_NUMBER_MAX, rowKey, rowsOf, SECTION, secondOf } from './queue-rows.ts';

/** Removes the record with this key, if it still has the end with this stamp. */
export interface EndTimer {
  readonly key: Uint8Array;
  readonly stamp: number;
  readonly keepMs: number;
}

const TIMER = fieldsOf<EndTimer>({ key: BYTES, stamp: COUNT, keepMs: COUNT });
/** Below SHARED_ROWS_VERSION, each timer has a row. */
const SINGLE = 1;
const SINGLE_ROW = rowOf(SINGLE, TIMER);
const BUNDLE_ROW = rowOf(2, listOf(TIMER));
const BUNDLE_TIMERS_MAX = 32;
const OPEN_KEY = rowKey(SECTION.openEnds, 0);

export class EndTimers {
  /** Some end has no time yet. */
  awaitsTick = false;
  /** When the next end is forgotten, in queue time. */
  nextExpiryMs = Number.POSITIVE_INFINITY;
  private readonly backend: Backend;
  private readonly sharesRows: () => boolean;
  /** The newest timers, until they fill a bundle or a tick comes. */
  private open: EndTimer[] = [];

  constructor(backend: Backend, sharesRows: () => boolean) {
    this.backend = backend;
    this.sharesRows = sharesRows;
  }

  load(): void {
    const row = this.backend.get(FACTS_TABLE, OPEN_KEY);
    this.open = row === undefined ? [] : [...BUNDLE_ROW.decode(row)];
    this.findNext();
  }

  store(): void {
    if (this.open.length > 0) this.backend.put(FACTS_TABLE, OPEN_KEY, BUNDLE_ROW.encode(this.open));
    else this.backend.remove(FACTS_TABLE, OPEN_KEY);
  }

  add(timer: EndTimer): void {
    this.open.push(timer);
    this.awaitsTick = true;
    if (this.open.length === BUNDLE_TIMERS_MAX || !this.sharesRows()) this.closeBundle();
  }

  /** Starts the recent timers, and takes about `countMax` that have run out. */
  passTime({ seen, atMs }: StampTime, nowMs: number, countMax: number): { started: number; due: EndTimer[] } {
    if (!this.awaitsTick && this.nextExpiryMs > nowMs) return { started: 0, due: [] };
    this.closeBundle();
    const recent = this.take(SECTION.recentEnds, seen, Number.POSITIVE_INFINITY);
    for (const bundle of recent)
      for (const keepMs of new Set(bundle.map((timer) => timer.keepMs)))
        this.write(
          SECTION.keptEnds,
          atMs + keepMs,
          bundle.filter((timer) => timer.keepMs === keepMs),
        );
    const due = this.take(SECTION.keptEnds, nowMs, countMax).flat();
    this.findNext();
    return { started: recent.flat().length, due };
  }

  /** The bundle awaits the time of its last timer, so no end is forgotten early. */
  private closeBundle(): void {
    const last = this.open.at(-1);
    if (last !== undefined) this.write(SECTION.recentEnds, last.stamp, this.open.splice(0));
  }

  private write(section: number, at: number, timers: readonly EndTimer[]): void {
    const first = present(timers[0], 'a bundle has a timer');
    const place = rowKey(section, Math.min(at, ROW_NUMBER_MAX));
    // With the stamp, because two bundles of one time may begin with the same id.
    if (this.sharesRows())
      this.backend.put(
        FACTS_TABLE,
        joined([place, rowKey(0, first.stamp), first.key]),
        BUNDLE_ROW.encode(timers),
      );
    else this.backend.put(FACTS_TABLE, joined([place, first.key]), SINGLE_ROW.encode(first));
  }

  private take(section: number, through: number, countMax: number): (readonly EndTimer[])[] {
    const to = through < ROW_NUMBER_MAX ? rowKey(section, through + 1) : rowKey(section + 1, 0);
    const taken = new Map<Uint8Array, readonly EndTimer[]>();
    let count = 0;
    for (const { key, value } of this.backend.scan(FACTS_TABLE, { from: rowKey(section, 0), to })) {
      if (count >= countMax) break;
      const timers = value[0] === SINGLE ? [SINGLE_ROW.decode(value)] : BUNDLE_ROW.decode(value);
      taken.set(key, timers);
      count += timers.length;
    }
    for (const key of taken.keys()) this.backend.remove(FACTS_TABLE, key);
    return [...taken.values()];
  }

  private findNext(): void {
    this.awaitsTick = this.open.length > 0 || Number.isFinite(this.firstOf(SECTION.recentEnds));
    this.nextExpiryMs = this.firstOf(SECTION.keptEnds);
  }

  private firstOf(section: number): number {
    const [row] = this.backend.scan(FACTS_TABLE, { ...rowsOf(section), limit: 1 });
    return row === undefined ? Number.POSITIVE_INFINITY : secondOf(row.key);
  }
}
