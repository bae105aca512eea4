/** Says why the cluster cannot do without a member. */
import { unreachable } from '@synod/consensus';
import type { ObstacleWords } from '@synod/coordination/control/departures.ts';
import { groupsText, ofGroupFailure, ofStoreFailure } from './group-findings.ts';

const WAIT = '`synod health --wait` waits';

export const OBSTACLE_WORDS: ObstacleWords = {
  ofFailure(failure, { survey, without }) {
    if (failure.kind === 'memberFails') return `${survey.nameOf(failure.member)}: ${failure.finding.problem}`;
    if ('finding' in failure) return failure.finding.problem;
    if (failure.kind === 'storesDiffer' || failure.kind === 'alarm')
      return ofStoreFailure(failure, survey).problem;
    return `In group ${failure.group.name}, ${ofGroupFailure(failure, survey, without).problem}`;
  },

  ofRemoval(obstacle, survey, member) {
    const name = survey.nameOf(member);
    switch (obstacle.kind) {
      case 'onlyWitnesses':
        return `without ${name}, only witnesses would vote, and they serve no clients. Add another member first`;
      case 'noQuorum':
        return `${name} is a voter of ${groupsText(obstacle.groups)}, where there is no quorum. After its removal there might never be one again. \`synod health\` says what to do first`;
      case 'noNextMajority': {
        const first =
          obstacle.awaited.length === 0
            ? 'the copies of removed members must be replaced'
            : `${survey.namesOf(obstacle.awaited)} must run with the same capabilities, vote and keep up`;
        return `without ${name}, ${groupsText(obstacle.groups)} would have no majority. First ${first}. ${WAIT} for that`;
      }
      case 'lastCopy':
        return `${name} has the only copy of some data. ${WAIT} until others have theirs`;
      case 'unservedData':
        return `${name} has data of ${groupsText(obstacle.groups)}, which no member serves, so no other member would get a copy. Start all members with the flags of that capability. To give up this copy, stop ${name} first`;
      default:
        return unreachable(obstacle);
    }
  },
};
