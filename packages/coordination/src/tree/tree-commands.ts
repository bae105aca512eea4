/** The commands of the tree and its sessions, their results, and the changes that each member hears of. */
import type { Revision } from '../state/values.ts';
import type { TreeErrorCode } from './tree-errors.ts';
import type { Acl, ZkIdentity, ZkSessionId, ZnodeStat } from './znode.ts';

/** What becomes of a new znode by itself. */
export type ZnodeLifetime =
  | { readonly kind: 'persistent' }
  /** Deleted with the session that creates it. */
  | { readonly kind: 'ephemeral' }
  /** Deleted some time after its last child. */
  | { readonly kind: 'container' }
  /** Deleted when it had no child and no change for so long. `ttlMs`: from 1 to TTL_MS_MAX. */
  | { readonly kind: 'ttl'; readonly ttlMs: number };

/** The longest TTL of a znode. */
export const TTL_MS_MAX: number = 2 ** 40 - 1;

/** A version of -1 stands for any. */
export type ZnodeOperation =
  | {
      readonly kind: 'create';
      readonly path: string;
      readonly data: Uint8Array | null;
      /** As the client sent it. Entries of the scheme `auth` become the identities of the command. */
      readonly acl: Acl;
      readonly lifetime: ZnodeLifetime;
      /** Ten digits are appended to the path. */
      readonly isSequential: boolean;
    }
  | { readonly kind: 'delete'; readonly path: string; readonly version: number }
  | {
      readonly kind: 'setData';
      readonly path: string;
      readonly data: Uint8Array | null;
      readonly version: number;
    }
  | { readonly kind: 'setAcl'; readonly path: string; readonly acl: Acl; readonly version: number }
  /** Only in a multi. */
  | { readonly kind: 'check'; readonly path: string; readonly version: number };

/** What a znode counts. The last three have 32 bits and a sign. */
export interface ZnodeCounters
  extends Pick<ZnodeStat, 'czxid' | 'mzxid' | 'pzxid' | 'ctimeMs' | 'mtimeMs' | 'version' | 'aversion'> {
  /** Children that were ever created. */
  readonly creations: number;
}

export interface ImportedZnode extends ZnodeCounters {
  readonly data: Uint8Array | null;
  readonly acl: Acl;
}

/** Makes a znode what it is in another ensemble. The counters of its parent stay, because they are imported too. */
export interface ZnodeImport {
  readonly path: string;
  /** Undefined: the source has none, so it is deleted. */
  readonly znode: ImportedZnode | undefined;
  /** Stands for the other ensemble: 32 bits with a sign. */
  readonly source: number;
  /** The source's last change. Later changes of this tree get higher numbers. */
  readonly sourceZxid: number;
  /** Otherwise a znode is refused with `nodeExists` unless an import from this source wrote it last. */
  readonly changesOthers: boolean;
}

/** What all writes of clients have. */
export interface WriteOrigin {
  readonly session: ZkSessionId;
  /** From the result of `createSession` or `attachSession`. Writes of an earlier attachment are refused. */
  readonly attachment: number;
  /** The wall clock of the member that the client is connected to: milliseconds since 1970. */
  readonly timeMs: number;
  /** Who the client has proved to be. */
  readonly identities: readonly ZkIdentity[];
  /** Whether hard quotas refuse writes. */
  readonly enforcesQuotas: boolean;
}

