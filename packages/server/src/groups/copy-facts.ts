/** What one process of a member knows about its copies of groups, and does with them for the member. */
import type { MemberId, ReplicaStatus } from '@synod/consensus';
import type { AlarmKind, PlacementAccount } from '@synod/coordination';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';

/** Plain data, because it may come from a worker. */
export interface CopyFacts {
  readonly name: string;
  /** See `CopyKeeper.placeable`. */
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
  readonly alarms: readonly { readonly member: string; readonly kind: AlarmKind }[];
}

export interface CopyKeeper {
  /** Those of a worker may be a second old. */
  copies(): readonly CopyFacts[];
  /** Whether `copies` has the group. */
  keeps(name: string): boolean;
  /** The names of the groups that need not be on every member, also if they are not founded yet. */
  placeable(): string[];
  /** Afterwards `copies` is current, unless the process does not answer. */
  refresh(): Promise<void>;
  /** See `Groups.catchUp`. */
  catchUp(name: string): Promise<boolean>;
  /** See `StateCheck.sumAt`. */
  sumAt(name: string, index: number): Promise<number | undefined>;
  /** Does nothing unless `to` is among the successors. */
  handOver(name: string, to: MemberId): void;
}

export function storeReport(service: CoordinationService): StoreReport {
  const { storeBytesUsed, storeBytesMax } = service.status();
  return { usedBytes: storeBytesUsed, quotaBytes: storeBytesMax, alarms: service.activeAlarms() };
}
