/** When revisions happened. The log has no times, so a member notes its revision every second. */
import type { ShownAge } from '@synod/dashboard/api/calls.ts';
import { MOMENTS_MAX } from '../../../host/page-calls/limits.ts';

export class RevisionClock {
  private readonly nowMs: () => number;
  /** When each revision was first seen, ascending. */
  private moments: { readonly revision: number; readonly atMs: number }[] = [];

  constructor(nowMs: () => number = () => performance.now()) {
    this.nowMs = nowMs;
  }

  note(revision: number): void {
    if (revision === this.moments.at(-1)?.revision) return;
    this.moments.push({ revision, atMs: this.nowMs() });
    if (this.moments.length > MOMENTS_MAX) this.thin();
  }

  ageOf(revision: number): ShownAge {
    const moment = this.moments.find((one) => one.revision >= revision);
    if (moment === undefined) return { seconds: 0, isAtLeast: this.moments.length === 0 };
    return { seconds: (this.nowMs() - moment.atMs) / 1000, isAtLeast: moment === this.moments[0] };
  }

  /** Drops each moment whose neighbours differ in age by less than 3 %. */
  private thin(): void {
    const nowMs = this.nowMs();
    const kept = this.moments.slice(0, 1);
    for (let at = 1; at < this.moments.length; at++) {
      const nextMs = this.moments[at + 1]?.atMs ?? nowMs;
      if (nextMs - kept.at(-1)!.atMs >= 0.03 * (nowMs - nextMs)) kept.push(this.moments[at]!);
    }
    this.moments = kept;
  }
}