export type TreeCommand =
  | ({ readonly module: 'tree'; readonly kind: 'write'; readonly operation: ZnodeOperation } & WriteOrigin)
  | ({ readonly module: 'tree'; readonly kind: 'import'; readonly change: ZnodeImport } & WriteOrigin)
  /** All operations take effect, or none. */
  | ({
      readonly module: 'tree';
      readonly kind: 'multi';
      readonly operations: readonly ZnodeOperation[];
    } & WriteOrigin)
  | {
      readonly module: 'tree';
      readonly kind: 'createSession';
      /** Chosen at random, not 0, and the first two digits are not `ff`. */
      readonly session: ZkSessionId;
      /** 16 random bytes as a latin1 string. */
      readonly password: string;
      readonly timeoutMs: number;
    }
  /** A client connects again, here or elsewhere. Earlier connections of the session can no longer write. */
  | {
      readonly module: 'tree';
      readonly kind: 'attachSession';
      readonly session: ZkSessionId;
      readonly password: string;
      readonly timeoutMs: number;
    }
  /** The client ends its session. */
  | {
      readonly module: 'tree';
      readonly kind: 'closeSession';
      readonly session: ZkSessionId;
      readonly attachment: number;
    }
  /** Proposed by the leader: see session-clock.ts. */
  | {
      readonly module: 'tree';
      readonly kind: 'expireSession';
      readonly session: ZkSessionId;
      /** The attachment that expired. Void if the session was attached again since. */
      readonly attachment: number;
      /** The epoch in which the proposer leads. Void if the log knows the session clock of a later epoch. */
      readonly epoch: number;
    }
  /** Proposed by a new leader before its session clock starts. */
  | { readonly module: 'tree'; readonly kind: 'announceClock'; readonly epoch: number }
  /** Proposed by the leader: deletes containers and TTL znodes that are no longer used. */
  | {
      readonly module: 'tree';
      readonly kind: 'reap';
      readonly znodes: readonly {
        readonly path: string;
        /** What the leader saw. Void if the znode has changed since. */
        readonly mzxid: number;
        readonly pzxid: number;
      }[];
    };

/** The most frequent command. It names each field, because a spread is several times slower. */
export function singleWrite(origin: WriteOrigin, operation: ZnodeOperation): TreeCommand {
  const { session, attachment, timeMs, identities, enforcesQuotas } = origin;
  return {
    module: 'tree',
    kind: 'write',
    session,
    attachment,
    timeMs,
    identities,
    enforcesQuotas,
    operation,
  };
}

/** What one operation did. */
export type ZnodeOutcome =
  /** `path`: with the ten digits of a sequential znode. */
  | { readonly kind: 'created'; readonly path: string; readonly stat: ZnodeStat }
  /** `setData` or `setAcl`. */
  | { readonly kind: 'set'; readonly stat: ZnodeStat }
  | { readonly kind: 'deleted' }
  | { readonly kind: 'checked' }
  | { readonly kind: 'refused'; readonly error: TreeErrorCode };

interface TreeResultFacts {
  /** The number of the change, also of a refused one: what the client gets with its answer. */
  readonly zxid: number;
  /** The keyspace's revision, which the tree does not change. */
  readonly revision: Revision;
}

export type TreeResult = TreeResultFacts &
  (
    | { readonly kind: 'written'; readonly outcome: ZnodeOutcome }
    /** If one operation failed, all are `refused`: with `none` before it, its error, and `notTried` behind it. */
    | { readonly kind: 'multiWritten'; readonly outcomes: readonly ZnodeOutcome[] }
    | { readonly kind: 'sessionAttached'; readonly attachment: number }
    /**
     * createSession: the id is taken, so choose another. attachSession: no such session, or another password.
     * closeSession, expireSession: no such session, or attached elsewhere.
     */
    | { readonly kind: 'attachmentRefused' }
    | { readonly kind: 'sessionEnded' }
    | { readonly kind: 'clockAnnounced' }
    | { readonly kind: 'reaped'; readonly deletedCount: number }
  );

/**
 * What `Tree.listen` tells on every member, in log order, and before the result of the command that did it. All changes
 * of a command have its zxid.
 */
export type TreeChange =
  | {
      /** Also tells the watchers of the parent's children, if the kind is `created` or `deleted`. */
      readonly kind: 'created' | 'deleted' | 'dataSet';
      readonly path: string;
      readonly zxid: number;
      /** Who may hear of it: those who may read the znode. */
      readonly acl: Acl;
      /** Who may hear of it as a change of the parent's children. Empty for `dataSet` and for the root. */
      readonly parentAcl: Acl;
    }
  /** Another connection has the session now, perhaps at this member. */
  | { readonly kind: 'sessionAttached'; readonly session: ZkSessionId; readonly attachment: number }
  /** Told after the deletion of its ephemeral znodes. */
  | { readonly kind: 'sessionEnded'; readonly session: ZkSessionId }
  /** A snapshot replaced the tree, and single changes are not known. Watchers compare what they have, as after a reconnect. */
  | { readonly kind: 'replaced' };
