/** How long the state machine takes to apply entries, and which leases it grants and ends. */
import type { CommandResult, LeaseChange, MachineObserver, StateCommand } from '@synod/coordination';
import { Distribution, Distributions, doubling, type Labels } from '@synod/runtime/metrics/distribution.ts';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import type { SlowRequests } from '../log/slow-requests.ts';
import { requestName } from './request-names.ts';

/** In seconds: a tenth of a millisecond to about a minute. */
export const APPLY_BOUNDS = doubling(0.0001, 20);
/** In seconds: a second to three months. */
const TTL_BOUNDS = doubling(1, 24);

export class ApplyMetrics implements MachineObserver {
  private readonly slow: Pick<SlowRequests, 'applied'>;
  private readonly nowMs: () => number;
  private begunMs = 0;
  private readonly succeeded = new Distributions(APPLY_BOUNDS, (op) => applyLabels(op, true));
  private readonly failed = new Distributions(APPLY_BOUNDS, (op) => applyLabels(op, false));
  private readonly ttls = new Distribution(TTL_BOUNDS);
  private leasesGranted = 0;
  private leasesEnded = 0;
  slowCount = 0;

  constructor(families: MetricFamilies, slow: Pick<SlowRequests, 'applied'>, nowMs: () => number) {
    this.slow = slow;
    this.nowMs = nowMs;
    const { succeeded, failed } = this;
    families.histograms(
      'etcd_server_apply_duration_seconds',
      'How long the state machine takes to apply an entry, by its first command.',
      {
        *[Symbol.iterator]() {
          yield* succeeded;
          yield* failed;
        },
      },
    );
    families.counter('etcd_debugging_lease_granted_total', 'Leases granted.', () => this.leasesGranted);
    families.counter(
      'etcd_debugging_lease_revoked_total',
      'Leases that were revoked or expired.',
      () => this.leasesEnded,
    );
    families.histogram(
      'etcd_debugging_lease_ttl_total',
      'The TTLs of the leases that were granted, in seconds.',
      this.ttls,
    );
  }

  entryBegins(): void {
    this.begunMs = this.nowMs();
  }

  entryApplied([command]: readonly StateCommand[], [result]: readonly CommandResult[]): void {
    if (command === undefined || result === undefined) return;
    const milliseconds = this.nowMs() - this.begunMs;
    if (this.slow.applied(command, milliseconds)) this.slowCount++;
    const name = requestName(command);
    if (name === undefined) return;
    (isFailed(result) ? this.failed : this.succeeded).observe(name, milliseconds / 1000);
  }

  leaseChanged(change: LeaseChange): void {
    if (change.kind === 'granted') {
      this.leasesGranted++;
      this.ttls.observe(change.ttlSeconds);
    } else if (change.kind === 'ended') this.leasesEnded++;
  }
}

/** As in etcd, a compacted revision does not count as a failure. */
function isFailed(result: CommandResult): boolean {
  return result.kind === 'failure' && result.reason.code !== 'revisionCompacted';
}

/** `version` is that of the clients' API. */
function applyLabels(op: string, success: boolean): Labels {
  return { version: 'v3', op, success: String(success) };
}
