/** Compares this member's files with the state: deletes garbage, and reports copies that are missing or bad. */
import type { BlobId, BlobVerdict } from '../model/blob-upkeep.ts';
import { ignoreRefusal } from '../model/file-refusal.ts';
import { BATCH_MAX } from '../model/limits.ts';
import { blobName } from './blob-format.ts';
import { blobPath } from './blob-shelf.ts';
import type { KeeperLife } from './keeper-life.ts';
import type { SizedBlob } from './keeper-ports.ts';

const SCRUB_NOTE = 'scrubbed';

export class BlobPatrol {
  private readonly life: KeeperLife;
  private surveyAtMs = Number.POSITIVE_INFINITY;
  /** Where the scrub goes on. Kept in a note, so that restarts do not starve the last blobs. */
  private scrubFrom: string | undefined;
  /** The time up to which the scrub has done its share. */
  private scrubbedUntilMs: number;

  constructor(life: KeeperLife) {
    this.life = life;
    this.scrubbedUntilMs = life.ports.nowMs();
  }

  /** Looks at files that were written or released lately. @returns whether there is more to do */
  async collect(): Promise<boolean> {
    const { ports, shelf } = this.life;
    const released = await ports.state.peek('released', {});
    // So it is at the start, and after a snapshot has replaced the state.
    if (released === undefined) this.surveyAtMs = ports.nowMs();
    for (const blob of released ?? []) shelf.unsettled.set(blobName(blob), blob);
    const batch = takeBatch(shelf.unsettled);
    return (await this.settle(batch)) > 0 && batch.length === BATCH_MAX;
  }

  /** Checks the blobs that a reader could not use. @returns whether there is more to do */
  async checkSuspects(): Promise<boolean> {
    const { shelf } = this.life;
    await this.check(takeBatch(shelf.suspects));
    return shelf.suspects.size > 0;
  }

  /** When it is due, compares all names and sizes in both directions. */
  async survey(): Promise<void> {
    const { ports, shelf, disk } = this.life;
    if (ports.nowMs() < this.surveyAtMs) return;
    this.surveyAtMs = ports.nowMs() + ports.tuning.surveyMs;
    try {
      let from = '';
      do {
        const { blobs, next } = await ports.state.peek('held', { disk, from, limit: BATCH_MAX });
        const odd: SizedBlob[] = [];
        for (const blob of blobs) if (!(await shelf.hasRightSize(blob))) odd.push(blob);
        await this.check(odd);
        from = next;
      } while (from !== '');
      for await (const blobs of shelf.list())
        while (blobs.length > 0) await this.settle(blobs.splice(-BATCH_MAX));
    } catch (error) {
      this.surveyAtMs = ports.nowMs() + ports.tuning.sweepMs;
      throw error;
    }
  }

  /** Reads as many blobs as are due if each is to be read once in `scrubMs`. */
  async scrub(): Promise<void> {
    const { ports, shelf, watch, disk } = this.life;
    const total = watch.view.placements.reduce((sum, { blobs }) => sum + blobs, 0);
    const msABlob = ports.tuning.scrubMs / Math.max(1, total);
    const limit = Math.min(BATCH_MAX, Math.floor((ports.nowMs() - this.scrubbedUntilMs) / msABlob));
    if (limit < 1) return;
    this.scrubFrom ??= (await shelf.readNote(SCRUB_NOTE)) ?? '';
    const { blobs, next } = await ports.state.peek('held', { disk, from: this.scrubFrom, limit });
    await this.check(blobs);
    for (const { size } of blobs) ports.observe({ kind: 'scrubbed', bytes: size });
    this.scrubbedUntilMs += limit * msABlob;
    this.scrubFrom = next;
    await shelf.writeNote(SCRUB_NOTE, next);
  }

  /** Deletes garbage, and remembers the files that may still become so. @returns the number of the others */
  private async settle(blobs: readonly BlobId[]): Promise<number> {
    const verdicts = await this.verdicts(blobs);
    let settled = 0;
    for (const [at, blob] of blobs.entries()) {
      const verdict =
        verdicts[at] === 'garbage' ? await this.discard(blob).catch(ignoreRefusal) : verdicts[at];
      if (verdict === undefined || verdict === 'open') this.life.shelf.unsettled.set(blobName(blob), blob);
      else settled++;
    }
    return settled;
  }

  /** Asks again within the job: a plan may have come meanwhile, and the copier may have confirmed this file (F4, F7). */
  private discard(blob: BlobId): Promise<BlobVerdict | undefined> {
    const { ports, shelf } = this.life;
    return shelf.exclusively(blob, async () => {
      const [verdict] = await this.verdicts([blob]);
      if (verdict === 'garbage') {
        if (ports.isHeld !== undefined && (await ports.isHeld())) return undefined;
        await shelf.remove(blob);
        ports.observe({ kind: 'collected', path: blobPath(blob) });
      }
      return verdict;
    });
  }

  private async check(blobs: readonly SizedBlob[]): Promise<void> {
    const { ports, shelf, disk } = this.life;
    const bad: SizedBlob[] = [];
    for (const blob of blobs)
      await shelf.exclusively(blob, async () => {
        if (!(await shelf.isGood(blob)) && (await this.verdicts([blob]))[0] === 'have') bad.push(blob);
      });
    if (bad.length === 0) return;
    // Files are seldom lost alone.
    this.surveyAtMs = Math.min(this.surveyAtMs, ports.nowMs() + ports.tuning.sweepMs);
    await ports.state.change('loseCopies', { disk, blobs: bad }).catch((error) => {
      for (const blob of bad) shelf.suspect(blob);
      throw error;
    });
    for (const blob of bad) ports.observe({ kind: 'damaged', path: blobPath(blob) });
  }

  private async verdicts(blobs: readonly BlobId[]): Promise<BlobVerdict[]> {
    const { ports, disk } = this.life;
    return blobs.length === 0 ? [] : await ports.state.peek('verdicts', { disk, blobs });
  }
}

/** Removes the oldest entries. */
function takeBatch<Blob>(blobs: Map<string, Blob>): Blob[] {
  const batch: Blob[] = [];
  for (const [name, blob] of blobs) {
    if (batch.length === BATCH_MAX) break;
    blobs.delete(name);
    batch.push(blob);
  }
  return batch;
}
