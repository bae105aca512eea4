/** The filter language of Amazon SNS. A policy is checked once, and becomes a function. */
import { BlockList, isIP } from 'node:net';
import type { ApplyMeter } from '@synod/coordination/state/apply-meter.ts';
import { parseJsonDocument } from '../../../host/json-input.ts';
import { isRecord } from '../model/parameters.ts';
import { type SqsError, shown } from '../model/sqs-error.ts';
import { invalidParameter } from './topic-names.ts';

export type FilterScope = 'MessageAttributes' | 'MessageBody';
/** Takes the attributes by name, or the parsed body. */
export type MessageFilter = (fields: unknown, meter: ApplyMeter) => MatchSteps;
/** Every condition may meet every item of a long list. So a test yields whenever its meter is spent. */
type MatchSteps = Generator<void, boolean, void>;

/** Takes all the values that a key has. */
type KeyTest = (values: readonly unknown[], meter: ApplyMeter) => MatchSteps;
type ValueTest = (value: unknown) => boolean;

interface Compiled {
  readonly test: MessageFilter;
  /** The ways in which it can match, as Amazon counts them. */
  readonly combinations: number;
}

const KEYS_MAX = 5;
const COMBINATIONS_MAX = 150;
const DEPTH_MAX = 16;
const WILDCARDS_MAX = 3;

const TEXT_TESTS: Readonly<Record<string, (operand: string) => (text: string) => boolean>> = {
  prefix: (operand) => (text) => text.startsWith(operand),
  suffix: (operand) => (text) => text.endsWith(operand),
  'equals-ignore-case'(operand) {
    const wanted = operand.toLowerCase();
    return (text) => text.toLowerCase() === wanted;
  },
  wildcard: wildcardTest,
  cidr: addressTest,
};

const COMPARISONS: Readonly<Record<string, (value: number, bound: number) => boolean>> = {
  '=': (value, bound) => value === bound,
  '<': (value, bound) => value < bound,
  '<=': (value, bound) => value <= bound,
  '>': (value, bound) => value > bound,
  '>=': (value, bound) => value >= bound,
};

/** Undefined: the policy is empty, and every message passes. @throws SqsError */
export function compileFilter(text: string, scope: FilterScope): MessageFilter | undefined {
  const policy = parseJsonDocument(text || '{}', invalidFilter);
  const keys = Object.keys(policy).length;
  if (keys === 0) return undefined;
  if (keys > KEYS_MAX) throw invalidFilter(`Filter policy can not have more than ${KEYS_MAX} keys`);
  const { test, combinations } = compileObject(policy, scope, []);
  if (combinations > COMBINATIONS_MAX)
    throw invalidFilter(`Filter policy is too complex: it has more than ${COMBINATIONS_MAX} combinations`);
  return function* (fields, meter) {
    return isRecord(fields) && (yield* test(fields, meter));
  };
}

/** All keys must match. In a list of objects, they must match in the same one. */
function compileObject(policy: unknown, scope: FilterScope, path: readonly string[]): Compiled {
  const pairs = isRecord(policy) ? Object.entries(policy) : [];
  if (pairs.length === 0) throw invalidFilter(`"${shown(path.at(-1))}" needs an object with a key`);
  if (path.length > DEPTH_MAX) throw invalidFilter(`It is nested more than ${DEPTH_MAX} deep`);
  const parts = pairs.map(([key, rule]) => compileKey(rule, scope, [...path, key]));
  return {
    *test(fields, meter) {
      for (const { test } of parts) if (!(yield* test(fields, meter))) return false;
      return true;
    },
    combinations: parts.reduce((product, { combinations }) => product * combinations, 1),
  };
}

function compileKey(rule: unknown, scope: FilterScope, path: readonly string[]): Compiled {
  const key = path.at(-1) ?? '';
  if (key === '$or' && Array.isArray(rule) && rule.some(isBranch)) {
    if (rule.length < 2) throw invalidFilter('$or needs at least two objects');
    const branches = rule.map((branch) => compileObject(branch, scope, path));
    return {
      test: (fields, meter) => anyPasses(branches, meter, ({ test }) => test(fields, meter)),
      combinations: branches.reduce((sum, { combinations }) => sum + combinations, 0),
    };
  }
  if (isRecord(rule)) {
    if (scope === 'MessageAttributes')
      throw invalidFilter('Filter policy scope MessageAttributes does not support nested filter policy');
    const { test, combinations } = compileObject(rule, scope, path);
    const testInside: MessageFilter = function* (fields, meter) {
      const values = yield* valuesAt(fields, key, meter);
      return yield* anyPasses(values.length === 0 ? [undefined] : values, meter, (value) =>
        test(value, meter),
      );
    };
    return { test: testInside, combinations };
  }
  if (!Array.isArray(rule)) throw invalidFilter(`"${shown(key)}" must be an object or an array`);
  if (rule.length === 0) throw invalidFilter('Empty arrays are not allowed');
  const tests = rule.map(compileCondition);
  return {
    *test(fields, meter) {
      const leaves = (yield* valuesAt(fields, key, meter)).filter((value) => !isRecord(value));
      return yield* anyPasses(tests, meter, (test) => test(leaves, meter));
    },
    combinations: rule.length * path.filter((name) => name !== '$or').length,
  };
}

