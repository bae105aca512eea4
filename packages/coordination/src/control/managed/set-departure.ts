/** How the members of a set stop and leave, although their platform ends any number of them at once (MS3, MS4). */
import { majoritySize } from '@synod/consensus';
import type { MemberFacts } from '../../state/values.ts';
import type { MemberControl } from '../member-control.ts';
import { type ControlPorts, ControlRefusal } from '../ports.ts';
import { type Remedies, removeDead, removeMember } from './admission.ts';
import type { RollingSettings } from './rolling-settings.ts';
import { type StandingMember, standingsOf } from './standings.ts';

/** A member stops without a turn when `allStop` has held for this long. One late answer must not count as an outage. */
export const ALL_STOP_MS = 8_000;

const REMEDIES: Remedies = {
  runs: 'Stop it.',
  isNeeded: (id) =>
    `Make the set larger again, so that the member comes back. If its disk is lost, run \`synod member remove ${id}\`.`,
};

export interface SetShape {
  /** Undefined: the platform does not answer. */
  readonly size: number | undefined;
  /** Undefined: the member has joined with a token, and is not of the set. */
  numberOf(member: MemberFacts): number | undefined;
}

/** The size 0 stops the cluster, and removes nobody. */
function isSurplus({ size, numberOf }: SetShape, member: MemberFacts): boolean {
  return size !== undefined && size > 0 && (numberOf(member) ?? -1) >= size;
}

/** `removal`: it waits until it is removed, and has handed over its data. `turn`: the others cannot do without it yet. */
export type StopWait = 'removal' | 'turn';

/** For a member that was asked to stop. */
export class SetStop {
  private readonly settings: RollingSettings;
  /** By the last size that the platform has told. */
  private isSurplus = false;
  private allStopSinceMs: number | undefined;

  constructor(settings: RollingSettings) {
    this.settings = settings;
    settings.isStopping = true;
  }

  /** Resolves to undefined when the member may stop. Otherwise call it again after a random pause. */
  async look(control: MemberControl, shape: SetShape, isServing: boolean): Promise<StopWait | undefined> {
    const { cluster, nowMs } = control.ports;
    const { memberId: self, isLearner } = cluster.service;
    const facts = cluster.machine.directory.member(self);
    if (shape.size !== undefined) this.isSurplus = facts !== undefined && isSurplus(shape, facts);
    const leaves = this.isSurplus || cluster.machine.directory.standing(self) === 'leaving';
    // A surplus machine is not started again, so it stays also without a majority. Only the end of the whole set lets it go.
    if (leaves && shape.size) return 'removal';
    if (!leaves && (!isServing || isLearner)) return undefined;
    const mayStop = await this.settings.claimStop(async () => {
      const members = await standingsOf(control.ports);
      this.allStopSinceMs = allStop(members) ? (this.allStopSinceMs ?? nowMs()) : undefined;
      const isOver = nowMs() - (this.allStopSinceMs ?? nowMs()) >= ALL_STOP_MS;
      return isOver || (!leaves && (await this.settings.turns.isTurn(control, members)));
    });
    return mayStop ? undefined : leaves ? 'removal' : 'turn';
  }
}

/** No wait keeps such a cluster serving: it has no majority, or all members that run were asked to stop. */
function allStop(members: readonly StandingMember[]): boolean {
  const voters = members.filter(({ isLearner }) => !isLearner);
  const running = voters.flatMap(({ standing }) => standing ?? []);
  return running.length < majoritySize(voters.length) || running.every(({ isStopping }) => isStopping);
}

/**
 * At the leader: removes one surplus member that is down or was asked to stop. A member that simply runs may know of a larger size.
 * Rejects with ControlRefusal while the cluster needs the member.
 */
export async function removeSurplus(control: MemberControl, shape: SetShape): Promise<void> {
  const { ports } = control;
  const { directory } = ports.cluster.machine;
  if (directory.leaving().length > 0 || !directory.list().some((member) => isSurplus(shape, member))) return;
  const surplus = (await standingsOf(ports))
    .filter((member) => isSurplus(shape, member))
    .sort((one, other) => shape.numberOf(other)! - shape.numberOf(one)!);
  const dead = surplus.find(({ id, standing }) => standing === undefined && !ports.reaches(id));
  const member = dead ?? surplus.find(({ standing }) => standing?.isStopping);
  if (member === undefined) return;
  await (member === dead ? removeDead(control, member, REMEDIES) : removeMember(ports, member.id));
  ports.log.info('removed a member, because the set has become smaller', {
    name: member.name,
    'member-id': member.id,
  });
}

/** A set that was made smaller while it was down may be unable to remove anybody. @throws ControlRefusal */
export function requireMajority({ cluster, reaches }: ControlPorts, shape: SetShape): void {
  const voters = cluster.machine.directory.list().filter(({ isLearner }) => !isLearner);
  const possible = voters.filter((voter) => !isSurplus(shape, voter) || reaches(voter.id));
  if (possible.length < majoritySize(voters.length))
    throw new ControlRefusal(
      'failedPrecondition',
      `the size is ${shape.size}, which is no majority of the cluster's ${voters.length} voters. Set the size or the replicas to ${voters.length} again, and lower them when the cluster serves`,
    );
}
