/**
 * The end of a turn of the event loop. The deferred jobs run first, and then sockets send what the whole turn has written. With an
 * immediate for each, the output of a job would wait for another turn.
 */
import { setImmediate } from 'node:timers';

type TurnJob = () => void;

const jobs: TurnJob[] = [];
const flushes: TurnJob[] = [];
let isScheduled = false;

/** A job that another one defers runs in the next turn, so that long work leaves time for input. */
export function atTurnEnd(job: TurnJob): void {
  jobs.push(job);
  schedule();
}

export function flushAtTurnEnd(flush: TurnJob): void {
  flushes.push(flush);
  schedule();
}

/** Node runs a tick that a promise has added only after all other promises. */
export function afterPromises(job: TurnJob): void {
  void Promise.resolve(job).then(process.nextTick);
}

function schedule(): void {
  if (isScheduled) return;
  isScheduled = true;
  setImmediate(endTurn);
}

function endTurn(): void {
  try {
    runQueued(jobs);
    runQueued(flushes);
  } finally {
    isScheduled = false;
    if (jobs.length + flushes.length > 0) schedule();
  }
}

/** If a job throws, those after it stay queued. */
function runQueued(queue: TurnJob[]): void {
  let begun = 0;
  try {
    for (const due = queue.length; begun < due; ) queue[begun++]!();
  } finally {
    if (begun > 0) queue.splice(0, begun);
  }
}
