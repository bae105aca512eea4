/** What a member needs, and the events that it reports to its owner. */

import type { Clock, MemberId, Replica, Transport } from '@synod/consensus';
import type { Backend } from '../backend/backend.ts';
import type { CoordinationMachine } from '../machine/machine.ts';
import type { AutoCompactionPlan } from '../service/auto-compaction.ts';
import type { DiskAdmission } from '../service/command-submissions.ts';
import type { CorruptionCheckPlan } from '../service/corruption-checks/corruption-checks.ts';
import type { CorruptionEvent } from '../service/corruption-checks/corruption-event.ts';
import type { OtherGroups } from '../service/member-changes.ts';
import type { MemberMeasurements } from '../service/member-measurements.ts';
import type { EnrolmentTrouble } from '../service/observers/own-enrolment.ts';
import type { PlacementMove } from '../service/placement/leader-placement.ts';
import type { VoterReports } from '../service/placement/voter-reports.ts';
import type { Reachable } from '../service/quorum-care.ts';
import type { AgreedTransport } from '../service/version-agreement.ts';
import type { ClusterTime } from '../state/cluster-time.ts';
import type { Revision } from '../state/values.ts';
import type { LeaderlessFacts } from './leaderless-notice.ts';
import type { MemberPaces } from './paces.ts';

export interface CoordinationMemberParts {
  readonly id: MemberId;
  /** As 16 hex digits. */
  readonly clusterId: string;
  /** An open replica of `machine`. The owner passes its role changes to `CoordinationMember.roleChanged`. */
  readonly replica: Replica;
  readonly machine: CoordinationMachine;
  /** The machine's backend. */
  readonly backend: Pick<Backend, 'cache' | 'pendingRows' | 'pendingBytes' | 'sizes' | 'defragment'>;
  readonly clock: Clock;
  readonly transport: Pick<Transport, 'send' | 'roundTrip'>;
  /** The replica's transport, which sends no entries to members that cannot read them. */
  readonly agreedTransport: AgreedTransport;
  /** The current links to the other members. */
  readonly peers: () => readonly Reachable[];
  readonly tickMs: number;
  readonly electionTimeoutTicks: number;
  /** Added to every lease when leadership changes: an election timeout. */
  readonly leaseExtensionMs: number;
  /** An encoded command list may be no larger. */
  readonly commandBytesMax: number;
  /** The store's quota. Infinity: none. */
  readonly storeBytesMax: number;
  /** Undefined: the disks have no floor. */
  readonly admitToDisk?: DiskAdmission;
  /** Whether changes of the membership that endanger the quorum are refused. */
  readonly strictReconfiguration: boolean;
  readonly learnersMax: number;
  /** Undefined: only clients compact. */
  readonly autoCompaction: AutoCompactionPlan | undefined;
  readonly corruptionChecks: CorruptionCheckPlan;
  /** How long a simple token is kept after its last use. */
  readonly simpleTokenTtlMs: number;
  readonly paces: MemberPaces;
  /** Among equally healthy members, leadership goes to the highest rank. Default: `DEFAULT_LEADER_RANK`. */
  readonly leaderRank?: number;
  /** Whether this member's own disk is below its floor. Default: false. */
  readonly isDiskFull?: () => boolean;
  /** Whether the stored data has nearly filled the memory. Then no more is stored. Default: false. */
  readonly isMemoryFull?: () => boolean;
  /** Default: the timestamps in the state are trusted. */
  readonly time?: ClusterTime;
  /** Those of group 0, if this is another group. */
  readonly voterReports?: VoterReports;
  /** The version of group 0, if this is another group. A group that ran ahead would keep its hosts from going back to their release. */
  readonly versionMax?: () => number;
  /** In group 0: whether this member keeps the way back to the last release open. Default: false. */
  readonly isInTrial?: () => boolean;
  readonly otherGroups?: OtherGroups;
  /** Observers prefer a parent in their own zone. */
  readonly zone?: string | undefined;
  /** Whether there is a link to an observer, or at an observer to any peer. `peers` has neither. */
  readonly isLinkedInTree?: (peer: string) => boolean;
  /** False while this member may not know of a forced new cluster. Default: true. */
  readonly mayFeed?: () => boolean;
  /** Only for an observer, whose replica has an observer's core. The owner passes its `parents` events to `roleChanged` too. */
  readonly observing?: Observing | undefined;
  /** The list of members or an address in it changed. */
  readonly membersChanged: () => void;
  readonly observe: (event: MemberEvent) => void;
  /** Default: nothing is measured. */
  readonly measurements?: MemberMeasurements;
}

export interface Observing {
  /** Drawn for this start with `observerLife`. */
  readonly life: number;
  /** The same as its core has. */
  readonly generation: number;
  /** See `ObserverFacts`. */
  readonly keptMs: number;
  /** See `ObserverSighting`. */
  readonly trouble?: () => string;
}

export type MemberEvent =
  | { readonly kind: 'notEnrolled'; readonly trouble: EnrolmentTrouble }
  /** A peer sent a question or an answer that cannot be read. It was ignored. */
  | { readonly kind: 'malformedCall'; readonly from: MemberId; readonly detail: string }
  /** A peer runs a release that does not understand the cluster version: it gets no entries until it is upgraded. */
  | { readonly kind: 'peerTooOld'; readonly peer: MemberId; readonly clusterVersion: number }
  /** A peer does not say which release it runs, so it gets no entries. It hangs, or runs the first release. */
  | { readonly kind: 'peerReleaseUnknown'; readonly peer: MemberId }
  /** The store has reached its quota. The member raises the alarm. */
  | { readonly kind: 'outOfSpace'; readonly storedBytes: number; readonly storeBytesMax: number }
  /** An automatic compaction ended. `failure`: why it failed, if it did. */
  | { readonly kind: 'autoCompacted'; readonly upTo: Revision; readonly failure: string | undefined }
  | { readonly kind: 'corruption'; readonly event: CorruptionEvent }
  /** This member has stepped down, because a quorum heard it and yet committed nothing (W8). */
  | { readonly kind: 'gaveWay' }
  | ({ readonly kind: 'movingLeader' } & PlacementMove)
  | ({ readonly kind: 'leaderless' } & LeaderlessFacts)
  /** The state cannot be committed, so the member must stop. */
  | { readonly kind: 'commitFailed'; readonly detail: string };
