/** At the leader: shows the members to autopilot's planner, asks `health` about its step, carries it out, and says why. */
import { isSpare, MEMBER_CALLER } from '@synod/coordination';
import { type AutopilotStep, autopilotModule } from '@synod/coordination/autopilot/autopilot-module.ts';
import {
  type AutopilotGoal,
  AutopilotPlanner,
  type HoldReason,
  lookIntervalMs,
  type SeenMember,
} from '@synod/coordination/autopilot/planner.ts';
import type { ClusterSettings } from '@synod/coordination/setup/setup-module.ts';
import { counted, listText } from '@synod/dashboard/text/quantities.ts';
import { type HealthFinding, membersOf, warning } from '../host/health.ts';
import type { Host } from '../host/host.ts';
import { submit } from '../host/service-calls.ts';
import { autopilotSettings } from './cluster-settings.ts';
import { failuresBesideDisks } from './standings.ts';

const JOIN = 'Run `synod join` on another machine.';

const HOLDS: Record<
  HoldReason,
  (names: string, goal: AutopilotGoal) => readonly [why: string, remedy: string]
> = {
  muchSilence: (names) => [
    `over a third of the members are silent (${names})`,
    'Start them, or repair the network. Remove one that is lost for good with `synod member remove`.',
  ],
  changeUnderWay: (names) => [
    `${names} must first vote in every group`,
    '`synod health --wait` waits for that.',
  ],
  notDeadYet: (names, { deadAfterMs }) => [
    `${names} may come back`,
    `A member is dead after ${deadAfterMs / 1000} s of silence. For longer maintenance, run \`synod config set autopilot false\`.`,
  ],
  noSpare: (names) => [
    `no spare can take the place of ${names}`,
    `${JOIN} Only a witness replaces a witness.`,
  ],
  spareNotReady: (names) => [
    `${names} must first keep up with every group for a while`,
    'If it lasts, read the log there.',
  ],
};

export class Autopilot {
  private readonly host: Host;
  private readonly settings: () => ClusterSettings;
  /** Defined while this member leads, and autopilot has something to watch. */
  private watch: { readonly term: number; readonly planner: AutopilotPlanner; lookedMs: number } | undefined;
  /** Why it takes no step although something is amiss. */
  private hold: HealthFinding | undefined;
  private spareCount = 0;
  private readonly stepCounts = { replace: 0, exchange: 0, promote: 0, drop: 0 };

  constructor(host: Host, settings: () => ClusterSettings) {
    this.host = host;
    this.settings = settings;
    const { checks, metrics } = host;
    checks.ofMember.push(() => (this.hold === undefined ? [] : [this.hold]));
    checks.ofCluster.push(() => this.shortages());
    metrics.gauge('synod_autopilot_spares', 'Spares in the list of members.', () => this.spareCount);
    metrics.gauge('synod_autopilot_holding', '1 at the leader while autopilot holds still.', () =>
      Number(this.hold !== undefined),
    );
    metrics.counters(
      'synod_autopilot_steps_total',
      'Steps that autopilot took at this member, by action.',
      () => Object.entries(this.stepCounts).map(([action, count]) => [{ action }, count]),
    );
  }

  /** Call it often, and never twice at once. */
  async steer(): Promise<void> {
    const { service, health } = this.host;
    const goal = autopilotSettings(this.settings());
    this.spareCount = (await membersOf(service)).filter(isSpare).length;
    if (!this.isInCharge || (goal.voters === undefined && this.spareCount === 0)) {
      this.watch = undefined;
      return this.holdStill(undefined);
    }
    if (this.watch?.term !== service.term)
      this.watch = {
        term: service.term,
        planner: new AutopilotPlanner(),
        lookedMs: Number.NEGATIVE_INFINITY,
      };
    const { watch } = this;
    if (performance.now() - watch.lookedMs < lookIntervalMs(goal)) return;
    watch.lookedMs = performance.now();
    const members = await health.seeMembers();
    const plan = watch.planner.plan(members, goal, performance.now());
    if (plan.kind === 'step') return await this.take(plan.step, members, goal);
    this.holdStill(
      plan.kind === 'hold'
        ? HOLDS[plan.reason](listText(plan.members.map(({ name }) => name)), goal)
        : undefined,
    );
  }

