/** What the command and the members ask about an upgrade. The attempt lives at the primary, so it outlasts any connection. */
import { type MemberId, unreachable } from '@synod/consensus';
import { QUESTION_MS, STALL_MS } from '@synod/coordination/postgres/limits.ts';
import { databaseOf } from '@synod/coordination/postgres/log/log-state.ts';
import { catchUp } from '@synod/coordination/postgres/reign/reign.ts';
import type {
  UpgradeAttempt,
  UpgradeOrder,
  UpgradeProgress,
} from '@synod/coordination/postgres/roles/upgrade-attempt.ts';
import type { UpgradeAnswers, UpgradeQuestion, UpgradeView } from '../roles/upgrade-terms.ts';
import { availableMajors } from '../server/programs.ts';
import { tryVersion, type UpgradeRouter } from './member-checks.ts';
import { beginAttempt } from './upgrade-steps.ts';

/** The cluster version from which all members know these questions, and the entries of an upgrade. */
const UPGRADE_VERSION = 10;

export async function answerAboutUpgrade(
  router: UpgradeRouter,
  question: UpgradeQuestion,
): Promise<UpgradeAnswers[keyof UpgradeAnswers]> {
  const { parts, upgrade } = router.supervisor;
  switch (question.about) {
    case 'majors':
      return availableMajors(parts.settings);
    case 'trial':
      await tryVersion(parts, question.needs);
      return null;
    case 'begin':
      return attemptFor(router, question).progress;
    case 'progress':
    case 'cancel':
      if (upgrade === undefined) return null;
      if (upgrade.progress.id !== question.id)
        return {
          ...upgrade.progress,
          lines: [],
          ending: { failure: 'Another attempt has begun since this one ended' },
        };
      if (question.about === 'cancel') upgrade.abort('The upgrade was cancelled');
      return upgrade.progress;
    default:
      return unreachable(question);
  }
}

/** At any member: has the primary begin an attempt, or joins the one under way. */
export async function beginUpgrade(
  router: UpgradeRouter,
  order: UpgradeOrder,
  names: ReadonlyMap<MemberId, string>,
): Promise<UpgradeProgress> {
  const { archive, changes, clusterVersion, self } = router.supervisor.parts;
  if (clusterVersion() < UPGRADE_VERSION)
    throw new Error(`this needs cluster version ${UPGRADE_VERSION}. Upgrade Synod on all members first`);
  await changes.until(
    () => archive.state.phase !== 'claimed' && archive.state.phase !== 'upgraded',
    STALL_MS,
  );
  const question = { kind: 'upgrade', about: 'begin', order, names: Object.fromEntries(names) } as const;
  return router.ask(archive.state.primary ?? self, question, STALL_MS);
}

/** At any member. */
export async function viewUpgrade(
  router: UpgradeRouter,
  about: 'progress' | 'cancel',
  { id, member }: Pick<UpgradeProgress, 'id' | 'member'>,
): Promise<UpgradeView> {
  const { archive, replica, clusterVersion } = router.supervisor.parts;
  const { voters, learners } = replica.status().membership;
  const mayKnow = clusterVersion() >= UPGRADE_VERSION && [...voters, ...learners].includes(member);
  const progress = mayKnow
    ? await router.ask(member, { kind: 'upgrade', about, id }, QUESTION_MS).catch(() => null)
    : null;
  const copy = structuredClone(progress);
  if (!(await catchUp(replica))) throw new Error('this member reaches no quorum');
  const { reign, phase, seedBytes } = archive.state;
  return { reign, phase, seedBytes, major: databaseOf(archive.state).major, progress: copy };
}

function attemptFor(
  router: UpgradeRouter,
  { order, names }: Extract<UpgradeQuestion, { about: 'begin' }>,
): UpgradeAttempt {
  const { supervisor } = router;
  const { upgrade, primary, standby } = supervisor;
  if (upgrade !== undefined && upgrade.progress.ending === undefined) {
    const { isCheck, major } = upgrade.order;
    if (isCheck === order.isCheck && major === (order.major ?? major)) return upgrade;
    throw new Error(
      `another ${isCheck ? 'check' : 'upgrade'} is under way. To follow it, run "synod postgres upgrade${isCheck ? ' --check' : ''}"`,
    );
  }
  if (primary === undefined || standby === undefined)
    throw new Error('no primary serves. See "synod postgres status", and try again');
  supervisor.upgrade = beginAttempt({ router, primary, server: standby.server, names }, order);
  return supervisor.upgrade;
}
