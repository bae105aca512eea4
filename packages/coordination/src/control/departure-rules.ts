/**
 * Whether the cluster can do without some members. A stop, a restart, a replacement and a removal have different rules, which stand
 * here side by side. Members are given by id. The server puts the obstacles into words.
 */

import { majoritySize } from '@synod/consensus';
import { namespaceOfGroup } from '../namespaces/namespaces-module.ts';
import type { StoreReport } from './copy-facts.ts';
import type { OwnFinding } from './ports.ts';
import {
  among,
  areWitnesses,
  idsOf,
  isOutOfUse,
  type Survey,
  type SurveyedGroup,
  spareOf,
} from './survey.ts';

export type GroupFailure = { readonly group: SurveyedGroup } & (
  | { readonly kind: 'notServed' }
  /** Too few of `voters` would run and keep up. */
  | { readonly kind: 'noMajority'; readonly voters: readonly string[] }
  /** The majority would hold, but witnesses serve no clients. */
  | { readonly kind: 'onlyWitnesses' }
  /** No member serves the group, and too few would have its data to serve it again. */
  | { readonly kind: 'tooFewHolders' }
);

export type StoreFailure = { readonly group: SurveyedGroup } & (
  | { readonly kind: 'storesDiffer' }
  | { readonly kind: 'alarm'; readonly alarm: StoreReport['alarms'][number] }
);

/** Why requests fail, or would fail. */
export type ClusterFailure =
  | GroupFailure
  | StoreFailure
  | { readonly kind: 'memberFails'; readonly member: string; readonly finding: OwnFinding }
  | { readonly kind: 'capabilityFails' | 'lackOfDisks'; readonly finding: OwnFinding };

export type RemovalObstacle =
  | { readonly kind: 'onlyWitnesses' | 'lastCopy' }
  /** `noQuorum`: they could not follow the removal. `unservedData`: no other member would get a copy of them. */
  | { readonly kind: 'noQuorum' | 'unservedData'; readonly groups: readonly SurveyedGroup[] }
  /** `awaited` must first vote and keep up. If there are none, removed members' copies must first be replaced. */
  | {
      readonly kind: 'noNextMajority';
      readonly groups: readonly SurveyedGroup[];
      readonly awaited: readonly string[];
    };

/** The cluster as if these members were destroyed. With none, the cluster as it is. */
export interface Supposition {
  readonly survey: Survey;
  readonly without: readonly string[];
  /** Their answers for the same `without`. */
  readonly ofCapabilities: readonly OwnFinding[];
}

/** The rule for a stop, which `synod health --without` answers: nothing may fail. */
export function failuresIn({ survey, without, ofCapabilities }: Supposition): ClusterFailure[] {
  const failing = (findings: readonly OwnFinding[] = []) =>
    findings.filter(({ severity }) => severity === 'failure');
  return [
    ...survey.listed
      .filter(({ id }) => !without.includes(id))
      .flatMap(({ id: member, report }) =>
        failing(report?.findings).map(
          (finding): ClusterFailure => ({ kind: 'memberFails', member, finding }),
        ),
      ),
    ...survey.groups.flatMap((group) => groupFailure(survey, group, without) ?? []),
    ...survey.groups.flatMap((group) => storeFailures(survey, group)),
    ...failing(ofCapabilities).map(
      (finding): ClusterFailure => ({
        kind: finding.isLackOfDisks ? 'lackOfDisks' : 'capabilityFails',
        finding,
      }),
    ),
  ];
}

/** The rule for a member that autopilot or a new machine replaces (O10, MC6). The new member cures a lack of disks, and serves clients. */
export function obstaclesToReplacement(supposed: Supposition): ClusterFailure[] {
  return failuresIn(supposed).filter(
    (failure) => failure.kind !== 'lackOfDisks' && failure.kind !== 'onlyWitnesses' && !isFullness(failure),
  );
}

/** A full member still has its data and its vote. A larger machine may be the cure. */
function isFullness(failure: ClusterFailure): boolean {
  if (failure.kind === 'alarm') return failure.alarm.kind === 'noSpace';
  return failure.kind === 'memberFails' && failure.finding.isLackOfMemory === true;
}

/** The rule for a restart with new settings (MC5). */
export function obstaclesToRestart(supposed: Supposition, now: Supposition): ClusterFailure[] {
  // In a layout that needs every disk, no wait would spare the uploads.
  if (now.ofCapabilities.some(({ isCaveat }) => isCaveat) && obstaclesToReplacement(supposed).length === 0)
    return [];
  // The new settings may be the cure for what fails already. Then it is enough that no group loses its majority.
  const { survey, without } = supposed;
  const losesMajority = (group: SurveyedGroup): boolean => {
    const voters = [...new Set(group.voterSets.flat())];
    const voting = idsOf(among(group.current, voters));
    const needed = majoritySize(voters.length);
    const left = voting.filter((id) => !without.includes(id));
    return !isOutOfUse(survey, group) && voting.length >= needed && left.length < needed;
  };
  if (failuresIn(now).length > 0 && !survey.groups.some(losesMajority)) return [];
  // No wait would help a group whose other hosts are witnesses.
  return failuresIn(supposed).filter(({ kind }) => kind !== 'onlyWitnesses');
}

