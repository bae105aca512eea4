/**
 * Divides a commit into transactions. Nearly always one is enough. Passing the rows of a large commit to LMDB would
 * block the event loop, so most of them are written ahead: rows of the revisions table, which have no effect until the
 * rest is there (see the Backend port). The last transaction contains the rows that make them count, so the commit is
 * still atomic.
 */
import { TABLE } from '@synod/coordination';
import { type Overlay, type OverlayWrite, REMOVED } from './overlay.ts';

/** Passing this much to LMDB takes 10 to 20 ms. */
export const COMMIT_PART_ROWS = 16_384;

export function* commitParts(
  overlay: Overlay,
  rowsMax: number = COMMIT_PART_ROWS,
): Generator<Iterable<OverlayWrite>> {
  if (overlay.rowCount <= rowsMax) {
    yield lastPart(overlay, overlay.writesOf(TABLE.revisions));
    return;
  }
  let part: OverlayWrite[] = [];
  const removed: OverlayWrite[] = [];
  for (const write of overlay.writesOf(TABLE.revisions)) {
    (write.value === REMOVED ? removed : part).push(write);
    if (part.length < rowsMax) continue;
    yield part;
    part = [];
  }
  yield lastPart(overlay, part.concat(removed));
}

/** The rows that were not written ahead. */
function* lastPart(overlay: Overlay, rest: Iterable<OverlayWrite>): Generator<OverlayWrite> {
  yield* rest;
  yield* overlay.otherWrites();
}
