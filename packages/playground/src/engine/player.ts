/** Moves a timeline frame by frame: plays it at a speed, or seeks a moment as fast as a responsive page allows. */
import type { ShownCluster } from './shown-cluster.ts';
import type { Timeline } from './timeline.ts';

/** Simulated time per real time. `auto` slows down while something happens besides heartbeats. */
export type PlayerSpeed = number | 'auto';

const AUTO_BUSY_SPEED = 0.035;
const AUTO_IDLE_SPEED = 0.2;
/** A message that takes longer is on a slow link, and needs no slow motion. */
const QUICK_FLIGHT_MS = 100;
/** A longer frame, as after a hidden tab, counts as this long. */
const FRAME_MS_MAX = 100;
/** Real time that one frame may spend seeking, and simulated time between two looks at the real clock. */
const SEEK_BUDGET_MS = 40;
const SEEK_PIECE_MS = 50;

export class Player {
  readonly timeline: Timeline;
  speed: PlayerSpeed = 'auto';
  isPlaying = false;
  /** Playing and stepping stop here. */
  limitMs: number;
  /** The moment that is being sought. */
  goalMs: number | undefined;
  /** Called when a control was used. */
  changed: () => void = () => {};
  private readonly idleSpeed: number;

  constructor(timeline: Timeline, limitMs: number, idleSpeed = AUTO_IDLE_SPEED) {
    this.idleSpeed = idleSpeed;
    this.timeline = timeline;
    this.limitMs = limitMs;
  }

  get isMoving(): boolean {
    return this.isPlaying || this.goalMs !== undefined;
  }

  get isAtEnd(): boolean {
    return this.timeline.isOver || this.timeline.nowMs >= this.limitMs;
  }

  get presentSpeed(): number {
    if (this.speed !== 'auto') return this.speed;
    return this.timeline.clusters.some(isBusy) ? AUTO_BUSY_SPEED : this.idleSpeed;
  }

  setPlaying(isPlaying: boolean): void {
    this.isPlaying = isPlaying;
    this.changed();
  }

  setSpeed(speed: PlayerSpeed): void {
    this.speed = speed;
    this.changed();
  }

  seek(atMs: number): void {
    this.goalMs = atMs;
    this.setPlaying(false);
  }

  step(): void {
    this.timeline.step(this.limitMs);
    this.setPlaying(false);
  }

  /** `passedMs` is the real time since the last frame. */
  frame(passedMs: number): void {
    if (this.goalMs !== undefined) this.approach(this.goalMs);
    else if (this.isPlaying) {
      const spanMs = Math.min(passedMs, FRAME_MS_MAX) * this.presentSpeed;
      this.timeline.moveTo(Math.min(this.timeline.nowMs + spanMs, this.limitMs));
      if (this.isAtEnd) this.isPlaying = false;
    }
  }

  private approach(goalMs: number): void {
    const { timeline } = this;
    const deadlineMs = performance.now() + SEEK_BUDGET_MS;
    if (goalMs < timeline.nowMs) timeline.moveTo(0);
    while (timeline.nowMs < goalMs && !timeline.isOver) {
      if (performance.now() > deadlineMs) return;
      timeline.moveTo(Math.min(goalMs, timeline.nowMs + SEEK_PIECE_MS));
    }
    this.goalMs = undefined;
  }
}

function isBusy({ flights, nowMs, world }: ShownCluster): boolean {
  return flights.endingAfter(nowMs).some(({ family, isLost, sentMs, endMs, to }) => {
    const { life, isPaused } = world.servers[to]!;
    return (
      family !== 'routine' && !isLost && endMs - sentMs < QUICK_FLIGHT_MS && life !== undefined && !isPaused
    );
  });
}
