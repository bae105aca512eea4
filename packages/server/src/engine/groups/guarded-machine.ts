/** Keeps a throw in one group's state machine from ending the member. */
import type { StateMachine } from '@synod/consensus';

/**
 * @param guard runs work, and takes the group down if it throws. It runs nothing once the group closes, so a state with half an
 * entry is never applied to or replaced.
 */
export function guardedMachine(machine: StateMachine, guard: (work: () => void) => void): StateMachine {
  return {
    get appliedIndex() {
      return machine.appliedIndex;
    },
    get durableIndex() {
      return machine.durableIndex;
    },
    get isSettled() {
      return machine.isSettled;
    },
    apply: (entries) => guard(() => machine.apply(entries)),
    waitsForStore(go) {
      let waits = false;
      guard(() => {
        waits = machine.waitsForStore?.(go) === true;
      });
      return waits;
    },
    persist: (done) => guard(() => machine.persist(done)),
    capture: () => machine.capture(),
    partialImages: machine.partialImages,
    beginRestore(index) {
      const restore = machine.beginRestore(index);
      return {
        write: (piece) => restore.write(piece),
        prepare: () => restore.prepare?.() === true,
        finish: (done) => guard(() => restore.finish(done)),
        abort: () => restore.abort(),
      };
    },
  };
}
