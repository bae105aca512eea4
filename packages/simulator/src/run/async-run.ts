/**
 * Lets time pass in a world whose production code uses promises. Their reactions run after each event, so the seed still determines
 * everything.
 */
import { require } from '../model/rule-broken.ts';
import type { World } from './world.ts';
import type { Settle } from './world-kind.ts';

export class AsyncRun {
  private readonly world: World;
  private readonly settle: Settle;
  private failure: unknown;

  constructor(world: World, settle: Settle) {
    this.world = world;
    this.settle = settle;
  }

  /** Ends the world if the work rejects. */
  readonly watch = (work: Promise<unknown>): void => {
    work.catch((error) => {
      this.failure ??= error;
    });
  };

  /** For code outside the members, such as an operator. */
  readonly sleep = (milliseconds: number): Promise<void> =>
    new Promise((resolve) => this.world.queue.after(milliseconds, resolve));

  /** As `World.run`. */
  async course(): Promise<void> {
    for (const untilMs of this.world.course()) await this.advance(untilMs - this.world.queue.nowMs);
  }

  async advance(milliseconds: number, afterEvent?: () => void): Promise<void> {
    const { world } = this;
    const untilMs = world.queue.nowMs + milliseconds;
    while (world.queue.runNext(untilMs)) {
      afterEvent?.();
      await this.settle();
      if (this.failure !== undefined) throw this.failure;
    }
    world.runUntil(untilMs);
  }

  /** Lets time pass until work that waits for the world has ended. */
  async until<Result>(work: Promise<Result>): Promise<Result> {
    let isDone = false;
    this.watch(
      work.then(() => {
        isDone = true;
      }),
    );
    await this.settle();
    const endMs = this.world.queue.nowMs + HANGING_MS;
    while (!isDone) {
      if (this.failure !== undefined) throw this.failure;
      require(this.world.queue.nowMs < endMs, 'R19', () => 'the world hangs: some work never ends');
      await this.advance(STEP_MS);
    }
    return await work;
  }
}

const STEP_MS = 50;
const HANGING_MS = 3_600_000;
