/** Bugs planted in the catalogue and in the leader's supervision of checks. */
import {
  type Catalogue,
  type CatalogueCommand,
  type CheckRun,
  encodeCheckRenewalAnswer,
  type LeaderWork,
} from '@synod/coordination';
import type { Mutant } from '../members/mutant.ts';

export interface ConsulMutant extends Mutant {
  readonly inCatalogue?: (catalogue: Catalogue) => void;
  readonly inLeader?: (work: LeaderWork) => void;
}

/** The leader sees other times than the checks have. */
const withTimes =
  (times: Partial<CheckRun>) =>
  (catalogue: Catalogue): void => {
    const timed = catalogue.timedChecks.bind(catalogue);
    const seen = (one: ReturnType<typeof timed>[number]) =>
      one.facts.run?.ttlMs || one.facts.run?.deregisterAfterMs
        ? { ...one, facts: { ...one.facts, run: { ...one.facts.run, ...times } } }
        : one;
    catalogue.timedChecks = () => timed().map(seen);
    const store = catalogue['store'];
    store.checkChanged = (key) => {
      const one = store.checks.get(key);
      catalogue.checkListener?.changed(key, one && seen(one));
    };
  };

const withCommands =
  (change: (command: CatalogueCommand) => CatalogueCommand) =>
  (catalogue: Catalogue): void => {
    const apply = catalogue.applyInSteps.bind(catalogue);
    catalogue.applyInSteps = (entry, command) => apply(entry, change(command));
  };

const alwaysAnswers =
  (said: 'renewed' | 'reportNeeded') =>
  (work: LeaderWork): void => {
    const hear = work.hear!.bind(work);
    work.hear = (word, answer) => hear(word, (bytes) => answer(bytes && encodeCheckRenewalAnswer(said)));
  };

export const CONSUL_MUTANTS: readonly ConsulMutant[] = [
  { name: 'ttl-counts-half', of: 'CK1', what: 'a TTL counts half', inCatalogue: withTimes({ ttlMs: 1_000 }) },
  {
    name: 'expired-check-only-renewed',
    of: 'CK1',
    what: 'a word for an expired check only restarts its clock',
    inLeader: alwaysAnswers('renewed'),
  },
  { name: 'ttl-never-ends', of: 'CK2', what: 'a TTL never ends', inCatalogue: withTimes({ ttlMs: 0 }) },
  {
    name: 'service-removed-early',
    of: 'CK3',
    what: 'a critical service is removed early',
    inCatalogue: withTimes({ deregisterAfterMs: 1_000 }),
  },
  {
    name: 'service-never-removed',
    of: 'CK3',
    what: 'a critical service is never removed',
    inCatalogue: withTimes({ deregisterAfterMs: 0 }),
  },
  {
    name: 'checks-stay-with-the-silent',
    of: 'CK4',
    what: 'checks stay with a silent member',
    inCatalogue: (catalogue) => {
      catalogue.runners = () => (check) => check.run?.home;
    },
  },
  {
    name: 'older-assignment-counts',
    of: 'CK5',
    what: 'results of an older assignment count',
    inCatalogue: withCommands((command) =>
      command.kind === 'report' ? { ...command, assignment: 0 } : command,
    ),
  },
  {
    name: 'every-report-logged',
    of: 'CK6',
    what: 'every word enters the log',
    inLeader: alwaysAnswers('reportNeeded'),
  },
  {
    name: 'service-change-wakes-nobody',
    of: 'CK7',
    what: 'a change of a service wakes no reader',
    inCatalogue: ({ waiters }) => {
      waiters.changed = () => {};
    },
  },
  {
    name: 'service-index-without-checks',
    of: 'CK7',
    what: 'the index of a service ignores its checks',
    inCatalogue: (catalogue) => {
      catalogue.serviceIndex = () => catalogue.indexes.services;
    },
  },
  {
    name: 'checks-removed-in-memory-order',
    of: 'S1',
    what: 'the checks of a service go in the order of their last changes, which a restart forgets',
    inCatalogue: (catalogue) => {
      const { checks } = (catalogue as unknown as { store: { checks: { groups: Map<string, Set<string>> } } })
        .store;
      Object.assign(checks, { keysInGroup: (group: string) => [...(checks.groups.get(group) ?? [])] });
    },
  },
  {
    name: 'session-outlives-its-check',
    of: 'CK8',
    what: 'a session outlives its critical check',
    inCatalogue: (catalogue) => Object.assign(catalogue, { sessions: { endOfCheck: () => [] } }),
  },
];
