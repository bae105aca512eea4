/** What the doors call in the member's thread: accounts and metrics. */
import type { Host } from '../../../host/host.ts';
import { AccountLookup, type AccountSource } from '../access/account-lookup.ts';
import type { DoorConfig } from './door-config.ts';
import { type DoorCounts, describeDoors } from './door-metrics.ts';

export interface DoorCalls {
  readonly account: AccountSource;
  readonly counted: (counts: DoorCounts) => void;
}

export function doorCalls(host: Host, config: DoorConfig): DoorCalls {
  const lookup = new AccountLookup(host, config.passphrases);
  return { account: (claim) => lookup.find(claim), counted: describeDoors(host.metrics) };
}
