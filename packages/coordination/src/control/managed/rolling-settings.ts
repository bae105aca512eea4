/**
 * Brings the cluster's settings into force at one member, which restarts within its process (MC5, MC7, MC9). This object outlasts
 * those restarts.
 */
import { assert, majoritySize } from '@synod/consensus';
import { type ClusterSettings, type ClusterSetup, setupModule } from '../../setup/setup-module.ts';
import type { MemberControl } from '../member-control.ts';
import { type ControlLog, type ControlPorts, ControlRefusal, submit } from '../ports.ts';
import { type ProofStore, RestartTurns } from './restart-turn.ts';
import { MANAGED, type ManagedStanding, standingsOf } from './standings.ts';

/** These are no flags of `synod start`, and a change needs no restart. */
const LIVE_SETTING_NAMES = [
  'certificate-lifetime',
  'certificate-hosts',
  'voters',
  'autopilot',
  'autopilot-dead-after',
] as const;

export type LiveSetting = (typeof LIVE_SETTING_NAMES)[number];

export interface SettingsPorts {
  readonly log: ControlLog;
  readonly proofs: ProofStore;
  /** The durable setup. Its settings are those that the member last started with. */
  recorded(): ClusterSetup;
  record(setup: ClusterSetup): void;
  /** Rejects if the member can tell, while it runs, that it could not start with these settings. */
  tryOut(settings: ClusterSettings): Promise<void>;
  /** Stops the member and starts it with these settings. If it cannot, it starts with the recorded ones, and resolves to the reason. */
  restart(settings: ClusterSettings): Promise<string | undefined>;
  /** Whether the latest start serves. */
  isServing(): boolean;
  describe(): Pick<ManagedStanding, 'version' | 'pin' | 'conflicts'>;
}

export class RollingSettings {
  /** The newest setup that this member has seen in its state. */
  seen: ClusterSetup | undefined;
  /** The process waits for a turn to end. It takes new settings at its next start. */
  isStopping = false;
  readonly turns: RestartTurns;
  private readonly ports: SettingsPorts;
  private wantsTurn = false;
  private claimsStop = false;
  /** The last change that this member has agreed to try, until it takes that back. */
  private agreed: { readonly from: ClusterSettings; readonly to: ClusterSettings } | undefined;
  /** The setup with whose settings it could not start. `backTo` is defined once this member takes the change back. */
  private unusable:
    | {
        readonly version: number;
        readonly failure: string;
        readonly wasAway: boolean;
        backTo: ClusterSettings | undefined;
      }
    | undefined;

  constructor(ports: SettingsPorts) {
    this.ports = ports;
    this.turns = new RestartTurns(ports.proofs);
  }

  /** For each start. */
  attach(ports: ControlPorts): void {
    const { members } = ports;
    members.serve(MANAGED.standings, () => standingsOf(ports));
    members.serve(MANAGED.standing, () => this.standing(ports));
    members.serve(MANAGED.callBack, (id) => members.ask(id, MANAGED.standing, {}));
    members.serve(MANAGED.trial, async (settings) => {
      await this.ports.tryOut(settings);
      this.agreed = { from: (this.seen ?? this.ports.recorded()).settings, to: settings };
      return {};
    });
  }

  /** The member runs with earlier settings than the cluster has. */
  get isBehind(): boolean {
    return this.seen !== undefined && needsRestart(this.ports.recorded().settings, this.seen.settings);
  }

  /** Why the member could not start with the cluster's settings. */
  get failure(): string | undefined {
    return this.unusable?.version === this.seen?.version ? this.unusable?.failure : undefined;
  }

  /** Defined from a failure that makes this member take a change back, until the next change. */
  get takesBack(): ManagedStanding['takesBack'] {
    const { unusable, seen } = this;
    if (unusable?.backTo === undefined || seen!.version > unusable.version + 1) return undefined;
    return { version: unusable.version, failure: unusable.failure };
  }

  /** Records all of the setup that needs no restart. */
  see(setup: ClusterSetup): void {
    if (setup === this.seen) return;
    const { settings } = this.ports.recorded();
    this.ports.record(needsRestart(settings, setup.settings) ? { ...setup, settings } : setup);
    this.seen = setup;
  }

  /** Takes the next step towards the settings that it has seen. Call it often, and never twice at once. */
  async follow(control: MemberControl, isTurn: (version: number) => Promise<boolean>): Promise<void> {
    const setup = this.seen;
    if (setup === undefined || !this.isBehind) return;
    if (this.failure !== undefined) return await this.takeBack(control.ports, setup);
    if (this.isStopping) return;
    this.wantsTurn = true;
    try {
      if (await isTurn(setup.version)) await this.restart(setup);
    } finally {
      this.wantsTurn = false;
    }
  }

