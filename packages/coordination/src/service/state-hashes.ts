/**
 * Computes hashes of this member's state, to compare members: of the keyspace at a revision, or of everything in a
 * snapshot. They read all data, so they run in small pieces between other work.
 */
import { crc32c, type StateImage } from '@synod/consensus';
import type { HashScope } from '../keyspace/keyspace-hash.ts';
import { HASH_ROWS_A_TURN, HASHES_AT_ONCE_MAX } from '../limits.ts';
import type { Failure } from '../machine/commands.ts';
import type { Machine } from '../machine/machine-api.ts';
import type { Revision } from '../state/values.ts';
import type { MemberMeasurements } from './member-measurements.ts';
import type { PieceQueue } from './piece-queue.ts';
import type { Completion, KeyspaceHashed, ServiceFailure, StateHashed } from './service-api.ts';

export interface StateHashesParts {
  readonly machine: Pick<
    Machine,
    'whenSettled' | 'beginHash' | 'capture' | 'revision' | 'compactRevision' | 'compactedBefore'
  >;
  readonly pieces: PieceQueue;
  readonly nowMs: () => number;
  readonly measurements: Pick<MemberMeasurements, 'hashed'>;
}

const STOPPED: ServiceFailure = { kind: 'serviceFailure', code: 'stopped' };
const TOO_MANY: ServiceFailure = { kind: 'serviceFailure', code: 'tooManyRequests' };

export class StateHashes {
  private readonly parts: StateHashesParts;
  private running = 0;
  private stopped = false;

  constructor(parts: StateHashesParts) {
    this.parts = parts;
  }

  /**
   * Hashes the keyspace at a revision. 0: the current one. With scope `history`, members with the same compaction get the
   * same hash. With scope `state`, all members do.
   */
  ofKeyspace(
    revision: Revision,
    completion: Completion<KeyspaceHashed | Failure | ServiceFailure>,
    scope: HashScope = 'history',
  ): void {
    const { machine } = this.parts;
    const hash = machine.beginHash(revision, scope);
    if ('kind' in hash) {
      completion.complete(hash);
      return;
    }
    this.inPieces('keyspace', completion, (): KeyspaceHashed | Failure | 'awaitsRows' | undefined => {
      switch (hash.step(HASH_ROWS_A_TURN)) {
        case 'more':
          return undefined;
        case 'awaitsRows':
          return 'awaitsRows';
        case 'whole': {
          const { sum, compactedTo } = hash;
          // Reports the compaction before this revision, so that the answer does not change when this one is compacted.
          const isAsBefore = scope === 'state' && compactedTo === revision;
          return {
            kind: 'keyspaceHashed',
            sum,
            compactedTo: isAsBefore ? machine.compactedBefore : compactedTo,
            hashRevision: hash.revision,
            revision: machine.revision,
          };
        }
        case 'compacted': {
          const { compactRevision } = machine;
          return {
            kind: 'failure',
            reason: { code: 'revisionCompacted', compactRevision },
            revision: machine.revision,
          };
        }
      }
    });
  }

  /** Hashes every row. Sound members may differ, for example in how many compacted rows are removed already. */
  ofEverything(completion: Completion<StateHashed | ServiceFailure>): void {
    const { machine } = this.parts;
    let image: StateImage | undefined;
    let sum = 0;
    const takePiece = (): StateHashed | undefined => {
      image ??= machine.capture();
      const piece = image.next();
      if (piece === undefined) return { kind: 'stateHashed', sum, revision: machine.revision };
      sum = crc32c(piece, 0, piece.length, sum);
      return undefined;
    };
    machine.whenSettled(() => this.inPieces('everything', completion, takePiece, () => image?.close()));
  }

  stop(): void {
    this.stopped = true;
  }

  /** Calls `takePiece` in many turns until it returns a result. */
  private inPieces<Result extends KeyspaceHashed | StateHashed | Failure>(
    what: 'keyspace' | 'everything',
    completion: Completion<Result | ServiceFailure>,
    takePiece: () => Result | 'awaitsRows' | undefined,
    close: () => void = () => {},
  ): void {
    if (this.running >= HASHES_AT_ONCE_MAX) {
      completion.complete(TOO_MANY);
      return;
    }
    this.running++;
    const { machine, nowMs, measurements, pieces } = this.parts;
    const startedMs = nowMs();
    const goOn = (): void => {
      const result = this.stopped ? STOPPED : takePiece();
      if (result === 'awaitsRows') {
        machine.whenSettled(() => pieces.later(goOn));
        return;
      }
      if (result === undefined) {
        pieces.later(goOn);
        return;
      }
      this.running--;
      close();
      if (result.kind === 'keyspaceHashed' || result.kind === 'stateHashed')
        measurements.hashed(what, nowMs() - startedMs);
      completion.complete(result);
    };
    goOn();
  }
}
