/** Clients that write through a stepped admission into a model of a log. */
import { SteppedAdmission } from './stepped-admission.ts';

export interface LogModel {
  /** How long the nth sync takes. Each sync holds all writes that are ready when it begins. */
  readonly syncMs: (nth: number) => number;
  /** What the slowest link or processor takes in a millisecond. Default: no limit. */
  readonly writesAMs?: number;
  readonly roundTripMs?: number;
}

export interface WriterTally {
  writes: number;
  slowestMs: number;
}

interface LoggedWrite {
  atMs: number;
  readonly done: () => void;
}

export class ModelledLog {
  private readonly world = new SteppedAdmission();
  private readonly model: LogModel;
  private readonly sent: LoggedWrite[] = [];
  private readonly synced: LoggedWrite[] = [];
  private readonly eachMs: (() => void)[] = [];
  private readonly tallies: WriterTally[] = [];
  private syncs = 0;
  private diskFreeMs = 0;
  private linkFreeMs = 0;

  constructor(model: LogModel) {
    this.model = model;
  }

  /** A client that keeps so many writes in flight. */
  busy(inFlight: number): WriterTally {
    const tally = this.newTally();
    const loop = (): void => this.write('busy', tally, loop);
    for (let left = inFlight; left > 0; left--) loop();
    return tally;
  }

  /** A client with ten writes a second. */
  quiet(): WriterTally {
    const tally = this.newTally();
    this.eachMs.push(() => this.world.nowMs % 100 === 0 && this.write('quiet', tally, () => {}));
    return tally;
  }

  /** The tallies count only the last run. */
  run(milliseconds: number): void {
    const { world, sent, synced, model } = this;
    for (const tally of this.tallies) Object.assign(tally, { writes: 0, slowestMs: 0 });
    const due = (writes: LoggedWrite[]): LoggedWrite[] => {
      const count = writes.findIndex(({ atMs }) => atMs > world.nowMs);
      return writes.splice(0, count < 0 ? writes.length : count);
    };
    for (const endMs = world.nowMs + milliseconds; world.nowMs < endMs; world.nowMs++) {
      for (const job of this.eachMs) job();
      for (const { done } of due(synced)) done();
      world.turns(2);
      const batch = world.nowMs >= this.diskFreeMs ? due(sent) : [];
      if (batch.length > 0) this.diskFreeMs = world.nowMs + model.syncMs(++this.syncs);
      for (const { done } of batch) synced.push({ atMs: this.diskFreeMs + (model.roundTripMs ?? 0), done });
    }
  }

  private newTally(): WriterTally {
    this.tallies.push({ writes: 0, slowestMs: 0 });
    return this.tallies.at(-1)!;
  }

  private write(user: string, tally: WriterTally, then: () => void): void {
    const { world } = this;
    const [work, sinceMs] = [world.begin(user, 'write'), world.nowMs];
    const done = (): void => {
      work.end();
      tally.writes++;
      tally.slowestMs = Math.max(tally.slowestMs, world.nowMs - sinceMs);
      then();
    };
    const submit = (): void => {
      this.linkFreeMs = Math.max(this.linkFreeMs, world.nowMs) + 1 / (this.model.writesAMs ?? Infinity);
      this.sent.push({ atMs: this.linkFreeMs, done });
    };
    const retry = (): void => {
      work.end();
      then();
    };
    work.run(() => work.mayWrite(0, 1, submit, retry) && submit());
  }
}
