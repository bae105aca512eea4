/** A running member as the code that started it sees it. */

import type { Duplex } from 'node:stream';
import type { MemberControl } from '@synod/coordination/control/member-control.ts';
import type { ConnectionRefusal } from '@synod/runtime/log/refusal-log.ts';
import type { JoinPaces } from '@synod/runtime/start/limits.ts';
import type { VolumeSpace } from '@synod/runtime/volume/volume-space.ts';
import type { RunningCapability } from '../host/contract/capability.ts';
import type { Host } from '../host/host.ts';
import type { DiscoveryPaces } from './discover-founders.ts';

export interface RunningMember {
  /** The ports for clients and for peers, in the order of the configuration; 0 for a Unix socket. */
  readonly clientPorts: readonly number[];
  readonly peerPorts: readonly number[];
  /** The ports for HTTP/1.1, if those for clients serve gRPC only. */
  readonly httpPorts: readonly number[];
  /** The ports for metrics and health only. */
  readonly metricsPorts: readonly number[];
  /** The ports of all wire protocols, by what they serve. */
  readonly protocolPorts: Readonly<Record<string, readonly number[]>>;
  /** The capabilities that are on, by name. Empty while the member waits for another's state. */
  readonly capabilities: ReadonlyMap<string, RunningCapability>;
  /** The names of the cluster's members as this one knows them; empty for a member that has never started. */
  readonly memberNames: readonly string[];
  /** Connects Synod's own client to this member, without a socket. Only once it is ready. */
  connect(): Duplex;
  /** Resolves when the member takes part in its cluster and serves clients. */
  readonly ready: Promise<void>;
  /** Resolves, with the reason, when the member cannot go on. Everything that it acknowledged is durable. */
  readonly failed: Promise<string>;
  /** Resolves, with what to do, when this member was removed from its cluster. */
  readonly removed: Promise<string>;
  /** Hands leadership over, finishes open requests, and closes everything. */
  stop(): Promise<void>;
}

/** Settings without a flag, for tests and embedding programs. */
export interface MemberTuning {
  /** The size of the journal's files, which are allocated in full. With small ones, many members start fast on one disk. */
  readonly journalSegmentBytes?: number;
  /** Replaces what the file system of a directory says about its space. */
  readonly diskSpace?: (directory: string) => VolumeSpace;
  /** How long a joining member asks for its cluster. */
  readonly joinPaces?: JoinPaces;
  readonly discoveryPaces?: DiscoveryPaces;
  /** Nothing else runs in its process, so all of the process's memory is its own. */
  readonly ownsProcess?: true;
  /** Ends a start that waits for other members. */
  readonly stopping?: AbortSignal;
  /** Names of the other members. A data directory of one of them is refused, instead of overriding this member's name. */
  readonly otherNames?: readonly string[];
  /** Called whenever a peer refuses this member. */
  readonly onRefused?: (peer: string, refusal: ConnectionRefusal) => void;
  /** Gets the host before any capability does. */
  readonly onHost?: (host: Host, control: MemberControl) => void;
  /** Called when the member has caught up. Clients wait until it resolves, and a rejection ends the member. */
  readonly beforeServing?: () => Promise<void>;
}
