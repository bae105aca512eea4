/** Whether an upgrade is under way, and what its end waits for. */
import type { Survey } from '@synod/coordination/control/survey.ts';
import { FEATURES_OF_VERSION, FIRST_TRIAL_VERSION } from '@synod/coordination/versions/versions-module.ts';
import type { ListedObserver } from '@synod/dashboard/glance/observer-tree.ts';
import type { UpgradeVerdict } from '@synod/dashboard/glance/upgrade.ts';

export function upgradeVerdict(
  { members }: Survey,
  observers: readonly ListedObserver[],
  clusterVersion: number,
): UpgradeVerdict {
  const trials = members.flatMap(({ report }) => report?.trial ?? []);
  const highest = Math.max(clusterVersion, ...trials.map(({ version }) => version));
  const lateMembers = members.filter(({ report }) => report?.trial?.version !== highest);
  // Versions before the first trial rise without one.
  const isBeforeTrials = clusterVersion < FIRST_TRIAL_VERSION - 1;
  const nextVersion = isBeforeTrials ? FIRST_TRIAL_VERSION - 1 : highest;
  const leftMs = isBeforeTrials
    ? 0
    : Math.max(...trials.map(({ leftMs }) => leftMs ?? Number.POSITIVE_INFINITY));
  const present = observers.filter(({ version }) => version !== undefined);
  const late = [...lateMembers, ...present.filter(({ version }) => version! < highest)];
  const hasWayBack = clusterVersion < nextVersion;
  return {
    clusterVersion,
    nextVersion,
    hasWayBack,
    awaited: hasWayBack ? late.map(({ name, id }) => name || id) : [],
    trialSecondsLeft: hasWayBack && Number.isFinite(leftMs) ? Math.ceil(leftMs / 1_000) : undefined,
    waiting: Object.entries(FEATURES_OF_VERSION).flatMap(([version, features]) =>
      Number(version) > clusterVersion && Number(version) <= nextVersion ? features : [],
    ),
    observers: Object.fromEntries(
      [...Map.groupBy(present, ({ version }) => version)].map(([version, { length }]) => [version, length]),
    ),
  };
}
