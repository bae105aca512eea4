/**
 * Shares the turns of the event loop between connections. A request takes several turns, so long turns delay every
 * client. A connection that fills a turn counts as greedy, and gets short turns while other clients are active. It
 * never waits for a timer, so it still gets all the time that the others leave.
 */
import { SYSTEM_CLOCK, type TimerClock } from '../timers/timer-clock.ts';
import { atTurnEnd } from '../timers/turn-end.ts';

/** Requests of one connection in one turn. */
export const TURN_REQUESTS_MAX = 500;
/** The same for a greedy connection while others are active. */
export const GREEDY_TURN_REQUESTS = 16;
/** Requests of all connections in one turn. Beyond them, each connection gets one more, and then waits in line. */
export const CROWDED_TURN_REQUESTS = 2_000;
/** The connections in that line get so many requests of a turn. The rest is for new requests. */
export const LINE_TURN_REQUESTS = 500;
/** If other work makes turns long, greedy connections together still get this rate. */
const GREEDY_REQUESTS_A_MS = 10;
/** How long a connection counts as greedy, or as active. */
export const REMEMBERED_MS = 1_000;
/** So many bytes of a large answer count as one more request. */
export const ANSWER_BYTES_A_REQUEST = 4_096;

/** What one connection has used. Only FairTurns writes it. */
export class TurnShare {
  readonly id = Symbol();
  /** In the current turn. */
  requests = 0;
  requestsMax = TURN_REQUESTS_MAX;
  /** The others have filled this turn. That does not make it greedy. */
  isCrowdedOut = false;
  greedyUntilMs = Number.NEGATIVE_INFINITY;
  readonly onRenewed: () => void;

  /** @param onRenewed is called at the end of a turn, after the share was used up */
  constructor(onRenewed: () => void) {
    this.onRenewed = onRenewed;
  }

  get isUsedUp(): boolean {
    return this.isCrowdedOut || this.requests >= this.requestsMax;
  }
}

export class FairTurns {
  private readonly clock: Pick<TimerClock, 'nowMs' | 'defer'>;
  /** The connections with requests in this turn. */
  private active: TurnShare[] = [];
  /** Oldest first. */
  private readonly crowdedOut = new Set<TurnShare>();
  private turnRequests = 0;
  private lastTurnEndedMs = 0;
  /** When a connection that is not greedy last had a request. */
  private modestSeenMs = Number.NEGATIVE_INFINITY;
  /** Only its id, because a share keeps its connection and its server alive. */
  private lastModest: symbol | undefined;

  constructor(clock: Pick<TimerClock, 'nowMs' | 'defer'>) {
    this.clock = clock;
  }

  /** @param requests above 0 */
  spend(share: TurnShare, requests = 1): void {
    if (share.requests === 0 && this.active.push(share) === 1) this.clock.defer(this.endTurn);
    share.requests += requests;
    share.isCrowdedOut = ++this.turnRequests > CROWDED_TURN_REQUESTS;
  }

  /** Whether another connection, which is not greedy, has had a request lately. */
  hasRivals(share: TurnShare): boolean {
    return this.lastModest !== share.id && this.lastTurnEndedMs - this.modestSeenMs < REMEMBERED_MS;
  }

  private readonly endTurn = (): void => {
    const nowMs = this.clock.nowMs();
    const turnMs = nowMs - this.lastTurnEndedMs;
    this.lastTurnEndedMs = nowMs;
    const usedUp: TurnShare[] = [];
    for (const share of this.active) {
      if (share.requests >= share.requestsMax) usedUp.push(share);
      else if (share.isCrowdedOut) this.crowdedOut.add(share);
      else if (nowMs >= share.greedyUntilMs) {
        share.requestsMax = TURN_REQUESTS_MAX;
        this.lastModest = share.id;
        this.modestSeenMs = nowMs;
      }
      share.requests = 0;
      share.isCrowdedOut = false;
    }
    this.active = [];
    this.turnRequests = 0;
    for (const share of this.crowdedOut) {
      // These requests have scheduled the next `endTurn`.
      if (this.turnRequests >= LINE_TURN_REQUESTS) break;
      this.crowdedOut.delete(share);
      share.onRenewed();
    }
    for (const share of usedUp) {
      const shortTurn = Math.max(GREEDY_TURN_REQUESTS, (turnMs * GREEDY_REQUESTS_A_MS) / usedUp.length);
      share.requestsMax = this.hasRivals(share) ? Math.min(shortTurn, TURN_REQUESTS_MAX) : TURN_REQUESTS_MAX;
      share.greedyUntilMs = nowMs + REMEMBERED_MS;
      share.onRenewed();
    }
  };
}

/** All ports of a thread share its event loop. */
export const SYSTEM_TURNS = new FairTurns({ nowMs: SYSTEM_CLOCK.nowMs, defer: atTurnEnd });
