/** What this protocol needs of the replicated state: the tree of znodes and its sessions. */
import type { Failure } from '@synod/coordination';
import type { RequestAbandoned, ServiceFailure } from '@synod/coordination/service/service-api.ts';
import type {
  ConnectedSession,
  ConnectSessionCommand,
  SessionOwner,
} from '@synod/coordination/tree/session-connection.ts';
import type { TreeCommand, TreeResult } from '@synod/coordination/tree/tree-commands.ts';
import type { TreeReading } from '@synod/coordination/tree/tree-reading.ts';

export type TreeAnswer = TreeResult | Failure | ServiceFailure | RequestAbandoned;

/** The writes of one connection. They take effect and are answered in their order. */
export interface TreeRequests {
  submit(command: TreeCommand, complete: (answer: TreeAnswer) => void): void;
  close(): void;
}

export interface TreeAccess {
  openRequests(): TreeRequests;
  /**
   * Calls `ask` with this member's state, after a quorum round if the read is linearizable, and then `done`. If that is not
   * possible, `done` gets a failure.
   */
  read(
    linearizable: boolean,
    ask: (tree: TreeReading) => void,
    done: (failure?: ServiceFailure) => void,
  ): void;
  connectSession(
    command: ConnectSessionCommand,
    owner: SessionOwner,
    complete: (answer: ConnectedSession | TreeResult | Failure | ServiceFailure) => void,
  ): void;
}
