/** The policy of an upload from a form: until when it holds, and what the fields and the file must be. */
import { BODY_BYTES_MAX } from '../wire/limits.ts';
import { S3Error } from '../wire/s3-error.ts';

export interface SizeRange {
  readonly min: number;
  readonly max: number;
}

type Fields = ReadonlyMap<string, string>;

const NEEDS_NO_CONDITION = /^(policy|signature|x-amz-signature|awsaccesskeyid|x-ignore-.*)$/;
const EXPIRATION = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/;

/**
 * Throws unless the fields meet their policy. Only a cluster that checks no signatures takes a form without one.
 * @returns the sizes that the file may have
 */
export function checkFormPolicy(fields: Fields, nowMs: number): SizeRange {
  const range = { min: 0, max: BODY_BYTES_MAX };
  const policy = fields.get('policy');
  if (policy === undefined) return range;
  const { expiration, conditions } = readPolicy(policy);
  if (nowMs > Date.parse(expiration)) throw violation(`Policy expired at ${expiration}. Sign it again`);
  const covered = new Set<string>();
  for (const condition of conditions.flatMap(asLists)) {
    const [operator, first, second] = condition;
    if (condition.length !== 3) throw unknownCondition(condition);
    if (String(operator).toLowerCase() !== 'content-length-range') covered.add(checkField(condition, fields));
    else if ([first, second].every((size) => /^\d{1,16}$/.test(String(size)))) {
      range.min = Math.max(range.min, Number(first));
      range.max = Math.min(range.max, Number(second));
    } else throw unknownCondition(condition);
  }
  const extra = [...fields.keys()].filter((name) => !covered.has(name) && !NEEDS_NO_CONDITION.test(name));
  if (extra.length > 0)
    throw violation(`Extra input fields: ${extra.join(', ')}. Each field needs a condition`);
  return range;
}

function readPolicy(base64: string): { expiration: string; conditions: unknown[] } {
  let policy: { expiration?: unknown; conditions?: unknown } | null;
  try {
    policy = JSON.parse(new TextDecoder().decode(Buffer.from(base64, 'base64')));
  } catch {
    throw invalidPolicy('it is not JSON in base64');
  }
  const { expiration, conditions } = policy ?? {};
  if (typeof expiration !== 'string' || !EXPIRATION.test(expiration) || Number.isNaN(Date.parse(expiration)))
    throw invalidPolicy('it needs an expiration such as 2030-01-31T12:00:00Z');
  if (!Array.isArray(conditions)) throw invalidPolicy('it needs a list of conditions');
  return { expiration, conditions };
}

/** `{"acl": "private"}` is short for `["eq", "$acl", "private"]`. */
function asLists(condition: unknown): unknown[][] {
  if (Array.isArray(condition)) return [condition];
  const entries = typeof condition === 'object' ? Object.entries(condition ?? {}) : [];
  if (entries.length === 0) throw unknownCondition(condition);
  return entries.map(([name, value]) => ['eq', `$${name}`, value]);
}

/** @returns the name of the field */
function checkField(condition: readonly unknown[], fields: Fields): string {
  const [operator = '', variable = ''] = condition.map((part) => String(part).toLowerCase());
  const isKnown = ['eq', 'starts-with'].includes(operator) && variable.startsWith('$');
  if (!isKnown || !['string', 'number'].includes(typeof condition[2])) throw unknownCondition(condition);
  const [name, wanted] = [variable.slice(1), String(condition[2])];
  const value = fields.get(name) ?? '';
  // A browser takes the last of several types.
  const values = name === 'content-type' ? value.split(',').map((type) => type.trim()) : [value];
  if (operator === 'eq' ? value === wanted : values.every((one) => one.startsWith(wanted))) return name;
  throw violation(`Policy Condition failed: ${JSON.stringify(condition)}`);
}

function violation(reason: string): S3Error {
  return new S3Error('AccessDenied', `Invalid according to Policy: ${reason}.`);
}

function unknownCondition(condition: unknown): S3Error {
  return invalidPolicy(`${JSON.stringify(condition)} is no valid eq, starts-with or content-length-range`);
}

function invalidPolicy(reason: string): S3Error {
  return new S3Error('InvalidPolicyDocument', `The policy of the form is not valid: ${reason}.`);
}
