/**
 * etcd's `--feature-gates`: experiments that are turned on by name, as in `InitialCorruptCheck=true,CompactHashCheck=true`.
 * Accepts every gate of etcd, but most concern parts that Synod does not have.
 */

import { refuse } from '../../base/flags/config-problem.ts';
import type { GivenValue } from '../../base/flags/flag-table.ts';
import { booleanOf } from '../../base/flags/flag-values.ts';

/** The gates with an effect in Synod. As in etcd, all are off by default. */
export interface FeatureGates {
  readonly InitialCorruptCheck: boolean;
  readonly CompactHashCheck: boolean;
}

type WorkingGate = keyof FeatureGates;

const WORKING: readonly WorkingGate[] = ['InitialCorruptCheck', 'CompactHashCheck'];

/** Gates without effect. `instead` says what always happens, and ends the sentence of a warning. `default` is etcd's. */
const HARMLESS: Readonly<Record<string, { readonly default: boolean; readonly instead: string }>> = {
  StopGRPCServiceOnDefrag: { default: false, instead: 'a member keeps serving during defragmentation' },
  TxnModeWriteWithSharedBuffer: { default: true, instead: 'Synod has no such buffer' },
  LeaseCheckpoint: { default: false, instead: 'the remaining time of leases is always checkpointed' },
  LeaseCheckpointPersist: { default: false, instead: 'lease checkpoints are always persisted' },
  SetMemberLocalAddr: {
    default: false,
    instead: 'the operating system chooses the source address of connections to members',
  },
  FastLeaseKeepAlive: {
    default: true,
    instead: 'the leader confirms that it still leads before it renews a lease',
  },
  PriorityRequest: { default: false, instead: 'no request has priority over others' },
};

/** Names for all gates that etcd calls alpha or beta. */
const GROUPS: ReadonlyMap<string, readonly WorkingGate[]> = new Map([
  ['AllAlpha', WORKING],
  ['AllBeta', []],
]);

export function featureGatesOf(given: GivenValue, warn: (message: string) => void): FeatureGates {
  const gates = { InitialCorruptCheck: false, CompactHashCheck: false };
  const single = new Map<WorkingGate, boolean>();
  for (const pair of given.text.split(',').map((part) => part.trim())) {
    if (pair === '') continue;
    const [name, value, ...rest] = pair.split('=').map((part) => part.trim());
    if (name === undefined || value === undefined || rest.length > 0)
      refuse(`invalid value "${given.text}" for ${given.origin}: missing bool value for ${name}`);
    const isOn = booleanOf({ text: value, origin: `${name} in ${given.origin}` });
    const group = GROUPS.get(name);
    const harmless = Object.hasOwn(HARMLESS, name) ? HARMLESS[name] : undefined;
    if (group !== undefined) for (const gate of group) gates[gate] = isOn;
    else if (isWorking(name)) single.set(name, isOn);
    else if (harmless === undefined) refuse(`${given.origin}: unrecognized feature gate: ${name}`);
    else if (isOn !== harmless.default)
      warn(`${name} in ${given.origin} changes nothing in Synod: ${harmless.instead}`);
  }
  // A single gate overrides a group, in any order.
  for (const [gate, isOn] of single) gates[gate] = isOn;
  return gates;
}

function isWorking(name: string): name is WorkingGate {
  return (WORKING as readonly string[]).includes(name);
}
