/**
 * Work for queues that no client waits for. Every member keeps track of the groups that the directory names. The leader of a group
 * makes it follow the directory, brings its letters to other groups, and sends its recurring jobs. Each step may be repeated, also by two members at once.
 */

import { CATCH_UP_MS } from '@synod/coordination/queues/limits.ts';
import type { DueRun, PartSettings } from '@synod/coordination/queues/queue-commands.ts';
import { present } from '@synod/coordination/state/present.ts';
import type { Timer } from '@synod/network/timers/timer-clock.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { type HealthFinding, warning } from '../../../host/health.ts';
import type { BasicHost } from '../../../host/host.ts';
import type { HostHolds } from '../../../services/backup/taking/backup-holds.ts';
import { calendarAt } from '../model/calendar.ts';
import { QUEUES_A_STEP } from '../model/limits.ts';
import { activeTask, type DefinedQueue, inletsOf } from '../model/queue-definition.ts';
import { SqsError } from '../model/sqs-error.ts';
import type { QueueBroker } from './broker.ts';
import { nameOfGroup } from './late-letters.ts';
import { skipLostIds, skipLostVersions } from './lost-definitions.ts';
import { runMoveTask } from './move-task.ts';
import type { QueueGroup } from './queue-group.ts';

/** Changes begin their work at once. This interval finds what failed, and what a former leader left. */
const REVIEW_INTERVAL_MS = 1_000;
/** Letters or runs in one entry, unless a single one is larger. */
const ENTRY_BYTES_MAX = 128 * 1024;
/** Runs in one entry, and the time for finding their next due times. */
const RUNS_MAX = { count: 500, ms: 5 } as const;
/** Messages that one entry takes from an inlet. */
const PASSED_ON_MAX = 50;

const HELD_POLL_MS = 10;

export type LetterHolds = Pick<HostHolds, 'isHeld' | 'counted'>;

export class QueueUpkeep {
  private readonly broker: QueueBroker;
  private readonly log: Log;
  private readonly letters: LetterHolds;
  private readonly timer: Timer;
  /** The names of the jobs that run. */
  private readonly running = new Set<string>();
  /** Settings of parts that were found to agree with a version of their queue. A change replaces either object. */
  private readonly agreed = new WeakMap<PartSettings, DefinedQueue>();
  private isStopped = false;

  constructor(broker: QueueBroker, { log, tasks }: Pick<BasicHost, 'log' | 'tasks'>, letters: LetterHolds) {
    this.letters = letters;
    this.broker = broker;
    this.log = log;
    const review = () => tasks.track('review the queues', () => this.review());
    this.timer = broker.clock.setInterval(review, REVIEW_INTERVAL_MS);
    this.timer.unref();
    broker.directory.listeners.add(() => queueMicrotask(() => this.followDirectory()));
    broker.groups.listeners.push((group, queues) => {
      this.emptyOutbox(group);
      this.emptyInlets(group, queues);
    });
    this.followDirectory();
  }

  stop(): void {
    this.isStopped = true;
    this.broker.clock.clear(this.timer);
  }

  findings(): HealthFinding[] {
    const led = [...this.broker.groups.served.values()].filter((group) => group.leads);
    return led.flatMap((group) => [...group.lateLetters.findings(), ...this.lateRuns(group)]);
  }

  private review(): void {
    this.followDirectory();
    const busy = [...this.broker.needingUpkeep.keys()];
    for (const group of this.broker.groups.served.values()) {
      group.lateLetters.sample();
      this.emptyOutbox(group);
      this.emptyInlets(
        group,
        busy.filter((id) => group.parts.has(id)),
      );
      if (!group.leads) continue;
      this.begin(`parts of group ${group.number}`, () => this.mendParts(group));
      if (group.state.store.recurring.nextDueMs <= this.broker.time.nowMs())
        this.begin(`recurring jobs of group ${group.number}`, () => this.sendDueRuns(group));
    }
  }

  private followDirectory(): void {
    const { broker } = this;
    for (const number of broker.groups.founded()) broker.groups.keep(number);
    for (const [number, count] of broker.partCounts) if (count > 0) broker.groups.keep(number);
    for (const { id, name, definition } of broker.needingUpkeep.values())
      if (activeTask(definition) !== undefined)
        this.begin(`move task of ${name}`, () =>
          runMoveTask(broker, id, () => !this.isStopped && broker.groups.served.get(0)?.leads === true),
        );
  }

  private emptyOutbox(group: QueueGroup): void {
    for (const target of group.state.store.outbox.targets)
      this.begin(`letters from group ${group.number} to ${target}`, () => this.bringLetters(group, target));
  }

