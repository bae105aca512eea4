/**
 * The promises of jobs, U9 to U13 in docs/internals/spec/queues.md. Like queue-promises.ts, it sees each command with its outcome
 * in the order of the log, knows jobs by their content, and measures in the world's true time.
 */
import { latin1Decode } from '@synod/consensus';
import { CATCH_UP_MS } from '@synod/coordination/queues/limits.ts';
import type {
  AcceptedMessage,
  JobsSend,
  QueueCommand,
  QueueResult,
  QueueTake,
  Receipt,
} from '@synod/coordination/queues/queue-commands.ts';
import { require } from '../model/rule-broken.ts';

interface KnownJob {
  readonly name: string;
  readonly id: string;
  /** 0: as the queue says. */
  readonly ownAttempts: number;
  /** Those that count. */
  attempts: number;
  /** Of the latest take, and what has last happened to it. */
  fence: number;
  since: 'taken' | 'repeated' | 'hidden' | 'givenBack' | 'fail' | 'postpone' | 'over';
  /** It is surely not ready before. It may stay hidden for longer. */
  hiddenUntilMs: number;
}

export class JobPromises {
  readonly tally = {
    takesToLimit: 0,
    lateRepeats: 0,
    refusedHides: 0,
    runs: 0,
    voidRuns: 0,
    mergedRuns: 0,
    setAgain: 0,
    replacedWaiting: 0,
    replacedRunning: 0,
    postponed: 0,
    ownLimits: 0,
    followedEnds: 0,
  };
  private readonly fastestMs: () => number;
  private runningMax = 0;
  /** By name. */
  private readonly jobs = new Map<string, KnownJob>();
  /** By id: the job that must still run. */
  private readonly latest = new Map<string, KnownJob>();
  /** By the number of their message. */
  private readonly received = new Map<number, KnownJob>();
  private readonly invocations = new Set<string>();
  /** By the id of a recurring job. */
  private readonly schedules = new Map<string, { readonly periodMs: number; dueMs: number }>();
  /** The ends that the follower has not seen yet, oldest first. */
  private readonly unseen: string[] = [];

  constructor(fastestMs: () => number) {
    this.fastestMs = fastestMs;
  }

  /** A promise that is not kept yet, although the world has long been healed at this date. */
  unkept(dateMs: number): { readonly rule: string; readonly detail: string } | undefined {
    const [job] = this.latest.values();
    if (job !== undefined) return { rule: 'U11', detail: `${job.name} never ended` };
    const late = [...this.schedules].find(([, { dueMs }]) => dueMs <= dateMs);
    if (late !== undefined) return { rule: 'U10', detail: `${late[0]} was not sent for ${late[1].dueMs}` };
    return this.unseen.length > 0 ? { rule: 'U13', detail: `never seen: ${this.unseen}` } : undefined;
  }

  sawEnd(kind: 'done' | 'failed', name: string): void {
    const due = this.unseen.shift();
    require(due === `${name} ${kind}`, 'U13', () => `the follower saw ${name} ${kind} in place of ${due}`);
    this.tally.followedEnds++;
  }

  /** @param taken the names of the messages that it took @param arrived those that became dead letters, or were sent for due times */
  applied(
    command: QueueCommand,
    result: QueueResult,
    { taken, arrived }: Readonly<Record<'taken' | 'arrived', readonly string[]>>,
  ): void {
    const outcome = result.kind === 'queueReceipts' ? result.outcomes[0] : undefined;
    if (command.kind === 'regulateRunning') this.runningMax = command.gate.runningMax;
    if (command.kind === 'sendJobs' && result.kind === 'queueJobsSent') this.sent(command, result.duplicates);
    if (command.kind === 'finish' && outcome === 'done') this.ended(this.jobOf(command.receipt), 'done');
    if (command.kind === 'fail' && outcome === 'done') this.paused(command, command.backoffMs);
    if (command.kind === 'postpone' && outcome === 'done') this.paused(command, command.delayMs);
    if (command.kind === 'hide') this.hidden(command.receipts[0]!, outcome);
    if (command.kind === 'giveBack') for (const receipt of command.receipts) this.givenBack(receipt);
    if (command.kind === 'take' || command.kind === 'fail')
      for (const name of arrived) this.died(this.jobs.get(name)!, command.deadLetters!.receivesMax);
    if (command.kind === 'take' && result.kind === 'queueTaken')
      for (const [at, receipt] of result.messages.entries()) this.taken(taken[at]!, receipt, command);
    if (command.kind === 'removeRecurring') this.schedules.delete(command.id);
    if (command.kind === 'setRecurring') {
      const { job, schedule, dueMs } = command.recurring;
      if (this.schedules.has(job.id)) this.tally.setAgain++;
      else this.schedules.set(job.id, { periodMs: Number(schedule), dueMs });
    }
    if (command.kind === 'recur') {
      this.tally.voidRuns += command.runs.length - arrived.length;
      for (const name of arrived) this.recurred(name);
    }
  }

