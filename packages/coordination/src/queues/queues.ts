/** The queues of one group as replicated state: applies their commands, and tells listeners what changed. */

import type { Rights } from '../auth/rights.ts';
import type { Backend, BackendReader } from '../backend/backend.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import { atOnce, type LoadSteps } from '../state/load-steps.ts';
import { present } from '../state/present.ts';
import type { StateHash } from '../state/state-hash.ts';
import type { EntryInProgress, ModuleState, StateTable } from '../state/state-module.ts';
import type { ClusterVersion } from '../versions/versions-module.ts';
import { isInRange } from './command-ranges.ts';
import { Deliveries } from './deliveries.ts';
import { REVISED_IN, SHARED_ROWS_VERSION } from './limits.ts';
import type { QueueCommand, QueueCommit, QueueOutcome, QueueResult } from './queue-commands.ts';
import {
  ADOPTED_TABLE,
  CONTENTS_TABLE,
  FACTS_TABLE,
  JOBS_TABLE,
  OUTBOX_TABLE,
  PAGES_TABLE,
  STORIES_TABLE,
} from './queue-rows.ts';
import { QueueStore } from './queue-store.ts';

export const QUEUE_TABLES: readonly StateTable[] = [
  { number: FACTS_TABLE, inNewCluster: 'kept' },
  { number: PAGES_TABLE, inNewCluster: 'kept' },
  { number: CONTENTS_TABLE, inNewCluster: 'kept' },
  { number: OUTBOX_TABLE, inNewCluster: 'kept' },
  // Groups that are founded anew number their letters from the start.
  { number: ADOPTED_TABLE, inNewCluster: 'keptWithGroups' },
  { number: STORIES_TABLE, inNewCluster: 'kept' },
  { number: JOBS_TABLE, inNewCluster: 'kept' },
];

/** Writing thousands of parts at once would hold the thread. */
const STORED_PARTS_A_TURN = 100;

export class Queues implements ModuleState<QueueCommand, QueueResult> {
  readonly store: QueueStore;
  readonly deliveries: Deliveries;
  /** Called after each command, unload and load, with the queues that it touched. They may only take note. */
  readonly listeners = new Set<(queues: ReadonlySet<number>) => void>();
  private readonly backend: Backend;
  private readonly keyspace: Keyspace;
  private readonly rights: Rights;

  constructor(backend: Backend, keyspace: Keyspace, rights: Rights, cluster: ClusterVersion) {
    this.backend = backend;
    this.keyspace = keyspace;
    this.rights = rights;
    this.store = new QueueStore(
      backend,
      () => cluster.current >= REVISED_IN,
      () => cluster.current >= SHARED_ROWS_VERSION,
    );
    this.deliveries = new Deliveries(this.store);
  }

  unload(): void {
    this.store.unload();
    this.finish();
  }

  load(): void {
    this.store.unload();
    atOnce(this.prepareLoad(this.backend))();
  }

  *prepareLoad(rows: BackendReader): LoadSteps<() => void> {
    const loadStore = yield* this.store.prepareLoad(rows);
    return () => {
      loadStore();
      for (const queue of this.store.parts.keys()) this.store.touched.add(queue);
      this.finish();
    };
  }

  prepareCommit(): number {
    return this.store.storeParts(STORED_PARTS_A_TURN);
  }

  beforeCommit(): void {
    this.store.store();
  }

  hashInto(hash: StateHash): void {
    this.store.store();
    for (const { number } of QUEUE_TABLES) hash.rows(this.backend, number);
  }

  /** A member checks the rights to a queue before it submits, because other groups know no users. */
  refusal(caller: Caller | undefined, command: QueueCommand): Refusal | undefined {
    return command.kind === 'commit'
      ? this.keyspace.refusal(caller, command.transaction)
      : this.rights.refusalOfRoot(caller);
  }

  apply(entry: EntryInProgress, command: QueueCommand): QueueResult {
    const outcome = this.change(entry, () => this.outcomeOf(entry, command));
    return Object.assign(outcome, { revision: entry.current });
  }

  /** Runs one command that changes the store, also of another module. */
  change<Outcome>({ index, meter }: EntryInProgress, work: () => Outcome): Outcome {
    const { clock } = this.store;
    clock.stamp = Math.max(clock.stamp + 1, index);
    meter.spend(1);
    const outcome = work();
    this.finish();
    return outcome;
  }

  applyInSteps(entry: EntryInProgress, command: QueueCommand): Generator<void, QueueResult> | undefined {
    return command.kind === 'commit' ? this.commit(entry, command) : undefined;
  }

  private outcomeOf({ meter }: EntryInProgress, command: QueueCommand): QueueOutcome {
    const { store } = this;
    if (!isInRange(command, store.clock)) return { kind: 'queueOutOfRange' };
    switch (command.kind) {
      case 'configure':
      case 'regulate':
      case 'regulateRunning': {
        const gate = command.kind === 'configure' ? undefined : command.gate;
        return { kind: store.configure(command.queue, command.settings, gate) ? 'queueDone' : 'queueGone' };
      }
      case 'drop':
        store.drop(command.queue);
        return { kind: 'queueDone' };
      case 'tick':
        if (command.follows !== store.clock.ticks) return { kind: 'queueTickVoid' };
        meter.spend(store.tick(command));
        return { kind: 'queueDone' };
      case 'adopt':
      case 'adoptStories':
        for (const letter of store.outbox.adopt(command.fromGroup, command.letters)) store.deliver(letter);
        meter.spend(command.letters.length);
        return { kind: 'queueDone' };
      case 'recur':
        meter.spend(command.runs.length);
        return { kind: 'queueMoved', count: command.runs.filter((run) => store.recur(run)).length };
      case 'handedOver':
        store.outbox.handedOver(command.toGroup, command.through);
        return { kind: 'queueDone' };
      case 'commit':
        throw new Error('a commit is applied in steps');
      default: {
        if (command.kind === 'sendJobs') meter.spend(command.jobs.length);
        const part = store.edit(command.queue);
        return part === undefined ? { kind: 'queueGone' } : this.deliveries.apply(part, command);
      }
    }
  }

  private *commit(
    entry: EntryInProgress,
    { receipts, transaction }: QueueCommit,
  ): Generator<void, QueueResult> {
    const areLatest = receipts.every((receipt) => {
      const part = this.store.parts.get(receipt.queue);
      return part !== undefined && typeof this.deliveries.find(part, receipt, 'latest') !== 'string';
    });
    const chosen = areLatest ? transaction : { ...transaction, compares: [], success: transaction.failure };
    const result = yield* present(
      this.keyspace.applyInSteps(entry, chosen),
      'a transaction is applied in steps',
    );
    if (result.kind !== 'transaction') return result;
    if (!areLatest || !result.succeeded) return { ...result, succeeded: false };
    this.change(entry, () => {
      for (const receipt of receipts)
        if (receipt.settles)
          this.deliveries.settle(
            present(this.store.edit(receipt.queue), 'the queue of a valid receipt exists'),
            receipt,
            'latest',
          );
    });
    return result;
  }

  private finish(): void {
    const { touched, parts, stories } = this.store;
    for (const queue of touched) parts.get(queue)?.shelf.trim();
    for (const listener of this.listeners) listener(touched);
    touched.clear();
    if (stories.gone.size > 0) stories.gone.clear();
  }
}
