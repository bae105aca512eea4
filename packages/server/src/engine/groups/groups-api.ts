/** Replicated logs beside group 0, and streams between members, as protocols use them (docs/internals/spec/groups.md). */

import type { Socket } from 'node:net';
import type {
  Entry,
  MemberId,
  ReplicaApi,
  ReplicaEvent,
  ReplicaStatus,
  StateMachine,
  TrimmingOptions,
} from '@synod/consensus';
import type { CoordinationMember, CoordinationMemberParts, Machine, StateModule } from '@synod/coordination';
import { question } from '@synod/coordination/control/questions.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';

/**
 * A group is founded when a majority of the voters open it, and works while a majority of its members have it open. Opening
 * waits for that, and until the member serves and group 0 has a leader. It gives undefined if the member stops first, or if the
 * group's files cannot be used.
 *
 * A fault takes a group down at this member alone. Its capability then opens it again, which first waits for a back-off.
 */
export interface Groups {
  /** Opens a log for any state machine. */
  openLog(options: GroupLogOptions): Promise<GroupLog | undefined>;
  /** Opens a store with state modules. Resolves when it has everything that the group committed before. */
  openState(options: GroupStateOptions): Promise<GroupState | undefined>;
  /**
   * For a group that need not be on every member (docs/internals/spec/placement.md). Every member must call this once, also a witness.
   * The member then opens, closes and deletes its copy as the placement says, and opens it again after a fault.
   */
  keepPlaced(options: PlacedGroupOptions): PlacedGroup;
  /** The ids of the members that serve a founded group, as far as this member knows. */
  hostsOf(name: string): MemberId[];
  /** A drained member stays in the groups that are on every member, and should do as little as it can there. See `remainsQuestion`. */
  isDrained(member: string): boolean;
  /** Resolves to whether this member has the group open, and a quorum has confirmed that its copy is current. */
  catchUp(name: string): Promise<boolean>;
  /** The name of a group that can be removed. No name is used twice (H5), so `NAME-2` follows `NAME`, and so on. */
  currentName(firstName: string): string;
  /** For a witness, which founds no group by itself. Resolves when the cluster has the group of `currentName`, or to false when the member stops. */
  untilFounded(name: string): Promise<boolean>;
  /** Closes a group because of a fault outside its log, and reports the reason until the group is open again. */
  takeDown(name: string, reason: string): void;
  /** Why a group is down at this member, if it is. */
  faultOf(name: string): string | undefined;
  /** The absolute path of a directory for the group's files, which this creates. The group uses `snapshot` in it. */
  directoryOf(name: string): string;
  /**
   * For a backup: this member's copy of a group that cannot be opened for want of a quorum. Undefined: it has none, or the group
   * is down. Rejects if the files are damaged.
   */
  storedState(options: Pick<GroupStateOptions, 'name' | 'modules'>): Promise<StoredState | undefined>;
  /** For a backup without a quorum: what the journal has after this entry, committed or not. Undefined: it does not reach back. */
  entriesAfter(name: string, index: number): Entry[] | undefined;
  /** All groups of the cluster except group 0, as far as this member knows them. */
  list(): GroupReport[];
}

export interface GroupLogOptions {
  /** Lower-case letters, digits and hyphens. */
  readonly name: string;
  /** May get entries before the log is open. */
  readonly machine: StateMachine;
  /** Gets the replica's events, which are also logged. The event `fatal` takes the group down. */
  readonly observe?: (event: ReplicaEvent) => void;
  /** Gets what other members send with `GroupLog.tell`. */
  readonly hear?: (from: MemberId, bytes: Uint8Array) => void;
  readonly trimming?: Partial<TrimmingOptions>;
  /** About the size of a snapshot. None is written that would fill the disk. */
  readonly stateBytes?: () => number;
  /** See `ReplicaOptions`. */
  readonly thriftyTimer?: (job: () => void) => void;
  /** A leader steps down if a write to its journal takes longer than both this and the election timeout. */
  readonly diskTimeoutMs?: number;
  /** The machine has lost its state. The replica votes, and applies nothing until another member has sent one. */
  readonly awaitsState?: boolean;
  /** Whether to send this member's state to a member that lost its own. Default: true. */
  readonly mayGiveState?: () => boolean;
}

