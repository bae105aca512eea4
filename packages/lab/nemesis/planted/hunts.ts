/** The faults that suit each planted bug. docs/internals/spec/nemesis.md lists the bugs that are beyond the nemesis. */
import type { Plan } from '../plan.ts';
import { MEMBER_BUGS } from './member-bugs.ts';
import { mutantsNamed } from './mutants.ts';

interface Hunt {
  readonly faults: string;
  readonly members?: number;
  /** Names, separated by white space. */
  readonly bugs: string;
}

const HUNTS: readonly Hunt[] = [
  {
    faults: 'none',
    bugs: `lease-clock-runs-fast keep-alive-answered-by-anyone slow-watchers-forgotten watch-skips-after-pause
      watch-told-twice watch-filter-ignored progress-too-early progress-before-the-start watch-starts-late
      previous-is-the-new-record lease-leaves-a-key half-entry-seen apply-skips-a-slot two-values-at-one-ballot
      told-one-change-later ephemeral-left-behind renewal-without-effect refused-batch-writes
      deletion-wakes-nobody in-flight-leaks sweep-takes-too-much`,
  },
  {
    faults: 'partition,pause',
    bugs: `stale-read-as-linearizable read-without-quorum failed-read-answered leader-reads-alone
      read-confirmed-by-too-few read-one-round-early keep-alive-not-confirmed watch-forgets-restore
      snapshot-without-leases apply-races-a-snapshot heartbeat-commit-not-capped commit-beyond-verified
      rejection-raises-match commit-of-lower-ballot phase-2-quorum-one-short commit-before-quorum
      lower-ballot-accepted session-never-given-up attached-without-the-log`,
  },
  {
    faults: 'loss,reordering,duplication,replay',
    bugs: `retry-applied-twice truncation-without-conflict acknowledges-gaps lost-accepts-stay-lost
      two-entries-in-flight earlier-attachments-heard question-not-asked-again`,
  },
  {
    faults: 'partition,loss,delay,replay,pause,move-leader',
    bugs: `vote-forgotten-on-step-down older-terms-counted pre-vote-restarts-timer pre-vote-counts-as-vote
      read-rounds-reused pulled-without-matching pull-answer-taken-late pre-vote-hides-the-term
      accepting-without-promising chosen-left-out-of-promise promise-overstates-chosen snapshot-drops-accepted
      promise-with-a-chunk-missing stale-promises-counted chosen-not-learned-first no-op-over-accepted
      own-value-first lowest-ballots-value duelling-proposers read-during-recovery old-clock-still-heard
      lease-clock-not-announced`,
  },
  { faults: 'partition,firewall', members: 4, bugs: 'half-for-a-majority' },
  { faults: 'move-leader', bugs: 'new-leader-shortens-leases renewal-not-logged' },
  {
    faults: 'partition,delay,kill-at-write,kill-all,move-leader',
    bugs: `vote-before-durable acknowledgement-before-durable vote-forgotten-at-restart late-completion-vouches
      state-not-counted-on pulled-not-written pulled-vote-before-durable ballot-reused-after-crash
      promise-forgotten-at-restart promise-before-durable accepted-before-durable unreadable-reported-empty
      prepare-before-durable own-acceptance-before-durable content-for-ever half-entry-committed`,
  },
  {
    faults: 'partition,delay,add-member,remove-member,replace,kill',
    bugs: `joint-half-forgotten membership-in-one-step campaign-by-committed-membership learner-refuses-to-vote
      change-before-own-term-commit removed-leader-counts-itself learners-counted slots-above-a-stop-slot
      retirement-too-early removed-told-at-once change-known-in-memory-only snapshot-without-membership
      removed-member-is-gone-too-early`,
  },
];

export const HUNT_BY_BUG: ReadonlyMap<string, Hunt> = new Map(
  HUNTS.flatMap((hunt) => hunt.bugs.split(/\s+/).map((name) => [name, hunt])),
);

/** The settings for `--plant`. `nothing` gives the same members without a bug, and that run must pass. */
export function huntFor(names: string): Partial<Plan> {
  if (Object.hasOwn(MEMBER_BUGS, names))
    return {
      consensus: 'raft',
      faults: MEMBER_BUGS[names]!.faults,
      everything: true,
      nodeArguments: [`--import=${import.meta.resolve('./plant-in-member.ts')}?${names}`],
    };
  const mutants = mutantsNamed(names);
  const hunts = mutants.map(({ name }) => {
    const hunt = HUNT_BY_BUG.get(name);
    if (hunt === undefined)
      throw new Error(`${name} is beyond the nemesis. docs/internals/spec/nemesis.md says why.`);
    return hunt;
  });
  const faults = new Set((hunts.length > 0 ? hunts : HUNTS).flatMap((hunt) => hunt.faults.split(',')));
  if (faults.size > 1) faults.delete('none');
  return {
    consensus: mutants.find(({ protocol }) => protocol !== undefined)?.protocol ?? 'raft',
    faults: [...faults].join(),
    members: hunts[0]?.members ?? 3,
    rate: 150,
    patienceSeconds: 45,
    nodeArguments: [`--import=${import.meta.resolve('./plant.ts')}?${names}`],
    memberFlags: ['--election-timeout=500', '--heartbeat-interval=50'],
  };
}
