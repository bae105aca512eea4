/**
 * Parses flags as etcdctl does: `--name value`, `--name=value`, `-n value` or `-nvalue`, anywhere before `--`. A command
 * declares its flags in a table, which help and completion use too.
 */
import { withHome } from '../../base/flags/home-path.ts';
import { parseDurationOrDays } from '../../base/go-values/durations.ts';

export interface FlagKinds {
  readonly boolean: boolean;
  readonly text: string;
  /** A whole number. */
  readonly number: number;
  /** Milliseconds. The command line uses Go's format, as in 1m30s, or whole days: 30d. */
  readonly duration: number;
}
type FlagKind = keyof FlagKinds;

export interface Flag<Kind extends FlagKind = FlagKind> {
  readonly kind: Kind;
  readonly default: FlagKinds[Kind];
  readonly help: string;
  /** One letter. */
  readonly short?: string;
  readonly choices?: readonly string[];
  /** A comma-separated list. Repeating the flag appends to it. */
  readonly isList?: boolean;
}
export type Flags = Readonly<Record<string, Flag>>;
export type FlagValues<Given> = {
  readonly [Name in keyof Given]: Given[Name] extends Flag<infer Kind> ? FlagKinds[Kind] : never;
};

type More = Pick<Flag, 'short' | 'choices' | 'isList'>;

export const booleanFlag = (
  help: string,
  given: More & { readonly default?: boolean } = {},
): Flag<'boolean'> => ({
  default: false,
  ...given,
  kind: 'boolean',
  help,
});
export const textFlag = (help: string, given: More & { readonly default?: string } = {}): Flag<'text'> => ({
  default: '',
  ...given,
  kind: 'text',
  help,
});
export const numberFlag = (
  help: string,
  given: More & { readonly default?: number } = {},
): Flag<'number'> => ({
  default: 0,
  ...given,
  kind: 'number',
  help,
});
export const durationFlag = (help: string, given: More & { readonly default: number }): Flag<'duration'> => ({
  ...given,
  kind: 'duration',
  help,
});

/** An error in a command line. The message names the flag. */
export class FlagProblem extends Error {
  override readonly name = 'FlagProblem';
  /** The name of the flag, if no such flag exists. */
  readonly unknown: string | undefined;

  constructor(message: string, unknown?: string) {
    super(message);
    this.unknown = unknown;
  }
}

export interface ReadLine {
  /** The flags on the command line, by long name. */
  readonly given: ReadonlyMap<string, FlagKinds[FlagKind]>;
  readonly words: readonly string[];
  /** The words after `--`; undefined without `--`. */
  readonly afterDashes: readonly string[] | undefined;
}

/** @throws FlagProblem */
export function readFlags(line: readonly string[], flags: Flags): ReadLine {
  const given = new Map<string, FlagKinds[FlagKind]>();
  const words: string[] = [];
  let at = 0;
  const take = (name: string, flag: Flag, attached: string | undefined): void => {
    if (attached === undefined && flag.kind === 'boolean') {
      given.set(name, true);
      return;
    }
    const text = attached ?? line[at++];
    if (text === undefined) throw new FlagProblem(`--${name} needs a value`);
    const value = readValue(name, flag, text);
    const former = flag.isList === true ? given.get(name) : undefined;
    given.set(name, former === undefined ? value : `${former},${value}`);
  };
  while (at < line.length) {
    const word = line[at++]!;
    if (word === '--') return { given, words, afterDashes: line.slice(at) };
    if (word.startsWith('--')) {
      const { name, attached } = splitLong(word);
      take(name, flagNamed(flags, name), attached);
    } else if (word.startsWith('-') && word.length > 1) {
      for (let letter = 1; letter < word.length; letter++) {
        const [name, flag] = flagWithLetter(flags, word[letter]!, word);
        const rest = word.slice(letter + 1);
        if (rest.startsWith('=')) take(name, flag, rest.slice(1));
        else if (flag.kind === 'boolean') {
          take(name, flag, undefined);
          continue;
        } else take(name, flag, rest === '' ? undefined : rest);
        break;
      }
    } else words.push(word);
  }
  return { given, words, afterDashes: undefined };
}

/**
 * The positions of words that are neither flags nor values of these flags. That is enough to find the command's name, before
 * the command's own flags are known.
 */
export function wordsBesideFlags(line: readonly string[], flags: Flags): readonly number[] {
  const places: number[] = [];
  for (let at = 0; at < line.length; at++) {
    const word = line[at]!;
    if (word === '--') break;
    if (!word.startsWith('-') || word === '-') {
      places.push(at);
      continue;
    }
    const flag = word.startsWith('--')
      ? new Map(Object.entries(flags)).get(word.slice(2))
      : Object.values(flags).find(({ short }) => `-${short}` === word);
    if (flag !== undefined && flag.kind !== 'boolean') at++;
  }
  return places;
}

/** The value of every flag: as given, or its default. */
export function flagValues<Given extends Flags>(
  flags: Given,
  given: ReadonlyMap<string, FlagKinds[FlagKind]>,
): FlagValues<Given> {
  const values = Object.entries(flags).map(([name, flag]) => [name, given.get(name) ?? flag.default]);
  return Object.fromEntries(values) as FlagValues<Given>;
}

/** @throws FlagProblem */
export function readValue(name: string, flag: Flag, text: string): FlagKinds[FlagKind] {
  switch (flag.kind) {
    case 'boolean': {
      if (/^(1|t|true)$/i.test(text)) return true;
      if (/^(0|f|false)$/i.test(text)) return false;
      throw new FlagProblem(`--${name} is true or false, not ${JSON.stringify(text)}`);
    }
    case 'number': {
      // Go allows underscores between digits.
      const digits = text.replace(/(?<=[\da-f])_(?=[\da-f])/gi, '');
      const value = /^[+-]?(\d+|0x[\da-f]+)$/i.test(digits) ? Number(digits) : Number.NaN;
      if (Number.isSafeInteger(value)) return value;
      throw new FlagProblem(`--${name} takes a whole number, not ${JSON.stringify(text)}`);
    }
    case 'duration': {
      const value = parseDurationOrDays(text);
      if (value !== undefined) return value;
      throw new FlagProblem(`--${name} takes a duration such as 5s or 500ms, not ${JSON.stringify(text)}`);
    }
    case 'text':
      return withHome(name, text);
  }
}

function splitLong(word: string): { name: string; attached: string | undefined } {
  const equals = word.indexOf('=');
  if (equals < 0) return { name: word.slice(2), attached: undefined };
  return { name: word.slice(2, equals), attached: word.slice(equals + 1) };
}

function flagNamed(flags: Flags, name: string): Flag {
  const flag = Object.hasOwn(flags, name) ? flags[name] : undefined;
  if (flag === undefined) throw new FlagProblem(`unknown flag: --${name}`, name);
  return flag;
}

function flagWithLetter(flags: Flags, letter: string, word: string): [string, Flag] {
  const found = Object.entries(flags).find(([, { short }]) => short === letter);
  if (found === undefined)
    throw new FlagProblem(
      `unknown shorthand flag: '${letter}' in ${word}. Write -- before a word that begins with -`,
    );
  return found;
}
