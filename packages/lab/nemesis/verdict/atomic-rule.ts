/** Changes that belong together are seen together: both sides of a transfer (C3, L4), both keys of a lease (C20), a batch (S3). */
import { describeChange, type KeyChange } from './change-log.ts';
import type { Findings } from './findings.ts';

/** Accounts start at 0 and may be overdrawn, so they always add up to 0. */
export function judgeBalances(findings: Findings, client: string, balances: readonly number[]): void {
  if (balances.reduce((sum, balance) => sum + balance, 0) !== 0)
    findings.violate(
      'atomic',
      `${client} read the balances ${balances.join(', ')}, which do not add up to 0`,
    );
}

/** `changes`: what one revision did to the two keys of a lease. */
export function judgeLeaseKeys(findings: Findings, changes: readonly KeyChange[]): void {
  if (changes.length !== 2)
    findings.violate('atomic', `${describeChange(changes[0])} came without the other key of its lease`);
}

export const BATCH_KEYS = 120;

/** `count`: of keys that are written and deleted only in whole batches. */
export function judgeBatches(findings: Findings, client: string, count: number): void {
  if (count % BATCH_KEYS !== 0)
    findings.violate('atomic', `${client} counted ${count} keys, which come in batches of ${BATCH_KEYS}`);
}
