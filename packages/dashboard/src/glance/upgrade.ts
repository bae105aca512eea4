/** How far an upgrade has come, in the words of `synod upgrade status`, `synod health` and the dashboard. */
import { counted, durationText, listText } from '../text/quantities.ts';
import type { HealthVerdict } from './verdict.ts';

export interface UpgradeVerdict {
  readonly clusterVersion: number;
  /** The latest cluster version that a member understands. */
  readonly nextVersion: number;
  /** The cluster version has not risen to `nextVersion`. */
  readonly hasWayBack: boolean;
  /** The names of the members and observers that hold the rise back. They run an earlier release, or are members that do not answer. */
  readonly awaited: readonly string[];
  /** Until the cluster version rises by itself, once nobody is awaited. Undefined: only `synod upgrade finish` raises it. */
  readonly trialSecondsLeft?: number | undefined;
  /** The features that need the rise. */
  readonly waiting: readonly string[];
  /** How many present observers understand each cluster version. */
  readonly observers: Readonly<Record<number, number>>;
}

const NAMES_SHOWN = 8;
const DAY_SECONDS = 86_400;

/** The middle number of a release is its cluster version. */
export function releaseOfVersion(clusterVersion: number): string {
  return `0.${clusterVersion}`;
}

export function versionOfRelease(release: string): number {
  return Number(release.split('.')[1]);
}

export function releaseSentences({ members = [], upgrade }: HealthVerdict): string[] {
  return [
    ...[...Map.groupBy(members, ({ release }) => release)].flatMap(([release, running]) =>
      release === undefined ? [] : `Release ${release} runs on ${listText(running.map(({ name }) => name))}.`,
    ),
    ...Object.entries(upgrade?.observers ?? {}).map(
      ([version, count]) =>
        `Release ${releaseOfVersion(Number(version))} runs on ${counted(count, 'observer')}.`,
    ),
  ];
}

/** None if no upgrade is under way. */
export function wayBackSentences(upgrade: UpgradeVerdict | undefined): string[] {
  if (!upgrade?.hasWayBack) return [];
  const { clusterVersion, nextVersion, waiting, observers, awaited } = upgrade;
  // Nearly every such cluster is new, and one of its founders has yet to start.
  if (clusterVersion === 1)
    return [`The cluster version is still 1. It waits for ${listText(awaited) || 'the leader'}.`];
  return [
    `The way back to release ${releaseOfVersion(clusterVersion)} is open: the cluster version is still ${clusterVersion}.`,
    `It rises to ${nextVersion} ${whenText(upgrade)}.`,
    ...(clusterVersion in observers
      ? ['An observer that has been away for ten minutes does not hold that back.']
      : []),
    waiting.length === 0 ? 'No feature waits for that.' : `These wait for that: ${listText(waiting)}.`,
  ];
}

export function awaitedText({ awaited, nextVersion }: UpgradeVerdict): string {
  const more = awaited.length - NAMES_SHOWN;
  const names = [...awaited.slice(0, NAMES_SHOWN), ...(more > 0 ? [`${more} more`] : [])];
  return `release ${releaseOfVersion(nextVersion)} runs on ${listText(names)} too`;
}

function whenText(upgrade: UpgradeVerdict): string {
  const { awaited, trialSecondsLeft: seconds } = upgrade;
  const once = awaited.length === 0 ? '' : `once ${awaitedText(upgrade)}, `;
  if (seconds === 0) return `${once}by itself`;
  const byItself =
    seconds === undefined
      ? ''
      : `, or by itself ${once ? 'after the trial' : `in ${durationText(roundedToDays(seconds))}`}`;
  return `${once}with \`synod upgrade finish\`${byItself}`;
}

/** `durationText` rounds down, and would call a trial that has just begun 6 days. */
function roundedToDays(seconds: number): number {
  return seconds < 2 * DAY_SECONDS ? seconds : Math.round(seconds / DAY_SECONDS) * DAY_SECONDS;
}
