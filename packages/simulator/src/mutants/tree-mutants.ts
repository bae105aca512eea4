/** Bugs planted in the tree and its sessions. */
import type { CoordinationMember } from '@synod/coordination';
import type { OrderedRequests } from '@synod/coordination/service/service-api.ts';
import type { SessionClock } from '@synod/coordination/tree/session-clock.ts';
import type { TreeChange, WriteOrigin, ZnodeOutcome } from '@synod/coordination/tree/tree-commands.ts';
import { TREE_ERROR } from '@synod/coordination/tree/tree-errors.ts';
import { treeModule } from '@synod/coordination/tree/tree-module.ts';
import type { Mutant } from '../members/mutant.ts';

/** The parts of a member that the planted bugs change. */
interface TreeInside {
  refusalOf: (origin: WriteOrigin) => ZnodeOutcome | undefined;
  endSession: (...request: unknown[]) => Generator<void, unknown>;
  readonly verdicts: { remove: (slot: number, zxid: number) => void };
}

interface MemberInside {
  readonly sessionWork: {
    readonly attended: { isServed: () => boolean };
    readonly keeper: { readonly clock: SessionClock };
  };
}

const inside = (life: CoordinationMember): MemberInside['sessionWork'] =>
  (life as unknown as MemberInside).sessionWork;

export const TREE_MUTANTS: readonly Mutant[] = [
  {
    name: 'two-entries-in-flight',
    of: 'Z4',
    what: 'a connection proposes a write before it has the result of the last one',
    life: ({ service }) => {
      const open = service.openOrderedRequests.bind(service);
      service.openOrderedRequests = (): OrderedRequests => {
        const both = [open(), open()] as const;
        let next = 0;
        return {
          submitTo: (...request) => both[next++ % 2]!.submitTo(...request),
          close: () => both.forEach((requests) => void requests.close()),
        };
      };
    },
  },
  {
    name: 'earlier-attachments-heard',
    of: 'C4',
    what: 'a write of an earlier connection takes effect after the session has moved',
    machine: (machine) => {
      const tree = machine.state(treeModule) as unknown as TreeInside;
      const refusalOf = tree.refusalOf.bind(tree);
      tree.refusalOf = (origin) => {
        const refusal = refusalOf(origin);
        return refusal?.kind === 'refused' && refusal.error === TREE_ERROR.sessionMoved ? undefined : refusal;
      };
    },
  },
  {
    name: 'attached-without-the-log',
    of: 'Z5',
    what: 'a member takes a session over from what it knows, although it may be behind',
    life: ({ service, machine }) => {
      const connect = service.connectSession.bind(service);
      service.connectSession = (command, owner, completion) => {
        const known = machine.state(treeModule).session(command.session);
        if (known === undefined) connect(command, owner, completion);
        else
          completion.complete({
            kind: 'sessionConnected',
            attachment: known.attachment,
            heard: () => true,
            leave: () => {},
          });
      };
    },
  },
  {
    name: 'told-one-change-later',
    of: 'Z6',
    what: 'a change is told with the next one',
    machine: (machine) => {
      const tree = machine.state(treeModule);
      const listen = tree.listen.bind(tree);
      tree.listen = (listener) => {
        let held: TreeChange | undefined;
        return listen((change, sent) => {
          if (held !== undefined) listener(held, sent);
          held = change;
        });
      };
    },
  },
  {
    name: 'ephemeral-left-behind',
    of: 'Z3',
    what: 'the end of a session leaves one of its znodes',
    machine: (machine) => {
      const tree = machine.state(treeModule) as unknown as TreeInside;
      const end = tree.endSession.bind(tree);
      const remove = tree.verdicts.remove.bind(tree.verdicts);
      let left = 0;
      tree.verdicts.remove = (...request) => {
        if (left === 0) remove(...request);
        else left--;
      };
      tree.endSession = function* (...request) {
        left = 1;
        const result = yield* end(...request);
        left = 0;
        return result;
      };
    },
  },
  {
    name: 'session-never-given-up',
    of: 'Z3',
    what: 'a member without a leader serves its sessions for ever',
    life: (life) => {
      inside(life).attended.isServed = () => true;
    },
  },
  {
    name: 'renewal-without-effect',
    of: 'C19',
    what: 'the leader does not restart the timeout of a session whose client was heard',
    life: (life) => {
      inside(life).keeper.clock.renew = () => true;
    },
  },
];
