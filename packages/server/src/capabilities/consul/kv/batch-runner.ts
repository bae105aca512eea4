/** Runs batches of operations on keys through the log, or without it if they only read. Refuses locks on keys with a lock-delay. */

import {
  type BatchCommand,
  type BatchOperation,
  type BatchOutcome,
  type CatalogueOperation,
  type CatalogueOutcome,
  writesKeys,
} from '@synod/coordination';
import type { Batches } from '@synod/coordination/batches/batches.ts';
import { batchesModule } from '@synod/coordination/batches/batches-module.ts';
import { LockDelays } from '@synod/coordination/sessions/lock-delays.ts';
import { sessionsModule } from '@synod/coordination/sessions/sessions-module.ts';
import type { Follow } from '../../../host/service-calls.ts';
import { type ConsulCall, readModule } from '../calls/consul-call.ts';
import { ConsulError } from '../calls/consul-error.ts';
import { LOCK_TRIES_MAX } from '../calls/limits.ts';
import { refusalError } from '../calls/refusal-error.ts';

/** What came of each operation. `lockDelayed`: nobody may lock the key yet. */
export type KvOutcome = BatchOutcome | { readonly kind: 'lockDelayed' };

/** In the order of the operations. After a lock-delay there are none of the catalogue. */
export interface Outcomes {
  readonly outcomes: readonly KvOutcome[];
  readonly catalogue: readonly CatalogueOutcome[];
}

export class BatchRunner {
  /** Undefined until the member has applied the log far enough to have a state. */
  private delays: LockDelays | undefined;

  constructor(follow: Follow) {
    follow(sessionsModule, (sessions) => {
      this.delays = new LockDelays(sessions, () => performance.now());
    });
  }

  stop(): void {
    this.delays?.stop();
  }

  /** Runs all operations or none. */
  async run(
    call: ConsulCall,
    operations: readonly BatchOperation[],
    catalogue: readonly CatalogueOperation[] = [],
  ): Promise<Outcomes> {
    const batch: BatchCommand = { module: 'batches', kind: 'run', operations, catalogue, knownDelays: 0 };
    if (!operations.some(writesKeys) && catalogue.every(({ step }) => step === undefined))
      return this.ifPermitted(call, batch, (batches) => batches.read(operations, catalogue));
    for (let tries = 0; tries < LOCK_TRIES_MAX; tries++) {
      const delayed = operations.map(
        (one) => one.kind === 'lock' && this.delays?.isDelayed(one.key) === true,
      );
      if (delayed.includes(true)) {
        const outcomes = delayed.map(
          (isDelayed): KvOutcome => (isDelayed ? { kind: 'lockDelayed' } : { kind: 'done', records: [] }),
        );
        return this.ifPermitted(call, batch, () => ({ outcomes, catalogue: [] }));
      }
      const result = await call.submit(batchesModule, { ...batch, knownDelays: this.delays?.known ?? 0 });
      if (result.kind === 'failure') throw refusalError(result.reason.code);
      if (result.kind === 'batch') return result;
    }
    throw new ConsulError(500, 'too many sessions end at this moment: try again');
  }

  /** As `run`, for operations that only read. It leaves out the records of `getAll`, which are to be read at the revision. */
  readWithoutTrees(
    call: ConsulCall,
    operations: readonly BatchOperation[],
    catalogue: readonly CatalogueOperation[],
  ): Promise<Outcomes & { readonly revision: number }> {
    const batch: BatchCommand = { module: 'batches', kind: 'run', operations, catalogue, knownDelays: 0 };
    const short = operations.map((one) => (one.kind === 'getAll' ? { ...one, spans: [] } : one));
    return this.ifPermitted(call, batch, (batches) => batches.read(short, catalogue));
  }

  /** Answers without the log. @throws ConsulError if the caller may not submit the command */
  private async ifPermitted<Answer extends Outcomes>(
    call: ConsulCall,
    command: BatchCommand,
    answer: (batches: Batches) => Answer,
  ): Promise<Answer> {
    const { service, caller, options } = call;
    await call.awaitTurn(options.mode !== 'stale');
    const result = await readModule(
      service,
      batchesModule,
      false,
      (batches) => (service.authEnabled ? batches.refusal(caller, command) : undefined) ?? answer(batches),
    );
    if ('code' in result) throw refusalError(result.code);
    return result;
  }
}
