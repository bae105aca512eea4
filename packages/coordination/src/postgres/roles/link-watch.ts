/**
 * Tells a primary when broken links keep clients from it although it has a quorum. Distance, ranks and slow disks do not move it: a hand-over
 * ends long transactions, and a bulk load slows down the disk of whichever member is the primary.
 */
import type { MemberId } from '@synod/consensus';
import type { RolePorts } from './role-ports.ts';

/** Links must have been broken for this long. Group 0 has found its best leader by then. */
const BROKEN_FOR_MS = 15_000;
/** If no other member could take over, this one does not give way again for so long. */
const PAUSE_MS = 600_000;

export class LinkWatch {
  private readonly links: RolePorts['links'];
  private brokenSinceMs: number | undefined;
  private gaveWayMs = Number.NEGATIVE_INFINITY;
  private passedOnMs = Number.NEGATIVE_INFINITY;

  constructor(links: RolePorts['links']) {
    this.links = links;
  }

  /** The members that the primary should hand over to. `cutOff`: it reaches none of them, and should just step down. */
  advice(nowMs: number): readonly MemberId[] | 'cutOff' {
    const { isCutOff, betterLinked } = this.links;
    if (!isCutOff && betterLinked.length === 0) this.brokenSinceMs = undefined;
    else this.brokenSinceMs ??= nowMs;
    if (nowMs - (this.brokenSinceMs ?? nowMs) < BROKEN_FOR_MS) return [];
    this.brokenSinceMs = undefined;
    if (betterLinked.length > 0 || nowMs - this.gaveWayMs < PAUSE_MS) return betterLinked;
    this.gaveWayMs = nowMs;
    return 'cutOff';
  }

  /** Whether a leader should pass the group on to the other side, instead of taking over. It tries that once. */
  shouldPassOn(nowMs: number): boolean {
    if (!this.links.isCutOff || nowMs - this.passedOnMs < PAUSE_MS) return false;
    this.passedOnMs = nowMs;
    return true;
  }
}
