/**
 * Regular expressions in Go's syntax that take a time proportional to the text, whatever a client writes. JavaScript's own may take for
 * ever, and would block every client of the member. Only says whether a text has a match.
 */

/** Repetitions count as often as they may occur. */
const INSTRUCTIONS_MAX = 500;
const DEPTH_MAX = 50;
const SOURCE_LENGTH_MAX = 4_096;

type Accepts = (code: number) => boolean;

type Instruction =
  | { readonly kind: 'character'; readonly accepts: Accepts }
  /** Goes on at both places. */
  | { readonly kind: 'split'; readonly to: number; readonly or: number }
  | { readonly kind: 'jump'; readonly to: number }
  | { readonly kind: 'assert'; readonly holds: (text: readonly number[], at: number) => boolean }
  | { readonly kind: 'match' };

type Tree =
  | { readonly kind: 'character'; readonly accepts: Accepts }
  | { readonly kind: 'assert'; readonly holds: (text: readonly number[], at: number) => boolean }
  | { readonly kind: 'sequence'; readonly parts: readonly Tree[] }
  | { readonly kind: 'choice'; readonly parts: readonly Tree[] }
  | { readonly kind: 'repeat'; readonly part: Tree; readonly least: number; readonly most: number };

export class RegularExpression {
  private readonly program: readonly Instruction[];

  /** @throws SyntaxError */
  constructor(source: string) {
    if (source.length > SOURCE_LENGTH_MAX) throw new SyntaxError('expression too large');
    const program: Instruction[] = [];
    compile(new Parser(source).parse(), program);
    program.push({ kind: 'match' });
    this.program = program;
  }

  /** Whether the text has a match anywhere. Follows all possibilities at once, one character at a time. */
  test(content: string): boolean {
    const text = Array.from(content, (character) => character.codePointAt(0)!);
    let places = new Set<number>();
    for (let at = 0; at <= text.length; at++) {
      // A match may begin at every character.
      if (this.follow(0, places, text, at)) return true;
      const next = new Set<number>();
      for (const place of places) {
        const instruction = this.program[place]!;
        if (instruction.kind !== 'character' || at === text.length || !instruction.accepts(text[at]!))
          continue;
        if (this.follow(place + 1, next, text, at + 1)) return true;
      }
      places = next;
    }
    return false;
  }

  /** Adds a place and all that are reached from it without a character. @returns whether the match is complete */
  private follow(from: number, places: Set<number>, text: readonly number[], at: number): boolean {
    const waiting = [from];
    for (let place = waiting.pop(); place !== undefined; place = waiting.pop()) {
      if (places.has(place)) continue;
      places.add(place);
      const instruction = this.program[place]!;
      if (instruction.kind === 'match') return true;
      if (instruction.kind === 'jump') waiting.push(instruction.to);
      else if (instruction.kind === 'split') waiting.push(instruction.to, instruction.or);
      else if (instruction.kind === 'assert' && instruction.holds(text, at)) waiting.push(place + 1);
    }
    return false;
  }
}

function compile(tree: Tree, program: Instruction[]): void {
  if (program.length > INSTRUCTIONS_MAX) throw new SyntaxError('expression too large');
  switch (tree.kind) {
    case 'character':
    case 'assert':
      program.push(tree);
      return;
    case 'sequence':
      for (const part of tree.parts) compile(part, program);
      return;
    case 'choice': {
      const [first, ...others] = tree.parts;
      if (others.length === 0) {
        if (first !== undefined) compile(first, program);
        return;
      }
      const split = program.push({ kind: 'match' }) - 1;
      compile(first!, program);
      const jump = program.push({ kind: 'match' }) - 1;
      program[split] = { kind: 'split', to: split + 1, or: program.length };
      compile({ kind: 'choice', parts: others }, program);
      program[jump] = { kind: 'jump', to: program.length };
      return;
    }
    case 'repeat':
      compileRepeat(tree, program);
  }
}

function compileRepeat(
  { part, least, most }: Extract<Tree, { kind: 'repeat' }>,
  program: Instruction[],
): void {
  const lengthBefore = program.length;
  for (let count = 0; count < least; count++) {
    compile(part, program);
    // An empty part never reaches INSTRUCTIONS_MAX, and nested counts multiply.
    if (program.length === lengthBefore) break;
  }
  if (most === Number.POSITIVE_INFINITY) {
    const split = program.push({ kind: 'match' }) - 1;
    compile(part, program);
    program.push({ kind: 'jump', to: split });
    program[split] = { kind: 'split', to: split + 1, or: program.length };
    return;
  }
  const splits: number[] = [];
  for (let count = least; count < most; count++) {
    splits.push(program.push({ kind: 'match' }) - 1);
    compile(part, program);
  }
  for (const split of splits) program[split] = { kind: 'split', to: split + 1, or: program.length };
}

const between =
  (...ranges: readonly string[]): Accepts =>
  (code) =>
    ranges.some((range) => code >= range.charCodeAt(0) && code <= range.charCodeAt(1));
