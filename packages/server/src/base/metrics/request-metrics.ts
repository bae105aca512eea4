/** How long requests take from their arrival at the service to their answer, and how long background work takes. */
import type { MemberMeasurements, RangeQuery, StateCommand } from '@synod/coordination';
import { DISK_BOUNDS, Distribution, Distributions, doubling } from '@synod/runtime/metrics/distribution.ts';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import type { SlowRequests } from '../log/slow-requests.ts';
import { APPLY_BOUNDS } from './apply-metrics.ts';
import { requestName } from './request-names.ts';

/** In seconds: a hundredth of a second to some minutes. */
const HASH_BOUNDS = doubling(0.01, 15);
/** In milliseconds: for a step and for a whole compaction. */
const COMPACTION_STEP_BOUNDS = doubling(1, 13);
const COMPACTION_BOUNDS = doubling(100, 14);

const RANGE = 'Range';

export class RequestMetrics implements MemberMeasurements {
  private readonly slow: Pick<SlowRequests, 'rangeAnswered' | 'answered'>;
  private readonly unixMs: () => number;
  private readonly succeeded = new Distributions(DISK_BOUNDS, (type) => ({ type, success: 'true' }));
  private readonly failed = new Distributions(DISK_BOUNDS, (type) => ({ type, success: 'false' }));
  private readonly rangesRead = new Distributions(APPLY_BOUNDS, (success) => ({ success }));
  private readonly keyspaceHashes = new Distribution(HASH_BOUNDS);
  private readonly wholeHashes = new Distribution(HASH_BOUNDS);
  private readonly compactionSteps = new Distribution(COMPACTION_STEP_BOUNDS);
  private readonly compactions = new Distribution(COMPACTION_BOUNDS);
  /** When the last compaction ended, in Unix time; 0: none since the start. */
  private lastCompactionMs = 0;
  slowCount = 0;

  /** @param unixMs the wall clock, for the metric that is a date */
  constructor(
    families: MetricFamilies,
    slow: Pick<SlowRequests, 'rangeAnswered' | 'answered'>,
    unixMs: () => number,
  ) {
    this.slow = slow;
    this.unixMs = unixMs;
    const { succeeded, failed } = this;
    families.histograms(
      'etcd_server_request_duration_seconds',
      'How long requests take, by type, including the quorum and the state machine.',
      {
        *[Symbol.iterator]() {
          yield* succeeded;
          yield* failed;
        },
      },
    );
    families.histograms(
      'etcd_server_range_duration_seconds',
      'How long reading a range takes, without the wait for a quorum.',
      this.rangesRead,
    );
    families.histogram(
      'etcd_mvcc_hash_duration_seconds',
      'How long it takes to hash the whole state, including other work in between.',
      this.wholeHashes,
    );
    families.histogram(
      'etcd_mvcc_hash_rev_duration_seconds',
      'How long it takes to hash the keyspace at a revision, including other work in between.',
      this.keyspaceHashes,
    );
    families.histogram(
      'etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds',
      'How long each step of a compaction blocks other work.',
      this.compactionSteps,
    );
    families.histogram(
      'etcd_debugging_mvcc_db_compaction_total_duration_milliseconds',
      'How long compactions take until all compacted rows are removed.',
      this.compactions,
    );
    families.gauge(
      'etcd_debugging_mvcc_db_compaction_last',
      'When the last compaction ended, in Unix time; 0: none since the start.',
      () => Math.floor(this.lastCompactionMs / 1000),
    );
  }

  commandEnded(command: StateCommand, milliseconds: number, succeeded: boolean): void {
    this.slow.answered(command, milliseconds);
    const name = requestName(command);
    if (name !== undefined) (succeeded ? this.succeeded : this.failed).observe(name, milliseconds / 1000);
  }

  /** A range was answered. The time includes the wait for a quorum. */
  rangeAnswered(query: RangeQuery, milliseconds: number, succeeded: boolean): void {
    if (this.slow.rangeAnswered(query, milliseconds)) this.slowCount++;
    (succeeded ? this.succeeded : this.failed).observe(RANGE, milliseconds / 1000);
  }

  rangeRead(milliseconds: number, succeeded: boolean): void {
    this.rangesRead.observe(succeeded ? 'true' : 'false', milliseconds / 1000);
  }

  hashed(what: 'keyspace' | 'everything', milliseconds: number): void {
    (what === 'keyspace' ? this.keyspaceHashes : this.wholeHashes).observe(milliseconds / 1000);
  }

  compactionStep(milliseconds: number): void {
    this.compactionSteps.observe(milliseconds);
  }

  compacted(milliseconds: number): void {
    this.compactions.observe(milliseconds);
    this.lastCompactionMs = this.unixMs();
  }
}
