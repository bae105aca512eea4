/** Says what is wrong with a cluster, and what to do about it. */
import {
  bytesText,
  counted,
  countText,
  listText,
  millisecondsText,
  percentText,
} from '../text/quantities.ts';
import {
  type ClusterGlance,
  type GlanceMember,
  groupNames,
  hasMajority,
  lagOf,
  leaderOf,
  majorityOf,
  replicaOf,
} from './glance.ts';

export interface ClusterFinding {
  readonly tone: 'good' | 'warn' | 'bad';
  readonly fact: string;
  /** Commands and flags stand between backticks. */
  readonly advice: string;
}

/** Members answer at slightly different moments, so a busy cluster always shows some lag. */
const LAG_ENTRIES_MAX = 5_000;
const SYNC_MS_MAX = 100;
const QUOTA_SHARE_MAX = 0.8;
const DISK_BYTES_FREE_MIN = 512 * 1024 * 1024;

const FREE_SPACE = 'Delete keys and run `synod compaction`, or raise `--quota-backend-bytes`.';
/** Only a client such as `synod top` can be without any answer. */
const NO_ANSWER: ClusterFinding = {
  tone: 'bad',
  fact: 'No member answers, so the state of the cluster is not known.',
  advice: 'Check that the members run, and that this machine reaches their client addresses.',
};

/** The most serious finding comes first. There is always one. */
export function diagnose(glance: ClusterGlance): ClusterFinding[] {
  if (!glance.members.some(({ isReachable }) => isReachable)) return [NO_ANSWER];
  const leader = leaderOf(glance);
  const voters = glance.members.filter(({ isLearner }) => !isLearner);
  const spare = voters.filter(({ isReachable }) => isReachable).length - majorityOf(voters);
  if (leader === undefined) return [whyNoLeader(voters), ...alarms(glance)];
  const margin =
    spare > 0
      ? `The cluster survives the loss of ${counted(spare, 'member')}.`
      : 'The cluster stops if a voting member fails.';
  // A member that does not report may lead a group.
  const allReport = voters.every(({ isReachable, vitals }) => !isReachable || vitals !== undefined);
  const findings = [
    ...alarms(glance),
    ...(allReport ? [...leaderlessGroups(voters), ...missingPrimary(voters)] : []),
    ...unreachable(glance, margin),
    ...glance.members.flatMap((member) => [...troublesOf(member, glance)]),
    ...mixedVersions(glance),
  ];
  return findings.length > 0
    ? findings
    : [{ tone: 'good', fact: `All members are healthy, and ${leader.name} leads.`, advice: margin }];
}

function whyNoLeader(voters: readonly GlanceMember[]): ClusterFinding {
  const because = (cause: string, advice: string): ClusterFinding => ({
    tone: 'bad',
    fact: `There is no leader, because ${cause}.`,
    advice,
  });
  const needed = majorityOf(voters);
  const running = voters.filter(({ isReachable }) => isReachable);
  const missing = voters.filter(({ isReachable }) => !isReachable);
  if (running.length < needed)
    return because(
      `${namesOf(missing)} cannot be reached and an election needs ${needed} of ${counted(voters.length, 'voter')}`,
      `Start ${namesOf(missing)}, or repair the network to ${addressesOf(missing)}. Behind a broken network, the other side may still have a leader.`,
    );
  if (running.every((member) => member.vitals?.connectedTo !== undefined && !hasMajority(member, voters)))
    return because(
      'the members run but cannot reach each other',
      `Check the firewall and the peer certificates for ${addressesOf(running)}.`,
    );
  const slow = running.filter(({ vitals }) => (vitals?.load?.syncMs ?? 0) > SYNC_MS_MAX);
  if (slow.length > 0)
    return because(
      `votes wait for a slow disk on ${namesOf(slow)}`,
      'Take other work off the disk, or raise `--election-timeout`.',
    );
  return because(
    'an election is under way',
    'Wait a few seconds. If it lasts, look for lost packets and overloaded machines, or raise `--election-timeout`.',
  );
}

function alarms({ alarms, members }: ClusterGlance): ClusterFinding[] {
  return alarms.map(({ member, kind }) => {
    const name = members.find(({ id }) => id === member)?.name ?? member;
    return kind === 'noSpace'
      ? {
          tone: 'bad',
          fact: `Alarm NOSPACE: the store of ${name} is full, so writes fail.`,
          advice: `${FREE_SPACE} If the alarm stays, run \`synod alarm disarm\`.`,
        }
      : {
          tone: 'bad',
          fact: `Alarm CORRUPT: the data of ${name} differs from that of the others, so writes fail.`,
          advice: `Stop ${name}, run \`synod rebuild\` on its data directory, start it, and run \`synod alarm disarm\`.`,
        };
  });
}

