/** Runs the world of one seed to its end and reports what happened. */
import { AssertionFailure } from '@synod/consensus';
import type { ProtocolUnderTest } from '../checkers/protocol-under-test.ts';
import type { Fault, FaultKind } from '../faults/fault.ts';
import type { Mutant } from '../members/mutant.ts';
import { RuleBroken } from '../model/rule-broken.ts';
import type { SimulatedModule } from '../model/simulated-module.ts';
import type { Account } from '../side-by-side/account.ts';
import type { TraceListener } from '../world/trace.ts';
import type { TimingModel } from '../world/world-shape.ts';
import { World } from './world.ts';

export interface RunOptions {
  readonly protocol: ProtocolUnderTest;
  /** Default: the seed draws it. */
  readonly members?: number | undefined;
  /** Only for the world of observers. Default: the seed draws it. */
  readonly observers?: number | undefined;
  readonly timing?: TimingModel | undefined;
  readonly faults?: readonly FaultKind[] | undefined;
  readonly keep?: readonly number[] | undefined;
  readonly mutant?: Mutant | undefined;
  /** Adds clients with errands, whose accounts the report then has. */
  readonly errands?: boolean | undefined;
  readonly modules?: readonly SimulatedModule[] | undefined;
  readonly listener?: TraceListener | undefined;
}

export interface SeedFailure {
  /** The broken rule, or "assertion" or "exception" if production code threw. */
  readonly rule: string;
  readonly message: string;
  readonly stack: string;
}

export interface SeedReport {
  readonly seed: number;
  readonly protocol: string;
  readonly failure: SeedFailure | undefined;
  readonly members: number;
  readonly timing: TimingModel;
  /** The faults that were drawn, or those of them that `keep` named. */
  readonly schedule: readonly Fault[];
  readonly simulatedMs: number;
  readonly operations: number;
  readonly watchEvents: number;
  readonly elections: number;
  readonly messages: number;
  readonly events: number;
  /** Faults that struck, by kind. */
  readonly struck: ReadonlyMap<FaultKind, number>;
  /** The same on every run with the same seed and options. */
  readonly traceHash: string;
  /** What each client with an errand saw. Complete only if nothing failed. */
  readonly accounts: readonly Account[];
}

export function runSeed(seed: number, options: RunOptions): SeedReport {
  const world = new World({ seed, ...options });
  let failure: SeedFailure | undefined;
  try {
    world.run();
  } catch (error) {
    failure = describeFailure(error);
  }
  return reportOfWorld(world, { seed, protocol: options.protocol.name, failure });
}

export function reportOfWorld(
  world: World,
  outcome: Pick<SeedReport, 'seed' | 'protocol' | 'failure'>,
): SeedReport {
  return {
    ...outcome,
    members: world.shape.members,
    timing: world.shape.timing,
    schedule: world.faults,
    simulatedMs: world.queue.nowMs,
    operations: world.operations.checked,
    watchEvents:
      world.clients.reduce((sum, { watching }) => sum + watching.eventCount, 0) +
      world.errands.reduce((sum, { watch }) => sum + watch.eventCount, 0),
    elections: world.checker.elections,
    messages: world.network.messages,
    events: world.queue.count,
    struck: world.injector.injected,
    traceHash: world.trace.digest(),
    accounts: world.errands.map(({ account }) => account),
  };
}

export function describeFailure(error: unknown): SeedFailure {
  if (!(error instanceof Error)) return { rule: 'exception', message: String(error), stack: '' };
  const stack = error.stack ?? '';
  if (error instanceof RuleBroken) return { rule: error.rule, message: error.message, stack };
  const rule = error instanceof AssertionFailure ? 'assertion' : 'exception';
  return { rule, message: `${error.name}: ${error.message}`, stack };
}
