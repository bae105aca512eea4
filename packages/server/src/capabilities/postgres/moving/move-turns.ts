/**
 * Lets a few sessions move at a time. If all moved at once, none would finish before the last, and nobody could tell slow
 * progress from none.
 */
import { MOVE_TURN_MS, MOVES_MAX } from '@synod/coordination/postgres/limits.ts';
import { UNREF } from '@synod/runtime/time/waiting.ts';
import { JobSlots } from '../../../base/runtime/job-slots.ts';

export class MoveTurns {
  private readonly slots = new JobSlots(MOVES_MAX);

  /** A step that takes long may be waiting for a lock. It goes on, but gives its turn to the next. */
  run<Result>(step: () => Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      // Only the timeout can fail here.
      this.slots
        .run(() => UNREF.withTimeout(step().then(resolve, reject), MOVE_TURN_MS, 'a turn'))
        .catch(() => {});
    });
  }
}
