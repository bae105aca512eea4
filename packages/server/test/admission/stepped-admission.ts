/** An admission whose time and turns the test makes. */
import assert from 'node:assert/strict';
import { SYSTEM_CLOCK, type Timer } from '@synod/network/timers/timer-clock.ts';
import { Admission, kindsOf } from '../../src/base/admission/admission.ts';
import type { AnswerPlan, AnswerSteps, LongAnswer } from '../../src/base/admission/long-answers.ts';
import type { Work } from '../../src/base/admission/work.ts';

export const KINDS = kindsOf('test', /^renew$/);
export const MIB = 2 ** 20;

export class SteppedAdmission {
  nowMs = 0;
  accepted = 0;
  readonly admission: Admission;
  private deferred: (() => void)[] = [];
  private readonly timers = new Set<Timer & { atMs: number; everyMs?: number; job: () => void }>();

  constructor(memoryBytes?: number) {
    const add = (job: () => void, delayMs: number, everyMs?: number): Timer => {
      const timer = { job, atMs: this.nowMs + delayMs, unref() {}, ...(everyMs && { everyMs }) };
      this.timers.add(timer);
      return timer;
    };
    const clock = {
      ...SYSTEM_CLOCK,
      nowMs: () => this.nowMs,
      acceptedCount: () => this.accepted,
      defer: (job: () => void) => this.deferred.push(job),
      setTimeout: add,
      setInterval: (job: () => void, everyMs: number) => add(job, everyMs, everyMs),
      clear: (timer: unknown) => this.timers.delete(timer as never),
    };
    this.admission = new Admission(memoryBytes, clock);
  }

  begin(user: string, kind = 'read', address = '10.0.0.1'): Work {
    return this.admission.begin(KINDS(kind), address, user);
  }

  turns(count = 1): void {
    for (let turn = 0; turn < count; turn++) for (const job of this.deferred.splice(0)) job();
  }

  assertAllReturned(): void {
    for (const [budget, left] of Object.entries(this.admission.outstanding)) assert.equal(left, 0, budget);
  }

  /** Lets time pass, with a turn every 50 ms. */
  pass(milliseconds: number): void {
    for (const endMs = this.nowMs + milliseconds; this.nowMs < endMs; this.turns()) {
      this.nowMs += 50;
      for (const timer of [...this.timers].filter(({ atMs }) => atMs <= this.nowMs)) {
        if (timer.everyMs === undefined) this.timers.delete(timer);
        else timer.atMs += timer.everyMs;
        timer.job();
      }
    }
  }

  /** A request that takes a millisecond at each of its turns, for ever. */
  flood(work: Work): { jobs: number } {
    const tally = { jobs: 0 };
    const job = (): void => {
      this.nowMs++;
      tally.jobs++;
      work.later(job);
    };
    work.later(job);
    return tally;
  }

  /** Asks for an answer of so many mebibytes, each of which is a step. */
  ask(work: Work, mebibytes: number, shared?: Partial<AnswerPlan<unknown>>): Asked {
    const asked: Asked = { work, steps: 0, hasBegun: false, isClosed: false };
    const part = new Uint8Array(MIB);
    function* steps(): AnswerSteps<unknown> {
      asked.hasBegun = true;
      const head = shared?.version?.();
      try {
        for (; asked.steps < mebibytes; asked.steps++) yield part;
        return { head };
      } finally {
        asked.isClosed = true;
      }
    }
    work.build({ ...shared, begin: steps }, (outcome) => {
      asked.outcome = outcome;
    });
    return asked;
  }
}

export interface Asked {
  readonly work: Work;
  steps: number;
  hasBegun: boolean;
  isClosed: boolean;
  outcome?: LongAnswer<unknown> | Error;
}
