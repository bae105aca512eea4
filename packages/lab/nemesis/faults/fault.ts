/** What a fault is, and what it gets to work with. */
import type { SeededRandom } from '@synod/simulator/random/seeded-random.ts';
import type { Ability } from '../cluster/abilities.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { Member } from '../cluster/member.ts';
import type { FaultEvent } from '../workload/workload.ts';

export interface Fault {
  readonly name: string;
  readonly needs?: Ability;
  /** Injects the fault and heals it. Returns whether it was seen to take effect. */
  run(scene: Scene): Promise<boolean>;
}

export interface Scene {
  readonly cluster: Cluster;
  readonly random: SeededRandom;
  /** The leader at least half of the time. */
  readonly victim: Member;
  /** The victim, sometimes with others. They may be a majority. */
  readonly victims: readonly Member[];
  /** How long the fault should last. */
  readonly durationMs: number;
  /** Writes to the output and the history. */
  say(detail: string, facts?: Pick<FaultEvent, 'clocksWrong'>): void;
}
