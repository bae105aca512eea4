/** Planted bugs in jobs, each with the promise whose checker must find it. */
import type { QueuePart } from '@synod/coordination/queues/queue-part.ts';
import { plant } from '../members/mutant.ts';
import type { QueueMutant } from './queue-mutants.ts';

export const JOB_MUTANTS: readonly QueueMutant[] = [
  {
    name: 'take-ignores-limit',
    of: 'U9',
    what: 'a take ignores the limit of running jobs',
    inState({ deliveries, store }) {
      plant(deliveries, 'apply', (apply) => (part, command) => {
        const isNew = command.kind === 'take' && store.attempts.get(command.attempt) === undefined;
        return isNew ? withoutGate(part, () => apply(part, command)) : apply(part, command);
      });
    },
  },
  {
    name: 'repeated-take-ignores-limit',
    of: 'U9',
    what: 'a take that is repeated after its timeout ignores the limit of running jobs',
    inState({ deliveries }) {
      plant(
        deliveries,
        'takenBy',
        (right) => (part, attempt) => withoutGate(part, () => right(part, attempt)),
      );
    },
  },
  {
    name: 'hide-ignores-limit',
    of: 'U9',
    what: 'a new timeout for a job that backs off ignores the limit of running jobs',
    inState({ deliveries }) {
      plant(deliveries, 'apply', (apply) => (part, command) => {
        return command.kind === 'hide' ? withoutGate(part, () => apply(part, command)) : apply(part, command);
      });
    },
  },
  {
    name: 'run-sent-again',
    of: 'U10',
    what: 'a run counts although its recurring job has changed since it was read',
    inState({ store: { recurring } }) {
      plant(recurring, 'advance', (advance) => (run, stamp) => {
        return advance({ ...run, stamp: recurring.get(run.queue, run.id)?.stamp ?? 0 }, stamp);
      });
    },
  },
  {
    name: 'leader-skips-due-times',
    of: 'U10',
    what: 'the leader goes on with the first due time after the present',
    inState({ store: { recurring } }) {
      plant(recurring, 'dueRuns', (dueRuns) => (dateMs, calendar) => {
        return dueRuns(dateMs, { ...calendar, nextAfter: (one) => calendar.nextAfter(one, dateMs) });
      });
    },
  },
  {
    name: 'same-schedule-begins-again',
    of: 'U10',
    what: 'setting a recurring job again forgets its due time',
    inState({ store: { recurring } }) {
      plant(recurring, 'set', (set) => (queue, given, stamp) => {
        recurring.remove(queue, given.job.id);
        set(queue, given, stamp);
      });
    },
  },
  {
    name: 'replacement-does-not-wait',
    of: 'U11',
    what: 'a replacement begins while a receiver holds the job that it replaces',
    inState({ store }) {
      plant(store.stories, 'setSuccessor', () => (shelf, _, job) => {
        [...store.parts.values()].find((part) => part.shelf.id === shelf)!.send(job);
      });
    },
  },
  {
    name: 'first-replacement-stays',
    of: 'U11',
    what: 'of two replacements during one attempt, the first runs',
    inState({ store: { stories } }) {
      plant(stories, 'setSuccessor', (setSuccessor) => (shelf, message, job) => {
        if (!message.hasSuccessor) setSuccessor(shelf, message, job);
      });
    },
  },
  {
    name: 'postponed-attempt-counts',
    of: 'U12',
    what: 'a postponed attempt counts as a failed one',
    misread(command) {
      if (command.kind !== 'postpone') return command;
      const failure = { wallMs: 1, error: '' };
      return { ...command, kind: 'fail', failure, backoffMs: command.delayMs, deadLetters: undefined };
    },
  },
  {
    name: 'postponed-job-ready-early',
    of: 'U12',
    what: 'a postponed job is ready at once',
    misread: (command) => (command.kind === 'postpone' ? { ...command, delayMs: 0 } : command),
  },
  {
    name: 'own-attempts-ignored',
    of: 'U12',
    what: "the queue's limit beats the attempts of a job",
    misread: (command) =>
      command.kind === 'sendJobs'
        ? { ...command, jobs: command.jobs.map((one) => ({ ...one, job: { ...one.job, rules: undefined } })) }
        : command,
  },
  {
    name: 'renewal-numbers-events-again',
    of: 'U13',
    what: 'a renewed log numbers its events from the start',
    inState({ store: { events } }) {
      plant(events, 'follow', (follow) => (queue, stamp, roomBytes) => {
        follow(queue, stamp, roomBytes);
        events.logs.get(queue)!.next = 0;
      });
    },
  },
];

function withoutGate<Result>({ gate }: QueuePart, work: () => Result): Result {
  const { rules } = gate;
  gate.rules = undefined;
  const result = work();
  gate.rules = rules;
  return result;
}