const not =
  (accepts: Accepts): Accepts =>
  (code) =>
    !accepts(code);

const DIGIT = between('09');
const WORD = between('09', 'AZ', 'az', '__');
const SPACE: Accepts = (code) => [9, 10, 12, 13, 32].includes(code);
const CLASSES: Readonly<Record<string, Accepts>> = {
  d: DIGIT,
  D: not(DIGIT),
  w: WORD,
  W: not(WORD),
  s: SPACE,
  S: not(SPACE),
};
const NAMED_CLASSES: Readonly<Record<string, Accepts>> = {
  alnum: between('09', 'AZ', 'az'),
  alpha: between('AZ', 'az'),
  digit: DIGIT,
  lower: between('az'),
  punct: between('!/', ':@', '[`', '{~'),
  space: (code) => SPACE(code) || code === 11,
  upper: between('AZ'),
  word: WORD,
  xdigit: between('09', 'AF', 'af'),
};
const CONTROLS: Readonly<Record<string, number>> = { a: 7, f: 12, n: 10, r: 13, t: 9, v: 11 };

const isWordAt = (text: readonly number[], at: number): boolean => text[at] !== undefined && WORD(text[at]);
const isWordEdge = (text: readonly number[], at: number): boolean =>
  isWordAt(text, at - 1) !== isWordAt(text, at);

interface Flags {
  readonly ignoresCase: boolean;
  readonly hasLines: boolean;
  readonly dotTakesNewline: boolean;
}

class Parser {
  private readonly source: string;
  private readonly rest: readonly string[];
  private at = 0;
  private depth = 0;
  private repetitions = 0;
  private flags: Flags = { ignoresCase: false, hasLines: false, dotTakesNewline: false };

  constructor(source: string) {
    this.source = source;
    this.rest = Array.from(source);
  }

  parse(): Tree {
    const tree = this.choice();
    if (this.at < this.rest.length) throw this.problem('unexpected )');
    return tree;
  }

  private problem(text: string): SyntaxError {
    return new SyntaxError(`error parsing regexp: ${text}: \`${this.source}\``);
  }

  /** Takes this text if it comes next. */
  private take(text: string): boolean {
    if (this.rest.slice(this.at, this.at + text.length).join('') !== text) return false;
    this.at += text.length;
    return true;
  }

  private next(missing: string): string {
    const character = this.rest[this.at++];
    if (character === undefined) throw this.problem(missing);
    return character;
  }

  private choice(): Tree {
    if (++this.depth > DEPTH_MAX) throw this.problem('expression nests too deeply');
    const parts = [this.sequence()];
    while (this.take('|')) parts.push(this.sequence());
    this.depth--;
    return { kind: 'choice', parts };
  }

  private sequence(): Tree {
    const parts: Tree[] = [];
    for (let next = this.rest[this.at]; next !== undefined && next !== '|' && next !== ')'; ) {
      parts.push(this.repeated());
      next = this.rest[this.at];
    }
    return { kind: 'sequence', parts };
  }

  private repeated(): Tree {
    let part = this.single();
    for (let count = this.repetition(); count !== undefined; count = this.repetition()) {
      if (++this.repetitions > INSTRUCTIONS_MAX) throw new SyntaxError('expression too large');
      // Whether a repetition takes as much or as little as it can does not change whether there is a match.
      this.take('?');
      part = { kind: 'repeat', part, ...count };
    }
    return part;
  }

  private repetition(): { readonly least: number; readonly most: number } | undefined {
    if (this.take('*')) return { least: 0, most: Number.POSITIVE_INFINITY };
    if (this.take('+')) return { least: 1, most: Number.POSITIVE_INFINITY };
    if (this.take('?')) return { least: 0, most: 1 };
    const counts = /^\{(\d{1,4})(,(\d{0,4}))?\}/.exec(this.rest.slice(this.at, this.at + 12).join(''));
    if (counts === null) return undefined;
    this.at += counts[0].length;
    const least = Number(counts[1]);
    const most =
      counts[2] === undefined ? least : counts[3] === '' ? Number.POSITIVE_INFINITY : Number(counts[3]);
    if (least > most) throw this.problem('invalid repeat count');
    return { least, most };
  }

  private single(): Tree {
    const character = this.next('missing argument');
    switch (character) {
      case '(':
        return this.group();
      case '[':
        return { kind: 'character', accepts: this.set() };
      case '.': {
        const { dotTakesNewline } = this.flags;
        return { kind: 'character', accepts: (code) => dotTakesNewline || code !== 10 };
      }
      case '^': {
        const { hasLines } = this.flags;
        return { kind: 'assert', holds: (text, at) => at === 0 || (hasLines && text[at - 1] === 10) };
      }
      case '$': {
        const { hasLines } = this.flags;
        return { kind: 'assert', holds: (text, at) => at === text.length || (hasLines && text[at] === 10) };
      }
      case '\\':
        return this.escaped();
      case '*':
      case '+':
      case '?':
        throw this.problem(`missing argument to repetition operator: \`${character}\``);
      default:
        return { kind: 'character', accepts: this.literal(character.codePointAt(0)!) };
    }
  }

