/**
 * Notices two processes with the id of one member, as after a machine was cloned with its data. Each new link replaces that of the other
 * process, so they take turns. A member that restarts or moves never comes back as what it was before.
 */
import { RECENT_MS } from './limits.ts';

export interface LinkOrigin {
  /** Where the link comes from, and where its process says that it listens. */
  readonly place: string;
  readonly life: number;
}

export class CloneWatch {
  /** By peer: the origins of its last three links, newest first. Those that repeat the one before are left out. */
  private readonly origins = new Map<string, (LinkOrigin & { readonly atMs: number })[]>();

  connected(peer: string, origin: LinkOrigin, nowMs: number): void {
    const known = this.origins.get(peer) ?? [];
    if (!isSame(origin, known[0])) this.origins.set(peer, [{ ...origin, atMs: nowMs }, ...known.slice(0, 2)]);
  }

  /** By peer: the places of its two processes. */
  clones(nowMs: number): Map<string, string[]> {
    const found = new Map<string, string[]>();
    for (const [peer, [last, other, first]] of this.origins)
      if (isSame(last!, first) && nowMs - other!.atMs < RECENT_MS)
        found.set(peer, [...new Set([last!.place, other!.place])].sort());
    return found;
  }
}

function isSame(one: LinkOrigin, other: LinkOrigin | undefined): boolean {
  return one.place === other?.place && one.life === other.life;
}