/** A group that no member has open is out of use. */
function leaderlessGroups(voters: readonly GlanceMember[]): ClusterFinding[] {
  return groupNames(voters).flatMap((group) => {
    const without = voters.filter((member) => replicaOf(member, group) === undefined);
    if (without.length === voters.length || voters.some((member) => replicaOf(member, group)?.leads))
      return [];
    const canElect = voters.length - without.length >= majorityOf(voters);
    const advice = canElect
      ? 'An election is under way.'
      : `A majority must serve it. Start ${namesOf(without)} with the same protocols as the others.`;
    return [{ tone: 'bad', fact: `The group ${group} has no leader.`, advice }];
  });
}

function missingPrimary(voters: readonly GlanceMember[]): ClusterFinding[] {
  const roles = voters.flatMap(({ vitals }) => vitals?.database?.role ?? []);
  if (roles.length === 0 || roles.includes('primary')) return [];
  const advice =
    'A takeover needs some seconds. If it lasts, read the log of the member that leads its group.';
  return [{ tone: 'bad', fact: 'PostgreSQL has no primary.', advice }];
}

function unreachable({ members }: ClusterGlance, margin: string): ClusterFinding[] {
  const missing = members.filter(({ isReachable }) => !isReachable);
  const connected = missing.filter(({ id }) =>
    members.some(({ vitals }) => vitals?.connectedTo?.includes(id)),
  );
  const gone = missing.filter((member) => !connected.includes(member));
  const findings: ClusterFinding[] = [];
  if (gone.length > 0)
    findings.push(
      warning(
        `${namesOf(gone)} cannot be reached.`,
        `${margin} Start ${namesOf(gone)}, or repair the network.`,
      ),
    );
  if (connected.length > 0)
    findings.push(
      warning(
        `${namesOf(connected)} cannot be reached from here, but other members are connected.`,
        `Check the network from here to ${namesOf(connected)}, and look for a stalled process.`,
      ),
    );
  return findings;
}

function* troublesOf(member: GlanceMember, glance: ClusterGlance): Generator<ClusterFinding> {
  const { name, vitals } = member;
  if (vitals === undefined) return;
  const { leader, storeBytesUsed, storeBytesMax, diskBytesFree, load } = vitals;
  const lag = lagOf(member, glance) ?? 0;
  if (leader === undefined)
    yield warning(`${name} does not hear the leader.`, `Check the network to ${addressesOf([member])}.`);
  if (lag > LAG_ENTRIES_MAX)
    yield warning(
      `${name} is ${countText(lag)} entries behind.`,
      'If the number does not fall, check its disk and its network.',
    );
  if (storeBytesMax > 0 && storeBytesUsed > QUOTA_SHARE_MAX * storeBytesMax)
    yield warning(
      `The store of ${name} is at ${percentText(storeBytesUsed / storeBytesMax)} of its quota.`,
      FREE_SPACE,
    );
  if (diskBytesFree !== undefined && diskBytesFree < DISK_BYTES_FREE_MIN)
    yield warning(
      `The disk of ${name} has ${bytesText(diskBytesFree)} left.`,
      'Free some space. A member stops when it cannot write.',
    );
  if (load?.syncMs !== undefined && load.syncMs > SYNC_MS_MAX)
    yield warning(
      `The disk of ${name} takes ${millisecondsText(load.syncMs)} for a sync.`,
      'Take other work off the disk, or use a faster one.',
    );
}

function mixedVersions({ members }: ClusterGlance): ClusterFinding[] {
  const versions = [...new Set(members.flatMap(({ vitals }) => vitals?.version ?? []))];
  if (versions.length < 2) return [];
  return [
    warning(
      `The members run different versions: ${listText(versions)}.`,
      'Finish the upgrade, one member at a time.',
    ),
  ];
}

const warning = (fact: string, advice: string): ClusterFinding => ({ tone: 'warn', fact, advice });
const namesOf = (members: readonly GlanceMember[]): string => listText(members.map(({ name }) => name));
const addressesOf = (members: readonly GlanceMember[]): string =>
  listText(members.flatMap(({ peerUrls }) => peerUrls));
