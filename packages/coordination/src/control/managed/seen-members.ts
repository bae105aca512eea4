/** The voters and spares of a survey, as autopilot's planner needs them. */
import type { SeenMember } from '../../autopilot/planner.ts';
import { isPlainLearner, servesClients } from '../../state/values.ts';
import { among, isOn, isOutOfUse, type Survey } from '../survey.ts';

/** The leader of a group without a store runs a server, whose sessions end with its lead. */
const SERVER_WEIGHT = 1_000;

export function seenMembers(survey: Survey): SeenMember[] {
  const groups = survey.groups.filter((group) => group.isFounded && !isOutOfUse(survey, group));
  const running = among(survey.listed, survey.voters).filter(({ report }) => report !== undefined);
  return survey.listed
    .filter((member) => !isPlainLearner(member))
    .map((member) => {
      const { id, state, report } = member;
      return {
        id,
        name: survey.nameOf(id),
        isSpare: member.isLearner,
        isWitness: !servesClients(member),
        zone: report?.zone,
        isSilent: state === 'down' && !survey.members.some((other) => other.report?.reaches.includes(id)),
        isReady:
          report !== undefined &&
          groups.every((group) => !isOn(group, id) || group.current.includes(member)) &&
          running.every((voter) => report.reaches.includes(voter.id)) &&
          report.findings.every(({ severity }) => severity !== 'failure'),
        isVoting: groups.every(
          ({ placement, voterSets }) => placement || voterSets.every((voters) => voters.includes(id)),
        ),
        leadWeight: groups
          .filter(({ newest }) => newest?.leader === id)
          .reduce((sum, { name }) => sum + (report?.replicas[name]?.store ? 1 : SERVER_WEIGHT), 0),
      };
    });
}
