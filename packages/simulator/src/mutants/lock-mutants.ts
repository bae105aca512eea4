/** Bugs planted in lock sessions, batches and blocking reads. */
import type { CoordinationMember, LeaseId } from '@synod/coordination';
import { batchesModule } from '@synod/coordination/batches/batches-module.ts';
import { leasesModule } from '@synod/coordination/leases/leases-module.ts';
import { sessionsModule } from '@synod/coordination/sessions/sessions-module.ts';
import type { Mutant } from '../members/mutant.ts';

const sessionsOf = (life: CoordinationMember) => life.machine.state(sessionsModule);

export const LOCK_MUTANTS: readonly Mutant[] = [
  {
    name: 'ended-session-locks',
    of: 'L1',
    what: 'a session that has ended can still lock',
    life: (life) => {
      sessionsOf(life).has = () => true;
    },
  },
  {
    name: 'session-ends-early',
    of: 'L2',
    what: 'the lease of a session has half its time',
    life: (life) => {
      const leases = life.machine.state(leasesModule);
      const grant = leases.grant.bind(leases);
      leases.grant = (id: LeaseId, seconds) => grant(id, Math.ceil(seconds / 2));
    },
  },
  {
    name: 'lock-delay-not-noted',
    of: 'L3',
    what: 'members do not note lock-delays',
    life: (life) => {
      (sessionsOf(life) as unknown as { delayListeners: Set<unknown> }).delayListeners.clear();
    },
  },
  {
    name: 'late-lock-accepted',
    of: 'L3',
    what: 'a lock takes effect although its member did not know of a lock-delay',
    life: (life) => {
      const batches = life.machine.state(batchesModule);
      const apply = batches.applyInSteps.bind(batches);
      batches.applyInSteps = (entry, command) =>
        apply(entry, { ...command, knownDelays: Number.MAX_SAFE_INTEGER });
    },
  },
  {
    name: 'refused-batch-writes',
    of: 'L4',
    what: 'a batch that is refused still writes its key',
    life: (life) => {
      const batches = life.machine.state(batchesModule);
      const apply = batches.applyInSteps.bind(batches);
      batches.applyInSteps = function* (entry, command) {
        const result = yield* apply(entry, command);
        const [operation] = command.operations;
        if (result.kind === 'batch' && !result.succeeded && operation?.kind === 'lock')
          entry.writeKey({ key: operation.key, value: operation.value, lock: undefined, isCreated: false });
        return result;
      };
    },
  },
  {
    name: 'deletion-wakes-nobody',
    of: 'L5',
    what: 'blocking reads do not hear of deletions',
    life: (life) => {
      const open = life.service.openWatchStream.bind(life.service);
      life.service.openWatchStream = (sink) => {
        const stream = open(sink);
        const create = stream.create.bind(stream);
        stream.create = (spec, caller) => create({ ...spec, deletes: false }, caller);
        return stream;
      };
    },
  },
];
