/** Connects this protocol to the tree in the replicated state. */
import type { CoordinationService, ServiceFailure } from '@synod/coordination/service/service-api.ts';
import { treeModule } from '@synod/coordination/tree/tree-module.ts';
import type { TreeReading } from '@synod/coordination/tree/tree-reading.ts';
import type { TreeAccess, TreeRequests } from './requests/tree-access.ts';

export class ReplicatedTree implements TreeAccess {
  private readonly service: CoordinationService;
  readonly connectSession: TreeAccess['connectSession'];

  constructor(service: CoordinationService) {
    this.service = service;
    this.connectSession = (command, owner, complete) => service.connectSession(command, owner, { complete });
  }

  openRequests(): TreeRequests {
    const requests = this.service.openOrderedRequests();
    return {
      submit: (command, complete) => requests.submitTo(treeModule, command, { complete }),
      close: () => requests.close(),
    };
  }

  read(
    linearizable: boolean,
    ask: (tree: TreeReading) => void,
    done: (failure?: ServiceFailure) => void,
  ): void {
    this.service.ask(treeModule, linearizable, ask, {
      complete: (answer) => done(answer === undefined ? undefined : answer),
    });
  }
}
