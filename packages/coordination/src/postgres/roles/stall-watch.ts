/**
 * Tells when a member must give way as the primary. Nobody takes over from a member that says it reigns, and work on a
 * disk that hangs neither ends nor fails. So this watches from outside that work.
 */
import { STALL_MS } from '../limits.ts';

export interface StallFacts {
  readonly durableIndex: number;
  /** Multi-Paxos may have written a lower slot last. What is applied is durable too. */
  readonly appliedIndex: number;
  readonly lastIndex: number;
  readonly isRecovering: boolean;
  /** A member that reaches no other voter waits for them, and nobody could replace it. */
  readonly isAlone: boolean;
}

export class StallWatch {
  /** Undefined: nothing stalls. */
  problem: string | undefined;
  /** When the journal last finished a write, or had none. */
  private journal: { readonly index: number; readonly atMs: number } | undefined;
  private recoveringSinceMs: number | undefined;

  /** Call it regularly. */
  see({ durableIndex, appliedIndex, lastIndex, isRecovering, isAlone }: StallFacts, nowMs: number): void {
    if (Math.max(durableIndex, appliedIndex) >= lastIndex || durableIndex !== this.journal?.index)
      this.journal = { index: durableIndex, atMs: nowMs };
    this.recoveringSinceMs = isRecovering && !isAlone ? (this.recoveringSinceMs ?? nowMs) : undefined;
    if (nowMs - this.journal.atMs > STALL_MS) this.problem = "the journal's disk does not answer. Check it";
    else if (nowMs - (this.recoveringSinceMs ?? nowMs) > STALL_MS)
      this.problem = 'its recovery does not end. Check its disk and its links to the other members';
    else this.problem = undefined;
  }
}