  private literal(code: number): Accepts {
    if (!this.flags.ignoresCase) return (other) => other === code;
    const plain = String.fromCodePoint(code).toLowerCase();
    return (other) => String.fromCodePoint(other).toLowerCase() === plain;
  }

  private group(): Tree {
    const outer = this.flags;
    if (this.take('?')) {
      const opening = /^(P?<\w+>|[ims]*(-[ims]+)?[:)])/.exec(
        this.rest.slice(this.at, this.at + 80).join(''),
      )?.[0];
      if (opening === undefined) throw this.problem('invalid or unsupported Perl syntax');
      this.at += opening.length;
      if (!opening.endsWith('>')) this.setFlags(opening.slice(0, -1));
      // The flags count to the end of the group around them.
      if (opening.endsWith(')')) return { kind: 'sequence', parts: [] };
    }
    const tree = this.choice();
    if (!this.take(')')) throw this.problem('missing closing )');
    this.flags = outer;
    return tree;
  }

  private setFlags(letters: string): void {
    const [on = '', off = ''] = letters.split('-');
    const value = (letter: string, before: boolean): boolean =>
      (before || on.includes(letter)) && !off.includes(letter);
    this.flags = {
      ignoresCase: value('i', this.flags.ignoresCase),
      hasLines: value('m', this.flags.hasLines),
      dotTakesNewline: value('s', this.flags.dotTakesNewline),
    };
  }

  private escaped(): Tree {
    const letter = this.next('trailing backslash at end of expression');
    if (letter === 'A') return { kind: 'assert', holds: (_, at) => at === 0 };
    if (letter === 'z') return { kind: 'assert', holds: (text, at) => at === text.length };
    if (letter === 'b') return { kind: 'assert', holds: isWordEdge };
    if (letter === 'B') return { kind: 'assert', holds: (text, at) => !isWordEdge(text, at) };
    const accepts = CLASSES[letter];
    return { kind: 'character', accepts: accepts ?? this.literal(this.escapedCode(letter)) };
  }

  private escapedCode(letter: string): number {
    if (letter === 'x') {
      const hex = /^(?:\{([\da-f]{1,6})\}|([\da-f]{2}))/i.exec(
        this.rest.slice(this.at, this.at + 8).join(''),
      );
      const code = Number.parseInt(hex?.[1] ?? hex?.[2] ?? '', 16);
      if (hex === null || code > 0x10ffff) throw this.problem('invalid escape sequence');
      this.at += hex[0].length;
      return code;
    }
    const control = CONTROLS[letter];
    if (control !== undefined) return control;
    if (/[\dA-Za-z]/.test(letter)) throw this.problem(`invalid escape sequence: \`\\${letter}\``);
    return letter.codePointAt(0)!;
  }

  private set(): Accepts {
    const isNegated = this.take('^');
    const members: Accepts[] = [];
    for (let isFirst = true; isFirst || !this.take(']'); isFirst = false) members.push(this.setMember());
    // A repetition asks the same set hundreds of times about one character.
    let last = { code: -1, isMember: false };
    return (code) => {
      if (code !== last.code) last = { code, isMember: members.some((member) => member(code)) };
      return last.isMember !== isNegated;
    };
  }

  private setMember(): Accepts {
    const named = /^\[:(\^?)(\w+):\]/.exec(this.rest.slice(this.at, this.at + 12).join(''));
    if (named !== null) {
      const accepts = Object.hasOwn(NAMED_CLASSES, named[2]!) ? NAMED_CLASSES[named[2]!] : undefined;
      if (accepts === undefined) throw this.problem('invalid character class range');
      this.at += named[0].length;
      return named[1] === '' ? accepts : not(accepts);
    }
    const character = this.next('missing closing ]');
    const escapedClass = character === '\\' ? CLASSES[this.rest[this.at] ?? ''] : undefined;
    if (escapedClass !== undefined) {
      this.at++;
      return escapedClass;
    }
    const from = this.setCode(character);
    if (this.rest[this.at] !== '-' || this.rest[this.at + 1] === ']') return this.literal(from);
    this.at++;
    const to = this.setCode(this.next('missing closing ]'));
    if (to < from) throw this.problem('invalid character class range');
    if (!this.flags.ignoresCase) return (code) => code >= from && code <= to;
    return (code) =>
      [code, ...[...String.fromCodePoint(code)].flatMap((one) => [one.toLowerCase(), one.toUpperCase()])]
        .map((one) => (typeof one === 'string' ? one.codePointAt(0)! : one))
        .some((one) => one >= from && one <= to);
  }

  private setCode(character: string): number {
    return character === '\\'
      ? this.escapedCode(this.next('trailing backslash at end of expression'))
      : character.codePointAt(0)!;
  }
}