function* anyPasses<Item>(
  items: readonly Item[],
  meter: ApplyMeter,
  test: (item: Item) => MatchSteps,
): MatchSteps {
  for (const item of items) {
    if (meter.spend(1)) yield;
    if (yield* test(item)) return true;
  }
  return false;
}

/** A message may have a key `$or`, whose rule is then a list of conditions. */
function isBranch(item: unknown): boolean {
  const isOperator = (name: string): boolean =>
    Object.hasOwn(TEXT_TESTS, name) || ['exists', 'numeric', 'anything-but'].includes(name);
  return isRecord(item) && !Object.keys(item).some(isOperator);
}

/** As at Amazon, a dot in a name is the same as nesting, in the filter and in the message. */
function* valuesAt(fields: unknown, key: string, meter: ApplyMeter): Generator<void, unknown[], void> {
  let values = [fields];
  for (let start = 0; start <= key.length && values.length > 0; ) {
    const dot = key.indexOf('.', start);
    const name = key.slice(start, dot < 0 ? undefined : dot);
    const found: unknown[] = [];
    for (const value of values) {
      for (const inner of valuesUnder(value, name, meter)) found.push(inner);
      if (meter.spend(1, name.length)) yield;
    }
    values = found;
    start += name.length + 1;
  }
  return values;
}

/** The one object that `{"a":{"b":1},"a.c":2}` has under `a`. A name may occur twice in it. */
class JoinedObject {
  readonly pairs: [name: string, value: unknown][] = [];
}

/** The filters of all subscriptions read the same objects, so each object is searched for dots once. */
const DOTTED = new WeakMap<object, boolean>();

function hasDottedName(fields: object, meter: ApplyMeter): boolean {
  if (!DOTTED.has(fields)) {
    const names = Object.keys(fields);
    meter.spend(names.length);
    DOTTED.set(
      fields,
      names.some((name) => name.includes('.')),
    );
  }
  return DOTTED.get(fields) === true;
}

/** `name` has no dot. A list stands for its items. */
function valuesUnder(fields: unknown, name: string, meter: ApplyMeter): unknown[] {
  if (!isRecord(fields)) return [];
  if (fields instanceof JoinedObject) return joinedUnder(fields.pairs, name, meter);
  if (hasDottedName(fields, meter)) return joinedUnder(Object.entries(fields), name, meter);
  const value = Object.hasOwn(fields, name) ? fields[name] : [];
  const values = Array.isArray(value) ? value.flat(DEPTH_MAX - 1) : [value];
  meter.spend(values.length);
  return values;
}

function joinedUnder(pairs: JoinedObject['pairs'], name: string, meter: ApplyMeter): unknown[] {
  const prefix = `${name}.`;
  const joined = new JoinedObject();
  const others: unknown[] = [];
  for (const [key, value] of pairs) {
    if (key.startsWith(prefix)) joined.pairs.push([key.slice(prefix.length), value]);
    if (key !== name) continue;
    if (isRecord(value)) for (const pair of Object.entries(value)) joined.pairs.push(pair);
    else others.push(value);
  }
  const values = others.flat(DEPTH_MAX);
  const hasObject = pairs.some(([key, value]) => key === name && isRecord(value));
  meter.spend(pairs.length + joined.pairs.length + values.length);
  return hasObject || joined.pairs.length > 0 ? [joined, ...values] : values;
}

function compileCondition(condition: unknown): KeyTest {
  if (typeof condition !== 'object' || condition === null) return someValue([(value) => value === condition]);
  const [operator, operand] = onlyPairOf(condition);
  if (operator === 'exists') {
    if (typeof operand !== 'boolean')
      throw invalidFilter('exists match pattern must be either true or false');
    const exists = someValue([() => true]);
    return function* (values, meter) {
      return (yield* exists(values, meter)) === operand;
    };
  }
  if (operator === 'anything-but') return someValue(exclusionTests(operand));
  return someValue([operator === 'numeric' ? numericTest(operand) : textTest(operator, operand)]);
}

