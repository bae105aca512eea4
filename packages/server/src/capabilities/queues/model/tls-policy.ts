/** Refuses a request without TLS, if the policy of its queue or topic says so. */
import {
  NEWEST_TLS,
  namesAction,
  type TlsStatement,
  tlsRefusal,
  tlsStatementsIn,
} from '../../../services/access-keys/tls-statements.ts';
import { isLike } from '../../../services/access-keys/wildcards.ts';
import { SqsError } from './sqs-error.ts';

export interface PolicyOwner {
  readonly kind: 'queue' | 'topic';
  readonly name: string;
}

/** A call that came without the newest TLS. */
export interface ExposedCall {
  /** As in `sqs:SendMessage`. */
  readonly action: string;
  /** 0: none. */
  readonly tlsVersion: number;
}

export const SERVICE_OF = { queue: 'sqs', topic: 'sns' } as const;

/** The names that Amazon's policies have for Synod's own actions. */
const OWN_ACTIONS: Readonly<Record<string, string>> = {
  SendJob: 'SendMessage',
  SendJobs: 'SendMessage',
  SetRecurringJob: 'SendMessage',
  RetryJob: 'SendMessage',
  RetryFailedJobs: 'SendMessage',
  CancelReceive: 'ReceiveMessage',
  PeekMessages: 'ReceiveMessage',
  GetJob: 'ReceiveMessage',
  ListFailedJobs: 'ReceiveMessage',
  ListJobs: 'ReceiveMessage',
  GetJobEvents: 'ReceiveMessage',
  ListRecurringJobs: 'ReceiveMessage',
  RemoveRecurringJob: 'DeleteMessage',
  FinishMessage: 'DeleteMessage',
  RemoveJob: 'DeleteMessage',
  RemoveFailedJobs: 'DeleteMessage',
  FailMessage: 'ChangeMessageVisibility',
  PostponeMessage: 'ChangeMessageVisibility',
  ReportProgress: 'ChangeMessageVisibility',
  RegulateQueue: 'SetQueueAttributes',
  MoveQueueToKeys: 'SetQueueAttributes',
  DescribeTopic: 'GetTopicAttributes',
};

/** By the attributes of a queue or topic, which are replaced and never changed. */
const STATEMENTS = new WeakMap<object, readonly TlsStatement[]>();

/** Undefined: no policy denies this call. */
export function exposureOf(
  { service, action, input }: { service: string; action: string; input: object },
  tlsVersion: number,
): ExposedCall | undefined {
  if (tlsVersion >= NEWEST_TLS || changesOnlyPolicy(action, input)) return undefined;
  return { action: `${service}:${OWN_ACTIONS[action] ?? action.replace(/Batch$/, '')}`, tlsVersion };
}

/** @throws SqsError */
export function requireTls(
  { action, tlsVersion }: ExposedCall,
  owner: PolicyOwner,
  attributes: { readonly Policy?: string } | undefined,
): void {
  if (attributes?.Policy === undefined) return;
  const statements = STATEMENTS.get(attributes) ?? tlsStatementsIn(attributes.Policy);
  STATEMENTS.set(attributes, statements);
  const denial = statements.find(
    (one) => tlsVersion < one.versionMin && namesAction(one, action) && isAbout(one, owner),
  );
  if (denial !== undefined)
    throw new SqsError('AccessDenied', tlsRefusal(`the ${owner.kind} ${owner.name}`, denial));
}

/** As in every ARN, only the service and the name count. */
export function isAbout({ resources }: TlsStatement, { kind, name }: PolicyOwner): boolean {
  return resources.some((resource) => {
    const parts = resource.split(':');
    return isLike(SERVICE_OF[kind], parts[2] ?? '*') && isLike(name, parts.at(-1) ?? '');
  });
}

/** No policy denies that. Otherwise a cluster without TLS would lose the queue or topic for good. */
function changesOnlyPolicy(
  action: string,
  input: { Attributes?: unknown; AttributeName?: unknown },
): boolean {
  if (action === 'SetTopicAttributes') return input.AttributeName === 'Policy';
  return action === 'SetQueueAttributes' && Object.keys(input.Attributes ?? {}).join() === 'Policy';
}