  private emptyInlets(group: QueueGroup, ids: Iterable<number>): void {
    for (const id of ids) {
      const queue = this.broker.withId(id);
      if (queue !== undefined && inletsOf(queue.definition).includes(group.number) && group.leads)
        this.begin(`inlet ${group.number} of ${queue.name}`, () => this.passOn(group, queue));
    }
  }

  /** The inlet has been closed to receivers before, so that no message of a FIFO group is worked on in each part. */
  private async passOn(group: QueueGroup, queue: DefinedQueue): Promise<void> {
    await group.configure(queue);
    const to = { queue: queue.id, version: queue.version, group: 0 };
    await this.broker.prepare(group, to);
    while (!this.isStopped && group.leads) {
      const moves = group
        .partOf(queue)
        ?.order.next(PASSED_ON_MAX)
        .map(({ number }) => ({ number, to }));
      if (!moves?.length) return;
      await group.run(queue, { kind: 'move', queue: queue.id, moves });
    }
  }

  private async mendParts(group: QueueGroup): Promise<void> {
    const ids = [...group.parts.keys()];
    await skipLostIds(this.broker, group.state.store.highestQueue);
    for (const [at, id] of ids.entries()) {
      if (at > 0 && at % QUEUES_A_STEP === 0) await this.broker.clock.pause(0);
      if (!group.isServed) return;
      const settings = group.parts.get(id)?.facts.settings;
      const seen = this.broker.withId(id);
      if (settings !== undefined && seen !== undefined && this.agreed.get(settings) === seen) continue;
      await skipLostVersions(this.broker, group, id);
      const queue = this.broker.withId(id);
      if (this.broker.directory.wasDeleted(id)) await group.submit({ kind: 'drop', queue: id });
      else if (queue !== undefined && !group.isConfigured(queue)) await group.configure(queue);
      else if (settings !== undefined && seen !== undefined) this.agreed.set(settings, seen);
    }
  }

  private async bringLetters(from: QueueGroup, toGroup: number): Promise<void> {
    while (!this.isStopped && from.leads) {
      const letters = from.state.store.outbox.lettersTo(toGroup, ENTRY_BYTES_MAX);
      if (letters.length === 0) return;
      const through = present(letters.at(-1), 'a hand-over has a message').sequence;
      if (this.letters.isHeld) await this.broker.clock.pause(HELD_POLL_MS);
      else
        await this.letters.counted(async () => {
          await this.broker.router.ask(toGroup, 'adoptLetters', { from: from.number, letters });
          await from.submit({ kind: 'handedOver', toGroup, through });
        });
    }
  }

  private async sendDueRuns(group: QueueGroup): Promise<void> {
    const { clock, time } = this.broker;
    while (!this.isStopped && group.leads) {
      const runs: DueRun[] = [];
      const endMs = clock.nowMs() + RUNS_MAX.ms;
      let bytes = 0;
      for (const run of group.state.store.recurring.dueRuns(time.nowMs(), calendarAt(time.nowMs()))) {
        bytes += run.job.message.content.length;
        if (bytes > ENTRY_BYTES_MAX && runs.length > 0) break;
        if (runs.push(run) === RUNS_MAX.count || clock.nowMs() > endMs) break;
      }
      if (runs.length === 0) return;
      await group.submit({ kind: 'recur', runs });
    }
  }

  private *lateRuns({ number, state }: QueueGroup): Generator<HealthFinding> {
    const { recurring } = state.store;
    const { nextDueMs } = recurring;
    const misdated = recurring.misdated(this.broker.time.nowMs());
    const queue = misdated && this.broker.withId(misdated.queue);
    if (queue && misdated)
      yield warning(
        `The recurring job ${misdated.job.id} of the queue ${queue.name} waits until ${new Date(misdated.dueMs).toISOString()}, because a clock is or was wrong.`,
        'If the clocks are right now, set this recurring job again, and any others that `synod queue show-recurring` shows as due too late.',
      );
    if (nextDueMs < this.broker.time.nowMs() - CATCH_UP_MS)
      yield warning(
        `Recurring jobs in ${nameOfGroup(number)} were due at ${new Date(nextDueMs).toISOString()}, and are not sent yet.`,
        'If the group is full, make room in it. If their time zone is new, upgrade Node here. Otherwise spread their due times.',
      );
  }

  /** Begins a job after the current apply, unless it runs already. */
  private begin(name: string, job: () => Promise<unknown>): void {
    if (this.isStopped || this.running.has(name)) return;
    this.running.add(name);
    Promise.resolve()
      .then(job)
      .catch((error: Error) => {
        const level = this.isStopped || error instanceof SqsError ? 'debug' : 'error';
        this.log[level]('work for queues failed, and will be tried again', {
          work: name,
          error: error.message,
        });
      })
      .finally(() => this.running.delete(name));
  }
}