  /** The member counts as restarting while it asks, and for good if it gets the turn. */
  async claimStop(isTurn: () => Promise<boolean>): Promise<boolean> {
    this.claimsStop = true;
    this.claimsStop = await isTurn();
    return this.claimsStop;
  }

  private async restart(setup: ClusterSetup): Promise<void> {
    const { log, restart, record, recorded } = this.ports;
    assert(this.wantsTurn, 'MC5: a member that restarts says so');
    log.info('restarting with the new settings of the cluster');
    const failure = await restart(setup.settings);
    if (failure === undefined) {
      this.unusable = undefined;
      return record(setup);
    }
    assert(
      needsRestart(recorded().settings, setup.settings),
      'MC7: settings that have failed are not recorded',
    );
    const { agreed } = this;
    const wasAway = agreed === undefined || needsRestart(agreed.to, setup.settings);
    // The settings that it saw when it agreed may have been the same bad ones, which were being taken back.
    const backTo = wasAway
      ? undefined
      : (settingsBack(setup, agreed.from) ?? settingsBack(setup, recorded().settings));
    this.unusable = { version: setup.version, failure, wasAway, backTo };
  }

  /**
   * MC9. A member that was away during the change may be the only one that cannot have it, and the change may be months old. So that
   * member takes it back only if most voters have failed.
   */
  private async takeBack(ports: ControlPorts, setup: ClusterSetup): Promise<void> {
    const unusable = this.unusable!;
    if (unusable.wasAway && unusable.backTo === undefined) {
      const voters = (await standingsOf(ports)).filter(({ isLearner }) => !isLearner);
      const failed = voters.filter(({ standing }) => standing?.failure !== undefined);
      if (failed.length >= majoritySize(voters.length))
        unusable.backTo = settingsBack(setup, this.ports.recorded().settings);
    }
    if (unusable.backTo === undefined) return;
    const { agreed } = this;
    const former = { ...setup, settings: unusable.backTo, version: setup.version + 1 };
    const result = await submit(ports.cluster, { module: 'setup', kind: 'replaceSetup', setup: former });
    if (result.kind !== 'setupChanged' || !result.isDone) return;
    // Otherwise two members that each fail with the other's settings would take turns for ever.
    if (this.agreed === agreed) this.agreed = undefined;
    this.ports.log.warn('took the last change of settings back, because it cannot start with it');
  }

  private standing({ cluster, reaches }: ControlPorts): ManagedStanding {
    return {
      ...this.ports.describe(),
      isBehind: this.isBehind,
      isRestarting: this.wantsTurn || this.claimsStop || !this.ports.isServing(),
      lost: this.turns.lost,
      isStopping: this.isStopping,
      failure: this.failure,
      wasAway: this.unusable?.wasAway,
      takesBack: this.takesBack,
      reaches: cluster.machine.directory.list().flatMap(({ id }) => (reaches(id) ? id : [])),
    };
  }
}

/** Whether a member must start again to get from the one to the other. */
export function needsRestart(one: ClusterSettings, other: ClusterSettings): boolean {
  return Object.keys({ ...one, ...other }).some((name) => !isLive(name) && one[name] !== other[name]);
}

/** Equal for two settings that need no restart between them. */
export function settingsOfStart(settings: ClusterSettings): string {
  return JSON.stringify(
    Object.entries(settings)
      .filter(([name]) => !isLive(name))
      .sort(),
  );
}

/** Every member that runs must agree that it could start with new settings. Rejects with ControlRefusal if one does not. */
export async function trySettings(ports: ControlPorts, settings: ClusterSettings): Promise<void> {
  const { setup } = ports.cluster.machine.state(setupModule);
  if (!needsRestart(setup!.settings, settings)) return;
  const running = (await standingsOf(ports)).filter(({ standing }) => standing !== undefined);
  const trials = running.map(({ id, name }) =>
    ports.members.ask(id, MANAGED.trial, settings).catch(({ message }: Error) => {
      const refusal = `nothing was changed, because ${name || id} refuses: ${message}`;
      throw new ControlRefusal('failedPrecondition', refusal);
    }),
  );
  await Promise.all(trials);
}

/** Undefined: only capabilities were switched. Their data may exist already, so that is never taken back. */
function settingsBack({ settings }: ClusterSetup, former: ClusterSettings): ClusterSettings | undefined {
  const stays = (name: string): boolean => name === 'with' || isLive(name);
  const back = Object.fromEntries([
    ...Object.entries(former).filter(([name]) => !stays(name)),
    ...Object.entries(settings).filter(([name]) => stays(name)),
  ]);
  return needsRestart(back, settings) ? back : undefined;
}

function isLive(name: string): boolean {
  return LIVE_SETTING_NAMES.some((live) => live === name);
}
