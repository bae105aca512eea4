/** ListJobs, Synod's own action: the jobs of a queue in one state, in pages. A page may be short, or empty, and not be the last. */
import { type AnsweredJob, hasEnded, JOB_STATES } from '@synod/client/queue-messages.ts';
import type { AnswerTo } from '../broker/group-questions.ts';
import { JOBS_A_LIST_DEFAULT, RESULTS_A_LIST } from '../model/limits.ts';
import { invalidValue } from '../model/sqs-error.ts';
import { type ActionCall, permittedName } from './action-call.ts';
import { listFailedJobs } from './failed-jobs.ts';
import { jobOutput } from './job-output.ts';

/** The group, and the place in its part. */
const TOKEN = /^(\d\d?):([!-~]{0,128})$/;
const TOKEN_OF_MESSAGE = /^(\d\d?):(\d{0,14})$/;
/** A call reads at most so many slices while it finds nothing. */
const SLICES_MAX = 100;

export async function listJobs(call: ActionCall): Promise<object> {
  const { input, client } = call;
  const { broker } = call.member;
  const name = permittedName(call, 'read');
  const asked = input.requiredText('State');
  const state = JOB_STATES.find((known) => known === asked);
  if (state === undefined) throw invalidValue('State', asked, `Must be one of ${JOB_STATES.join(', ')}`);
  if (state === 'failed') return await listFailedJobs(call);
  const queue = await broker.current(name);
  await broker.demandJobRules('A list of jobs');
  const count = input.whole('MaxResults', RESULTS_A_LIST) ?? JOBS_A_LIST_DEFAULT;
  const token = input.text('NextToken') ?? '0:';
  const [, first, place] = (hasEnded(state) ? TOKEN : TOKEN_OF_MESSAGE).exec(token) ?? [];
  if (place === undefined)
    throw invalidValue('NextToken', token, 'Must be the NextToken of an earlier answer for this state');
  const Jobs: AnsweredJob[] = [];
  let slices = 0;
  for (const group of queue.definition.groups.filter((number) => number >= Number(first))) {
    let from: string | undefined = group === Number(first) ? place : '';
    for (let isCurrent = true; from !== undefined; isCurrent = false) {
      if (Jobs.length > 0 || slices++ === SLICES_MAX || client.isGone)
        return { Jobs, NextToken: `${group}:${from}` };
      if (!isCurrent) await broker.clock.pause(0);
      const question = { part: queue.id, state, from, count };
      const slice: AnswerTo<'listJobs'> = await broker.router.ask(group, 'listJobs', question, { isCurrent });
      Jobs.push(...slice.jobs.map((job) => jobOutput({ queue, source: 0, ...job })));
      from = slice.next;
    }
  }
  return { Jobs };
}
