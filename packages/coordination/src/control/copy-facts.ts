/** What a member knows about its copies of groups, and what it can do with them. */
import type { MemberId, ReplicaStatus } from '@synod/consensus';
import type { AlarmKind } from '../alarms/alarm.ts';
import type { CoordinationMember } from '../member/coordination-member.ts';
import type { PlacementAccount } from '../service/placement/leader-placement.ts';
import { MEMBER_CALLER } from '../state/caller.ts';

/** Plain data, because it may come from a worker. */
export interface CopyFacts {
  readonly name: string;
  /** See `MemberCopies.placeable`. */
  readonly isPlaceable: boolean;
  /** The process has been told to open it, also if it is down or not founded yet. */
  readonly isHosted: boolean;
  readonly isOpening: boolean;
  /** Undefined: it has no replica now. */
  readonly status?: ReplicaStatus | undefined;
  /** Why it is down. */
  readonly fault?: string | undefined;
  /** Undefined: the group has no store. */
  readonly store?: StoreReport | undefined;
  /** At a leader that moves to the best member by itself. */
  readonly account?: PlacementAccount | undefined;
  /** At a leader: see `LeaderPlacement.successors`. */
  readonly successors: readonly MemberId[];
  /** The stores differed at the last comparison, without a majority for one. */
  readonly isDisputed: boolean;
  /** The ids of the members that its data beside the log needs, and of those that have a last copy of that. */
  readonly needed: readonly string[];
  readonly lastCopiesAt: readonly string[];
}

export interface StoreReport {
  readonly usedBytes: number;
  /** 0: no quota. */
  readonly quotaBytes: number;
  readonly alarms: readonly {
    readonly member: string;
    readonly kind: AlarmKind;
    readonly isAutomatic?: boolean;
  }[];
  /** How long the commit under way has taken. Undefined: the member runs an earlier release. */
  readonly committingMs?: number;
  /** The member then raises the alarm NOSPACE, also where the store has room. */
  readonly isMemoryFull?: boolean;
}

/** The groups other than 0. */
export interface MemberCopies {
  /** Those of a worker may be a second old. */
  copies(): readonly CopyFacts[];
  /** The names of the groups that need not be on every member, also if they are not founded yet. */
  placeable(): string[];
  /** Afterwards `copies` is current, unless a process does not answer. */
  refresh(): Promise<void>;
  /** Whether a quorum has confirmed a read, and this member has applied everything up to it. */
  catchUp(name: string): Promise<boolean>;
  /** See `tryWrite`. Does nothing in a group without a store. */
  tryWrite(name: string): void;
  /** Does nothing unless `to` is among the successors. */
  handOver(name: string, to: MemberId): void;
}

/** The facts that come from a group's open state. */
export function factsOfState(
  member: CoordinationMember,
): Pick<CopyFacts, 'store' | 'account' | 'successors'> {
  const { service, placement, upkeep, space } = member;
  const { storeBytesUsed: usedBytes, storeBytesMax: quotaBytes } = service.status();
  return {
    store: {
      usedBytes,
      quotaBytes,
      alarms: service.activeAlarms(),
      committingMs: upkeep.committingMs,
      isMemoryFull: space.isMemoryFull,
    },
    account: placement.account(),
    successors: placement.successors(),
  };
}

/** Proposes an entry that changes nothing, not even the revision. */
export function tryWrite({ service, machine }: CoordinationMember): void {
  const command = { module: 'versions', kind: 'raise', version: machine.clusterVersion } as const;
  // The first release does not know this command.
  if (command.version > 1) service.submit(command, { complete() {} }, MEMBER_CALLER);
}
