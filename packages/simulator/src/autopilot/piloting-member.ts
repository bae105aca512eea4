/** A member that runs the production autopilot, with a check of each step that it takes (O10). */

import type { AutopilotStep } from '@synod/coordination/autopilot/autopilot-module.ts';
import {
  type AutopilotGoal,
  AutopilotPlanner,
  type SeenMember,
} from '@synod/coordination/autopilot/planner.ts';
import { Autopilot, type AutopilotSettings } from '@synod/coordination/control/managed/autopilot.ts';
import type { ControlPorts } from '@synod/coordination/control/ports.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import { require } from '../model/rule-broken.ts';
import { HostingMember } from '../placement/hosting-member.ts';
import type { AutopilotMutant } from './autopilot-mutants.ts';

const UPKEEP_MS = 100;

export class PilotingMember extends HostingMember {
  goal: AutopilotGoal = { voters: undefined, deadAfterMs: 300_000 };
  /** If defined, each step is given up at once, and reaches the log this much later. */
  drawStepDelayMs: (() => number) | undefined;

  protected get autopilotSettings(): AutopilotSettings {
    return { ...this.goal, isOn: true };
  }

  protected override published(): void {
    super.published();
    const control = this.control!;
    const pilot = new Autopilot({
      ...control,
      ports: this.delayingSteps(control.ports),
      settings: () => this.autopilotSettings,
      observe: (event) => {
        if (event.kind !== 'taking') return;
        this.log.warn('autopilot takes a step', { ...event.step });
        checkStep(event.step, event.members);
      },
    });
    const mutant: AutopilotMutant | undefined = this.around.mutant;
    const newPlanner = (): AutopilotPlanner => {
      const planner = new AutopilotPlanner();
      mutant?.planner?.(planner);
      return planner;
    };
    Object.assign(pilot, { newPlanner });
    const steer = async (): Promise<void> => {
      for (; ; await control.ports.sleep(UPKEEP_MS)) await pilot.steer();
    };
    control.ports.inBackground(steer());
  }

  private delayingSteps(ports: ControlPorts): ControlPorts {
    const { drawStepDelayMs } = this;
    if (drawStepDelayMs === undefined) return ports;
    const submit: CoordinationService['submit'] = (command, completion, caller) => {
      this.later(drawStepDelayMs(), () => this.life?.service.submit(command, { complete() {} }, caller));
      completion.complete({ kind: 'serviceFailure', code: 'timeout' });
    };
    const service = Object.create(ports.cluster.service, { submit: { value: submit } });
    return { ...ports, cluster: Object.create(ports.cluster, { service: { value: service } }) };
  }
}

function checkStep({ action, spare, voter }: AutopilotStep, seen: readonly SeenMember[]): void {
  const silent = seen.filter(({ isSilent }) => isSilent).map(({ id }) => id);
  require(silent.length <= seen.length / 3, 'O10', () =>
    `autopilot acts while ${silent.length} of ${seen.length} members are silent`);
  if (action === 'drop') return;
  require(seen.some(({ id, isReady }) => id === spare && isReady), 'O10', () =>
    'a spare that lags gets a vote');
  const awaited = seen.filter(({ isSpare, isVoting }) => !isSpare && !isVoting).map(({ id }) => id);
  require(awaited.length === 0 || awaited.includes(voter), 'O10', () =>
    'a swap begins before the last one has ended');
}