/** The rule for `synod member remove` (GR5). A member that is down may always go, because it has nothing left to give. */
export function obstacleToRemoval(survey: Survey, id: string): RemovalObstacle | undefined {
  if (among(survey.listed, [id]).every(({ state }) => state === 'down')) return undefined;
  const staying = survey.voters.filter((voter) => voter !== id);
  if (staying.length > 0 && areWitnesses(among(survey.listed, staying))) return { kind: 'onlyWitnesses' };
  const unused = survey.groups.filter((group) => isOutOfUse(survey, group));
  const used = survey.groups.filter((group) => group.isFounded && !unused.includes(group));
  const stayingIn = ({ placement }: SurveyedGroup): string[] =>
    placement === undefined
      ? staying
      : idsOf(among(survey.listed, placement.hosts)).filter((host) => host !== id);
  const voting = (group: SurveyedGroup): string[] =>
    idsOf(among(group.current, stayingIn(group))).filter((voter) =>
      group.voterSets.every((voters) => voters.includes(voter)),
    );
  // A group with a placement keeps its number of copies, if there are members for them.
  const nextSize = ({ placement }: SurveyedGroup): number =>
    placement === undefined ? staying.length : Math.min(placement.hosts.length, survey.listed.length - 1);
  // A group follows the list of members only with a quorum of its present voters, and then needs one of the next.
  const needing = used.filter(
    (group) => group.voterSets.flat().includes(id) && voting(group).length < majoritySize(nextSize(group)),
  );
  const stalled = needing.filter(({ isServed }) => !isServed);
  if (stalled.length > 0) return { kind: 'noQuorum', groups: stalled };
  if (needing.length > 0) {
    const awaited = needing.flatMap((group) =>
      stayingIn(group).filter((one) => !voting(group).includes(one)),
    );
    return { kind: 'noNextMajority', groups: needing, awaited: [...new Set(awaited)] };
  }
  if (survey.members.some(({ report }) => report?.lastCopiesAt.includes(id))) return { kind: 'lastCopy' };
  const held = unused.filter(({ hosts }) => hosts.includes(id));
  return held.length > 0 ? { kind: 'unservedData', groups: held } : undefined;
}

export function groupFailure(
  survey: Survey,
  group: SurveyedGroup,
  without: readonly string[],
): GroupFailure | undefined {
  const stays = (id: string): boolean => !without.includes(id);
  if (isOutOfUse(survey, group)) {
    const holders = survey.voters.filter((id) => group.hosts.includes(id));
    const needed = majoritySize(survey.voters.length);
    const isHarmed = holders.length >= needed && holders.filter(stays).length < needed;
    return isHarmed ? { kind: 'tooFewHolders', group } : undefined;
  }
  if (!group.isServed) return { kind: 'notServed', group };
  if (without.length === 0) return undefined;
  const left = group.current.filter(({ id }) => stays(id));
  const voters = [...new Set(group.voterSets.flat())];
  if (spareOf(left, group.voterSets) < 0) return { kind: 'noMajority', group, voters };
  // A move or a change of members may end at any moment. A member gets its vote only while it keeps up.
  const second = survey.secondVoters.filter((id) => !stays(id)).slice(0, 1);
  const next = group.placement?.target ?? [...survey.voters, ...second];
  const able = next.filter((id) => (voters.includes(id) ? idsOf(left).includes(id) : stays(id)));
  if (able.length < majoritySize(next.length)) return { kind: 'noMajority', group, voters: next };
  return areWitnesses(left) ? { kind: 'onlyWitnesses', group } : undefined;
}

export function storeFailures(survey: Survey, group: SurveyedGroup): StoreFailure[] {
  const { name, newest } = group;
  // A tenant that fills its quota must not hold up restarts and autopilot.
  const alarms = (newest?.store?.alarms ?? []).filter(
    ({ kind }) => kind !== 'noSpace' || namespaceOfGroup(name) === undefined,
  );
  const isDisputed = survey.listed.some(({ report }) => report?.disputed.includes(name));
  return [
    ...(isDisputed ? [{ kind: 'storesDiffer', group } as const] : []),
    ...alarms.map((alarm) => ({ kind: 'alarm', group, alarm }) as const),
  ];
}
