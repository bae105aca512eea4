/** What the doors call in the member's thread: accounts, metrics, the audit log, and what S3 asks. */

import type { Audit } from '../../../base/log/audit-entry.ts';
import type { BasicHost } from '../../../host/host.ts';
import { AccountLookup, type AccountSource } from '../access/account-lookup.ts';
import type { S3MemberCalls } from '../api/door-api.ts';
import type { DoorConfig } from './door-config.ts';
import { type DoorCounts, describeDoors } from './door-metrics.ts';

export interface DoorCalls extends S3MemberCalls {
  readonly account: AccountSource;
  readonly audit: Audit;
  readonly counted: (counts: DoorCounts) => void;
}

export function doorCalls(host: BasicHost, config: DoorConfig, s3: S3MemberCalls): DoorCalls {
  const lookup = new AccountLookup(host, config.passphrases);
  return {
    ...s3,
    account: (claim) => lookup.find(claim),
    audit: (entry) => host.audit?.(entry),
    counted: describeDoors(host.metrics),
  };
}
