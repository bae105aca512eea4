/**
 * Receipt handles: `r1.QUEUE.GROUP.NUMBER.FENCE.CHECK`. The check covers the time at which the queue was created, so a
 * handle of another cluster or a damaged one names no message. It is no secret: rights decide who may delete.
 */
import { crc32 } from 'node:zlib';
import type { Receipt } from '@synod/coordination/queues/queue-commands.ts';
import type { DefinedQueue } from './queue-definition.ts';
import { SqsError, shown } from './sqs-error.ts';

export interface PlacedReceipt extends Receipt {
  readonly group: number;
}

const HANDLE = /^r1\.(\d{1,10})\.(\d\d?)\.(\d{1,14})\.([1-9]\d{0,14})\.[\da-z]{1,7}$/;

export function handleOf(
  { id, definition }: DefinedQueue,
  group: number,
  { number, fence }: Receipt,
): string {
  const text = `r1.${id}.${group}.${number}.${fence}`;
  return `${text}.${crc32(text, definition.createdMs >>> 0).toString(36)}`;
}

/** @throws SqsError if this queue never gave out such a handle */
export function readHandle(queue: DefinedQueue, handle: string): PlacedReceipt {
  const [, , group, number, fence] = HANDLE.exec(handle) ?? [];
  const receipt = { group: Number(group), number: Number(number), fence: Number(fence) };
  if (queue.definition.groups.includes(receipt.group) && handleOf(queue, receipt.group, receipt) === handle)
    return receipt;
  throw new SqsError(
    'ReceiptHandleIsInvalid',
    `The input receipt handle "${shown(handle)}" is not a valid receipt handle.`,
  );
}

/** Undefined: the text is no handle. */
export function queueIdIn(handle: string): number | undefined {
  const id = HANDLE.exec(handle)?.[1];
  return id === undefined ? undefined : Number(id);
}
