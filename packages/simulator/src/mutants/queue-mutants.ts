/** Planted bugs in queues, each with the promise whose checker must find it. */

import type { QueueCommand } from '@synod/coordination/queues/queue-commands.ts';
import type { Queues } from '@synod/coordination/queues/queues.ts';
import type { Mutant } from '../members/mutant.ts';
import { QUEUE } from '../workload/queue-clients.ts';

export interface QueueMutant extends Mutant {
  /** Changes the state of each member when it is opened. */
  readonly inState?: (queues: Queues) => void;
  /** What the members apply in place of a command. */
  readonly misread?: (command: QueueCommand, queues: Queues) => QueueCommand;
}

export const QUEUE_MUTANTS: readonly QueueMutant[] = [
  {
    name: 'outbox-forgets-a-message',
    of: 'U1',
    what: 'the outbox forgets a letter that was not adopted yet',
    misread: (command) =>
      command.kind === 'handedOver' ? { ...command, through: command.through + 1 } : command,
  },
  {
    name: 'give-back-deletes',
    of: 'U1',
    what: 'giving a message back deletes it',
    misread: (command) =>
      command.kind === 'giveBack' && command.queue === QUEUE.standard
        ? { ...command, kind: 'settle', demand: 'held' }
        : command,
  },
  {
    name: 'group-not-held',
    of: 'U2',
    what: 'a message in flight does not hold its group',
    misread: (command) =>
      command.kind === 'configure'
        ? { ...command, settings: { ...command.settings, isOrdered: false } }
        : command,
  },
  {
    name: 'invocations-ignored',
    of: 'U3',
    what: 'invocation ids are ignored',
    misread: (command) => (command.kind === 'send' ? { ...command, invocation: '' } : command),
  },
  {
    name: 'deduplication-ends-early',
    of: 'U3',
    what: 'deduplication ids end at the next tick',
    inState({ store: { deduplications } }) {
      const passTime = deduplications.passTime.bind(deduplications);
      deduplications.passTime = (_, countMax) => passTime(Number.MAX_SAFE_INTEGER, countMax);
    },
  },
  {
    name: 'dead-letter-adopted-twice',
    of: 'U3',
    what: 'a letter that is brought twice is adopted twice',
    inState({ store }) {
      store.outbox.adopt = (_, letters) => letters.map(({ letter }) => letter);
    },
  },
  {
    name: 'timeout-from-earlier-tick',
    of: 'U4',
    what: 'a timeout counts from the tick before its command',
    misread: (command) => (command.kind === 'tick' ? { ...command, seenAgoMs: command.elapsedMs } : command),
  },
  {
    name: 'former-leaders-tick-counts',
    of: 'U4',
    what: 'the late tick of a former leader counts',
    misread: (command, { store }) =>
      command.kind === 'tick' ? { ...command, follows: store.clock.ticks } : command,
  },
  {
    name: 'repeated-receive-given-back',
    of: 'U4',
    what: 'a lost connection gives back what the repeated receive got',
    misread: (command) =>
      command.kind === 'giveBack'
        ? {
            ...command,
            kind: 'hide',
            demand: 'held',
            receipts: command.receipts.map((receipt) => ({ ...receipt, hiddenMs: 0 })),
          }
        : command,
  },
  {
    name: 'every-receipt-deletes',
    of: 'U5',
    what: 'every receipt deletes',
    misread: (command) => (command.kind === 'settle' ? { ...command, demand: 'any' } : command),
  },
  {
    name: 'receive-attempts-forgotten',
    of: 'U6',
    what: 'a restarted member forgets the attempts of receives',
    inState({ store: { attempts } }) {
      const [get, remember] = [attempts.get.bind(attempts), attempts.remember.bind(attempts)];
      const inThisLife = new Set<string>();
      attempts.get = (id) => (inThisLife.has(id) ? get(id) : undefined);
      attempts.remember = (recent) => {
        inThisLife.add(recent.id);
        remember(recent);
      };
    },
  },
];
