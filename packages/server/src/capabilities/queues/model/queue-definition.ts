/** What the directory keeps of a queue, and what follows from it. */
import { defaultDeadLetterQueue } from '@synod/client/queue-messages.ts';
import type { GateRules, PartSettings } from '@synod/coordination/queues/queue-commands.ts';
import type { QueueListing } from '@synod/coordination/queues/queue-directory.ts';
import { present } from '@synod/coordination/state/present.ts';
import { type QueueAttributes, readRedrivePolicy } from './queue-attributes.ts';
import { isFifoName, nameInArn } from './queue-names.ts';

/** Stored as JSON, so the names of the fields are part of the format. Times count from 1970. */
export interface QueueDefinition {
  readonly format: 1;
  /** Where its parts are, in rising order: 0 is the group of the keys, and N the group `queues-N`. Only 0 can be added later. */
  readonly groups: readonly number[];
  readonly gate?: GateRules | undefined;
  /** As the queue was created (Q18). */
  readonly deduplicatesByGroup: boolean;
  readonly createdMs: number;
  readonly modifiedMs: number;
  /** Only kept with `--sqs-cooldowns`. */
  readonly purgedMs?: number;
  readonly attributes: QueueAttributes;
  readonly tags: Readonly<Record<string, string>>;
  /** Newest first. Only the first one may still run. */
  readonly tasks: readonly MoveTask[];
}

/** The directory has this name for a moment while it skips an id. No client can use or see it. */
export const SKIPPING_NAME = '(skipped)';

export interface MoveTask {
  readonly id: string;
  readonly status: 'RUNNING' | 'COMPLETED' | 'CANCELLING' | 'CANCELLED' | 'FAILED';
  /** Undefined: each message goes back to its source. */
  readonly destination: string | undefined;
  /** The ids of the queues that the caller was allowed to send to. Undefined: all. */
  readonly permitted: readonly number[] | undefined;
  readonly perSecond: number | undefined;
  readonly startedMs: number;
  readonly total: number;
  readonly moved: number;
  readonly failure?: string;
}

export interface DefinedQueue {
  readonly id: number;
  readonly name: string;
  readonly version: number;
  readonly isFifo: boolean;
  readonly definition: QueueDefinition;
  readonly settings: PartSettings;
  readonly deadLetters: { readonly name: string; readonly receivesMax: number } | undefined;
}

export type QueueVersion = Pick<DefinedQueue, 'id' | 'version'>;

export function definedQueue({ id, name, version, definition: text }: QueueListing): DefinedQueue {
  const definition = JSON.parse(text) as QueueDefinition;
  const { attributes } = definition;
  const isFifo = isFifoName(name);
  const settings = {
    version,
    isOrdered: isFifo,
    retentionMs: Number(attributes.MessageRetentionPeriod) * 1000,
    delayMs: Number(attributes.DelaySeconds) * 1000,
  };
  return { id, name, version, isFifo, definition, settings, deadLetters: deadLettersOf(attributes) };
}

export function deadLettersOf({ RedrivePolicy }: QueueAttributes): DefinedQueue['deadLetters'] {
  if (!RedrivePolicy) return undefined;
  const { deadLetterTargetArn, maxReceiveCount } = readRedrivePolicy(RedrivePolicy);
  const name = present(nameInArn(deadLetterTargetArn), 'a redrive policy that was read names a queue');
  return { name, receivesMax: maxReceiveCount };
}

/** Where its failed jobs are, also if it has no redrive policy. */
export function deadLetterName({ name, deadLetters }: DefinedQueue): string {
  return deadLetters?.name ?? defaultDeadLetterQueue(name);
}

/**
 * The former groups of a queue that was moved to the keys. They still take all its sends, so their order and their ids
 * hold. They hand out nothing, and pass each message on to group 0 when it is ready.
 */
export function inletsOf({ groups }: QueueDefinition): readonly number[] {
  return groups[0] === 0 ? groups.slice(1) : [];
}

/** The groups that take the messages of a queue. */
export function entrancesOf(definition: QueueDefinition): readonly number[] {
  const inlets = inletsOf(definition);
  return inlets.length > 0 ? inlets : definition.groups;
}

export function gateIn({ definition }: DefinedQueue, group: number): GateRules | undefined {
  const { isPaused = false, limit, runningMax } = definition.gate ?? {};
  if (inletsOf(definition).includes(group)) return { isPaused: true, limit: undefined };
  return definition.gate && { isPaused, limit, ...(runningMax && { runningMax }) };
}

export function activeTask({ tasks: [task] }: QueueDefinition): MoveTask | undefined {
  return task?.status === 'RUNNING' || task?.status === 'CANCELLING' ? task : undefined;
}

export function withActiveTask(definition: QueueDefinition, task: MoveTask): QueueDefinition {
  return { ...definition, tasks: definition.tasks.with(0, task) };
}
