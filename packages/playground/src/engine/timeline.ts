/** Clusters that share one time. A world cannot run backwards, so going back starts new ones from the same seed. */
import type { ShownCluster } from './shown-cluster.ts';

/** Time passes in such pieces while no message is under way. Less than the shortest delay of a message. */
const STEP_MS = 0.05;
/** A step ends after this time even if nothing happened. */
const STEP_MS_MAX = 2_000;

export class Timeline<Cluster extends ShownCluster = ShownCluster> {
  clusters: readonly Cluster[];
  nowMs = 0;
  /** The latest time that the run has reached. */
  reachedMs = 0;
  private readonly found: () => Cluster[];

  constructor(found: () => Cluster[]) {
    this.found = found;
    this.clusters = found();
  }

  get isOver(): boolean {
    return this.clusters.every(({ isOver }) => isOver);
  }

  /** Stops earlier if all clusters end. */
  moveTo(atMs: number): void {
    if (atMs < this.nowMs) this.clusters = this.found();
    for (const cluster of this.clusters) cluster.advanceTo(atMs);
    this.nowMs = Math.max(...this.clusters.map(({ nowMs }) => nowMs));
    this.reachedMs = Math.max(this.reachedMs, this.nowMs);
  }

  /** Runs until the next message leaves or arrives. */
  step(limitMs: number): void {
    const sent = (): number => this.clusters.reduce((sum, { flights }) => sum + flights.count, 0);
    const sentBefore = sent();
    const underWay = this.clusters.flatMap(({ flights }) => flights.endingAfter(this.nowMs));
    const untilMs = Math.min(this.nowMs + STEP_MS_MAX, ...underWay.map(({ endMs }) => endMs));
    while (this.nowMs < Math.min(untilMs, limitMs) && sent() === sentBefore && !this.isOver)
      this.moveTo(Math.min(this.nowMs + STEP_MS, limitMs));
  }
}
