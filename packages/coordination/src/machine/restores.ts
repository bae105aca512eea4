/** Replaces the state of a machine by an image. The image fills another store, and the machine switches to that store in one turn. */
import type { ImageStreams, LogIndex, StateRestore, StoredImage } from '@synod/consensus';
import type { BackendReader, BackendReplacement, FilledStore, ReceivedStores } from '../backend/backend.ts';
import type { LoadSteps } from '../state/load-steps.ts';
import { ImageReader } from './image.ts';
import type { StateModules } from './registry.ts';

export interface RestoredMachine {
  readonly modules: StateModules;
  takesStreams(): boolean;
  /** Drops the old state. Only `switchTo` may follow. */
  unload(): void;
  /** See `ModuleState.prepareLoad`. */
  prepareLoad(rows: BackendReader): LoadSteps<() => void>;
  /** @param load the result of `prepareLoad`, if that has run to its end */
  switchTo(
    store: FilledStore,
    index: LogIndex,
    load: (() => void) | undefined,
    done: (error: Error | undefined) => void,
  ): void;
}

export function restoreOf(
  machine: RestoredMachine,
  store: BackendReplacement,
  index: LogIndex,
): StateRestore {
  const reader = new ImageReader(store, machine.modules);
  const { prepare, finish, abort } = storedImage(machine, store, index);
  return {
    write: (piece) => reader.write(piece),
    prepare(lacksMemory) {
      reader.end();
      return prepare(lacksMemory);
    },
    finish(done) {
      reader.end();
      finish(done);
    },
    abort,
  };
}

export function streamsInto(machine: RestoredMachine, stores: ReceivedStores): ImageStreams {
  return {
    areAgreed: () => machine.takesStreams(),
    receive(index) {
      const store = stores.begin(index);
      const reader = new ImageReader(store, machine.modules);
      return {
        write: (piece) => reader.write(piece),
        waits: (resume) => store.waits(resume),
        keep(done) {
          reader.end();
          store.keep(done);
        },
        abort: () => store.abort(),
      };
    },
    kept(index) {
      const store = stores.open(index);
      return store && storedImage(machine, store, index);
    },
    discard: (isStale) => stores.discard(isStale),
  };
}

function storedImage(machine: RestoredMachine, store: FilledStore, index: LogIndex): Required<StoredImage> {
  let steps: LoadSteps<(() => void) | undefined> | undefined;
  let load: (() => void) | undefined;
  return {
    prepare(lacksMemory) {
      if (store.rows === undefined) return false;
      if (lacksMemory) machine.unload();
      steps ??= machine.prepareLoad(store.rows());
      const step = steps.next();
      if (step.done === true) load = step.value;
      return step.done !== true;
    },
    finish(done) {
      steps?.return(undefined);
      machine.switchTo(store, index, load, done);
    },
    abort() {
      steps?.return(undefined);
      store.abort();
    },
  };
}
