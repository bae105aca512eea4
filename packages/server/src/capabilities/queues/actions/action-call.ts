/** One call of an action, from an SQS client or Synod's own, and the rights of its caller. */

import { hash } from 'node:crypto';
import type { Access } from '@synod/coordination/auth/auth-commands.ts';
import type { AuthState } from '@synod/coordination/auth/auth-state.ts';
import { keyOfQueue } from '@synod/coordination/auth/guarded-names.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import type { Work } from '../../../base/admission/work.ts';
import type { WaitingClient } from '../../../host/own-calls.ts';
import type { QueueBroker } from '../broker/broker.ts';
import type { RequestParameters } from '../model/parameters.ts';
import { nameInUrl } from '../model/queue-names.ts';
import type { SqsSettings } from '../model/settings.ts';
import { SqsError, shown } from '../model/sqs-error.ts';
import { type ExposedCall, requireTls } from '../model/tls-policy.ts';

/** What all calls at a member share. */
export interface QueueMember {
  readonly broker: QueueBroker;
  readonly auth: AuthState;
  readonly settings: SqsSettings;
  readonly log: Log;
}

export interface QueueCaller {
  readonly member: QueueMember;
  readonly user: string | undefined;
  /** Set if a policy that requires TLS may deny the call. */
  readonly exposed?: ExposedCall | undefined;
}

export interface ActionCall extends QueueCaller {
  readonly input: RequestParameters;
  /** What receivers see as SenderId. */
  readonly sender: string;
  /** Scheme and host as the client named them. Some clients send all later calls to the URL of a queue. */
  readonly origin: string;
  /** Equal in all attempts of one call. */
  readonly invocation: string | undefined;
  readonly mayBeRepeated: boolean;
  /** Goes with each sent message that has no AWSTraceHeader of its own (Q31). */
  readonly traceHeader?: string | undefined;
  readonly client: WaitingClient;
  /** Undefined in a simulated member. */
  readonly work: Work | undefined;
}

/** Rejects with SqsError. */
export type QueueAction = (call: ActionCall) => Promise<object | undefined>;

/** The permission for the key of a queue. Senders and readers alike need its URL and its attributes. */
export type QueueRight = Access | 'readwrite' | 'read or write';

export function isPermitted(
  { member: { auth }, user }: QueueCaller,
  name: string,
  right: QueueRight,
): boolean {
  if (!auth.isEnabled) return true;
  if (user === undefined) return false;
  const has = (access: Access): boolean => auth.rights.permitsQueue(user, access, name);
  if (right === 'readwrite') return has('read') && has('write');
  return right === 'read or write' ? has('read') || has('write') : has(right);
}

/** @param advice a sentence on how to do with fewer rights */
export function demand(caller: QueueCaller, name: string, right: QueueRight, advice = ''): void {
  if (!isPermitted(caller, name, right))
    throw new SqsError(
      'AccessDenied',
      `The user ${caller.user ?? '(none)'} needs a role with the permission ${right} for the key ${shown(keyOfQueue(name))}, or for a prefix of it that begins with //. ${advice}`.trimEnd(),
    );
  const { exposed, member } = caller;
  if (exposed) requireTls(exposed, { kind: 'queue', name }, member.broker.named(name)?.definition.attributes);
}

/** The name in QueueUrl, if the caller has the right. Others do not learn whether the queue exists. */
export function permittedName(call: ActionCall, right: QueueRight): string {
  const name = nameInUrl(call.input.requiredText('QueueUrl'));
  demand(call, name, right);
  return name;
}

export function urlOf({ origin, member }: ActionCall, name: string): string {
  return `${origin}/${member.settings.account}/${name}`;
}

/** 128 bits that stand for all the values, one character for each byte. Members of all releases must compute the same. */
export function digestOf(...values: readonly unknown[]): string {
  return hash('sha256', JSON.stringify(values), 'binary').slice(0, 16);
}

/** Names a call in the log. With its content, so that a client that uses one id for different calls loses none. Empty: it has no id. */
export function invocationOf({ user, invocation }: ActionCall, ...content: readonly unknown[]): string {
  return invocation ? digestOf(user, invocation, ...content) : '';
}