  private sent({ invocation, jobs }: JobsSend, duplicates: readonly AcceptedMessage[]): void {
    if (this.invocations.has(invocation)) return;
    this.invocations.add(invocation);
    for (const [at, { job, mode }] of jobs.entries()) {
      const { id, message, rules } = job;
      const name = latin1Decode(message.content);
      const before = this.latest.get(id);
      const isDuplicate = duplicates.some(({ number }) => number === at);
      require(!isDuplicate || mode !== 'replace', 'U11', () => `the replacement ${name} was refused`);
      if (isDuplicate) continue;
      require(mode === 'replace' || (mode === 'add' && !before), 'U7', () => `${name} is a second job`);
      if (before !== undefined) this.tally[this.isHeld(before) ? 'replacedRunning' : 'replacedWaiting']++;
      const ownAttempts = rules?.attempts ?? 0;
      const known: KnownJob = {
        name,
        id,
        ownAttempts,
        attempts: 0,
        fence: 0,
        since: 'over',
        hiddenUntilMs: 0,
      };
      this.jobs.set(name, known);
      this.latest.set(id, known);
    }
  }

  private taken(name: string, { number, fence }: Receipt, { hiddenMs, deadLetters }: QueueTake): void {
    const job = this.jobs.get(name);
    require(job !== undefined, 'U7', () => `the duplicate ${name} was received`);
    const nowMs = this.fastestMs();
    const isRepeat = fence === job.fence;
    if (isRepeat && !this.isHeld(job)) this.tally.lateRepeats++;
    if (!isRepeat) {
      require(this.latest.get(job.id) === job, 'U11', () => `${name} runs after its replacement or its end`);
      require(job.hiddenUntilMs <= nowMs, job.since === 'postpone' ? 'U12' : 'U4', () =>
        `${name} was received ${job.hiddenUntilMs - nowMs} ms early`);
      require(++job.attempts <= (job.ownAttempts || deadLetters!.receivesMax), 'U12', () =>
        `${name} got attempt ${job.attempts}`);
    }
    Object.assign(job, { fence, since: isRepeat ? 'repeated' : 'taken', hiddenUntilMs: nowMs + hiddenMs });
    this.received.set(number, job);
    if (this.checkHeld(job) === this.runningMax) this.tally.takesToLimit++;
  }

  /** @returns how many jobs are held with this one */
  private checkHeld(job: KnownJob): number {
    const held = [...this.received.values()].filter((one) => this.isHeld(one));
    const rival = held.find((one) => one !== job && one.id === job.id);
    require(rival === undefined, 'U11', () => `${job.name} runs beside ${rival?.name}`);
    require(held.length <= this.runningMax, 'U9', () =>
      `receivers hold ${held.map(({ name }) => name)}, and the limit is ${this.runningMax}`);
    return held.length;
  }

  private paused({ kind, receipt }: { kind: 'fail' | 'postpone'; receipt: Receipt }, waitMs: number): void {
    const job = this.jobOf(receipt);
    if (job.since === kind) return;
    if (kind === 'postpone') {
      job.attempts--;
      this.tally.postponed++;
    }
    Object.assign(job, { since: kind, hiddenUntilMs: this.fastestMs() + waitMs });
  }

  /** The outcome is also `done` for a job that is ready, which stays so. */
  private hidden(receipt: Receipt & { readonly hiddenMs: number }, outcome: string | undefined): void {
    const job = this.jobOf(receipt);
    if (outcome === 'stale' && job.fence === receipt.fence) this.tally.refusedHides++;
    const nowMs = this.fastestMs();
    if (outcome !== 'done' || job.hiddenUntilMs <= nowMs) return;
    Object.assign(job, { since: 'hidden', hiddenUntilMs: nowMs + receipt.hiddenMs });
    this.checkHeld(job);
  }

  private givenBack(receipt: Receipt): void {
    const job = this.jobOf(receipt);
    if (job.fence === receipt.fence && job.since === 'taken')
      Object.assign(job, { since: 'givenBack', attempts: job.attempts - 1 });
    if (job.since === 'givenBack') job.hiddenUntilMs = 0;
  }

  private died(job: KnownJob, receivesMax: number): void {
    const { name, id, attempts, ownAttempts } = job;
    require(this.latest.get(id) === job, 'U11', () => `${name} became a dead letter after its replacement`);
    require(attempts === (ownAttempts || receivesMax), 'U12', () =>
      `${name} became a dead letter after ${attempts} attempts`);
    if (attempts !== receivesMax) this.tally.ownLimits++;
    this.ended(job, 'failed');
  }

  private ended(job: KnownJob, kind: 'done' | 'failed'): void {
    job.since = 'over';
    if (this.latest.get(job.id) === job) this.latest.delete(job.id);
    this.unseen.push(`${job.name} ${kind}`);
  }

  /** @param name the id, the due time, and the date at which a member has decided on the run */
  private recurred(name: string): void {
    const [id, dueMs, dateMs] = name.split(' ');
    const schedule = this.schedules.get(id!);
    require(schedule?.dueMs === Number(dueMs) && schedule.dueMs <= Number(dateMs), 'U10', () =>
      `${id} was sent at ${dateMs} for ${dueMs}, and is due at ${schedule?.dueMs}`);
    this.tally.runs++;
    schedule.dueMs += schedule.periodMs;
    for (; schedule.dueMs <= Number(dateMs) - CATCH_UP_MS; schedule.dueMs += schedule.periodMs)
      this.tally.mergedRuns++;
  }

  private jobOf({ number }: Receipt): KnownJob {
    return this.received.get(number)!;
  }

  /** Whether a receiver surely has it. */
  private isHeld({ since, hiddenUntilMs }: KnownJob): boolean {
    return (
      (since === 'taken' || since === 'repeated' || since === 'hidden') && hiddenUntilMs > this.fastestMs()
    );
  }
}
