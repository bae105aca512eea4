/** Reads of this member's state, at once or after a quorum round, and how long they take. */
import type { ReadBarrierFailure, ReplicaApi } from '@synod/consensus';
import type { PageResult, RangeResult } from '../keyspace/keyspace-commands.ts';
import type { Failure } from '../machine/commands.ts';
import type { Machine } from '../machine/machine-api.ts';
import type { MemberMeasurements } from './member-measurements.ts';
import type { PacedCompletion, ServiceErrorCode, ServiceFailure } from './service-api.ts';

export const READ_ERRORS: Readonly<Record<ReadBarrierFailure, ServiceErrorCode>> = {
  noLeader: 'noLeader',
  leaderChanged: 'leaderChanged',
  timeout: 'timeout',
  stopped: 'stopped',
  tooManyReads: 'tooManyRequests',
};

export interface MeasuredReadsParts {
  readonly replica: Pick<ReplicaApi, 'read' | 'hurry'>;
  readonly machine: Pick<Machine, 'atRest' | 'isAtRest' | 'isUnloaded'>;
  /** Whether an alarm says that this member's data is damaged, so that it must not answer. */
  readonly isCorrupt: () => boolean;
  readonly nowMs: () => number;
  readonly measurements: MemberMeasurements;
}

const CORRUPT: ServiceFailure = { kind: 'serviceFailure', code: 'corrupt' };

export class MeasuredReads {
  private readonly parts: MeasuredReadsParts;

  constructor(parts: MeasuredReadsParts) {
    this.parts = parts;
  }

  /** Reads a range or a page. */
  range<Result extends RangeResult | PageResult>(
    linearizable: boolean,
    completion: PacedCompletion<Result | Failure | ServiceFailure>,
    read: () => Result | Failure,
    isMeasured = true,
  ): void {
    const { replica, machine } = this.parts;
    const answer = (failure?: ReadBarrierFailure): void => {
      if (failure === undefined && machine.isUnloaded) machine.atRest(answer);
      else if (failure !== undefined || completion.postpone?.(answer) !== true)
        completion.complete(this.refusal(failure) ?? (isMeasured ? this.measured(read) : read()));
    };
    if (linearizable) replica.read(answer);
    else {
      replica.hurry?.();
      answer();
    }
  }

  /** Reads a module's state, which is only consistent at rest. */
  ofModule<Answer>(
    linearizable: boolean,
    completion: PacedCompletion<Answer | ServiceFailure>,
    read: () => Answer,
  ): void {
    const { replica, machine } = this.parts;
    const answer = (failure?: ReadBarrierFailure): void => {
      if (failure === undefined && !machine.isAtRest) machine.atRest(answer);
      else if (failure !== undefined || completion.postpone?.(answer) !== true)
        completion.complete(this.refusal(failure) ?? read());
    };
    if (linearizable) replica.read(answer);
    else {
      replica.hurry?.();
      answer();
    }
  }

  private measured<Result extends RangeResult | PageResult>(read: () => Result | Failure): Result | Failure {
    const { nowMs, measurements } = this.parts;
    const startedMs = nowMs();
    const result = read();
    measurements.rangeRead(nowMs() - startedMs, result.kind !== 'failure');
    return result;
  }

  private refusal(failure: ReadBarrierFailure | undefined): ServiceFailure | undefined {
    if (failure !== undefined) return { kind: 'serviceFailure', code: READ_ERRORS[failure] };
    return this.parts.isCorrupt() ? CORRUPT : undefined;
  }
}
