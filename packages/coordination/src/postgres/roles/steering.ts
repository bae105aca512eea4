/**
 * The group's leader decides who becomes the primary. A wrong choice costs time, never data: the takeover in the log
 * fences the old primary in any case.
 */
import type { MemberId } from '@synod/consensus';
import { QUESTION_MS, SIGN_OF_LIFE_MS } from '../limits.ts';
import { foundedDatabase } from '../log/log-state.ts';
import { catchUp } from '../reign/reign.ts';
import type { LinkWatch } from './link-watch.ts';
import { findMember, otherVoters, type RolePorts, type SupervisorReport } from './role-ports.ts';

export function reigns(role: SupervisorReport['role'] | undefined): boolean {
  return ['primary', 'promoting', 'recovering', 'founding', 'upgrading'].includes(role ?? '');
}

/**
 * Gives leadership to the member that is or should become the primary.
 * @returns the reign that this member should end by a takeover; undefined if it should not
 */
export async function steer(
  parts: RolePorts,
  own: SupervisorReport,
  linkWatch: LinkWatch,
): Promise<number | undefined> {
  const { replica, archive, peers, self } = parts;
  const { role, transferring } = replica.status();
  if (role !== 'leader' || transferring || reigns(own.role) || !(await catchUp(replica))) return undefined;
  const { reign, primary = self, phase } = archive.state;
  // A takeover would waste the upgrade, which keeps its machine busy.
  const patienceMs = phase === 'upgrading' ? QUESTION_MS : SIGN_OF_LIFE_MS;
  // An election alone is no reason to end all sessions.
  if (
    otherVoters(parts).includes(primary) &&
    phase !== 'upgraded' &&
    reigns((await peers.report(primary, patienceMs))?.role)
  ) {
    followPrimary(parts, primary);
    return undefined;
  }
  // A witness reaches the site at which the other groups are served.
  const better = linkWatch.shouldPassOn(parts.clock.nowMs())
    ? parts.links.successor(replica.status())
    : await betterChoice(parts, own);
  if (better === undefined) return own.isStopping || own.isResting ? undefined : reign;
  replica.transferLeadership(better);
  return undefined;
}

/** A witness leads only until it finds a member with a server. The transfer brings that member up to date first (W6). */
export async function steerAsWitness(
  parts: Pick<RolePorts, 'replica' | 'archive' | 'peers' | 'self' | 'reaches'>,
): Promise<void> {
  const { replica, archive, peers } = parts;
  const { role, transferring } = replica.status();
  if (role !== 'leader' || transferring || !(await catchUp(replica))) return;
  const { primary, successor } = archive.state;
  const others = await Promise.all(
    otherVoters(parts)
      .filter(parts.reaches)
      .map(async (id) => ({ id, report: await peers.report(id, QUESTION_MS) })),
  );
  const reigning = others.find(({ id, report }) => id === primary && reigns(report?.role));
  if (reigning !== undefined) return followPrimary(parts, reigning.id);
  const choices = others.flatMap(({ id, report }) =>
    report === undefined || report.role === 'witness' || report.isStopping
      ? []
      : {
          id,
          merit:
            Number(report.role === 'standby' && !report.isResting) +
            Number(report.isFit) * (id === successor ? 2 : 1),
        },
  );
  const [best] = choices.sort((a, b) => b.merit - a.merit);
  if (best !== undefined) replica.transferLeadership(best.id);
}

/** The log stands still during a transfer. A primary that lags proposes through this member until it has caught up. */
function followPrimary(
  { replica, archive }: Pick<RolePorts, 'replica' | 'archive'>,
  primary: MemberId,
): void {
  const { progress, commitIndex } = replica.status();
  const hasCaughtUp = progress.some(({ id, matchIndex }) => id === primary && matchIndex >= commitIndex);
  if (hasCaughtUp && archive.state.phase !== 'draining') replica.transferLeadership(primary);
}

async function betterChoice(parts: RolePorts, own: SupervisorReport): Promise<MemberId | undefined> {
  const { archive } = parts;
  const others = otherVoters(parts);
  if (foundedDatabase(archive.state) === undefined) {
    if (own.hasRestored) return undefined;
    const isBetter = (other: SupervisorReport): boolean =>
      other.hasRestored ||
      (own.problem !== undefined && other.problem === undefined && other.role !== 'witness');
    return findMember(parts, others, isBetter, QUESTION_MS);
  }
  const successor = await findMember(
    parts,
    others.filter((id) => id === archive.state.successor),
    ({ isFit }) => isFit,
    QUESTION_MS,
  );
  if (successor !== undefined || own.isFit) return successor;
  const canServe = ({ role, isStopping, isResting }: SupervisorReport): boolean =>
    role === 'standby' && !isStopping && !isResting;
  const isBetter = (other: SupervisorReport): boolean => other.isFit || (canServe(other) && !canServe(own));
  return findMember(parts, others, isBetter, SIGN_OF_LIFE_MS);
}
