/** Says what is wrong with a cluster, and what to do about it: the verdict of its members, and what only the one who asks sees. */
import { counted, listText, millisecondsText } from '../text/quantities.ts';
import { type ClusterGlance, type GlanceMember, leaderOf, majorityOf } from './glance.ts';

export interface ClusterFinding {
  readonly tone: 'good' | 'warn' | 'bad';
  readonly fact: string;
  /** Commands and flags stand between backticks. */
  readonly advice: string;
}

const SYNC_MS_MAX = 100;
const TONES = { failure: 'bad', degraded: 'warn', warning: 'warn' } as const;

/** Only a client such as `synod top` can be without any answer. */
const NO_ANSWER: ClusterFinding = {
  tone: 'bad',
  fact: 'No member answers, so the state of the cluster is not known.',
  advice: 'Check that the members run, and that this machine reaches their client addresses.',
};

/** The first finding gives the verdict. There is always one. */
export function diagnose(glance: ClusterGlance): ClusterFinding[] {
  const { members, health } = glance;
  if (health === undefined && !members.some(({ isReachable }) => isReachable)) return [NO_ANSWER];
  const voters = members.filter(({ isLearner }) => !isLearner);
  const spare = health?.spare ?? voters.filter(({ isReachable }) => isReachable).length - majorityOf(voters);
  const margin =
    spare > 0
      ? [`The cluster survives the loss of ${counted(spare, 'member')}.`, ...(health?.caveats ?? [])].join(
          ' ',
        )
      : 'The cluster stops if a voting member fails.';
  const findings =
    health?.findings.map(({ severity, problem, remedy }) => ({
      tone: TONES[severity],
      fact: problem,
      advice: remedy,
    })) ?? withoutVerdict(glance, margin);
  const leader = health?.groups[0]?.leader ?? leaderOf(glance)?.name;
  if (health?.isOk ?? findings.length === 0)
    findings.unshift({ tone: 'good', fact: `All members are healthy, and ${leader} leads.`, advice: margin });
  return [...findings, ...unseen(glance), ...members.flatMap(slowDisk)];
}

/** For etcd and for older releases, which give none. */
function withoutVerdict(glance: ClusterGlance, margin: string): ClusterFinding[] {
  const gone = glance.members.filter((member) => !member.isReachable && !isHeard(member, glance));
  const findings = alarms(glance);
  if (leaderOf(glance) === undefined)
    findings.unshift({
      tone: 'bad',
      fact: 'There is no leader.',
      advice: 'A majority of the members must run and reach each other.',
    });
  if (gone.length > 0)
    findings.push(
      warning(
        `${namesOf(gone)} cannot be reached.`,
        `${margin} Start ${namesOf(gone)}, or repair the network.`,
      ),
    );
  return findings;
}

function alarms({ alarms, members }: ClusterGlance): ClusterFinding[] {
  return alarms.map(({ member, kind }) => {
    const name = members.find(({ id }) => id === member)?.name ?? member;
    return kind === 'noSpace'
      ? {
          tone: 'bad',
          fact: `Alarm NOSPACE: the store or the memory of ${name} is full, so writes fail.`,
          advice:
            'Delete keys and run `synod compaction now`, or raise the limit that `synod health` names. If the alarm stays, run `synod alarm disarm`.',
        }
      : {
          tone: 'bad',
          fact: `Alarm CORRUPT: the data of ${name} differs from that of the others, so writes fail.`,
          advice: `Stop ${name}, run \`synod rebuild\` on its data directory, start it, and run \`synod alarm disarm\`.`,
        };
  });
}

function unseen(glance: ClusterGlance): ClusterFinding[] {
  const names = namesOf(glance.members.filter((member) => !member.isReachable && isHeard(member, glance)));
  if (names === '') return [];
  return [
    warning(
      `${names} cannot be reached from here, but other members are connected.`,
      `Check the network from here to ${names}, and look for a stalled process.`,
    ),
  ];
}

function isHeard({ id }: GlanceMember, { members }: ClusterGlance): boolean {
  return members.some(({ vitals }) => vitals?.connectedTo?.includes(id));
}

function slowDisk({ name, vitals }: GlanceMember): ClusterFinding[] {
  const syncMs = vitals?.load?.syncMs ?? 0;
  if (syncMs <= SYNC_MS_MAX) return [];
  const fact = `The disk of ${name} takes ${millisecondsText(syncMs)} for a sync.`;
  return [warning(fact, 'Take other work off the disk, or use a faster one.')];
}

const warning = (fact: string, advice: string): ClusterFinding => ({ tone: 'warn', fact, advice });
const namesOf = (members: readonly GlanceMember[]): string => listText(members.map(({ name }) => name));
