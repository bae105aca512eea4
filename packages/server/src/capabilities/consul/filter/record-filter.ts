/** Checks a filter against the shape of an answer's records, and then says which records it lets through. */
import { type FilterExpression, type MatchOperator, parseFilter } from './filter-expression.ts';
import { RegularExpression } from './regular-expression.ts';

/** What a filter may select: texts, numbers and so on, by the names that they have in the answer. */
export type Shape =
  | 'text'
  | 'number'
  | 'boolean'
  | { readonly kind: 'record'; readonly fields: Readonly<Record<string, Shape>> }
  /** Names that the shape does not know, each with a value of this shape. */
  | { readonly kind: 'map'; readonly values: Shape }
  /** An expression holds for a list if it holds for one of the items. */
  | { readonly kind: 'list'; readonly items: Shape };

export const record = (fields: Readonly<Record<string, Shape>>): Shape => ({ kind: 'record', fields });
export const map = (values: Shape): Shape => ({ kind: 'map', values });
export const list = (items: Shape): Shape => ({ kind: 'list', items });

export type RecordFilter = (record: unknown) => boolean;

/** @throws SyntaxError if the expression does not parse or does not fit the shape */
export function recordFilter(source: string, shape: Shape): RecordFilter {
  return compile(parseFilter(source), shape);
}

function compile(expression: FilterExpression, shape: Shape): RecordFilter {
  if (expression.kind === 'match') return compileMatch(expression, shape);
  if (expression.kind === 'not') {
    const holds = compile(expression.operand, shape);
    return (one) => !holds(one);
  }
  const [left, right] = [compile(expression.left, shape), compile(expression.right, shape)];
  return expression.kind === 'or' ? (one) => left(one) || right(one) : (one) => left(one) && right(one);
}

type Match = Extract<FilterExpression, { kind: 'match' }>;

function compileMatch(match: Match, shape: Shape): RecordFilter {
  const { selector, isNegated } = match;
  const holds = testOf(match, shapeAt(selector, shape, match));
  const follow = (value: unknown, at: Shape, depth: number): boolean => {
    if (depth === selector.length) return holds(value) !== isNegated;
    if (typeof at === 'string') return false;
    if (at.kind === 'list')
      return ((value ?? []) as readonly unknown[]).some((item) => follow(item, at.items, depth));
    const name = selector[depth]!;
    const fields = (value ?? {}) as Readonly<Record<string, unknown>>;
    if (at.kind === 'record') return follow(fields[name], at.fields[name]!, depth + 1);
    // What is not there is equal to nothing, contains nothing and is empty.
    if (!Object.hasOwn(fields, name)) return (match.operator === 'isEmpty') !== isNegated;
    return follow(fields[name], at.values, depth + 1);
  };
  return (one) => follow(one, shape, 0);
}

function shapeAt(selector: readonly string[], shape: Shape, { operator }: Match): Shape {
  let at = shape;
  for (const name of selector) {
    while (typeof at !== 'string' && at.kind === 'list') at = at.items;
    const next: Shape | undefined =
      typeof at === 'string'
        ? undefined
        : at.kind === 'map'
          ? at.values
          : Object.hasOwn(at.fields, name)
            ? at.fields[name]
            : undefined;
    if (next === undefined) throw new SyntaxError(`Selector "${selector.join('.')}" is not valid`);
    at = next;
  }
  if (!OPERATORS[typeof at === 'string' ? at : at.kind].includes(operator))
    throw new SyntaxError(`Invalid match operator "${NAMES[operator]}" for selector "${selector.join('.')}"`);
  return at;
}

const OPERATORS: Readonly<
  Record<Exclude<Shape, object> | 'record' | 'map' | 'list', readonly MatchOperator[]>
> = {
  text: ['equals', 'contains', 'matches', 'isEmpty'],
  number: ['equals'],
  boolean: ['equals'],
  record: [],
  map: ['contains', 'isEmpty'],
  list: ['contains', 'isEmpty'],
};

const NAMES: Readonly<Record<MatchOperator, string>> = {
  equals: 'Equal',
  contains: 'In',
  isEmpty: 'Is Empty',
  matches: 'Matches',
};

function testOf({ operator, value }: Match, shape: Shape): (found: unknown) => boolean {
  switch (operator) {
    case 'equals': {
      const wanted = comparableTo(value, shape);
      const absent = shape === 'text' ? '' : shape === 'number' ? 0 : false;
      return (found) => (found ?? absent) === wanted;
    }
    case 'contains':
      if (shape === 'text') return (found) => ((found ?? '') as string).includes(value);
      if (typeof shape !== 'string' && shape.kind === 'map')
        return (found) => Object.hasOwn((found ?? {}) as object, value);
      return (found) => ((found ?? []) as readonly unknown[]).includes(value);
    case 'isEmpty':
      return (found) =>
        found === undefined || found === null || (found as string | readonly unknown[]).length === 0
          ? true
          : typeof found === 'object' && !Array.isArray(found) && Object.keys(found).length === 0;
    case 'matches': {
      const expression = new RegularExpression(value);
      return (found) => expression.test((found ?? '') as string);
    }
  }
}

const BOOLEANS = new Map(Object.entries({ true: true, false: false, 1: true, 0: false }));

function comparableTo(value: string, shape: Shape): string | number | boolean {
  if (shape === 'text') return value;
  const converted =
    shape === 'number' ? (/^-?\d+$/.test(value) ? Number(value) : undefined) : BOOLEANS.get(value);
  if (converted === undefined)
    throw new SyntaxError(`Failed to convert value "${value}" to a ${shape as string}`);
  return converted;
}
