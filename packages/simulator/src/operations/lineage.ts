/**
 * The committed log of one group across recoveries, and the state that it gives. A recovery may cut off only the entries that no
 * survivor has (RC2). Every acknowledged write is in this log, and every copy ends with this state. So nothing else is lost.
 */
import { type Entry, epoch, logIndex, type RecoveredLog } from '@synod/consensus';
import {
  beginEmptyAt,
  ConnectedOutputs,
  type CoordinationMachine,
  createMachine,
  type MemberFacts,
  MemoryBackend,
  type StateModules,
} from '@synod/coordination';
import { NO_WATCHER } from '../checkers/protocol-under-test.ts';
import { StateHashCheck } from '../checkers/state-hash-check.ts';
import { isSameEntry } from '../model/command-log.ts';
import { require } from '../model/rule-broken.ts';
import type { GroupWatch } from '../placement/running-group.ts';

/** One index may have several states, before and after a recovery. The states are compared at the end. */
export const UNCOMPARED = Object.assign(new StateHashCheck(), { isCompared: () => false });

export interface LineageParts {
  readonly title: string;
  readonly modules: StateModules;
  readonly founders: readonly MemberFacts[];
  /** Whether a recovery has declared the machine at this place lost, or its journal outdated. What it applies no longer counts. */
  readonly isLost: (place: number) => boolean;
  /** The rule that a conflict of entries breaks now. */
  readonly rule: () => string;
}

export class Lineage implements GroupWatch {
  /** The worlds without recoveries check the cores. */
  readonly checker = { beginLife: () => NO_WATCHER };
  readonly log = this;
  readonly stateHashes = UNCOMPARED;
  readonly stores = new Map<string, number>();
  private readonly parts: LineageParts;
  /** entries[i] has index i + 1. */
  private entries: Entry[] = [];
  private readonly cutOff: Entry[] = [];
  /** The indexes of the memberships that a recovery has kept. Multi-Paxos turns those into no-ops that it does not know to be chosen. */
  private unsure = new Set<number>();
  /** The state is empty at this index. It is above 0 once the group was given up. */
  private emptyIndex = 0;
  private state: CoordinationMachine | undefined;

  constructor(parts: LineageParts) {
    this.parts = parts;
  }

  /** Has everything that is committed. */
  get machine(): CoordinationMachine {
    const { entries, emptyIndex, parts } = this;
    if (this.state === undefined) {
      const backend = new MemoryBackend();
      if (emptyIndex > 0) beginEmptyAt(backend, emptyIndex);
      this.state = createMachine({ ...parts, backend, outputs: new ConnectedOutputs() });
    }
    while (this.state.appliedIndex < entries.length) this.state.apply([entries[this.state.appliedIndex]!]);
    return this.state;
  }

  applies(place: number, entries: readonly Entry[]): void {
    const { title, isLost, rule } = this.parts;
    if (isLost(place)) return void this.cutOff.push(...entries);
    for (const entry of entries) {
      if (entry.index === this.entries.length + 1) this.entries.push(entry);
      else if (entry.kind === 'noop' && this.unsure.delete(entry.index))
        this.entries[entry.index - 1] = entry;
      else if (!this.has(entry))
        require(false, rule(), () =>
          `m${place} applies an entry at ${entry.index} that ${title} does not have there`);
    }
  }

  givenUp(): void {}

  /** An observer may apply what a recovery has cut off, or what the lost members commit, until it learns of that (O6). */
  hasEverHad(entry: Entry): boolean {
    return this.has(entry) || this.cutOff.some((old) => old.index === entry.index && isSameEntry(old, entry));
  }

  /** Keeps the longest part of the log that one of these journals has. */
  recover(journals: readonly RecoveredLog[]): void {
    this.cutAfter(Math.max(0, ...journals.map((journal) => this.endIn(journal))));
  }

  /** Begins with an empty state where the log of this journal begins. */
  giveUp(journal: RecoveredLog | undefined): void {
    this.recover(journal === undefined ? [] : [journal]);
    this.emptyIndex = journal?.snapshot.index ?? 0;
    // The journal may be from before an earlier recovery.
    for (let index = this.entries.length + 1; index <= this.emptyIndex; index++)
      this.entries.push({
        index: logIndex(index),
        epoch: epoch(0),
        kind: 'noop',
        payload: new Uint8Array(0),
      });
  }

  private has(entry: Entry): boolean {
    const known = this.entries[entry.index - 1];
    return known !== undefined && (known === entry || isSameEntry(known, entry));
  }

  private endIn({ snapshot, entries }: RecoveredLog): number {
    const newest = new Map(entries.map((entry) => [entry.index as number, entry]));
    let index: number = snapshot.index;
    while (newest.has(index + 1) && this.has(newest.get(index + 1)!)) index++;
    return index;
  }

  private cutAfter(index: number): void {
    this.cutOff.push(...this.entries.splice(index));
    this.emptyIndex = Math.min(this.emptyIndex, index);
    this.unsure = new Set(this.entries.flatMap(({ kind, index }) => (kind === 'membership' ? index : [])));
    this.state = undefined;
  }
}
