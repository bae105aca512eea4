/** Saves the index of a large keyspace in the backend's cache, so that a start need not build it. A save that fails only costs that start time. */
import type { Clock } from '@synod/consensus';
import type { Backend, RowCache } from '../backend/backend.ts';
import { rowKey } from '../keyspace/row.ts';
import type { IndexImage } from '../keyspace/saved-index.ts';
import type { CoordinationMachine } from '../machine/machine.ts';
import type { MemberPaces } from './paces.ts';

/** A save is due when this share of the rows is not in the saved index. */
const UNSAVED_SHARE = 1 / 8;
/** Saves take at most this share of the thread's time, or ten times as much of a thread that clients leave quiet. */
const TIME_SHARE = 1 / 100;
const QUIET_FACTOR = 10;

export interface IndexSaverParts {
  readonly machine: Pick<CoordinationMachine, 'compactRevision' | 'indexSaving' | 'isSettled' | 'persist'>;
  readonly backend: Pick<Backend, 'cache'>;
  readonly clock: Pick<Clock, 'nowMs' | 'isQuiet'>;
  readonly paces: Pick<MemberPaces, 'savedIndexBackOffMs' | 'savedIndexRowsMin' | 'sweepRowsATurn'>;
}

export class IndexSaver {
  private readonly parts: IndexSaverParts;
  private isSaving = false;
  private lastSave = { endMs: Number.NEGATIVE_INFINITY, spentMs: 0 };
  private lastCompaction: { readonly revision: number; readonly atMs: number };
  private backOffEndMs = Number.NEGATIVE_INFINITY;
  private hasDiscarded = false;
  private stopped = false;

  constructor(parts: IndexSaverParts) {
    this.parts = parts;
    this.lastCompaction = { revision: parts.machine.compactRevision, atMs: Number.NEGATIVE_INFINITY };
  }

  tick(): void {
    const { machine, backend, paces } = this.parts;
    const { cache } = backend;
    if (cache === undefined || this.isSaving || this.stopped) return;
    if (machine.compactRevision !== this.lastCompaction.revision) this.noteCompaction();
    const { rowCount, savedRowCount, beginImage } = machine.indexSaving;
    // An outdated index takes room, and has the names of deleted keys.
    if (savedRowCount === 0 && !this.hasDiscarded) cache.discard();
    this.hasDiscarded = savedRowCount === 0;
    const isDue = rowCount >= paces.savedIndexRowsMin && rowCount - savedRowCount >= UNSAVED_SHARE * rowCount;
    const image = isDue && machine.isSettled && !this.isPaused ? beginImage() : undefined;
    if (image === undefined) return;
    this.isSaving = true;
    // After a failed commit the member stops.
    machine.persist((error) => {
      if (error === undefined) this.save(image, cache);
    });
  }

  stop(): void {
    this.stopped = true;
  }

  private noteCompaction(): void {
    const atMs = this.parts.clock.nowMs();
    const { savedIndexBackOffMs } = this.parts.paces;
    if (atMs - this.lastCompaction.atMs < savedIndexBackOffMs) this.backOffEndMs = atMs + savedIndexBackOffMs;
    this.lastCompaction = { revision: this.parts.machine.compactRevision, atMs };
  }

  private get isPaused(): boolean {
    const { clock } = this.parts;
    const share = TIME_SHARE * (clock.isQuiet?.() === true ? QUIET_FACTOR : 1);
    return clock.nowMs() < Math.max(this.backOffEndMs, this.lastSave.endMs + this.lastSave.spentMs / share);
  }

  /** The backend has committed exactly the rows of the image. */
  private save(image: IndexImage, cache: RowCache): void {
    const { clock, paces } = this.parts;
    let spentMs = 0;
    const content = {
      end: rowKey(image.revision + 1, 0),
      rowCount: image.rowCount,
      isWanted: () => !this.stopped && !image.isOutdated,
      next: () => {
        const startedMs = clock.nowMs();
        const piece = image.next(4 * paces.sweepRowsATurn);
        spentMs += clock.nowMs() - startedMs;
        return piece;
      },
    };
    cache.save(content, (isSaved) => {
      if (isSaved) image.noteSaved();
      else this.backOffEndMs = clock.nowMs() + paces.savedIndexBackOffMs;
      this.isSaving = false;
      this.hasDiscarded = false;
      this.lastSave = { endMs: clock.nowMs(), spentMs };
    });
  }
}
