/** Senders that replace jobs, workers under a limit, a follower of events, and members that send recurring jobs. */
import { latin1Decode, latin1Encode } from '@synod/consensus';
import { CATCH_UP_MS } from '@synod/coordination/queues/limits.ts';
import type { NewJob, QueueTake, Receipt } from '@synod/coordination/queues/queue-commands.ts';
import type { Calendar } from '@synod/coordination/queues/recurring-jobs.ts';
import type { JobPromises } from '../checkers/job-promises.ts';
import type { SeededRandom } from '../random/seeded-random.ts';
import type { EventQueue } from '../world/event-queue.ts';
import { type QueueClients, SETTINGS } from './queue-clients.ts';

/** Nobody receives from the last two. */
export const JOB_QUEUE = { worked: 21, dead: 22, recurring: 23 } as const;
const WORKED = { module: 'queues', queue: JOB_QUEUE.worked } as const;
const FOLLOW = { ...WORKED, kind: 'follow', roomBytes: 2 ** 30 } as const;
const RECURRING = { module: 'queues', queue: JOB_QUEUE.recurring } as const;
const DEAD_LETTERS = { receivesMax: 2, to: { queue: JOB_QUEUE.dead, group: undefined } };
const IDS = ['a', 'b', 'c', 'd', 'e', 'f'];
const WAIT_MS_MAX = 1_500;
/** The date at which a world begins. Due times are multiples of their period. */
const START_MS = 10 * CATCH_UP_MS;
const SCHEDULES = [
  { id: 'kept', periodMs: 3_000, sinceMs: START_MS },
  { id: 'removed', periodMs: 4_000, sinceMs: START_MS },
  { id: 'overdue', periodMs: CATCH_UP_MS / 2, sinceMs: 0 },
] as const;

export interface JobClientParts {
  readonly clients: QueueClients;
  readonly events: EventQueue;
  readonly random: SeededRandom;
  readonly promises: JobPromises;
}

export class JobClients {
  private readonly parts: JobClientParts;
  private count = 0;
  /** The number of the next event that the follower wants. */
  private nextEvent = 0;

  constructor(parts: JobClientParts) {
    this.parts = parts;
  }

  get dateMs(): number {
    return START_MS + Math.floor(this.parts.events.nowMs);
  }

  start(): void {
    const { clients, random } = this.parts;
    const gate = { isPaused: false, limit: undefined, runningMax: random.whole(1, 3) };
    const begin = (): void => {
      clients.every(1_800, () => this.send());
      clients.every(600, () => this.take());
      clients.every(1_000, () => this.readEvents());
      clients.every(10_000, () => clients.insist(FOLLOW));
    };
    clients.configure(JOB_QUEUE.dead, false, () =>
      clients.insist({ ...WORKED, kind: 'regulateRunning', settings: SETTINGS, gate }, () =>
        clients.insist(FOLLOW, begin),
      ),
    );
    clients.configure(JOB_QUEUE.recurring, false, () => {
      for (const schedule of SCHEDULES) this.setRecurring(schedule, schedule.sinceMs);
      clients.every(4_000, () => this.changeRecurring());
      clients.every(1_500, () => this.recur());
    });
  }

  private send(): void {
    const { clients, random } = this.parts;
    if (clients.phase !== 'busy') return;
    const jobs = Array.from({ length: random.whole(1, 3) }, () => {
      const id = random.pick(IDS);
      const rules = { attempts: random.below(4), timeoutMs: 0, backoffsMs: [] };
      return {
        job: { ...jobOf(`${id} ${++this.count}`), id, rules: random.chance(0.7) ? rules : undefined },
        mode: random.pick(['add', 'add', 'replace', 'replace', 'replace', 'duplicate'] as const),
      };
    });
    clients.insist({ ...WORKED, kind: 'sendJobs', invocation: `jobs ${this.count}`, jobs });
  }

