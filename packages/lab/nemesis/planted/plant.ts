/** `node --import=plant.ts?NAMES` builds the simulator's planted bugs into a real member. Shipped code knows nothing of it. */
import { registerHooks } from 'node:module';
import { isMainThread } from 'node:worker_threads';
import { planted } from './open-replica.ts';

if (isMainThread) {
  await redirectOpenReplica();
  await tightenLimits();
  const { mutantsNamed } = await import('./mutants.ts');
  planted.push(...mutantsNamed(new URL(import.meta.url).search.slice(1)));

  const { prototype } = (await import('@synod/coordination')).CoordinationMember;
  const { begin } = prototype;
  prototype.begin = function () {
    for (const mutant of planted) mutant.life?.(this);
    begin.call(this);
  };
}

/** Must run before anything loads the root of the consensus package. */
async function redirectOpenReplica(): Promise<void> {
  const standIn = import.meta.resolve('./open-replica.ts');
  const hooks = registerHooks({
    resolve: (specifier, context, next) =>
      next(specifier === './replica/open.ts' ? standIn : specifier, context),
  });
  const { openReplica } = await import('@synod/consensus');
  hooks.deregister();
  if (openReplica !== (await import(standIn)).openReplica)
    throw new Error('No bug was planted, because openReplica has moved. Correct its path in plant.ts.');
}

/** As in the simulator, a light load then splits messages, applies entries in steps and checkpoints leases. */
async function tightenLimits(): Promise<void> {
  const { DEFAULT_RAFT_LIMITS } = await import('@synod/consensus/raft/state.ts');
  const { DEFAULT_PAXOS_LIMITS } = await import('@synod/consensus/paxos/state.ts');
  const { APPLY_LIMITS } = await import('@synod/coordination/state/apply-meter.ts');
  const { SHIPPED_PACES } = await import('@synod/coordination/member/paces.ts');
  Object.assign(DEFAULT_RAFT_LIMITS, { appendBytesMax: 600 });
  Object.assign(DEFAULT_PAXOS_LIMITS, { messageBytesMax: 600 });
  Object.assign(APPLY_LIMITS, { keysATurn: 1 });
  Object.assign(SHIPPED_PACES, { leaseCheckpointIntervalMs: 1_000 });
}
