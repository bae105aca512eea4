/** Says in which scenario the explorer must find each planted bug of the cores. */
import { assert } from '@synod/consensus';
import { PAXOS_MUTANTS } from '../mutants/paxos-mutants.ts';
import { RAFT_MUTANTS } from '../mutants/raft-mutants.ts';
import type { ExplorerScenario } from './model.ts';
import { scenarioNamed } from './scenarios.ts';

export const CORE_MUTANTS = [...RAFT_MUTANTS, ...PAXOS_MUTANTS];

const FOUND_IN: Readonly<Record<string, readonly string[]>> = {
  'raft/swing-vote': ['vote-forgotten-at-restart'],
  'raft/unsynced': ['vote-before-durable', 'acknowledgement-before-durable', 'vote-forgotten-on-step-down'],
  'raft/windows': ['in-flight-leaks'],
  'raft/unsynced-takeover': ['late-completion-vouches'],
  'raft/deposed': ['commit-beyond-verified', 'heartbeat-commit-not-capped'],
  'raft/conflicts': ['rejection-raises-match'],
  'raft/stale-reads': ['read-without-quorum', 'read-rounds-reused', 'failed-read-answered'],
  'raft/alone': ['quorum-of-one-skips-the-disk'],
  'raft/leader-leaves': ['removed-leader-counts-itself'],
  'raft/shrinking': ['joint-half-forgotten', 'membership-in-one-step', 'campaign-by-committed-membership'],
  'raft/snapshots': ['apply-races-a-snapshot'],
  'raft/second-voter': ['state-not-counted-on'],
  'raft/timers': ['pre-vote-restarts-timer', 'pre-vote-counts-as-vote'],
  'raft/figure-8': ['older-terms-counted', 'truncation-without-conflict'],
  'raft/pull': ['pulled-not-written', 'pull-answer-taken-late', 'pulled-vote-before-durable'],
  'raft/pull-conflict': ['pulled-without-matching'],
  'raft/early-change': ['change-before-own-term-commit'],
  'raft/unaware-voter': ['learner-refuses-to-vote', 'pre-vote-hides-the-term'],
  'paxos/unsynced': [
    'prepare-before-durable',
    'phase-2-quorum-one-short',
    'promise-before-durable',
    'accepted-before-durable',
    'accepting-without-promising',
  ],
  'paxos/pipeline': [
    'acknowledges-gaps',
    'apply-skips-a-slot',
    'own-acceptance-before-durable',
    'commit-before-quorum',
  ],
  'paxos/windows': ['unbounded-window'],
  'paxos/takeover': [
    'ballot-reused-after-crash',
    'promise-forgotten-at-restart',
    'promise-overstates-chosen',
    'unreadable-reported-empty',
  ],
  'paxos/deposed': ['duelling-proposers', 'two-values-at-one-ballot'],
  'paxos/conflicts': ['commit-of-lower-ballot'],
  'paxos/stale-reads': ['leader-reads-alone', 'read-confirmed-by-too-few'],
  'paxos/reads': ['read-during-recovery'],
  'paxos/late-confirmations': ['read-one-round-early'],
  'paxos/alone': ['learners-counted'],
  'paxos/leader-leaves': ['change-known-in-memory-only', 'removed-told-at-once'],
  'paxos/shrinking': ['slots-above-a-stop-slot'],
  'paxos/snapshots': ['snapshot-drops-accepted'],
  'paxos/polls-teach': ['content-for-ever'],
  'paxos/highest-ballot': [
    'chosen-left-out-of-promise',
    'chosen-not-learned-first',
    'own-value-first',
    'lowest-ballots-value',
  ],
  'paxos/chunks': ['promise-with-a-chunk-missing', 'no-op-over-accepted'],
  'paxos/late-promises': ['stale-promises-counted', 'lower-ballot-accepted'],
  'paxos/two-voters': ['half-for-a-majority'],
  'paxos/retirement': ['retirement-too-early'],
  'paxos/probes': ['lost-accepts-stay-lost'],
};

export function scenarioThatFinds(mutant: string): ExplorerScenario {
  const scenario = scenarioNamed(
    Object.keys(FOUND_IN).find((name) => FOUND_IN[name]!.includes(mutant)) ?? '',
  );
  assert(scenario !== undefined, `FOUND_IN in planted-bugs.ts names a scenario for ${mutant}`);
  return scenario;
}

export function mutantNamed(name: string | undefined) {
  return CORE_MUTANTS.find((mutant) => mutant.name === name);
}
