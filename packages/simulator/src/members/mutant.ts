/**
 * A planted bug, which shows that the checkers would find such a bug. It changes the production objects of simulated members
 * after they were made, so production code has no trace of it.
 */
import type { ConsensusCore, ProtocolName, RecoveredLog } from '@synod/consensus';
import type { CoordinationMachine, CoordinationMember } from '@synod/coordination';
import type { SimulatedDisk } from '../world/simulated-disk.ts';
import type { TimingModel } from '../world/world-shape.ts';

export interface Mutant {
  readonly name: string;
  /** The numbered pitfall, or the rule that it breaks. */
  readonly of: string;
  /** The bug in one line. */
  readonly what: string;
  /** Default: any protocol. */
  readonly protocol?: ProtocolName;
  /** Set if hardly any other timing shows the bug. Default: the seed draws it. */
  readonly timing?: TimingModel;
  readonly disk?: (disk: SimulatedDisk) => void;
  readonly recovered?: (recovered: RecoveredLog) => RecoveredLog;
  /** Runs before the core is watched, so the checkers see the buggy core. */
  readonly core?: (core: ConsensusCore) => void;
  readonly machine?: (machine: CoordinationMachine) => void;
  readonly life?: (life: CoordinationMember) => void;
  /** A member whose disk was wiped comes back with its old id. */
  readonly wipedKeepsName?: boolean;
}

/** Replaces a method by one that may call the right one. */
export function plant<Target extends object, Name extends keyof Target>(
  target: Target,
  name: Name,
  bug: (right: Target[Name]) => Target[Name],
): void {
  target[name] = bug((target[name] as () => void).bind(target) as Target[Name]);
}
