/** One call of an action of topics, and the rights of its caller. */
import { keyOfTopic } from '@synod/coordination/auth/guarded-names.ts';
import type { ActionCall, QueueCaller, QueueRight } from '../actions/action-call.ts';
import { SqsError } from '../model/sqs-error.ts';
import { requireTls } from '../model/tls-policy.ts';
import type { TopicCounts } from './topic-metrics.ts';
import { topicNameIn } from './topic-names.ts';
import type { TopicRegistry } from './topic-registry.ts';

/** What all calls of topics at a member share. */
export interface TopicParts {
  readonly topics: TopicRegistry;
  readonly counts: TopicCounts;
}

export interface TopicCall extends ActionCall, TopicParts {}

/** Rejects with SqsError. */
export type TopicAction = (call: TopicCall) => Promise<object | undefined>;

export function mayUseTopic(
  { member: { auth }, user }: QueueCaller,
  name: string,
  right: QueueRight,
): boolean {
  if (!auth.isEnabled) return true;
  const has = (['read', 'write'] as const).filter(
    (access) => user !== undefined && auth.rights.permitsTopic(user, access, name),
  );
  return right === 'read or write' ? has.length > 0 : has.join('').includes(right);
}

/** @param advice a sentence on how to do with fewer rights */
export function demandTopic(
  caller: QueueCaller & TopicParts,
  name: string,
  right: QueueRight,
  advice = '',
): void {
  if (!mayUseTopic(caller, name, right))
    throw new SqsError(
      'AccessDenied',
      `The user ${caller.user ?? '(none)'} needs a role with the permission ${right} for the key ${keyOfTopic(name)}, or for a prefix of it that begins with //. ${advice}`.trimEnd(),
    );
  if (caller.exposed)
    requireTls(caller.exposed, { kind: 'topic', name }, caller.topics.named(name)?.attributes);
}

/** The name in an ARN, if the caller has the right. Others do not learn whether the topic exists. */
export function permittedTopic(call: TopicCall, right: QueueRight, parameter = 'TopicArn'): string {
  const name = topicNameIn(call.input.requiredText(parameter), parameter);
  demandTopic(call, name, right);
  return name;
}
