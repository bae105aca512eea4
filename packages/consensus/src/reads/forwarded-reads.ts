/**
 * Reads that a follower forwarded to its leader. Messages may be lost, so an unanswered request is sent again under a
 * new number. Answers to earlier numbers count too: on a network slower than the retry interval, every answer would
 * otherwise arrive just after its request was replaced. Sends nothing itself.
 */

/** Retry intervals for which answers to an earlier number are still accepted. Longer than owners wait for a read. */
const RETRY_INTERVALS_KEPT = 30;

/** Identifies a request, in the request and in its answer. */
export interface ReadQuestion {
  /** Drawn at random when the replica starts, so that answers to an earlier life are ignored. */
  readonly life: number;
  /** Monotonic within a life, never reused. */
  readonly request: number;
}

interface ForwardedRead {
  readonly tokens: readonly number[];
  ageTicks: number;
  isRepeated: boolean;
}

export class ForwardedReads {
  private readonly life: number;
  /** By request number, rising. */
  private readonly byRequest = new Map<number, ForwardedRead>();
  /** Tokens neither answered nor failed. Each ends once, whichever request is answered. */
  private readonly waiting = new Set<number>();
  /** Monotonic within a life, never reused. */
  private lastRequest = 0;

  constructor(life: number) {
    this.life = life;
  }

  /** Registers a request for these tokens, which the caller sends now. */
  ask(tokens: readonly number[]): ReadQuestion {
    this.lastRequest++;
    this.byRequest.set(this.lastRequest, { tokens, ageTicks: 0, isRepeated: false });
    for (const token of tokens) this.waiting.add(token);
    return { life: this.life, request: this.lastRequest };
  }

  /**
   * The tokens that an answer completes. Empty if the request belongs to an earlier life, or if its tokens have ended
   * already.
   */
  answered({ life, request }: ReadQuestion): readonly number[] {
    if (life !== this.life) return [];
    const tokens = this.byRequest.get(request)?.tokens ?? [];
    this.byRequest.delete(request);
    return tokens.filter((token) => this.waiting.delete(token));
  }

  /** Advances one tick. Returns the tokens whose newest request is overdue, to be requested again together. */
  tick(retryTicks: number): readonly number[] {
    const overdue: number[] = [];
    for (const [request, read] of this.byRequest) {
      if (++read.ageTicks >= retryTicks && !read.isRepeated) {
        read.isRepeated = true;
        overdue.push(...read.tokens.filter((token) => this.waiting.has(token)));
      }
      if (read.ageTicks >= retryTicks * RETRY_INTERVALS_KEPT) this.byRequest.delete(request);
    }
    return overdue;
  }

  /** Forgets all requests. Returns each waiting token once. */
  clear(): readonly number[] {
    const tokens = [...this.waiting];
    this.waiting.clear();
    this.byRequest.clear();
    return tokens;
  }
}
