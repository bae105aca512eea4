/**
 * Policies of queues and topics. Roles decide who may do what, so a policy is accepted only if it asks for what is
 * already so: that topics and buckets may send, or that the cluster's own account may act.
 */
import { isDeepStrictEqual } from 'node:util';
import { parseJsonInput } from '../../../host/json-input.ts';
import { isRecord } from './parameters.ts';
import { SqsError, shown } from './sqs-error.ts';

type Statement = Readonly<Record<string, unknown>>;

export interface PolicyChange {
  readonly next: string | undefined;
  /** Its statements pass, because earlier releases kept every policy. */
  readonly present?: string | undefined;
  readonly account: string;
  /** The key that roles need permissions for. */
  readonly key: string;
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
export function refuseUnenforced({ next = '', present = '', account, key }: PolicyChange): void {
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
  for (const statement of statementsOf(policy)) {
    const wish = unenforcedWish(statement, account);
    if (wish !== undefined && !kept.some((other) => isDeepStrictEqual(other, statement)))
      throw new SqsError(
        'UnsupportedOperation',
        `Synod would not enforce this policy, because a statement ${wish}. Leave the statement out, and give roles permissions for the key ${key}.`,
      );
  }
}

function isWellFormed(field: string, value: unknown): boolean {
  return field === 'Statement' ? [value].flat().every(isRecord) : field === 'Version' || field === 'Id';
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

/** What is no object counts as one with an empty key, so that it does not pass unseen. */
function pairsOf(value: unknown): [string, unknown][] {
  return isRecord(value) ? Object.entries(value) : [['', value]];
}
