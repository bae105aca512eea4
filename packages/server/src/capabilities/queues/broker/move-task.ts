/** Moves the messages of a dead-letter queue back. The task is in the directory, so the next leader goes on with it. */
import type { MessageMove, PartAddress } from '@synod/coordination/queues/queue-commands.ts';
import { activeTask, type DefinedQueue, type MoveTask, withActiveTask } from '../model/queue-definition.ts';
import type { QueueBroker } from './broker.ts';

/** Messages in one entry, and between two notes of progress for a task without a rate. */
const MOVES_AN_ENTRY = 20;
const MOVES_A_ROUND = 1_000;

type Progress = Pick<MoveTask, 'status' | 'moved' | 'failure'>;

export async function runMoveTask(broker: QueueBroker, id: number, mayGoOn: () => boolean): Promise<void> {
  while (mayGoOn()) {
    const queue = broker.withId(id);
    const task = queue && activeTask(queue.definition);
    if (queue === undefined || task === undefined) return;
    const pace = broker.clock.pause(task.perSecond === undefined ? 0 : 1_000);
    const progress: Progress =
      task.status === 'CANCELLING'
        ? { status: 'CANCELLED', moved: task.moved }
        : await moveRound(broker, queue, task);
    await broker.change(queue.name, ({ definition }) => {
      const present = activeTask(definition);
      if (present?.id !== task.id) return definition;
      return withActiveTask(definition, {
        ...present,
        ...progress,
        status: present.status === 'CANCELLING' ? 'CANCELLED' : progress.status,
      });
    });
    if (progress.status === 'RUNNING') await pace;
  }
}

/** A task moves no more messages than there were at its start, so those that fail again do not circle. */
async function moveRound(broker: QueueBroker, queue: DefinedQueue, task: MoveTask): Promise<Progress> {
  const goal = Math.min(task.total, task.moved + (task.perSecond ?? MOVES_A_ROUND));
  let { moved } = task;
  for (const group of queue.definition.groups)
    while (moved < goal) {
      const count = Math.min(MOVES_AN_ENTRY, goal - moved);
      const messages = await broker.router.read(group, 'nextMessages', { part: queue.id, count });
      if (messages.length === 0) break;
      const addresses = new Map<DefinedQueue, PartAddress>();
      const moves: MessageMove[] = [];
      for (const { number, source } of messages) {
        const target = targetOf(broker, task, source);
        if (typeof target === 'string') {
          if (moves.length > 0) break;
          return { status: 'FAILED', moved, failure: target };
        }
        const to = addresses.get(target) ?? (await broker.addressOf(target, group));
        addresses.set(target, to);
        moves.push({ number, to });
      }
      moved += (await broker.run(group, queue, { kind: 'move', queue: queue.id, moves })).count;
    }
  return { status: moved < goal || moved === task.total ? 'COMPLETED' : 'RUNNING', moved };
}

/** The queue for a message, or the reason for which the task fails. */
function targetOf(
  broker: QueueBroker,
  { destination, permitted }: MoveTask,
  source: number,
): DefinedQueue | string {
  if (destination === undefined && source === 0) return 'CouldNotDetermineMessageSource';
  const target = destination === undefined ? broker.withId(source) : broker.named(destination);
  if (target === undefined) return 'AWS.SimpleQueueService.NonExistentQueue';
  return permitted === undefined || permitted.includes(target.id) ? target : 'AccessDenied';
}
