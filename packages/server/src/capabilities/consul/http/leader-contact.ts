/** How long ago this member last knew of a leader, which clients compare with how stale an answer may be. */
import type { CoordinationService, LeaderListener } from '@synod/coordination/service/service-api.ts';

type Leaders = Pick<CoordinationService, 'hasLeader' | 'addLeaderListener' | 'removeLeaderListener'>;

export class LeaderContact implements LeaderListener {
  private readonly service: Leaders;
  private lostAtMs: number | undefined;

  constructor(service: Leaders) {
    this.service = service;
    this.leaderKnown(service.hasLeader);
    service.addLeaderListener(this);
  }

  /** 0 while a leader is known. */
  get millisecondsAgo(): number {
    return this.lostAtMs === undefined ? 0 : performance.now() - this.lostAtMs;
  }

  leaderKnown(known: boolean): void {
    this.lostAtMs = known ? undefined : (this.lostAtMs ?? performance.now());
  }

  stop(): void {
    this.service.removeLeaderListener(this);
  }
}
