/** S1, S8: the state at an index is the same on every member. */
import type { Entry, ImageStreams, LogIndex, StateImage, StateMachine, StateRestore } from '@synod/consensus';
import type { CoordinationMachine } from '@synod/coordination';
import { require } from '../model/rule-broken.ts';

/** Hashing reads the whole state, so it happens only once in so many entries. */
const ENTRIES_A_HASH = 100;
/** Observers beyond these are compared only at the end. */
const HASHED_PLACES = 64;

export class StateHashCheck {
  private readonly hashes = new Map<number, string>();

  isCompared(index: number, place: number): boolean {
    return index % ENTRIES_A_HASH === 0 && place < HASHED_PLACES;
  }

  compare(place: number, machine: CoordinationMachine): void {
    const hash = machine.stateHash();
    const known = this.hashes.get(machine.appliedIndex);
    if (known === undefined) this.hashes.set(machine.appliedIndex, hash);
    else
      require(known === hash, 'S1', () =>
        `the state of m${place} at ${machine.appliedIndex} differs from that of another member`);
  }
}

/** Wraps the production state machine so that it stops at every compared index, where its state is hashed. */
export class HashedMachine implements StateMachine {
  private readonly machine: CoordinationMachine;
  private readonly hashes: StateHashCheck;
  private readonly place: number;

  constructor(machine: CoordinationMachine, hashes: StateHashCheck, place: number) {
    this.machine = machine;
    this.hashes = hashes;
    this.place = place;
  }

  get appliedIndex(): LogIndex {
    return this.machine.appliedIndex;
  }

  get durableIndex(): LogIndex {
    return this.machine.durableIndex;
  }

  get isSettled(): boolean {
    return this.machine.isSettled;
  }

  /** Every third member sends files, as all do below cluster version 13. */
  get streams(): ImageStreams | undefined {
    const { streams } = this.machine;
    return streams && this.place % 3 === 0 ? { ...streams, areAgreed: () => false } : streams;
  }

  waitsForStore(go: () => void): boolean {
    return this.machine.waitsForStore(go);
  }

  apply(entries: readonly Entry[]): void {
    let from = 0;
    for (let i = 0; i < entries.length; i++) {
      if (!this.hashes.isCompared(entries[i]!.index, this.place)) continue;
      this.machine.apply(entries.slice(from, i + 1));
      // The machine may have stopped early.
      if (this.machine.appliedIndex < entries[i]!.index) return;
      from = i + 1;
      this.hashes.compare(this.place, this.machine);
    }
    if (from < entries.length) this.machine.apply(from === 0 ? entries : entries.slice(from));
  }

  persist(done: (error: Error | undefined) => void): void {
    this.machine.persist(done);
  }

  capture(): StateImage {
    return this.machine.capture();
  }

  beginRestore(index: LogIndex): StateRestore {
    return this.machine.beginRestore(index);
  }
}