export interface GroupLog {
  /** Aborts when the group begins to close, for whatever reason. */
  readonly closing: AbortSignal;
  readonly replica: Pick<
    ReplicaApi,
    'submit' | 'read' | 'status' | 'transferLeadership' | 'delay' | 'distanceFactor'
  >;
  /** Sends a message outside the log. It may be lost. */
  tell(to: MemberId, bytes: Uint8Array): void;
  /** Afterwards the group may be opened again. A stopping member closes its groups itself. */
  close(): Promise<void>;
}

export interface GroupStateOptions {
  /** Lower-case letters, digits and hyphens. */
  readonly name: string;
  /** Only append, as in the registry of group 0. */
  readonly modules: readonly StateModule[];
  readonly trimming?: Partial<TrimmingOptions>;
  /** Replaces what the group takes from group 0's settings. Compaction and the corruption checks of keys are off by default. */
  readonly ownSettings?: Partial<
    Pick<CoordinationMemberParts, 'clusterId' | 'storeBytesMax' | 'autoCompaction' | 'corruptionChecks'>
  >;
  /** Whether a removed member must go on running, because it has data beside the log. */
  readonly needsMember?: (member: string) => boolean;
  /** Whether these members have such data that no reachable member has. Then no repair sets their files aside. */
  readonly haveLastCopy?: (isOneOfThem: (member: string) => boolean) => boolean;
}

export interface GroupState {
  /** Aborts when the group begins to close, for whatever reason. Do not read its state afterwards. */
  readonly closing: AbortSignal;
  /** Only a namespace has users of its own. For any other group, check a caller's rights in group 0 first. */
  readonly service: CoordinationService;
  readonly simpleTokens: CoordinationMember['simpleTokens'];
  readonly machine: Machine;
  /** Infinity: none. */
  readonly setQuota: (storeBytesMax: number) => void;
}

export interface PlacedGroupOptions
  extends Pick<GroupStateOptions, 'name' | 'modules' | 'trimming' | 'ownSettings'> {
  /**
   * This member is a host from now on, and its copy has caught up. `state.closing` aborts when that ends: at a fault, at a stop, when
   * the group is dropped, or after `vacate`. Then this may be called again.
   */
  readonly serve: (state: GroupState) => ServedCopy;
}

export interface ServedCopy {
  /** The group moves away. Take no new requests, and resolve when the open ones are answered. The copy works for VACATE_MS more. */
  vacate(): Promise<void>;
}

/**
 * The question among members for what a drained member still has to hand over in a group that is on every member. The input is
 * its id. The answer is a list of phrases that follow its name. Any member that has the group open can give it.
 */
export const remainsQuestion = (group: string) => question<string, string[]>(`remains-in-${group}`, 2_000);

export interface PlacedGroup {
  /** False: the group is on every member, or is not founded yet. */
  readonly hasPlacement: boolean;
  /** Whether this member should serve the group from its own copy, now or as soon as that is open. */
  readonly isHost: boolean;
  /** The ids of all hosts. Empty: the group is not founded yet, or was dropped. */
  readonly hosts: readonly MemberId[];
  /** The other hosts that this member reaches, without witnesses. The order is stable, and differs between members. */
  readonly route: readonly MemberId[];
  /** Called in a later turn after the hosts have changed. */
  readonly listeners: Set<() => void>;
}

export interface StoredState {
  readonly service: Pick<CoordinationService, 'backup' | 'backupObstacle'>;
  readonly machine: Machine;
}

export interface GroupReport {
  readonly name: string;
  /** Undefined: the group is not open at this member. */
  readonly status: ReplicaStatus | undefined;
}

/**
 * Connections between members for bytes that need back-pressure, on the peers' addresses and with their TLS. A stream
 * is destroyed when its peer becomes unreachable. It is handed over paused. Its errors are handled: listen for `close`.
 */
export interface MemberStreams {
  /** @param name at most 16 ASCII characters */
  serve(name: string, accept: (stream: Socket, from: MemberId) => void): void;
  /** Rejects if the member cannot be reached or does not serve the name. Also for this member itself, whose other processes serve streams too. */
  open(member: MemberId, name: string): Promise<Socket>;
  /** The time that opening a stream, a question and its answer spend on the way. Add it to their timeout. */
  travelMs(member: MemberId): number;
  /** Whether the member has answered no ping for an election timeout. Its streams end only some seconds later. */
  isSilent(member: MemberId): boolean;
  /** What `ThreadStreams` needs to reach a member. */
  routeTo(member: MemberId): object | undefined | Promise<object | undefined>;
  /** They hear when a member becomes unreachable, so that other threads can destroy their streams to it. */
  readonly lossListeners: Set<(member: MemberId) => void>;
}
