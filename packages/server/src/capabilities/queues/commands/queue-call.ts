/** What the commands for queues share: calls of actions at a member, and texts that are safe to print. */
import { randomUUID } from 'node:crypto';
import { CallFailure } from '@synod/client/call-failure.ts';
import { OWN_CALL } from '@synod/client/own-calls.ts';
import { checkFormat, type OwnContext } from '../../../terminal/commands/own-commands.ts';

/** A member answers within this time even if it has to found a group first. */
const FOUNDING_MS = 5_000;
/** Characters of a body in a column. */
const SHOWN_BODY_LENGTH = 60;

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

/** Whether the member's release, or the cluster's version, lacks the action. */
export function isTooNew(error: unknown): boolean {
  return error instanceof CallFailure && /^(InvalidAction|UnsupportedOperation):/.test(error.message);
}

export function shortened(body: string): string {
  const start = oneLine(body.slice(0, SHOWN_BODY_LENGTH));
  return body.length > SHOWN_BODY_LENGTH ? `${start}…` : start;
}

/** Without characters that a terminal would obey. */
export function oneLine(text: string): string {
  return text.replace(/\p{C}/gu, ' ');
}