/** One of the values must pass all the tests. */
function someValue(tests: readonly ValueTest[]): KeyTest {
  return function* (values, meter) {
    for (const value of values) {
      let passes = true;
      for (const test of tests) {
        if (meter.spend(1, typeof value === 'string' ? value.length : 0)) yield;
        passes = test(value);
        if (!passes) break;
      }
      if (passes) return true;
    }
    return false;
  };
}

function textTest(operator: string, operand: unknown): ValueTest {
  const testOf = Object.hasOwn(TEXT_TESTS, operator) ? TEXT_TESTS[operator] : undefined;
  if (testOf === undefined) throw invalidFilter(`Unrecognized match type ${shown(operator)}`);
  if (typeof operand !== 'string') throw invalidFilter(`${operator} match pattern must be a string`);
  const test = testOf(operand);
  return (value) => typeof value === 'string' && test(value);
}

function exclusionTests(operand: unknown): ValueTest[] {
  const [operator, given] = isRecord(operand) ? onlyPairOf(operand) : [undefined, operand];
  const tests = [given].flat().map((item): ValueTest => {
    if (operator !== undefined) return textTest(operator, item);
    if (typeof item === 'string' || typeof item === 'number') return (value) => value === item;
    throw invalidFilter('anything-but takes strings, numbers, or an object such as {"prefix":"a"}');
  });
  if (tests.length === 0) throw invalidFilter('Empty arrays are not allowed');
  return tests.map((test) => (value) => !test(value));
}

function numericTest(operand: unknown): ValueTest {
  const [first, low, second, high, ...rest] = Array.isArray(operand) ? operand : [];
  const isRange = ['>', '>='].includes(first) && ['<', '<='].includes(second) && low < high;
  if (rest.length > 0 || (second !== undefined && !isRange))
    throw invalidFilter('A numeric range has its bottom and then its top, as in [">", 0, "<=", 5]');
  const tests = [comparisonOf(first, low), ...(isRange ? [comparisonOf(second, high)] : [])];
  return (value) => typeof value === 'number' && tests.every((test) => test(value));
}

function comparisonOf(sign: unknown, bound: unknown): (value: number) => boolean {
  const compare =
    typeof sign === 'string' && Object.hasOwn(COMPARISONS, sign) ? COMPARISONS[sign] : undefined;
  if (compare === undefined || typeof bound !== 'number')
    throw invalidFilter('numeric takes one of =, <, <=, > and >=, and then a number');
  return (value) => compare(value, bound);
}

/** Finds each piece once. A regular expression could take very long for a large text. */
function wildcardTest(pattern: string): (text: string) => boolean {
  const pieces = [''];
  for (const [token] of pattern.matchAll(/\\[*\\]|./gsu))
    if (token === '*') pieces.push('');
    else pieces.push(`${pieces.pop()}${token.replace(/^\\(?=.)/, '')}`);
  if (pieces.length > WILDCARDS_MAX + 1)
    throw invalidFilter(`A pattern has at most ${WILDCARDS_MAX} wildcards`);
  const [head = '', ...middle] = pieces;
  const tail = middle.pop();
  if (tail === undefined) return (text) => text === head;
  return (text) => {
    let at = head.length;
    for (const piece of middle) {
      const found = text.indexOf(piece, at);
      if (found < 0) return false;
      at = found + piece.length;
    }
    return text.startsWith(head) && text.endsWith(tail) && at + tail.length <= text.length;
  };
}

function addressTest(block: string): (text: string) => boolean {
  const [, address = '', bits] = /^([\da-f.:]+)\/(\d{1,3})$/i.exec(block) ?? [];
  const version = isIP(address);
  if (version === 0 || Number(bits) > (version === 4 ? 32 : 128))
    throw invalidFilter(`${shown(block)} is no block of addresses such as 10.0.0.0/24`);
  const family = version === 4 ? 'ipv4' : 'ipv6';
  const list = new BlockList();
  list.addSubnet(address, Number(bits), family);
  return (text) => isIP(text) === version && list.check(text, family);
}

function onlyPairOf(condition: object): [string, unknown] {
  const [pair, ...others] = isRecord(condition) ? Object.entries(condition) : [];
  if (pair !== undefined && others.length === 0) return pair;
  throw invalidFilter('A condition is a string, a number, true, false, null, or an object with one operator');
}

function invalidFilter(reason: string): SqsError {
  return invalidParameter('FilterPolicy', reason);
}
