/**
 * Work for queues that no client waits for. Every member opens the groups that the directory names. The leader of a group
 * makes it follow the directory, and brings its letters to other groups. Each step may be repeated, also by two members at once.
 */
import { present } from '@synod/coordination/state/present.ts';
import type { Timer } from '@synod/network/timers/timer-clock.ts';
import type { Log } from '../../../log/log.ts';
import { activeTask, type DefinedQueue, inletsOf } from '../model/queue-definition.ts';
import { SqsError } from '../model/sqs-error.ts';
import type { QueueBroker } from './broker.ts';
import { skipLostIds, skipLostVersions } from './lost-definitions.ts';
import { runMoveTask } from './move-task.ts';
import type { QueueGroup } from './queue-group.ts';
import { catchUp, leads } from './service-calls.ts';

/** Changes begin their work at once. This interval finds what failed, and what a former leader left. */
const REVIEW_INTERVAL_MS = 1_000;
/** Letters in one entry, unless a single one is larger. */
const LETTER_BYTES_MAX = 128 * 1024;
/** Messages that one entry takes from an inlet. */
const PASSED_ON_MAX = 50;

export class QueueUpkeep {
  private readonly broker: QueueBroker;
  private readonly log: Log;
  private readonly timer: Timer;
  /** The names of the jobs that run. */
  private readonly running = new Set<string>();
  private isStopped = false;

  constructor(broker: QueueBroker, log: Log) {
    this.broker = broker;
    this.log = log;
    this.timer = broker.clock.setInterval(() => this.review(), REVIEW_INTERVAL_MS);
    this.timer.unref();
    broker.directory.listeners.add(() => queueMicrotask(() => this.followDirectory()));
    broker.listeners.push((group, queues) => {
      this.emptyOutbox(group);
      this.emptyInlets(group, queues);
    });
    this.followDirectory();
  }

  stop(): void {
    this.isStopped = true;
    this.broker.clock.clear(this.timer);
  }

  private review(): void {
    this.followDirectory();
    if (leads(this.broker.service)) this.begin('lost ids', () => skipLostIds(this.broker));
    for (const group of this.broker.groups.values()) {
      this.emptyOutbox(group);
      this.emptyInlets(group, group.state.store.parts.keys());
      if (leads(group.service)) this.begin(`parts of group ${group.number}`, () => this.mendParts(group));
    }
  }

  private followDirectory(): void {
    const { broker } = this;
    for (const number of broker.groupNumbers())
      if (!broker.groups.has(number)) this.begin(`opening group ${number}`, () => broker.open(number));
    for (const { id, name, definition } of broker.all())
      if (activeTask(definition) !== undefined)
        this.begin(`move task of ${name}`, () =>
          runMoveTask(broker, id, () => !this.isStopped && leads(broker.service)),
        );
  }

  private emptyOutbox(group: QueueGroup): void {
    for (const target of group.state.store.outbox.targets)
      this.begin(`letters from group ${group.number} to ${target}`, () => this.bringLetters(group, target));
  }

  private emptyInlets(group: QueueGroup, ids: Iterable<number>): void {
    for (const id of ids) {
      const queue = this.broker.withId(id);
      if (queue !== undefined && inletsOf(queue.definition).includes(group.number) && leads(group.service))
        this.begin(`inlet ${group.number} of ${queue.name}`, () => this.passOn(group, queue));
    }
  }

  /** The inlet has been closed to receivers before, so that no message of a FIFO group is worked on in each part. */
  private async passOn(group: QueueGroup, queue: DefinedQueue): Promise<void> {
    await group.configure(queue);
    const to = await this.broker.addressIn(0, queue, group);
    while (!this.isStopped && leads(group.service)) {
      const moves = group
        .partOf(queue)
        ?.order.next(PASSED_ON_MAX)
        .map(({ number }) => ({ number, to }));
      if (!moves?.length) return;
      await group.run(queue, { kind: 'move', queue: queue.id, moves });
    }
  }

  private async mendParts(group: QueueGroup): Promise<void> {
    for (const id of [...group.state.store.parts.keys()]) {
      await skipLostVersions(this.broker, group, id);
      const queue = this.broker.withId(id);
      if (this.broker.directory.wasDeleted(id)) await group.submit({ kind: 'drop', queue: id });
      else if (queue !== undefined && !group.isConfigured(queue)) await group.configure(queue);
    }
  }

  private async bringLetters(from: QueueGroup, toGroup: number): Promise<void> {
    const { broker } = this;
    const to = await broker.group(toGroup);
    while (!this.isStopped && leads(from.service)) {
      const letters = from.state.store.outbox.lettersTo(toGroup, LETTER_BYTES_MAX);
      if (letters.length === 0) return;
      // A group drops a letter for a queue that it does not have, so it must have each one that exists.
      for (const id of new Set(letters.map(({ letter }) => letter.queue))) {
        if (broker.withId(id) === undefined) await catchUp(broker.service);
        const queue = broker.withId(id);
        if (queue !== undefined) await to.configure(queue);
      }
      await catchUp(to.service);
      const { series } = to.state.store.outbox.adoptedFrom(from.number);
      const kind = letters.some(({ letter }) => letter.story !== undefined) ? 'adoptStories' : 'adopt';
      await to.submit({ kind, fromGroup: series, letters });
      await from.submit({
        kind: 'handedOver',
        toGroup,
        through: present(letters.at(-1), 'a hand-over has a message').sequence,
      });
    }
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
