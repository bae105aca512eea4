/** What a member and an observer of a managed cluster do differently. One role is chosen for each start. */

import { isDeepStrictEqual } from 'node:util';
import { isSpare } from '@synod/coordination';
import { askForRole } from '@synod/coordination/control/managed/admission.ts';
import { Autopilot, type AutopilotSettings } from '@synod/coordination/control/managed/autopilot.ts';
import { isObserversTurn, type RestartTurns } from '@synod/coordination/control/managed/restart-turn.ts';
import { MANAGED, TRIAL_MS } from '@synod/coordination/control/managed/standings.ts';
import type { MemberControl } from '@synod/coordination/control/member-control.ts';
import { FETCH_KEYS, type MemberKeys } from '@synod/coordination/control/rotation/member-keys.ts';
import { RotationSteps } from '@synod/coordination/control/rotation/rotation-steps.ts';
import type { ClusterSetup } from '@synod/coordination/setup/setup-module.ts';
import { NOTICE_POLL_MS } from '@synod/network/tls/limits.ts';
import type { Capability } from '../../host/contract/capability.ts';
import { membersOf } from '../../host/health.ts';
import type { Host } from '../../host/host.ts';
import type { OwnCall } from '../../host/own-calls.ts';
import { AutopilotService } from './autopilot-service.ts';
import { clusterActions } from './cluster-calls.ts';
import { CLUSTER_CALLS, JOIN_CALLS, SECRET_CALLS } from './declared-calls.ts';
import { joinActions } from './join-calls.ts';
import { OBSERVER_REPORT_MS } from './limits.ts';
import type { MemberHome } from './member-home.ts';
import { serveMissedSecrets } from './missed-secrets.ts';
import { askParts } from './revocations.ts';

export interface ManagedRole {
  /** False: its state may have an older setup than a token has brought. */
  knowsSetup(): boolean;
  /** Resolves to whether it has its place in the cluster. Call it often, and never twice at once. */
  takePlace(): Promise<boolean>;
  steer(): Promise<void>;
  /** As `MemberKeys.take`. */
  takeKey(setup: ClusterSetup): Promise<void>;
  /** Takes the next step of a rotation of secrets. */
  rotate(): Promise<void>;
  isTurnToRestart(version: number): Promise<boolean>;
  /** Tells when it takes new settings. */
  readonly restartText: string;
}

interface RoleParts {
  readonly capabilities: readonly Capability[];
  readonly host: Host;
  readonly control: MemberControl;
  readonly home: MemberHome;
  readonly keys: MemberKeys;
  /** Whether `cluster.key` counts as a join token. */
  readonly admitsByKey: boolean;
  readonly settings: () => AutopilotSettings;
  readonly turns: RestartTurns;
}

export function takeRole(parts: RoleParts): ManagedRole {
  return parts.home.record.observes === undefined ? memberRole(parts) : observerRole(parts);
}

function memberRole({
  capabilities,
  host,
  control,
  home,
  keys,
  admitsByKey,
  settings,
  turns,
}: RoleParts): ManagedRole {
  const { ports } = control;
  const spareCount = (): number => ports.cluster.machine.directory.list().filter(isSpare).length;
  const { observe } = new AutopilotService(host, settings, spareCount);
  const autopilot = new Autopilot({ ...control, settings, observe });
  const parts = { capabilities, host, ports, home };
  const rotation = new RotationSteps({
    ...keys.parts,
    observersMs: () =>
      host.observers.roster.size > 0 ? OBSERVER_REPORT_MS * host.service.distanceFactor : 0,
    closingMs: 2 * NOTICE_POLL_MS,
    async revokeElsewhere(members, revoking) {
      const { troubles } = await askParts(parts, members, revoking);
      if (troubles.length > 0) throw new Error(troubles.join('; '));
    },
  });
  const own = host.config.capabilities;
  keys.serve(() =>
    capabilities
      .map(({ name, managed }) => (name in own ? managed?.objectToGrace?.(own[name]) : undefined))
      .find(Boolean),
  );
  serveMissedSecrets(host, home);
  host.calls.serve(CLUSTER_CALLS, () => clusterActions(parts));
  host.calls.serve(SECRET_CALLS, async () =>
    (await import('./secret-calls.ts')).secretActions(parts, rotation),
  );
  host.calls.serve(JOIN_CALLS, () => joinActions(host, control, admitsByKey));
  return {
    knowsSetup: () => true,
    async takePlace() {
      if (host.service.isLearner) await askForRole(ports, settings().voters);
      return !host.service.isLearner;
    },
    steer: () => autopilot.steer(),
    takeKey: (setup) => keys.take(setup),
    rotate: () => rotation.advance(),
    isTurnToRestart: (version) => turns.isTurnForSettings(control, version),
    restartText:
      'It restarts as soon as the others can do without it, unless the settings have failed at one of them.',
  };
}

function observerRole({ host, control, home, keys }: RoleParts): ManagedRole {
  const { uplink } = host.health;
  const passUp = (call: OwnCall) => uplink.call(call, TRIAL_MS);
  host.calls.passOn(CLUSTER_CALLS, passUp);
  host.calls.passOn(JOIN_CALLS, passUp);
  host.calls.passOn(SECRET_CALLS, passUp);
  return {
    knowsSetup: () => host.observers.isEnrolled,
    // A repair begins with these URLs, and the members of the first start may all be gone by then.
    async takePlace() {
      const observes = (await membersOf(host.service)).flatMap(({ peerUrls }) => peerUrls);
      if (observes.length > 0 && !isDeepStrictEqual(observes, home.record.observes))
        home.update({ observes });
      return true;
    },
    steer: async () => {},
    takeKey: (setup) => keys.take(setup, () => uplink.ask(FETCH_KEYS, {})),
    rotate: async () => {},
    isTurnToRestart: (version) =>
      isObserversTurn(control.ports, version, () => uplink.ask(MANAGED.standings, {})),
    restartText: 'Observers restart in turns, within three minutes after the members.',
  };
}
