/** Bugs planted in the code that operates the cluster. */

import type { ConsensusCore } from '@synod/consensus';
import type { Timeouts } from '@synod/consensus/core/timeouts.ts';
import type { ClusterClock } from '@synod/coordination/control/cluster-clock.ts';
import type { RollingSettings } from '@synod/coordination/control/managed/rolling-settings.ts';
import type { Greeting } from '@synod/coordination/control/managed/set-entry.ts';
import type { SetUpdate } from '@synod/coordination/control/managed/set-update.ts';
import { MANAGED, type ManagedStanding } from '@synod/coordination/control/managed/standings.ts';
import type { MemberControl } from '@synod/coordination/control/member-control.ts';
import { type MemberReport, REPORT } from '@synod/coordination/control/member-report.ts';
import type { MemberRecovery } from '@synod/coordination/control/recovery/member-recovery.ts';
import type { OwnCopies } from '@synod/coordination/control/recovery/own-copies.ts';
import type { RotateCommand, RotatePorts } from '@synod/coordination/control/rotation/rotation-command.ts';
import type { Survey } from '@synod/coordination/control/survey.ts';
import { planGroups } from '@synod/coordination/groups/planner.ts';
import type { Mutant } from '../members/mutant.ts';
import type { MachineSecrets } from './machine-secrets.ts';

export interface OperationMutant extends Mutant {
  readonly control?: (control: MemberControl) => void;
  /** Returns what the admission of a machine works with. */
  readonly admitting?: (control: MemberControl) => MemberControl;
  /** The same for the removal of a set's surplus members. */
  readonly shrinking?: (control: MemberControl) => MemberControl;
  /** Changes what a machine without data hears. */
  readonly greeting?: (greeting: Greeting) => Greeting;
  readonly updating?: (update: SetUpdate) => void;
  /** Changes what the operator and the trials see. */
  readonly survey?: (survey: Survey) => void;
  readonly clock?: (clock: ClusterClock) => void;
  readonly settings?: (settings: RollingSettings) => void;
  readonly recovery?: (recovery: MemberRecovery, isNewProcess: boolean) => void;
  /** For each life. */
  readonly secrets?: (secrets: MachineSecrets) => void;
  readonly rotating?: (command: RotateCommand, ports: RotatePorts) => void;
}

/** Changes the answers that a member gives to one question. */
function answering<Output>({ ports }: MemberControl, name: string, change: (output: Output) => Output): void {
  const { answers } = ports.members as unknown as {
    answers: Map<string, (input: unknown) => Promise<Output>>;
  };
  const answer = answers.get(name)!;
  answers.set(name, async (input) => change(await answer(input)));
}

function neverGivesWay(core: ConsensusCore): void {
  // The core of an observer has no such state.
  const { state } = core as { state?: { timeouts: Timeouts } };
  if (state !== undefined) state.timeouts.tickCommit = () => false;
}

