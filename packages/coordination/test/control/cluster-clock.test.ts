/** The cluster's time under wrong clocks (docs/internals/spec/time.md). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ClockPorts, type ClockRecord, ClusterClock } from '../../src/control/cluster-clock.ts';
import { DAY_MS } from '../../src/files/model/limits.ts';

const START_MS = Date.UTC(2027, 0, 1);
/** By voter, this member first: by how many days its clock is ahead. */
type Errors = readonly (number | 'down' | 'hangs')[];

class Member {
  elapsedMs = 0;
  errors: Errors = [];
  clock = this.start();

  start(kept?: ClockRecord, askMember?: ClockPorts['askMember']): ClusterClock {
    const timeAt = (at: number): number => START_MS + this.elapsedMs + Number(this.errors[at]) * DAY_MS;
    const ask = async (id: string): Promise<never> => {
      if (this.errors[Number(id)] === 'down') throw new Error('down');
      if (this.errors[Number(id)] === 'hangs') await new Promise(() => {});
      return { wallClockMs: timeAt(Number(id)) } as never;
    };
    const ports: ClockPorts = {
      nowMs: () => this.elapsedMs,
      wallClockMs: () => timeAt(0),
      inBackground() {},
      members: { serve() {}, ask },
      voters: () => Object.keys(this.errors),
      askMember,
    };
    this.clock = new ClusterClock(ports, kept);
    return this.clock;
  }

  /** Resolves to the errors of `passedMs` and `nowMs`, in days. */
  async after(days: number, errors: Errors): Promise<number[]> {
    this.elapsedMs += days * DAY_MS;
    this.errors = errors;
    await this.clock.compare();
    return [this.clock.passedMs(), this.clock.nowMs()].map((ms) => (ms - START_MS - this.elapsedMs) / DAY_MS);
  }
}

for (const wrong of [30, -30, 3650, -3650]) {
  test(`TI1 one clock that is off by ${wrong} days moves nothing`, async () => {
    const member = new Member();
    assert.deepEqual(await member.after(0, [wrong, 0, 0]), [0, 0]);
    assert.deepEqual(await member.after(1, [0, wrong, 0]), [0, 0]);
    assert.deepEqual(await member.after(9, [wrong, 0, 'down']), [0, 0]);
    assert.deepEqual(await member.after(9, [wrong, 'down', 'down']), [0, 0]);
    assert.deepEqual(await member.after(0, [0, wrong, wrong]), [wrong, wrong], 'a majority sets the time');
    assert.deepEqual(await member.after(0, [0, 0, 0]), [0, 0]);
  });

  test(`TI1 a start between two clocks ${wrong} days apart keeps data by both`, async () => {
    const member = new Member();
    assert.deepEqual(await member.after(0, [wrong, 0]), [Math.min(0, wrong), Math.max(0, wrong)]);
    assert.deepEqual(await member.after(0, [0, 0]), [0, 0]);
  });

  test(`TI2 a jump of ${wrong} days at the only voter counts after three days, across restarts`, async () => {
    const member = new Member();
    const doubted = [0, Math.max(0, wrong)];
    await member.after(0, [0]);
    assert.deepEqual(await member.after(0, [wrong]), doubted);
    assert.deepEqual(await member.after(2, [0]), [0, 0]);
    member.start(member.clock.record);
    assert.deepEqual(await member.after(0, [wrong]), doubted);
    assert.deepEqual(await member.after(2, [wrong]), doubted);
    member.start(member.clock.record);
    assert.deepEqual(await member.after(1, [wrong]), [wrong, wrong]);
  });
}

test('TI2 a small jump counts sooner, and takes no later jump along', async () => {
  const member = new Member();
  await member.after(0, [0]);
  await member.after(0, [0.5]);
  assert.deepEqual(await member.after(0.5, [30]), [0.5, 30]);
});

test('nothing expires before a majority has answered, and a hanging voter delays nothing', async () => {
  const member = new Member();
  await member.after(0, [30, 'down', 'down']);
  assert.equal(member.clock.passedMs(), 0);
  assert.deepEqual(await member.after(0, [0, 'hangs', 0]), [0, 0]);
});

test('an observer takes the time of a member', async () => {
  const observer = new Member();
  observer.start(undefined, async () => ({ wallClockMs: 0, nowMs: START_MS, passedMs: START_MS }));
  assert.deepEqual(await observer.after(0, [30]), [0, 0]);
});
