/** The tokens of recent moves, so that a move that its client repeats succeeds and has no second effect. */
import { crc32c, latin1Encode } from '@synod/consensus';
import { CLIENT_RETRIES_MS } from '../../state/client-retries.ts';
import { EARLIER_MOVE_SLOTS } from '../model/limits.ts';
import type { RowSteps } from './file-parts.ts';
import type { ChangeStamp } from './file-tables.ts';
import { numberIn, numberKey } from './row-keys.ts';
import type { FileStoreParts } from './store-parts.ts';

/** @param move the token with both paths */
export function isRecentMove(
  { tables, isRevised }: FileStoreParts,
  { nowMs }: ChangeStamp,
  move: string,
): boolean {
  const { recentMoves } = tables;
  if (!isRevised()) return recentMoves.get(slotOf(move)) === move;
  // The next period too, because the clock of another member may be ahead.
  return [-1, 0, 1].some((step) =>
    Array.from(recentMoves.scan(numberKey(Math.max(0, periodOf(nowMs) + step), hashOf(move)))).some(
      ([, other]) => other === move,
    ),
  );
}

export function rememberMove({ tables, isRevised }: FileStoreParts, stamp: ChangeStamp, move: string): void {
  const key = isRevised() ? numberKey(periodOf(stamp.nowMs), hashOf(move), stamp.revision) : slotOf(move);
  tables.recentMoves.put(key, move);
}

/** Keeps this period and the one before. Yields before each change. */
export function* forgetMoves({ tables, isRevised }: FileStoreParts, nowMs: number): RowSteps {
  for (const [key] of isRevised() ? tables.recentMoves.scan() : []) {
    if (numberIn(key, 0) >= periodOf(nowMs) - 1) return;
    yield;
    tables.recentMoves.remove(key);
  }
}

function periodOf(nowMs: number): number {
  return Math.floor(nowMs / CLIENT_RETRIES_MS);
}

function hashOf(move: string): number {
  return crc32c(latin1Encode(move));
}

function slotOf(move: string): string {
  return numberKey(hashOf(move) % EARLIER_MOVE_SLOTS);
}
