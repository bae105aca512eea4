/** Decides autopilot's next step from what the leader sees (O10). It has no clock, and changes nothing. */
import { majoritySize } from '@synod/consensus';
import type { AutopilotStep } from './autopilot-module.ts';

export interface AutopilotGoal {
  /** Undefined: as many as there are. */
  readonly voters: number | undefined;
  /** A member that has been silent for this long is dead. */
  readonly deadAfterMs: number;
}

/** A voter or a spare at one moment. */
export interface SeenMember {
  readonly id: string;
  readonly name: string;
  readonly isSpare: boolean;
  readonly isWitness: boolean;
  /** Only a member that answers tells its zone. */
  readonly zone: string | undefined;
  /** No member hears it. */
  readonly isSilent: boolean;
  /** It keeps up with every group, and reaches the voters that run. */
  readonly isReady: boolean;
  /** It has a vote in the consensus of every group. */
  readonly isVoting: boolean;
  /** How much clients would notice if it lost the lead of its groups. */
  readonly leadWeight: number;
}

export type AutopilotPlan =
  | { readonly kind: 'rest' }
  | { readonly kind: 'step'; readonly step: AutopilotStep }
  | { readonly kind: 'hold'; readonly reason: HoldReason; readonly members: readonly SeenMember[] };

export type HoldReason = 'muchSilence' | 'changeUnderWay' | 'notDeadYet' | 'noSpare' | 'spareNotReady';

/** A spare gets a vote only when it has been ready for so many looks in a row. */
const STEADY_LOOKS = 3;

export function lookIntervalMs({ deadAfterMs }: AutopilotGoal): number {
  return Math.min(deadAfterMs / 10, 10_000);
}

/** Make a new one for each leadership, so that only silence counts that this leader has watched. */
export class AutopilotPlanner {
  /** By id. */
  private silentMs = new Map<string, number>();
  private readyLooks = new Map<string, number>();
  private lastLookMs = 0;

  /** Call it every `lookIntervalMs`. */
  plan(members: readonly SeenMember[], goal: AutopilotGoal, nowMs: number): AutopilotPlan {
    const silent = members.filter(({ isSilent }) => isSilent);
    const isOutage = this.isOutage(silent.length, members.length);
    // A leader that was paused has not watched meanwhile.
    const watchedMs = Math.min(nowMs - this.lastLookMs, goal.deadAfterMs / 4);
    this.lastLookMs = nowMs;
    // After an outage the machines return one by one, and the last one gets the whole time.
    this.silentMs = carriedOn(this.silentMs, isOutage ? [] : silent, watchedMs);
    this.readyLooks = carriedOn(
      this.readyLooks,
      members.filter(({ isReady }) => isReady),
      1,
    );
    if (isOutage) return hold('muchSilence', silent);

    const dead = silent.filter(({ id }) => this.silentMs.get(id)! >= goal.deadAfterMs);
    const plan = this.forVoters(members, dead, goal);
    // A dead spare that stayed listed would count as silent for good.
    const deadSpare = dead.find(({ isSpare }) => isSpare);
    if (plan.kind !== 'step' && deadSpare !== undefined) return step('drop', members, deadSpare);
    if (plan.kind !== 'rest') return plan;
    return silent.length > 0 ? hold('notDeadYet', silent) : this.forZones(members);
  }

  private isOutage(silentCount: number, memberCount: number): boolean {
    return 3 * silentCount > memberCount;
  }

  private isSteady({ id }: SeenMember): boolean {
    return (this.readyLooks.get(id) ?? 0) >= STEADY_LOOKS;
  }

  private forVoters(
    members: readonly SeenMember[],
    dead: readonly SeenMember[],
    goal: AutopilotGoal,
  ): AutopilotPlan {
    const voters = votersIn(members);
    const awaited = voters.filter(({ isVoting }) => !isVoting);
    // A spare that dies before it votes everywhere is replaced in turn. No other change begins meanwhile.
    const lost = (awaited.length > 0 ? awaited : voters).filter((voter) => dead.includes(voter));
    if (lost.length === 0 && awaited.length > 0) return hold('changeUnderWay', awaited);
    if (lost.length === 0 && voters.length >= (goal.voters ?? 0)) return { kind: 'rest' };

    const placeFor = (spare: SeenMember) => lost.find(({ isWitness }) => isWitness === spare.isWitness);
    const fitting = sparesIn(members).filter((spare) =>
      lost.length > 0
        ? placeFor(spare) !== undefined
        : !(spare.isWitness && voters.some(({ isWitness }) => isWitness)),
    );
    const spare = fitting.find((one) => this.isSteady(one));
    if (spare !== undefined)
      return step(lost.length > 0 ? 'replace' : 'promote', members, spare, placeFor(spare));
    if (fitting.length > 0) return hold('spareNotReady', fitting);
    return lost.length > 0 ? hold('noSpare', lost) : { kind: 'rest' };
  }

  /** Each exchange makes the zones more even, so exchanges come to an end. */
  private forZones(members: readonly SeenMember[]): AutopilotPlan {
    const voters = votersIn(members);
    if (!voters.every((voter) => this.isSteady(voter))) return { kind: 'rest' };
    for (const voter of voters.toSorted((a, b) => a.leadWeight - b.leadWeight)) {
      const crowd = votersBeside(voter, members);
      if (voter.zone === undefined || voters.length - crowd >= majoritySize(voters.length)) continue;
      const spare = sparesIn(members).find(
        (one) =>
          this.isSteady(one) &&
          one.zone !== undefined &&
          one.isWitness === voter.isWitness &&
          votersBeside(one, members) + 1 < crowd,
      );
      if (spare !== undefined) return step('exchange', members, spare, voter);
    }
    return { kind: 'rest' };
  }
}

/** Has only these members. A new one begins at zero. */
function carriedOn(
  sums: ReadonlyMap<string, number>,
  members: readonly SeenMember[],
  more: number,
): Map<string, number> {
  return new Map(members.map(({ id }) => [id, sums.has(id) ? sums.get(id)! + more : 0]));
}

function votersIn(members: readonly SeenMember[]): SeenMember[] {
  return members.filter(({ isSpare }) => !isSpare);
}

/** Those in the zones with the fewest voters come first. */
function sparesIn(members: readonly SeenMember[]): SeenMember[] {
  return members
    .filter(({ isSpare }) => isSpare)
    .sort((a, b) => votersBeside(a, members) - votersBeside(b, members));
}

/** How many voters run in a member's zone. */
function votersBeside({ zone }: SeenMember, members: readonly SeenMember[]): number {
  return votersIn(members).filter((voter) => !voter.isSilent && voter.zone === zone).length;
}

function step(
  action: AutopilotStep['action'],
  members: readonly SeenMember[],
  spare: SeenMember,
  voter?: SeenMember,
): AutopilotPlan {
  const voters = votersIn(members)
    .map(({ id }) => id)
    .sort();
  return { kind: 'step', step: { action, spare: spare.id, voter: voter?.id ?? '', voters } };
}

function hold(reason: HoldReason, members: readonly SeenMember[]): AutopilotPlan {
  return { kind: 'hold', reason, members };
}
