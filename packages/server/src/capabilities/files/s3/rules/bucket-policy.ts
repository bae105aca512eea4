/** The bucket policies that Synod enforces: those that let everybody read, and those that require TLS. Every other one is refused. */
import {
  isEverybody,
  readTlsStatement,
  TLS_STATEMENT_RULE,
} from '../../../../services/access-keys/tls-statements.ts';
import { isLike } from '../../../../services/access-keys/wildcards.ts';
import { BUCKET_ARN as ARN } from '../../access/tls-guard.ts';
import { S3Error } from '../wire/s3-error.ts';
import { KNOWN_ACTIONS } from './policy-actions.ts';

const OBJECT_ACTIONS = ['s3:GetObject', 's3:GetObjectVersion'] as const;
const ACTIONS = [...OBJECT_ACTIONS, 's3:ListBucket', 's3:GetBucketLocation'] as const;

export type PublicAction = (typeof ACTIONS)[number];

export interface PublicGrant {
  readonly action: PublicAction;
  /** @param subject the key of an object, or the prefix of a listing */
  covers(subject: string): boolean;
}

type Refuse = (reason: string) => never;
type JsonObject = Readonly<Record<string, unknown>>;

export function readBucketPolicy(text: string, bucket: string): PublicGrant[] {
  const refuse = refusing('The policy');
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (error) {
    refuse(`is not JSON: ${(error as Error).message}`);
  }
  const { Version = '2008-10-17', Statement } = objectOf(parsed, ['Version', 'Id', 'Statement'], refuse);
  if (Version !== '2012-10-17' && Version !== '2008-10-17') refuse('needs the Version 2012-10-17');
  if (Statement === undefined) refuse('needs a Statement');
  return [Statement].flat().flatMap((statement, at) => {
    const id = (statement as JsonObject | null)?.['Sid'];
    const name = `Statement ${at + 1}${id ? ` (${JSON.stringify(id)})` : ''}`;
    const isDenial = (statement as JsonObject | null)?.['Effect'] === 'Deny';
    return (isDenial ? checkDenial : grantsOf)(statement, bucket, refusing(name));
  });
}

/** `TlsGuard` enforces it. It grants nothing. */
function checkDenial(statement: unknown, bucket: string, refuse: Refuse): PublicGrant[] {
  const { actions, resources } =
    readTlsStatement(statement) ?? refuse(`would not be enforced. ${TLS_STATEMENT_RULE}`);
  const action = actions.find((one) => !KNOWN_ACTIONS.some((known) => isLike(known, one)));
  if (action !== undefined) refuse(`has the Action ${action}, which Synod does not have. Use s3:*`);
  const isOwn = (resource: string): boolean => isLike(ARN + bucket, resource.split('/', 1)[0] ?? '');
  const foreign = resources.find((one) => !isOwn(one));
  if (foreign !== undefined) refuse(`has the Resource ${foreign}, which is not ${ARN}${bucket} or below it`);
  return [];
}

function grantsOf(statement: unknown, bucket: string, refuse: Refuse): PublicGrant[] {
  const names = ['Sid', 'Effect', 'Principal', 'Action', 'Resource', 'Condition'];
  const { Effect, Principal, Action, Resource, Condition = {} } = objectOf(statement, names, refuse);
  if (Effect !== 'Allow') refuse('would not be enforced: its Effect must be Allow or Deny');
  if (!isEverybody(Principal))
    refuse(
      'would not be enforced: its Principal must be "*". Give users their rights with `synod role grant-permission`',
    );
  const resources = textsOf(Resource, 'Resource', refuse);
  const foreign = resources.find((one) => !`${one}/`.startsWith(`${ARN}${bucket}/`));
  if (foreign !== undefined) refuse(`has the Resource ${foreign}, which is not ${ARN}${bucket} or below it`);
  const patterns = resources.filter((one) => one.includes('/')).map((one) => one.slice(one.indexOf('/') + 1));
  const conditions = prefixConditions(Condition, refuse);
  return textsOf(Action, 'Action', refuse).map((given) => {
    const action =
      ACTIONS.find((known) => known.toLowerCase() === given.toLowerCase()) ??
      refuse(
        `would not be enforced: it has the Action ${given}, and only ${ACTIONS.join(', ')} can be public`,
      );
    if (conditions.length > 0 && action !== 's3:ListBucket')
      refuse(`has a Condition on s3:prefix, which ${action} does not have`);
    if (OBJECT_ACTIONS.some((one) => one === action)) {
      if (patterns.length === 0) refuse(`needs a Resource such as ${ARN}${bucket}/* for ${action}`);
      return { action, covers: (key) => patterns.some((pattern) => isLike(key, pattern)) };
    }
    if (patterns.length === resources.length) refuse(`needs the Resource ${ARN}${bucket} for ${action}`);
    return { action, covers: (prefix) => conditions.every((holds) => holds(prefix)) };
  });
}

function prefixConditions(condition: unknown, refuse: Refuse): ((prefix: string) => boolean)[] {
  return Object.entries(objectOf(condition, ['StringEquals', 'StringLike'], refuse)).map(
    ([operator, keys]) => {
      const values = textsOf(objectOf(keys, ['s3:prefix'], refuse)['s3:prefix'], 's3:prefix', refuse);
      return (prefix) =>
        values.some((value) => (operator === 'StringLike' ? isLike(prefix, value) : prefix === value));
    },
  );
}

function objectOf(value: unknown, names: readonly string[], refuse: Refuse): JsonObject {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    refuse(`needs an object with some of ${names.join(', ')}`);
  const other = Object.keys(value).find((name) => !names.includes(name));
  if (other !== undefined)
    refuse(`would not be enforced: it has ${other}, where Synod knows only ${names.join(', ')}`);
  return value as JsonObject;
}

function textsOf(value: unknown, name: string, refuse: Refuse): string[] {
  const texts = [value].flat();
  if (texts.length === 0 || !texts.every((text) => typeof text === 'string'))
    refuse(`needs a text or a list of texts as its ${name}`);
  if (texts.some((text) => text.includes('${'))) refuse(`would not be enforced: its ${name} has a variable`);
  return texts;
}

function refusing(subject: string): Refuse {
  return (reason) => {
    throw new S3Error('MalformedPolicy', `${subject} ${reason}.`);
  };
}
