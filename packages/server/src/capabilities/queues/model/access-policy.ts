/**
 * Policies of queues and topics. Roles decide who may do what, so a policy is accepted only if it asks for what is
 * already so: that topics and buckets may send, or that the cluster's own account may act. It may also require TLS.
 */
import { isDeepStrictEqual } from 'node:util';
import { keyOfQueue, keyOfTopic } from '@synod/coordination/auth/guarded-names.ts';
import { parseJsonInput } from '../../../host/json-input.ts';
import {
  pairsOf,
  readTlsStatement,
  TLS_STATEMENT_RULE,
  tlsStatementsIn,
} from '../../../services/access-keys/tls-statements.ts';
import { isRecord } from './parameters.ts';
import { SqsError, shown } from './sqs-error.ts';
import { isAbout, type PolicyOwner, SERVICE_OF } from './tls-policy.ts';

type Statement = Readonly<Record<string, unknown>>;

export interface PolicyChange {
  readonly next: string | undefined;
  /** Its statements pass, because earlier releases kept every policy. */
  readonly present?: string | undefined;
  readonly account: string;
  readonly owner: PolicyOwner;
}

const FIELDS = ['Sid', 'Effect', 'Principal', 'Action', 'Resource', 'Condition'];
const SENDING_SERVICES: readonly unknown[] = ['sns.amazonaws.com', 's3.amazonaws.com'];
const EQUALITY = /^(ForAnyValue:)?(Arn|String)(Equals|Like)$/;
const SOURCE_ARN = /^arn:[\w*-]+:(sns|s3):/;
const ACCOUNT_KEYS = ['aws:sourceaccount', 'aws:sourceowner', 'aws:principalaccount'];

/** A policy has one statement, or a list of them. */
export function statementsOf(policy: Statement): Record<string, unknown>[] {
  return [policy['Statement']].flat().filter(isRecord);
}

/** @throws SqsError */
export function refuseUnenforced({ next = '', present = '', account, owner }: PolicyChange): void {
  const key = (owner.kind === 'queue' ? keyOfQueue : keyOfTopic)(owner.name);
  const [policy, stored] = [parseJsonInput(next) ?? {}, parseJsonInput(present) ?? {}];
  const stray = Object.keys(policy).find(
    (name) => !isWellFormed(name, policy[name]) && !isDeepStrictEqual(policy[name], stored[name]),
  );
  if (stray !== undefined)
    throw new SqsError(
      'UnsupportedOperation',
      `Synod would not enforce this policy, because it cannot read its field ${shown(stray)}. A policy has Version, Id, and a list of objects as its Statement.`,
    );
  const kept = statementsOf(stored);
  // Tools give several queues one policy, with a statement for each.
  const isGuarded = tlsStatementsIn(next).some((one) => isAbout(one, owner));
  for (const statement of statementsOf(policy)) {
    const wish =
      statement['Effect'] === 'Deny'
        ? unenforcedDenial(statement, owner, isGuarded)
        : unenforcedWish(statement, account);
    if (wish !== undefined && !kept.some((other) => isDeepStrictEqual(other, statement)))
      throw new SqsError(
        'UnsupportedOperation',
        `Synod would not enforce this policy, because a statement ${wish}. Leave the statement out, and give roles permissions for the key ${key}.`,
      );
  }
}

/** Whether the change makes the policy require TLS, or require it in another way. */
export function changesTls(next: string | undefined, present: string | undefined): boolean {
  const wanted = tlsStatementsIn(next);
  return wanted.length > 0 && !isDeepStrictEqual(wanted, tlsStatementsIn(present));
}

function isWellFormed(field: string, value: unknown): boolean {
  return field === 'Statement' ? [value].flat().every(isRecord) : field === 'Version' || field === 'Id';
}

function unenforcedDenial(
  statement: Statement,
  { kind, name }: PolicyOwner,
  isGuarded: boolean,
): string | undefined {
  const actions = readTlsStatement(statement)?.actions;
  if (actions === undefined) return `has the Effect Deny. ${TLS_STATEMENT_RULE}`;
  const foreign = actions.find((action) => action !== '*' && !action.startsWith(`${SERVICE_OF[kind]}:`));
  if (foreign !== undefined) return `has the Action ${shown(foreign)}, which no ${kind} has`;
  return isGuarded ? undefined : `has a Resource that is not the ${kind} ${name}`;
}

function unenforcedWish(statement: Statement, account: string): string | undefined {
  const { Effect, Principal, Condition = {} } = statement;
  if (Effect !== 'Allow') return `has the Effect ${shown(Effect)}`;
  const field = Object.keys(statement).find((name) => !FIELDS.includes(name));
  if (field !== undefined) return `has ${shown(field)}`;
  let isForCluster = false;
  for (const [operator, tests] of pairsOf(Condition))
    for (const [name, value] of pairsOf(tests)) {
      const values = [value].flat().map(String);
      const isSource = name.toLowerCase() === 'aws:sourcearn' && values.every((arn) => SOURCE_ARN.test(arn));
      if (!EQUALITY.test(operator) || !(isSource || ACCOUNT_KEYS.includes(name.toLowerCase())))
        return `has the condition ${shown(operator)} ${shown(name)}`;
      isForCluster ||= isSource || values.every((one) => one === account);
    }
  const own: unknown[] = [account, `arn:aws:iam::${account}:root`, ...(isForCluster ? ['*'] : [])];
  for (const [kind, given] of pairsOf(Principal)) {
    const foreign = [given]
      .flat()
      .find((one) => !(kind === 'Service' ? SENDING_SERVICES : own).includes(one));
    if (foreign !== undefined) return `gives rights to ${foreign === '*' ? 'everybody' : shown(foreign)}`;
  }
  return undefined;
}
