/** Whether a running member may be removed. One that is down always may, because it has nothing left to give. */
import { majoritySize } from '@synod/consensus';
import { isOutOfUse } from './group-findings.ts';
import { among, groupsText, idsOf, type Survey, type SurveyedGroup } from './survey.ts';

/** Why not, and what to wait for. Undefined: nothing speaks against it. */
export function objectionToRemoval(survey: Survey, id: string): string | undefined {
  if (among(survey.listed, [id]).every(({ state }) => state === 'down')) return undefined;
  const name = survey.nameOf(id);
  const staying = survey.voters.filter((voter) => voter !== id);
  if (staying.length > 0 && among(survey.listed, staying).every(({ report }) => report?.isWitness))
    return `without ${name}, only witnesses would vote, and they serve no clients. Add another member first`;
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
  if (stalled.length > 0)
    return `${name} is a voter of ${groupsText(stalled)}, where there is no quorum. After its removal there might never be one again. \`synod health\` says what to do first`;
  if (needing.length > 0) {
    const awaited = [
      ...new Set(
        needing.flatMap((group) => stayingIn(group).filter((voter) => !voting(group).includes(voter))),
      ),
    ];
    if (awaited.length === 0)
      return `without ${name}, ${groupsText(needing)} would have no majority. First the copies of removed members must be replaced. \`synod health --wait\` waits for that`;
    return `without ${name}, ${groupsText(needing)} would have no majority. First ${survey.namesOf(awaited)} must run with the same capabilities, vote and keep up. \`synod health --wait\` waits for that`;
  }
  if (survey.members.some(({ report }) => report?.lastCopiesAt.includes(id)))
    return `${name} has the only copy of some data. \`synod health --wait\` waits until others have theirs`;
  const held = unused.filter(({ hosts }) => hosts.includes(id));
  if (held.length > 0)
    return `${name} has data of ${groupsText(held)}, which no member serves, so no other member would get a copy. Start all members with the flags of that capability. To give up this copy, stop ${name} first`;
  return undefined;
}
