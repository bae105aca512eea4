/**
 * Notices two processes with the id of one member, as after a machine was cloned with its data. Each new link replaces that of the other
 * process, so they take turns. A member that restarts or moves never comes back as what it was before.
 */
import { RECENT_MS } from './limits.ts';

export interface LinkOrigin {
  readonly address: string;
  readonly life: number;
}

export class CloneWatch {
  /** By peer: its last link that replaced an open one of another origin. */
  private readonly last = new Map<
    string,
    { readonly from: LinkOrigin; readonly to: LinkOrigin; readonly atMs: number; readonly isReturn: boolean }
  >();

  replaced(peer: string, from: LinkOrigin, to: LinkOrigin, nowMs: number): void {
    if (isSame(from, to)) return;
    const before = this.last.get(peer);
    const isReturn = before !== undefined && nowMs - before.atMs < RECENT_MS && isSame(before.from, to);
    this.last.set(peer, { from, to, atMs: nowMs, isReturn });
  }

  /** By peer: the addresses of its processes. */
  clones(nowMs: number): Map<string, string[]> {
    for (const [peer, { atMs }] of this.last) if (nowMs - atMs >= RECENT_MS) this.last.delete(peer);
    const returned = [...this.last].filter(([, { isReturn }]) => isReturn);
    return new Map(
      returned.map(([peer, { from, to }]) => [peer, [...new Set([from.address, to.address])].sort()]),
    );
  }
}

function isSame(one: LinkOrigin, other: LinkOrigin): boolean {
  return one.address === other.address && one.life === other.life;
}
