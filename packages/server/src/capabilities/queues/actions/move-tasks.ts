/** StartMessageMoveTask, CancelMessageMoveTask and ListMessageMoveTasks. */

import { randomUUID } from 'node:crypto';
import { parseJsonInput } from '../../../host/json-input.ts';
import { MessageCounts } from '../broker/message-counts.ts';
import { catchUp } from '../broker/service-calls.ts';
import { MOVES_A_SECOND, TASKS_A_LIST } from '../model/limits.ts';
import { messageIdOf } from '../model/message-content.ts';
import {
  activeTask,
  type DefinedQueue,
  deadLetterName,
  type MoveTask,
  withActiveTask,
} from '../model/queue-definition.ts';
import { arnOf, nameInArn } from '../model/queue-names.ts';
import { invalidValue, SqsError } from '../model/sqs-error.ts';
import { type ActionCall, demand, invocationOf, isPermitted, type QueueRight } from './action-call.ts';

export async function startMessageMoveTask(call: ActionCall): Promise<object> {
  const { broker, auth } = call.member;
  const perSecond = call.input.whole('MaxNumberOfMessagesPerSecond', MOVES_A_SECOND);
  const source = await queueIn(call, 'SourceArn', 'readwrite');
  if (!broker.all().some((queue) => deadLetterName(queue) === source.name))
    throw invalidValue('SourceArn', source.name, 'Must be the dead-letter queue of another queue');
  const destination = call.input.text('DestinationArn')
    ? await queueIn(call, 'DestinationArn', 'write')
    : undefined;
  if (destination !== undefined && (destination.isFifo !== source.isFifo || destination.id === source.id))
    throw invalidValue('DestinationArn', destination.name, 'Must be another queue of the same type');
  const counts = await MessageCounts.of(broker, [source]);
  const invocation = invocationOf(call, 'move', source.id);
  const targets = destination === undefined ? broker.all() : [destination];
  const task: MoveTask = {
    id: invocation === '' ? randomUUID() : messageIdOf(Buffer.from(invocation, 'latin1')),
    status: 'RUNNING',
    destination: destination?.name,
    permitted: auth.isEnabled
      ? targets.filter(({ name }) => isPermitted(call, name, 'write')).map(({ id }) => id)
      : undefined,
    perSecond,
    startedMs: broker.time.nowMs(),
    total: counts.sum(source, 'ready'),
    moved: 0,
  };
  await broker.change(source.name, ({ definition }) => {
    if (definition.tasks.some(({ id }) => id === task.id)) return definition;
    if (activeTask(definition) !== undefined)
      throw invalidValue(
        'SourceArn',
        source.name,
        'A task of this queue is running. Wait for it, or cancel it',
      );
    return { ...definition, tasks: [task, ...definition.tasks].slice(0, TASKS_A_LIST.max) };
  });
  return { TaskHandle: taskHandleOf(call, source, task) };
}

export async function cancelMessageMoveTask(call: ActionCall): Promise<object> {
  const handle = call.input.requiredText('TaskHandle');
  const { taskId, sourceArn } = parseJsonInput(Buffer.from(handle, 'base64').toString()) ?? {};
  if (typeof taskId !== 'string' || typeof sourceArn !== 'string')
    throw invalidValue('TaskHandle', handle, 'Must be the handle that StartMessageMoveTask gave');
  const source = await queueIn(call, 'SourceArn', 'readwrite', sourceArn);
  let moved = 0;
  await call.member.broker.change(source.name, ({ definition }) => {
    const task = activeTask(definition);
    if (task?.id !== taskId)
      throw new SqsError(
        'ResourceNotFoundException',
        'The task of this TaskHandle does not exist, or has ended.',
      );
    moved = task.moved;
    return withActiveTask(definition, { ...task, status: 'CANCELLING' });
  });
  return { ApproximateNumberOfMessagesMoved: moved };
}

export async function listMessageMoveTasks(call: ActionCall): Promise<object> {
  const { settings } = call.member;
  const count = call.input.whole('MaxResults', TASKS_A_LIST) ?? 1;
  const source = await queueIn(call, 'SourceArn', 'read or write');
  return {
    Results: source.definition.tasks.slice(0, count).map((task) => ({
      TaskHandle: task.status === 'RUNNING' ? taskHandleOf(call, source, task) : undefined,
      Status: task.status,
      SourceArn: arnOf(settings, source.name),
      DestinationArn: task.destination && arnOf(settings, task.destination),
      MaxNumberOfMessagesPerSecond: task.perSecond,
      ApproximateNumberOfMessagesMoved: task.moved,
      ApproximateNumberOfMessagesToMove: task.total,
      FailureReason: task.failure,
      StartedTimestamp: task.startedMs,
    })),
  };
}

async function queueIn(
  call: ActionCall,
  parameter: string,
  right: QueueRight,
  arn = call.input.requiredText(parameter),
): Promise<DefinedQueue> {
  const { broker } = call.member;
  const name = nameInArn(arn);
  if (name === undefined) throw invalidValue(parameter, arn, 'Must be the ARN of a queue');
  demand(call, name, right);
  await catchUp(broker.service);
  const queue = broker.named(name);
  if (queue === undefined)
    throw new SqsError(
      'ResourceNotFoundException',
      `The queue ${name} of the parameter ${parameter} does not exist.`,
    );
  return queue;
}

function taskHandleOf({ member }: ActionCall, { name }: DefinedQueue, { id }: MoveTask): string {
  return Buffer.from(JSON.stringify({ taskId: id, sourceArn: arnOf(member.settings, name) })).toString(
    'base64',
  );
}
