/** Parses the language of `?filter=`: go-bexpr's. Knows nothing of the records that are filtered. */

export type MatchOperator = 'equals' | 'contains' | 'isEmpty' | 'matches';

export type FilterExpression =
  | { readonly kind: 'or' | 'and'; readonly left: FilterExpression; readonly right: FilterExpression }
  | { readonly kind: 'not'; readonly operand: FilterExpression }
  | {
      readonly kind: 'match';
      readonly selector: readonly string[];
      readonly operator: MatchOperator;
      readonly isNegated: boolean;
      /** Empty for `isEmpty`. */
      readonly value: string;
    };

const DEPTH_MAX = 100;

/** The operators with a selector before them, in the order in which they are tried. */
const AFTER_SELECTOR: readonly (readonly [RegExp, MatchOperator, isNegated: boolean])[] = [
  [/\s*==\s*/y, 'equals', false],
  [/\s*!=\s*/y, 'equals', true],
  [/\s+contains\s+/y, 'contains', false],
  [/\s+not\s+contains\s+/y, 'contains', true],
  [/\s+matches\s+/y, 'matches', false],
  [/\s+not\s+matches\s+/y, 'matches', true],
  [/\s+is\s+empty/y, 'isEmpty', false],
  [/\s+is\s+not\s+empty/y, 'isEmpty', true],
];

const SPACE = /\s*/y;
const IDENTIFIER = /[a-zA-Z][a-zA-Z0-9_/]*/y;
const NEXT_IDENTIFIER = /\.([a-zA-Z][a-zA-Z0-9_/]*|\d+)/y;
const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?=\s|\)|$)/y;
const RAW_TEXT = /`([^`]*)`/y;
const QUOTED_TEXT = /"([^"]*)"/y;
const IN = /\s+in\s+/y;
const NOT_IN = /\s+not\s+in\s+/y;

/** @throws SyntaxError */
export function parseFilter(source: string): FilterExpression {
  return new Parser(source).parse();
}

class Parser {
  private readonly source: string;
  private at = 0;
  private depth = 0;

  constructor(source: string) {
    this.source = source;
  }

  parse(): FilterExpression {
    this.take(SPACE);
    const expression = this.or();
    this.take(SPACE);
    if (this.at < this.source.length) throw this.problem('the end of the expression');
    return expression;
  }

  private problem(expected: string): SyntaxError {
    const before = this.source.slice(0, this.at).split('\n');
    const place = `${before.length}:${before.at(-1)!.length + 1} (${this.at})`;
    return new SyntaxError(`${place}: no match found, expected: ${expected}`);
  }

  /** Takes what comes next if it matches. @returns the first group, or all of it */
  private take(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.at;
    const found = pattern.exec(this.source);
    if (found === null) return undefined;
    this.at = pattern.lastIndex;
    return found[1] ?? found[0];
  }

  private or(): FilterExpression {
    const left = this.and();
    if (this.take(/\s+or\s+/y) === undefined) return left;
    return { kind: 'or', left, right: this.nested(() => this.or()) };
  }

  private and(): FilterExpression {
    const left = this.not();
    if (this.take(/\s+and\s+/y) === undefined) return left;
    return { kind: 'and', left, right: this.nested(() => this.and()) };
  }

  private not(): FilterExpression {
    // A field may be called "not".
    if (this.take(/not\s+(?!==|!=|in\s|is\s|contains\s|matches\s)/y) === undefined) return this.operand();
    return { kind: 'not', operand: this.nested(() => this.not()) };
  }

  private operand(): FilterExpression {
    if (this.take(/\(\s*/y) === undefined) return this.match();
    const inner = this.nested(() => this.or());
    if (this.take(/\s*\)/y) === undefined) throw this.problem('")"');
    return inner;
  }

  private nested(parse: () => FilterExpression): FilterExpression {
    if (++this.depth > DEPTH_MAX)
      throw new SyntaxError(`more than ${DEPTH_MAX} expressions inside each other`);
    const expression = parse();
    this.depth--;
    return expression;
  }

  private match(): FilterExpression {
    const start = this.at;
    const selector = this.selector();
    for (const [pattern, operator, isNegated] of selector === undefined ? [] : AFTER_SELECTOR) {
      if (this.take(pattern) === undefined) continue;
      const value = operator === 'isEmpty' ? '' : this.value();
      return { kind: 'match', selector: selector!, operator, isNegated, value };
    }
    this.at = start;
    const value = this.value();
    const isNegated = this.take(NOT_IN) !== undefined;
    if (!isNegated && this.take(IN) === undefined) throw this.problem('an operator');
    const container = this.selector();
    if (container === undefined) throw this.problem('a selector');
    return { kind: 'match', selector: container, operator: 'contains', isNegated, value };
  }

  private selector(): readonly string[] | undefined {
    const first = this.take(IDENTIFIER);
    if (first === undefined) return undefined;
    const path = [first];
    for (;;) {
      const name = this.take(NEXT_IDENTIFIER);
      if (name !== undefined) path.push(name);
      else if (this.take(/\[\s*/y) === undefined) return path;
      else {
        const index = this.text();
        if (index === undefined || this.take(/\s*\]/y) === undefined)
          throw this.problem('a quoted name and "]"');
        path.push(index);
      }
    }
  }

  /** A bare word, a number or a text. */
  private value(): string {
    const value = this.selector()?.join('.') ?? this.take(NUMBER) ?? this.text();
    if (value === undefined) throw this.problem('a value');
    return value;
  }

  private text(): string | undefined {
    const raw = this.take(RAW_TEXT);
    if (raw !== undefined) return raw;
    const quoted = this.take(QUOTED_TEXT);
    return quoted === undefined ? undefined : withoutEscapes(quoted);
  }
}

const ESCAPES: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  '\\': '\\',
};

/** As in a Go string. */
function withoutEscapes(text: string): string {
  return text.replace(
    /\\(?:x([\da-fA-F]{2})|u([\da-fA-F]{4})|U([\da-fA-F]{8})|([0-7]{3})|([\s\S]?))/g,
    (whole, byte, short, long, octal, letter) => {
      const hex: string | undefined = byte ?? short ?? long;
      if (hex !== undefined && Number.parseInt(hex, 16) <= 0x10ffff)
        return String.fromCodePoint(Number.parseInt(hex, 16));
      if (octal !== undefined) return String.fromCodePoint(Number.parseInt(octal, 8));
      const plain = ESCAPES[letter];
      if (plain === undefined) throw new SyntaxError(`invalid syntax: ${whole}`);
      return plain;
    },
  );
}