export const OPERATION_MUTANTS: readonly OperationMutant[] = [
  {
    name: 'stuck-leader-stays',
    of: 'W8',
    what: 'a leader whose heartbeats pass keeps the lead, although its entries do not',
    core: neverGivesWay,
  },
  {
    name: 'health-trusts-heartbeats',
    of: 'HE1',
    what: 'a stuck leader stays, and counts as healthy because it confirms reads',
    core: neverGivesWay,
    control: (control) =>
      answering<MemberReport>(control, REPORT.name, (report) => {
        for (const replica of Object.values(report.replicas)) Object.assign(replica, { isStuck: false });
        return report;
      }),
  },
  {
    name: 'without-sees-group-0-only',
    of: 'HE2',
    what: '`health --without` takes the voters of group 0 for those of every group',
    survey: ({ groups, voters }) => {
      const { voterSets, current } = groups[0]!;
      for (const group of groups)
        Object.assign(group, {
          voterSets,
          current,
          placement: group.placement && { ...group.placement, target: voters },
        });
    },
  },
  {
    name: 'one-clock-suffices',
    of: 'TI1',
    what: 'a member takes the time from fewer voters than a majority',
    clock(clock) {
      const follow = clock['followMajority'].bind(clock);
      clock['followMajority'] = (readings) => follow(readings, 1);
    },
  },
  {
    name: 'zones-of-group-0-only',
    of: 'HE3',
    what: 'health warns of a zone only if group 0 needs it',
    survey: (survey) => {
      for (const group of survey.groups)
        Object.assign(group, { placement: group.placement && { ...group.placement, target: survey.voters } });
    },
  },
  {
    name: 'spares-take-majority',
    of: 'H10',
    what: 'the planner gives copies to spares as it does to voters',
    control: ({ placer }) => {
      const look = placer.look.bind(placer);
      placer.look = async () => {
        const { hosts, groups, step } = await look();
        const placed = groups.filter(
          ({ isPlaceable, isFounded, placement }) => isPlaceable && (placement || !isFounded),
        );
        const alike = hosts.map((host) => ({ ...host, isSpare: false }));
        return { hosts, groups, step: step && placed.length > 0 ? planGroups(alike, placed) : step };
      };
    },
  },
  {
    name: 'removes-unasked',
    of: 'GR5',
    what: 'a running member is removed without a look at the groups other than 0',
    control: ({ departures }) => {
      departures.objectToRemoval = (_member, done) => done(undefined);
    },
  },
  {
    name: 'restarts-unannounced',
    of: 'MC5',
    what: 'a member asks for its turn without saying that it wants to restart',
    control: (control) =>
      answering<ManagedStanding>(control, MANAGED.standing.name, (standing) => ({
        ...standing,
        isRestarting: false,
      })),
  },
  {
    name: 'replaces-unasked',
    of: 'MC6',
    what: 'a joining machine replaces the member of its name without asking whether that runs',
    admitting: (control) => {
      const members = { ...control.ports.members, ask: () => Promise.reject(new Error('not asked')) };
      return { ...control, ports: { ...control.ports, members } };
    },
  },
  {
    name: 'bad-setting-stays',
    of: 'MC9',
    what: 'only the command takes a setting back that the members cannot start with',
    settings: (settings) => void Object.assign(settings, { takeBack: async () => {} }),
  },
  {
    name: 'key-not-stored',
    of: 'MC10',
    what: 'a member accepts the new key without storing it',
    secrets: ({ keys }) => void Object.assign(keys, { keepOffered() {} }),
  },
  {
    name: 'stage-ends-early',
    of: 'MC11',
    what: 'a member that answers counts as one that has taken the stage up',
    secrets({ steps }) {
      const standings = steps['standings'].bind(steps);
      steps['standings'] = async () =>
        (await standings()).map((one) => ({
          ...one,
          standing: one.standing && { ...one.standing, version: Infinity },
        }));
    },
  },
  {
    name: 'old-ca-counts-for-root',
    of: 'MC12',
    what: 'the old CA counts for a user who gets the role root during the grace period',
    secrets: ({ keys }) => void Object.assign(keys, { unprivileged: (users: string[]) => users }),
  },
  {
    name: 'secret-only-in-memory',
    of: 'MC14',
    what: 'the command calls before it has written root’s new secret down',
    rotating: (_, { pending }) => void Object.assign(pending, { add() {} }),
  },
  {
    name: 'return-needs-quorum',
    of: 'MC16',
    what: 'only a member with a leader helps one that has missed a rotation',
    secrets(secrets) {
      const answer = (Object.getPrototypeOf(secrets) as MachineSecrets).sealedSetup.bind(secrets);
      secrets.sealedSetup = (key) =>
        secrets.keys.parts.ports.cluster.service.hasLeader ? answer(key) : undefined;
    },
  },
  {
    name: 'idle-rotation',
    of: 'MC17',
    what: 'the pending secret of a finished rotation passes for a new one, and the command does not try the old credentials',
    rotating(command) {
      const continues = command['continues'].bind(command);
      command['continues'] = async (last, hasGrace) =>
        (last.stage === 'done' && command.secret !== undefined) || (await continues(last, hasGrace));
      command['check'] = async () => {};
    },
  },
  {
    name: 'ready-before-served',
    of: 'MC15',
    what: 'a member with a new release lets the next one go as soon as it answers',
    settings: ({ turns }) => void Object.assign(turns, { begin() {} }),
  },
  {
    name: 'broken-pod-waits',
    of: 'MS6',
    what: 'an update reaches a broken pod only after the sound ones',
    updating: (update) => void Object.assign(update, { look: () => [] }),
  },
  {
    name: 'silence-counts-as-empty',
    of: 'MS1',
    what: 'a machine without data founds a cluster if no other answers',
    greeting: ({ number, state }) => ({ number, state: state === 'silent' ? 'new' : state }),
  },
  {
    name: 'stops-unannounced',
    of: 'MS3',
    what: 'a member asks whether it may stop without saying that it wants to',
    settings(settings) {
      settings.claimStop = (isTurn) => isTurn();
    },
  },
  {
    name: 'shrinks-unasked',
    of: 'MS4',
    what: 'a surplus member that is down is removed, although a group needs it',
    shrinking: (control) => ({
      ...control,
      departures: Object.create(control.departures, { objectToReplacement: { value: async () => [] } }),
    }),
  },
  {
    name: 'laggard-hides-groups',
    of: 'RC2',
    what: 'a survivor reports only the groups that its state knows',
    recovery: (recovery) => {
      const { copies } = recovery as unknown as { copies: OwnCopies };
      const report = copies.report.bind(copies);
      copies.report = (copyOf) => report(copyOf);
    },
  },
  {
    name: 'listens-to-lost',
    of: 'RC3',
    what: 'the survivors do not note which members are lost',
    recovery: ({ record }) => {
      const update = record.update.bind(record);
      record.update = (facts) => update({ ...facts, lost: [] });
    },
  },
  {
    name: 'crash-forgets-orders',
    of: 'RC5',
    what: 'the orders of a recovery outlast a restart within the process, but no crash',
    recovery: ({ record }, isNewProcess) => {
      if (isNewProcess && record.facts.orders.length > 0) record.update({ orders: [] });
    },
  },
  {
    name: 'former-host-keeps-log',
    of: 'RC8',
    what: 'a former host returns to a recovered group with the log from before',
    recovery: ({ record }) => {
      const update = record.update.bind(record);
      record.update = (facts) => update({ ...facts, outdated: undefined });
    },
  },
];
