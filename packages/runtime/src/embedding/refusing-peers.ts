/**
 * Recognizes a member that can never be part of a majority, because the other members refuse it. Usually their `peers` differ. Without
 * this, an application would wait for ever for its member.
 */
import { majoritySize } from '@synod/consensus';
import type { ConnectionRefusal } from '../log/refusal-log.ts';
import { inOptions } from './library-error.ts';

/** Refusals that last until somebody changes a member's options. */
const LASTING: ReadonlySet<string> = new Set(['wrongCluster', 'wrongMember', 'wrongVersion', 'noMember']);

export class RefusingPeers {
  private readonly memberCount: () => number;
  private readonly names = new Set<string>();
  private readonly announce: (reason: string) => void;

  /** @param announce is called with the reason as soon as too few members are left for a majority */
  constructor(memberCount: () => number, announce: (reason: string) => void) {
    this.memberCount = memberCount;
    this.announce = announce;
  }

  refused(peer: string, { kind, reason }: ConnectionRefusal): void {
    if (!LASTING.has(kind)) return;
    this.names.add(peer);
    const members = this.memberCount();
    if (members - this.names.size < majoritySize(members))
      this.announce(`${[...this.names].join(' and ')} refused this member: ${inOptions(reason)}`);
  }
}
