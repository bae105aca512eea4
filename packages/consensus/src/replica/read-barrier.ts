/**
 * Linearizable reads. All reads of one turn share a token. Confirmed reads wait until the state machine has caught up.
 * Failed or unanswered ones are requested again with a new token (pitfall 20) until they time out.
 */
import { BACKLOG_TIMEOUTS_MAX, READ_ELECTION_TIMEOUTS_MAX, WAITING_READS_MAX } from './limits.ts';
import type { PatienceGauge } from './patience-gauge.ts';
import type { ReadBarrierFailure, ReplicaActivity } from './replica-api.ts';

type Done = (failure: ReadBarrierFailure | undefined) => void;

type ReadPatience = Pick<PatienceGauge, 'electionTimeoutTicks' | 'isBacklogged'>;

interface Batch {
  readonly callbacks: Done[];
  /** Ticks since the first read of the batch. */
  ageTicks: number;
  /** Ticks since the core was last asked. */
  askedTicksAgo: number;
  /** Whether the batch is already counted as failed, or as slow. Monotonic. */
  hasFailed: boolean;
  isSlow: boolean;
}

export class ReadBarrier {
  private readonly patience: ReadPatience;
  /** Rises with every request. Never reused while the process lives. */
  private nextToken = 1;
  /** Reads of the current turn. */
  private gathering: Batch | undefined;
  /** Batches that must be requested again. */
  private unasked: Batch[] = [];
  /** Requested batches, by token. */
  private readonly asked = new Map<number, Batch>();
  /** Confirmed batches that wait for the state machine to reach their index. */
  private confirmed: { readonly index: number; readonly batch: Batch }[] = [];
  /** Callbacks in all batches. */
  private count = 0;
  /** Batches that the core failed to confirm at least once. Rises. */
  private failedCount = 0;
  /** Batches without an answer for an election timeout. Rises. */
  private slowCount = 0;

  constructor(patience: ReadPatience) {
    this.patience = patience;
  }

  get counts(): Pick<ReplicaActivity, 'readRoundsFailed' | 'readRoundsSlow'> {
    return { readRoundsFailed: this.failedCount, readRoundsSlow: this.slowCount };
  }

  add(done: Done): void {
    if (this.count >= WAITING_READS_MAX) {
      done('tooManyReads');
      return;
    }
    this.count++;
    this.gathering ??= { callbacks: [], ageTicks: 0, askedTicksAgo: 0, hasFailed: false, isSlow: false };
    this.gathering.callbacks.push(done);
  }

  /** Calls `question` with a new token for each batch that must be requested. */
  ask(question: (token: number) => void): void {
    const batches = this.unasked;
    this.unasked = [];
    if (this.gathering !== undefined) batches.push(this.gathering);
    this.gathering = undefined;
    for (const batch of batches) {
      const token = this.nextToken++;
      batch.askedTicksAgo = 0;
      this.asked.set(token, batch);
      question(token);
    }
  }

  readable(tokens: readonly number[], index: number, appliedIndex: number): void {
    for (const token of tokens) {
      const batch = this.asked.get(token);
      // The batch was requested again, and only the later answer counts.
      if (batch === undefined) continue;
      this.asked.delete(token);
      this.confirmed.push({ index, batch });
    }
    this.applied(appliedIndex);
  }

  failed(tokens: readonly number[]): void {
    for (const token of tokens) {
      const batch = this.asked.get(token);
      if (batch === undefined) continue;
      this.asked.delete(token);
      this.unasked.push(batch);
      if (!batch.hasFailed) this.failedCount++;
      batch.hasFailed = true;
    }
  }

  applied(appliedIndex: number): void {
    if (this.confirmed.length === 0) return;
    const ready = this.confirmed.filter(({ index }) => index <= appliedIndex);
    if (ready.length === 0) return;
    this.confirmed = this.confirmed.filter(({ index }) => index > appliedIndex);
    for (const { batch } of ready) this.end(batch, undefined);
  }

  /** Times out old batches. `hasLeader` selects the reason that their callbacks get. */
  tick(hasLeader: boolean): void {
    const { electionTimeoutTicks, isBacklogged } = this.patience;
    const ageMax =
      READ_ELECTION_TIMEOUTS_MAX * electionTimeoutTicks * (isBacklogged ? BACKLOG_TIMEOUTS_MAX : 1);
    const failure: ReadBarrierFailure = hasLeader ? 'timeout' : 'noLeader';
    for (const [token, batch] of this.asked) {
      batch.ageTicks++;
      batch.askedTicksAgo++;
      if (batch.ageTicks > ageMax) {
        this.asked.delete(token);
        this.giveUp(batch, failure);
      } else if (batch.askedTicksAgo > electionTimeoutTicks) {
        this.asked.delete(token);
        this.unasked.push(batch);
        this.noteSlow(batch);
      }
    }
    this.unasked = this.unasked.filter((batch) => !this.tooOld(batch, ageMax, failure));
    this.confirmed = this.confirmed.filter(({ batch }) => !this.tooOld(batch, ageMax, failure));
  }

  /** Fails all reads. */
  stop(): void {
    const batches = [...this.unasked, ...this.asked.values(), ...this.confirmed.map(({ batch }) => batch)];
    if (this.gathering !== undefined) batches.push(this.gathering);
    this.gathering = undefined;
    this.unasked = [];
    this.asked.clear();
    this.confirmed = [];
    for (const batch of batches) this.end(batch, 'stopped');
  }

  private tooOld(batch: Batch, ageMax: number, failure: ReadBarrierFailure): boolean {
    batch.ageTicks++;
    if (batch.ageTicks <= ageMax) return false;
    this.giveUp(batch, failure);
    return true;
  }

  private giveUp(batch: Batch, failure: ReadBarrierFailure): void {
    this.noteSlow(batch);
    this.end(batch, failure);
  }

  private noteSlow(batch: Batch): void {
    if (!batch.isSlow) this.slowCount++;
    batch.isSlow = true;
  }

  private end(batch: Batch, failure: ReadBarrierFailure | undefined): void {
    this.count -= batch.callbacks.length;
    // V8 may keep the batch of a deleted map entry until a full collection. It must not keep the requests too.
    for (const done of batch.callbacks.splice(0)) done(failure);
  }
}