  private take(): void {
    const { clients, events, random } = this.parts;
    if (!clients.someCopy()?.parts.get(JOB_QUEUE.worked)?.available) return;
    const take: typeof WORKED & QueueTake = {
      ...WORKED,
      kind: 'take',
      attempt: `take jobs ${++this.count}`,
      count: random.whole(1, 3),
      hiddenMs: random.whole(100, WAIT_MS_MAX),
      wallMs: 1,
      deadLetters: DEAD_LETTERS,
    };
    // A client that has lost the answer may ask again after the timeout.
    if (clients.hasMishap()) clients.insist(take, () => events.after(take.hiddenMs + 700, ask));
    else ask();
    const work = (receipt: Receipt) => events.after(1 + random.below(700), () => this.end(receipt));
    function ask(): void {
      clients.insist(take, (result) => result.kind === 'queueTaken' && result.messages.forEach(work));
    }
  }

  private end(receipt: Receipt): void {
    const { clients, events, random } = this.parts;
    const waitMs = random.below(WAIT_MS_MAX);
    const ending = clients.phase === 'busy' ? random.pick(['finish', 'postpone', 'fail', 'fail']) : 'finish';
    if (ending === 'finish') clients.insist({ ...WORKED, kind: 'finish', receipt, result: '' });
    else if (ending === 'postpone') clients.insist({ ...WORKED, kind: 'postpone', receipt, delayMs: waitMs });
    else {
      const failure = { wallMs: 1, error: 'failed' };
      const receipts = [{ ...receipt, hiddenMs: WAIT_MS_MAX }];
      const hide = () => clients.insist({ ...WORKED, kind: 'hide', demand: 'latest', receipts });
      clients.insist(
        { ...WORKED, kind: 'fail', receipt, failure, backoffMs: waitMs, deadLetters: DEAD_LETTERS },
        () => random.chance(0.3) && events.after(1 + random.below(WAIT_MS_MAX), hide),
      );
    }
  }

  /** At any member, however far it lags. */
  private readEvents(): void {
    const events = this.parts.clients.someCopy()?.events;
    while (events !== undefined && this.nextEvent < (events.logs.get(JOB_QUEUE.worked)?.next ?? 0)) {
      const { kind, messageId } = events.get(JOB_QUEUE.worked, this.nextEvent++);
      if (kind === 'done' || kind === 'failed') this.parts.promises.sawEnd(kind, latin1Decode(messageId));
    }
  }

  /** As an application does at each start. */
  private changeRecurring(): void {
    const { clients, random } = this.parts;
    if (clients.phase !== 'busy') return;
    const schedule = random.pick(SCHEDULES);
    if (schedule.id === 'removed' && random.chance(0.5))
      clients.insist({ ...RECURRING, kind: 'removeRecurring', id: schedule.id });
    else this.setRecurring(schedule, this.dateMs);
  }

  private setRecurring({ id, periodMs }: (typeof SCHEDULES)[number], afterMs: number): void {
    const recurring = {
      job: { ...jobOf(id), id },
      schedule: `${periodMs}`,
      dueMs: nextMultiple(periodMs, afterMs),
    };
    this.parts.clients.insist({ ...RECURRING, kind: 'setRecurring', recurring });
  }

  /** Any member acts as the leader, and its command may come late. The jobs have no id, which would hide a second send. */
  private recur(): void {
    const { clients, events, random } = this.parts;
    const { dateMs } = this;
    const calendar: Calendar = {
      nextAfter: ({ schedule }, afterMs) => nextMultiple(Number(schedule), afterMs),
      jobOf: ({ job, dueMs }) => jobOf(`${job.id} ${dueMs} ${dateMs}`),
    };
    const runs = [...(clients.someCopy()?.recurring.dueRuns(dateMs, calendar) ?? [])];
    if (runs.length > 0)
      events.after(1 + (clients.hasMishap() ? random.below(5_000) : 0), () =>
        clients.insist({ module: 'queues', kind: 'recur', runs }),
      );
  }
}

function nextMultiple(periodMs: number, afterMs: number): number {
  return afterMs - (afterMs % periodMs) + periodMs;
}

function jobOf(name: string): NewJob {
  const message = { content: latin1Encode(name), strand: 0, priority: 0, delayMs: 0, deduplication: '' };
  return { message, id: '', keepMs: 0, sentMs: 1 };
}
