/** What the commands for queues share: calls of actions at a member, and texts that are safe to print. */
import { randomUUID } from 'node:crypto';
import { OWN_CALL } from '@synod/client/own-calls.ts';
import { checkFormat, type OwnContext } from '../../../terminal/commands/own-commands.ts';

/** A member answers within this time even if it has to found a group first. */
const FOUNDING_MS = 5_000;

export async function callQueues<Output extends object>(
  context: OwnContext,
  action: string,
  input: object,
  waitMs = FOUNDING_MS,
): Promise<Output> {
  checkFormat(context);
  const request = { service: 'queues', action, input: JSON.stringify(input), invocation: randomUUID() };
  return JSON.parse((await context.client.call(OWN_CALL, request, { waitMs })).output);
}

/** Without characters that a terminal would obey. */
export function oneLine(text: string): string {
  return text.replace(/\p{C}/gu, ' ');
}
