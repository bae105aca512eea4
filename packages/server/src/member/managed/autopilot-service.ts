/** Says what autopilot does and why it holds still: in the log, in `synod health` and in the metrics. */

import { isSpare } from '@synod/coordination';
import type { AutopilotStep } from '@synod/coordination/autopilot/autopilot-module.ts';
import type { AutopilotGoal, HoldReason, SeenMember } from '@synod/coordination/autopilot/planner.ts';
import type { AutopilotEvent, AutopilotSettings } from '@synod/coordination/control/managed/autopilot.ts';
import { counted, listText } from '@synod/dashboard/text/quantities.ts';
import { type HealthFinding, membersOf, warning } from '../../host/health.ts';
import type { Host } from '../../host/host.ts';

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

export class AutopilotService {
  private readonly host: Host;
  private readonly settings: () => AutopilotSettings;
  /** Why it takes no step although something is amiss. */
  private hold: HealthFinding | undefined;
  private readonly stepCounts = { replace: 0, exchange: 0, promote: 0, drop: 0 };

  constructor(host: Host, settings: () => AutopilotSettings, spareCount: () => number) {
    this.host = host;
    this.settings = settings;
    const { checks, metrics } = host;
    checks.ofMember.push(() => (this.hold === undefined ? [] : [this.hold]));
    checks.ofCluster.push(() => this.shortages());
    metrics.gauge('synod_autopilot_spares', 'Spares in the list of members.', spareCount);
    metrics.gauge('synod_autopilot_holding', '1 at the leader while autopilot holds still.', () =>
      Number(this.hold !== undefined),
    );
    metrics.counters(
      'synod_autopilot_steps_total',
      'Steps that autopilot took at this member, by action.',
      () => Object.entries(this.stepCounts).map(([action, count]) => [{ action }, count]),
    );
  }

  readonly observe = (event: AutopilotEvent): void => {
    const { log } = this.host;
    if (event.kind === 'rest') this.holdStill(undefined);
    else if (event.kind === 'hold')
      this.holdStill(HOLDS[event.reason](listText(event.members.map(({ name }) => name)), this.settings()));
    else if (event.kind === 'objection') {
      const command = `\`synod health${event.outgoing === undefined ? '' : ` --without ${event.outgoing.name}`}\``;
      this.holdStill([
        `${command} objects. ${event.objection.replace(/\.$/, '')}`,
        `Do what ${command} says.`,
      ]);
    } else if (event.kind === 'taking')
      log.warn(`autopilot ${deedOf(event.step, event.members, this.settings())}`);
    else if (event.kind === 'taken') this.stepCounts[event.step.action]++;
    else log.info('autopilot plans anew, because its step was not confirmed');
  };

  private holdStill(words: readonly [why: string, remedy: string] | undefined): void {
    const hold = words && warning(`Autopilot holds still: ${words[0]}.`, words[1]);
    if (words !== undefined && hold?.problem !== this.hold?.problem)
      this.host.log.warn(`autopilot holds still: ${words.join('. ')}`);
    this.hold = hold;
  }

  private async shortages(): Promise<HealthFinding[]> {
    const { isOn, voters: wanted } = this.settings();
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

function deedOf(step: AutopilotStep, members: readonly SeenMember[], goal: AutopilotGoal): string {
  const [spare, voter] = [step.spare, step.voter].map((id) => members.find((member) => member.id === id));
  const silence = `has been silent for ${goal.deadAfterMs / 1000} s`;
  return {
    replace: `removes ${voter?.name}, which ${silence}, and gives its vote to ${spare?.name}`,
    exchange: `moves the vote of ${voter?.name} to ${spare?.name}, because the cluster would stop without zone ${voter?.zone}`,
    promote: `gives ${spare?.name} a vote, because the cluster has ${step.voters.length} of ${goal.voters} voters`,
    drop: `removes the spare ${spare?.name}, which ${silence}`,
  }[step.action];
}
