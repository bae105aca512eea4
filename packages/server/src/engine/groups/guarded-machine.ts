/** Keeps a throw in one group's state machine from ending the member. */
import type { StateMachine, StoredImage } from '@synod/consensus';

/**
 * @param guard runs work, and takes the group down if it throws. It runs nothing once the group closes, so a state with half an
 * entry is never applied to or replaced.
 */
export function guardedMachine(machine: StateMachine, guard: (work: () => void) => void): StateMachine {
  const { streams } = machine;
  const holds = (question: () => boolean | undefined): boolean => {
    let answer = false;
    guard(() => {
      answer = question() === true;
    });
    return answer;
  };
  const guarded = (image: StoredImage): StoredImage => ({
    prepare: (lacksMemory) => holds(() => image.prepare?.(lacksMemory)),
    finish: (done) => guard(() => image.finish(done)),
    abort: () => image.abort(),
  });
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
    waitsForStore: (go) => holds(() => machine.waitsForStore?.(go)),
    persist: (done) => guard(() => machine.persist(done)),
    capture: () => machine.capture(),
    partialImages: machine.partialImages,
    streams: streams && {
      ...streams,
      kept(index) {
        const image = streams.kept(index);
        return image && guarded(image);
      },
    },
    beginRestore(index) {
      const restore = machine.beginRestore(index);
      return { ...guarded(restore), write: (piece) => restore.write(piece) };
    },
  };
}
