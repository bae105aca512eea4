/** The worlds that `synod sim` runs for a seed, with their clients, faults and checks. */
import type { SeedReplay } from '@synod/simulator/run/replay.ts';
import { optionsOfSides, SAME_TO_CLIENTS } from '@synod/simulator/run/run-side-by-side.ts';
import { difference } from '@synod/simulator/side-by-side/account.ts';
import { SIDES } from './lineups.ts';
import { ShownCluster } from './shown-cluster.ts';
import { Timeline } from './timeline.ts';

export interface SeedChoice extends SeedReplay {
  readonly protocol: 'raft' | 'paxos' | 'both';
}

export class SeedTimeline extends Timeline {
  constructor({ protocol, seed, ...options }: SeedChoice) {
    const protocols = SIDES[protocol].map((side) => side.protocol);
    super(() => optionsOfSides(protocols, options).map((side) => new SeedCluster({ ...side, seed })));
  }

  /** The rule that broke, if any. Call it when the run is over. */
  failure(): { readonly rule: string; readonly message: string } | undefined {
    const failed = this.clusters.find(({ failure }) => failure !== undefined);
    if (failed !== undefined) return failed.failure;
    const [first, second] = this.clusters.map(({ protocol, world }) => ({
      protocol,
      accounts: world.errands.map(({ account }) => account),
    }));
    const message = second && difference(first!, second);
    return message === undefined ? undefined : { rule: SAME_TO_CLIENTS, message };
  }
}

class SeedCluster extends ShownCluster {
  private readonly course = this.world.course();
  /** When the course continues. Undefined after its end. */
  private nextMs: number | undefined = 0;

  override get isOver(): boolean {
    return super.isOver || this.nextMs === undefined;
  }

  stateOf(place: number): string {
    const { life } = this.world.members[place]!;
    return life === undefined ? '' : `up to ${life.machine.appliedIndex}`;
  }

  protected runUntil(untilMs: number): void {
    while (this.nextMs !== undefined && this.nextMs <= untilMs) {
      this.world.runUntil(this.nextMs);
      this.nextMs = this.course.next().value ?? undefined;
    }
    if (this.nextMs !== undefined) this.world.runUntil(untilMs);
  }
}
