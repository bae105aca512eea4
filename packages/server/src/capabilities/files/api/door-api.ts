/** How the wire protocols of the file store, its *doors*, are mounted in its worker thread. */

import type { FileAccess } from '@synod/coordination/files/model/file-access.ts';
import type { FilePlace } from '@synod/coordination/files/model/file-values.ts';
import type { Tasks } from '@synod/coordination/waiting/tasks.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import type { RemoteCalls } from '../../../engine/threads/call-channel.ts';

/** What a probe asks for. `requests`: that this member takes them. The others also look at the disks of all members. */
export type S3Need = 'requests' | 'reads' | 'writes';

export interface S3MemberCalls {
  clusterVersion(): number;
  /** Why the user may not send events to this queue or topic. Undefined: the user may. */
  eventTargetRefusal(target: string, user: string): Promise<string | undefined>;
  /** Why a load balancer should send no requests here. */
  unreadiness(need: S3Need): Promise<string | undefined>;
  /** What would fail without this member. */
  whyNeeded(): Promise<string | undefined>;
  /** As far as this member knows. Needs no quorum. */
  holds(place: FilePlace): Promise<'file' | 'bucket' | 'nothing'>;
}

/** What the worker thread gives to the doors. `Calls` are the doors' own functions in the member's thread. */
export interface DoorHost<Calls> {
  /** Until the store is open, its requests wait a few seconds and are then refused as `unavailable`. */
  readonly files: FileAccess;
  readonly member: RemoteCalls<Calls>;
  readonly log: Pick<Log, 'debug' | 'info' | 'warn' | 'error'>;
  readonly tasks: Tasks;
  /** Whether this member leads the store's group, for work that one member should do. */
  isLeader(): Promise<boolean>;
  /** See `ClusterTime`. */
  passedMs(): Promise<number>;
}

/** Doors that listen. They end with the thread. */
export interface OpenDoors {
  /** As `Protocol.ports`. */
  /** Resolves to the ports. Rejects if an address cannot be opened. */
  listen(name: 's3' | 'webdav'): Promise<readonly number[]>;
  /** Accepts no new requests. Resolves when the open ones have ended. */
  shutDown(): Promise<void>;
}
