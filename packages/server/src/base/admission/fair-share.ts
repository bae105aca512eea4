/**
 * A tree of queues that shares a resource. Of the children that have jobs, the one that has used least is served next. A child
 * that was idle starts level with the others, so it is served at once and saves nothing up (start-time fair queueing).
 */
import { DeadlineHeap, type HeapItem, heapItem, isPlaced } from '@synod/coordination/leases/deadline-heap.ts';

interface Link<LaneJob> {
  readonly job: LaneJob;
  previous: Link<LaneJob> | undefined;
  next: Link<LaneJob> | undefined;
}

export class FairShare<LaneJob> {
  readonly parent: FairShare<LaneJob> | undefined;
  /** The children that have jobs, by what they have used. Only a leaf has jobs of its own. */
  private waiting: DeadlineHeap<FairShare<LaneJob>> | undefined = undefined;
  private readonly place: HeapItem<FairShare<LaneJob>> = heapItem(this);
  private used = 0;
  /** What the child that was served last had used by then. */
  private level = 0;
  private first: Link<LaneJob> | undefined = undefined;
  private last: Link<LaneJob> | undefined = undefined;

  constructor(parent?: FairShare<LaneJob>) {
    this.parent = parent;
  }

  get hasJobs(): boolean {
    return this.first !== undefined || (this.waiting !== undefined && this.waiting.size > 0);
  }

  /** Of a leaf. */
  get oldest(): LaneJob | undefined {
    return this.first?.job;
  }

  add(job: LaneJob): void {
    const link = { job, previous: this.last, next: undefined };
    if (this.last === undefined) this.first = link;
    else this.last.next = link;
    this.last = link;
    for (let share: FairShare<LaneJob> = this; share.parent && !isPlaced(share.place); share = share.parent) {
      share.used = Math.max(share.used, share.parent.level);
      share.parent.waiting ??= new DeadlineHeap();
      share.parent.waiting.place(share.place, share.used);
    }
  }

  /** Removes the job whose turn it is. */
  take(nowMs: number): LaneJob | undefined {
    if (this.first !== undefined) {
      const { job, previous, next } = this.passesOver(this.first.job, nowMs) ? this.last! : this.first;
      if (previous === undefined) this.first = next;
      else previous.next = next;
      if (next === undefined) this.last = previous;
      else next.previous = previous;
      return job;
    }
    const child = this.waiting?.first()?.value;
    if (child === undefined) return undefined;
    this.level = child.used;
    const job = child.take(nowMs);
    if (!child.hasJobs) this.waiting!.remove(child.place);
    return job;
  }

  /** Whether the newest job of this leaf goes first. */
  protected passesOver(_oldest: LaneJob, _nowMs: number): boolean {
    return false;
  }

  /** Counts what a job of this leaf has used. Use counts only at the levels where others wait. */
  charge(cost: number): void {
    for (let share: FairShare<LaneJob> = this; share.parent; share = share.parent) {
      if (!share.parent.hasJobs) continue;
      share.used = Math.max(share.used, share.parent.level) + cost;
      if (isPlaced(share.place)) share.parent.waiting!.place(share.place, share.used);
    }
  }
}
