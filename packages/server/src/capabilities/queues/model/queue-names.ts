/** The names of queues, and the URLs and ARNs that contain them. Only the name counts: a cluster has one account. */
import type { SqsSettings } from './settings.ts';
import { invalidValue, noSuchQueue, SqsError, shown } from './sqs-error.ts';

const NAME = /^(?=.{1,80}$)[\w-]+(\.fifo)?$/;
const URL_OR_NAME = /^(?:https?:\/\/[^/]+\/|(?!https?:))(?:[^/:]*\/)*([\w.-]+)\/?$/;
const URL_LENGTH_MAX = 2_048;

export function checkQueueName(name: string, isFifo: boolean): void {
  if (!NAME.test(name))
    throw new SqsError(
      'InvalidParameterValue',
      'Can only include alphanumeric characters, hyphens, or underscores. 1 to 80 in length',
    );
  if (isFifo !== isFifoName(name))
    throw invalidValue(
      'QueueName',
      name,
      'A name ends with .fifo if and only if the attribute FifoQueue is true',
    );
}

export function isFifoName(name: string): boolean {
  return name.endsWith('.fifo');
}

export function nameIfUrl(url: unknown): string | undefined {
  return typeof url === 'string' && url.length <= URL_LENGTH_MAX ? URL_OR_NAME.exec(url)?.[1] : undefined;
}

export function nameInUrl(url: string): string {
  const name = nameIfUrl(url);
  if (name === undefined && /^https?:\/\//.test(url)) throw noSuchQueue();
  if (name === undefined)
    throw new SqsError(
      'InvalidAddress',
      `The address ${shown(url)} is not valid. Give the URL or the name of a queue.`,
    );
  return name;
}

export function nameInArn(arn: unknown): string | undefined {
  return typeof arn === 'string'
    ? /^arn:[\w-]{1,32}:sqs:[\w-]{0,64}:\w{0,64}:([\w.-]{1,80})$/.exec(arn)?.[1]
    : undefined;
}

export function arnOf({ region, account }: SqsSettings, name: string): string {
  return `arn:aws:sqs:${region}:${account}:${name}`;
}

/** Not for 0, which is the group of the keys. */
export function groupNameOf(number: number): string {
  return `queues-${number}`;
}

/** Undefined: it is no group of queues. */
export function groupNumberIn(name: string): number | undefined {
  return /^queues-\d+$/.test(name) ? Number(name.slice('queues-'.length)) : undefined;
}