  private get isInCharge(): boolean {
    const { service } = this.host;
    return service.status().leader === service.memberId && autopilotSettings(this.settings()).isOn;
  }

  private async take(
    step: AutopilotStep,
    members: readonly SeenMember[],
    goal: AutopilotGoal,
  ): Promise<void> {
    const { host } = this;
    const { action } = step;
    const [spare, voter] = [step.spare, step.voter].map((id) => members.find((member) => member.id === id));
    const outgoing = action === 'drop' ? spare : voter;
    const [failure] = failuresBesideDisks(
      await host.health.judge(outgoing === undefined ? [] : [outgoing.id]),
    );
    if (failure !== undefined) {
      const command = `\`synod health${outgoing === undefined ? '' : ` --without ${outgoing.name}`}\``;
      return this.holdStill([
        `${command} objects. ${failure.replace(/\.$/, '')}`,
        `Do what ${command} says.`,
      ]);
    }
    this.holdStill(undefined);
    // The verdict may have taken seconds.
    if (!this.isInCharge || (outgoing?.isSilent && host.reaches(outgoing.id))) return;
    const silence = `has been silent for ${goal.deadAfterMs / 1000} s`;
    const deed = {
      replace: `removes ${voter?.name}, which ${silence}, and gives its vote to ${spare?.name}`,
      exchange: `moves the vote of ${voter?.name} to ${spare?.name}, because the cluster would stop without zone ${voter?.zone}`,
      promote: `gives ${spare?.name} a vote, because the cluster has ${step.voters.length} of ${goal.voters} voters`,
      drop: `removes the spare ${spare?.name}, which ${silence}`,
    }[action];
    // Logged first, because a command whose answer is lost may still take effect.
    host.log.warn(`autopilot ${deed}`);
    const result = await submit(
      host.service,
      autopilotModule,
      { module: 'autopilot', kind: 'step', ...step },
      MEMBER_CALLER,
    );
    if (result.kind === 'rolesAssigned' && result.isDone) this.stepCounts[action]++;
    else host.log.info('autopilot plans anew, because its step was not confirmed');
  }

  private holdStill(words: readonly [why: string, remedy: string] | undefined): void {
    const hold = words && warning(`Autopilot holds still: ${words[0]}.`, words[1]);
    if (words !== undefined && hold?.problem !== this.hold?.problem)
      this.host.log.warn(`autopilot holds still: ${words.join('. ')}`);
    this.hold = hold;
  }

  private async shortages(): Promise<HealthFinding[]> {
    const { isOn, voters: wanted } = autopilotSettings(this.settings());
    const members = await membersOf(this.host.service);
    const hasSpare = members.some(isSpare);
    if (!isOn && hasSpare)
      return [
        warning(
          'Autopilot is off, so no spare replaces a dead voter.',
          'Run `synod config unset autopilot`.',
        ),
      ];
    if (!isOn || wanted === undefined || members.length === 0) return [];
    const voters = members.filter(({ isLearner }) => !isLearner).length;
    const mismatch = `The cluster has ${counted(voters, 'voter')}, and the setting \`voters\` is ${wanted}.`;
    if (voters > wanted)
      return [
        warning(
          mismatch,
          'Autopilot never lowers their number. Run `synod member remove`, or change the setting.',
        ),
      ];
    if (voters < wanted)
      return [warning(mismatch, hasSpare ? 'Autopilot promotes a spare as soon as one is ready.' : JOIN)];
    return hasSpare ? [] : [warning('No spare is left, so autopilot cannot replace a dead voter.', JOIN)];
  }
}
