/** The rules of the page "Why this rule?". A planted bug switches each one off. */

export interface RuleLesson {
  readonly scenario: string;
  /** Keeps the rivals apart, so that the run shows the write being overwritten. */
  readonly cutLinks?: readonly string[];
  readonly mutant: string;
  readonly rule: string;
  /** Why the rule may seem needless. */
  readonly doubt: string;
  /** What goes wrong in the shortest run. */
  readonly mistake: string;
  readonly reason: string;
}

export const RULE_LESSONS: readonly RuleLesson[] = [
  {
    scenario: 'raft/unsynced-takeover',
    cutLinks: ['02'],
    mutant: 'acknowledgement-before-durable',
    rule: 'Sync before you acknowledge',
    doubt: 'A follower would answer much sooner if it did not wait for its disk.',
    mistake: 'm1 acknowledges a1 before a1 is on its disk, and then crashes.',
    reason:
      'The leader counts an acknowledgement as a copy. If a crash erases that copy, a majority without the write can elect the next leader.',
  },
  {
    scenario: 'raft/swing-vote',
    mutant: 'vote-forgotten-at-restart',
    rule: 'Remember your vote',
    doubt: 'An election is over in milliseconds. Must a vote outlive a crash?',
    mistake: 'm2 votes for m0, crashes, and votes for m1 in the same term.',
    reason:
      'A member that votes twice can give a term two leaders. Logs are compared by index and term, so their different entries then look the same.',
  },
  {
    scenario: 'raft/figure-8',
    cutLinks: ['02'],
    mutant: 'older-terms-counted',
    rule: 'Count copies only in your own term',
    doubt: 'A majority has an entry of an earlier term. Is that entry not safe?',
    mistake: 'm0 commits a1 as soon as m1 has it too, although a1 is from term 1.',
    reason:
      'A candidate whose last entry has a newer term can still win without it. Only an entry of the leader’s own term shuts that candidate out. This is figure 8 of the Raft paper.',
  },
  {
    scenario: 'raft/shrinking',
    mutant: 'membership-in-one-step',
    rule: 'Change several voters in two steps',
    doubt: 'The leader could simply switch from the old voters to the new ones.',
    mistake: 'm0 makes itself the only voter at once, and the others hear nothing of it.',
    reason:
      'Members hear of a change at different times. A majority of the old voters and a majority of the new ones may share no member, and then both decide.',
  },
  {
    scenario: 'paxos/takeover',
    mutant: 'promise-forgotten-at-restart',
    rule: 'Remember your promise',
    doubt: 'The accepted values are on the disk. Must the promise be there too?',
    mistake: 'm1 promises the ballot of m2, crashes, and then accepts a value of the lower ballot of m0.',
    reason:
      'A promise tells the new leader that no older ballot can choose a value any more. An acceptor that forgets it serves both leaders.',
  },
  {
    scenario: 'paxos/takeover',
    mutant: 'no-op-over-accepted',
    rule: 'Finish what the last leader began',
    doubt: 'No promise calls this slot chosen. May the new leader not clear it?',
    mistake: 'm2 proposes a no-op, although the promise of m1 reports a1.',
    reason:
      'A value is chosen when a quorum has accepted it, even if only the old leader knows that. So the new leader must propose it again.',
  },
  {
    scenario: 'paxos/highest-ballot',
    cutLinks: ['01'],
    mutant: 'lowest-ballots-value',
    rule: 'Take the value of the highest ballot',
    doubt: 'Two promises report different values for a slot. Why not take the earlier one?',
    mistake: 'm2 hears of a1 from a lower ballot, and proposes a1 in place of b1.',
    reason:
      'The owner of the higher ballot has already ruled out that another value was chosen below it. Its own value may be chosen.',
  },
  {
    scenario: 'paxos/conflicts',
    mutant: 'commit-of-lower-ballot',
    rule: 'Check the ballot before you apply',
    doubt: 'The leader says that a slot is chosen, and the follower has a value there.',
    mistake: 'm0 hears that slot 1 is chosen, and takes its own a1 for the chosen value.',
    reason:
      'The follower’s value may be left over from a ballot that failed. It must ask for the chosen value.',
  },
];
