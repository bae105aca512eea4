/** At the leader: shows the members to autopilot's planner, asks whether the cluster can bear its step, and carries it out (O10). */
import { assert } from '@synod/consensus';
import type { AutopilotStep } from '../../autopilot/autopilot-module.ts';
import {
  type AutopilotGoal,
  type AutopilotPlan,
  AutopilotPlanner,
  lookIntervalMs,
  type SeenMember,
} from '../../autopilot/planner.ts';
import { isSpare } from '../../state/values.ts';
import type { MemberControl } from '../member-control.ts';
import { submit } from '../ports.ts';
import { takeSurvey } from '../survey.ts';
import { seenMembers } from './seen-members.ts';

export type AutopilotSettings = AutopilotGoal & { readonly isOn: boolean };

/** Each look ends with one of the first three. */
export type AutopilotEvent =
  | Exclude<AutopilotPlan, { readonly kind: 'step' }>
  | { readonly kind: 'objection'; readonly outgoing: SeenMember | undefined; readonly objection: string }
  /** Comes before the command, because one whose answer is lost may still take effect. */
  | { readonly kind: 'taking'; readonly step: AutopilotStep; readonly members: readonly SeenMember[] }
  | { readonly kind: 'taken' | 'unconfirmed'; readonly step: AutopilotStep };

export interface AutopilotParts extends MemberControl {
  readonly settings: () => AutopilotSettings;
  readonly observe: (event: AutopilotEvent) => void;
}

export class Autopilot {
  private readonly parts: AutopilotParts;
  /** Defined while this member leads, and autopilot has something to watch. */
  private watch: { readonly term: number; readonly planner: AutopilotPlanner; lookedMs: number } | undefined;

  constructor(parts: AutopilotParts) {
    this.parts = parts;
  }

  /** Call it often, and never twice at once. */
  async steer(): Promise<void> {
    const { ports, settings, observe } = this.parts;
    const { service, machine } = ports.cluster;
    const goal = settings();
    if (!this.isInCharge || (goal.voters === undefined && !machine.directory.list().some(isSpare))) {
      this.watch = undefined;
      return observe({ kind: 'rest' });
    }
    if (this.watch?.term !== service.term)
      this.watch = { term: service.term, planner: this.newPlanner(), lookedMs: Number.NEGATIVE_INFINITY };
    const { watch } = this;
    if (ports.nowMs() - watch.lookedMs < lookIntervalMs(goal)) return;
    watch.lookedMs = ports.nowMs();
    const members = seenMembers(await takeSurvey(ports));
    const plan = watch.planner.plan(members, goal, ports.nowMs());
    if (plan.kind === 'step') await this.take(plan.step, members);
    else observe(plan);
  }

  private newPlanner(): AutopilotPlanner {
    return new AutopilotPlanner();
  }

  private get isInCharge(): boolean {
    const { knownLeader, service } = this.parts.ports.cluster;
    return knownLeader === service.memberId && this.parts.settings().isOn;
  }

  private async take(step: AutopilotStep, members: readonly SeenMember[]): Promise<void> {
    const { ports, departures, observe } = this.parts;
    const { action } = step;
    const [spare, voter] = [step.spare, step.voter].map((id) => members.find((member) => member.id === id));
    const outgoing = action === 'drop' ? spare : voter;
    assert(spare?.isSpare === true, 'O10: each step concerns a spare');
    if (action === 'drop' || action === 'replace')
      assert(outgoing?.isSilent === true, 'O10: autopilot removes only a member that is silent');
    const [objection] = await departures.objectToReplacement(outgoing === undefined ? [] : [outgoing.id]);
    if (objection !== undefined) return observe({ kind: 'objection', outgoing, objection });
    observe({ kind: 'rest' });
    // The answer may have taken seconds.
    if (!this.isInCharge || (outgoing?.isSilent && ports.reaches(outgoing.id))) return;
    if (action !== 'drop' && !ports.reaches(spare.id)) return;
    observe({ kind: 'taking', step, members });
    const result = await submit(ports.cluster, { module: 'autopilot', kind: 'step', ...step });
    observe({ kind: result.kind === 'rolesAssigned' && result.isDone ? 'taken' : 'unconfirmed', step });
  }
}
