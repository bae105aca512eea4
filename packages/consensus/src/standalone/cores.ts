/** `synod/cores`: the consensus algorithms alone, for programs that bring their own transport and storage. No export may ever be removed. */
import type { LogCore, LogCoreOptions } from './log-core.ts';
import { StandaloneCore } from './standalone-core.ts';

export {
  type AcceptedValue,
  type SynodAccept,
  type SynodAccepted,
  SynodAcceptor,
  type SynodBallot,
  SynodLearner,
  type SynodPrepare,
  type SynodPromise,
  SynodProposer,
} from '../paxos/synod.ts';
export type { LogCore, LogCoreOptions, LogCoreStatus, LogEffect, LogMembers } from './log-core.ts';

/**
 * One member of a log that Raft replicates.
 * @throws if an option is out of range, or `stored` is not what this member wrote
 * @example
 * // One voter, without a disk or a network. docs/use/cores.md has the whole loop.
 * const core = createRaft({ id: 1, founders: [1], stored: [], random: Math.random });
 * const carryOut = (): void => {
 *   for (const effect of core.drain()) {
 *     if (effect.kind === 'write') core.durable(effect.ticket); // store and sync `effect.bytes` first
 *     if (effect.kind === 'apply') console.log(effect.command);
 *   }
 * };
 * for (let tick = 0; tick < 50; tick++) {
 *   core.tick();
 *   if (tick === 40) core.propose([Uint8Array.of(7)]);
 *   carryOut();
 * }
 */
export function createRaft(options: LogCoreOptions): LogCore {
  return new StandaloneCore('raft', options);
}

/**
 * One member of a log that Multi-Paxos replicates.
 * @throws if an option is out of range, or `stored` is not what this member wrote
 */
export function createMultiPaxos(options: LogCoreOptions): LogCore {
  return new StandaloneCore('paxos', options);
}
