/**
 * Reads of the tree. All are of this member's own state and only consistent at rest:
 * `service.ask(treeModule, false, (tree) => tree.find(path, PERMISSION.read, identities), completion)`.
 */
import type { TreeChange } from './tree-commands.ts';
import type { TreeErrorCode } from './tree-errors.ts';
import type { ZkIdentity, ZkSessionId, ZnodeView } from './znode.ts';

/** What the state knows of a session. */
export interface ZkSessionFacts {
  readonly id: ZkSessionId;
  readonly password: string;
  readonly timeoutMs: number;
  /** Rises each time a connection takes the session over, from 1. */
  readonly attachment: number;
}

export interface TreeReading {
  /** The number of the last change. Answers carry it. A client that has seen a later one must not be served here. */
  readonly zxid: number;
  readonly znodeCount: number;
  readonly ephemeralCount: number;
  /** Bytes of all paths and data. */
  readonly dataBytes: number;
  /**
   * A znode, or `noNode`, or `noPermission` if the identities have none of these permissions (PERMISSION, added up).
   * Reads do not check the form of paths.
   */
  find(path: string, permissions: number, identities: readonly ZkIdentity[]): ZnodeView | TreeErrorCode;
  /** Names in arbitrary order, without their path. Empty if there is no such znode. */
  childNames(path: string): string[];
  /** The same with their paths, which takes far less time. */
  childPaths(path: string): string[];
  /** All znodes below this one. */
  descendantCount(path: string): number;
  /** The session's ephemeral znodes whose path begins with the prefix, which may end inside a name. */
  ephemeralsOf(session: ZkSessionId, prefix: string): string[];
  session(id: ZkSessionId): ZkSessionFacts | undefined;
  sessions(): Iterable<ZkSessionFacts>;
  /** The ephemeral znodes of every session that has any. */
  ephemerals(): Iterable<{ readonly session: ZkSessionId; readonly paths: Iterable<string> }>;
  /** Hears every change until the returned function is called. Listeners must not throw. */
  listen(listener: TreeListener): () => void;
}

/** @param sent takes the number of events that the listener has sent to clients. A turn applies fewer changes if they cause many */
export type TreeListener = (change: TreeChange, sent: (eventCount: number) => void) => void;
