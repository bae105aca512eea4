/**
 * Parses flags as etcdctl does: `--name value`, `--name=value`, `-n value` or `-nvalue`, anywhere before `--`. A command
 * declares its flags in a table, which help and completion use too.
 */
import { withHome } from '../../base/flags/home-path.ts';
import { DURATION_FORM, parseDuration, parseWholeUnits } from '../../base/values/durations.ts';
import type { Warn } from '../../base/values/numbers.ts';
import { parseSize, SIZE_FORM } from '../../base/values/sizes.ts';
import { badArguments } from './command-failure.ts';

export interface FlagKinds {
  readonly boolean: boolean;
  readonly text: string;
  /** A whole number. */
  readonly number: number;
  /** Bytes. */
  readonly size: number;
  /** Milliseconds. */
  readonly duration: number;
  /** A duration in whole seconds, which is also what a number without a unit means. */
  readonly seconds: number;
  /** The text, since its meaning depends on the cluster's clock. `moment-option.ts` reads it. */
  readonly moment: string;
}
type FlagKind = keyof FlagKinds;

export interface Flag<Kind extends FlagKind = FlagKind> {
  readonly kind: Kind;
  /** Undefined: the flag changes something only if it has a value. */
  readonly default: FlagKinds[Kind] | undefined;
  readonly help: string;
  /** One letter. */
  readonly short?: string;
  readonly choices?: readonly string[];
  /** A comma-separated list. Repeating the flag appends to it. */
  readonly isList?: boolean;
  /** For a size: see `SizePlace`. */
  readonly hasDecimalUnits?: boolean;
}
export type Flags = Readonly<Record<string, Flag>>;
export type FlagValues<Given> = {
  readonly [Name in keyof Given]: Given[Name] extends Flag<infer Kind>
    ? FlagKinds[Kind] | Given[Name]['default']
    : never;
};

function flagOf<Kind extends FlagKind, Default extends FlagKinds[Kind] | undefined>(
  kind: Kind,
  usual: Default,
) {
  return (
    help: string,
    more: Omit<Flag, 'kind' | 'default' | 'help'> & { readonly default?: FlagKinds[Kind] } = {},
  ): Flag<Kind> & { readonly default: FlagKinds[Kind] | Default } => ({
    default: usual,
    ...more,
    kind,
    help,
  });
}

export const booleanFlag = flagOf('boolean', false);
export const textFlag = flagOf('text', '');
export const numberFlag = flagOf('number', 0);
export const sizeFlag = flagOf('size', 0);
export const durationFlag = flagOf('duration', 0);
export const secondsFlag = flagOf('seconds', 0);
export const momentFlag = flagOf('moment', '');
export const optionalSizeFlag = flagOf('size', undefined);
export const optionalDurationFlag = flagOf('duration', undefined);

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
export function readFlags(line: readonly string[], flags: Flags, warn?: Warn): ReadLine {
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
    if (text === '' && flag.default === undefined) return void given.delete(name);
    const value = readValue(name, flag, text, warn);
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
export function readValue(name: string, flag: Flag, text: string, warn?: Warn): FlagKinds[FlagKind] {
  const place = { ...flag, warn: (message: string) => warn?.(`--${name}: ${message}`) };
  const refuse = (expected: string): never => {
    const message = `--${name} ${expected}, not ${JSON.stringify(text)}`;
    // Scripts know these flags by another exit code than etcdctl's.
    throw flag.default === undefined ? badArguments(message) : new FlagProblem(message);
  };
  switch (flag.kind) {
    case 'boolean':
      return /^(1|t|true)$/i.test(text) || (!/^(0|f|false)$/i.test(text) && refuse('is true or false'));
    case 'number':
      return wholeNumberIn(text) ?? refuse('takes a whole number');
    case 'size':
      // etcdctl's sizes may be negative.
      return (
        (flag.default === undefined ? undefined : wholeNumberIn(text)) ??
        parseSize(text, place) ??
        refuse(`takes ${SIZE_FORM}`)
      );
    case 'duration':
      return parseDuration(text, place) ?? refuse(`takes ${DURATION_FORM}`);
    case 'seconds':
      return secondsIn(text, place.warn) ?? refuse('takes whole seconds, such as 90 or 5m');
    case 'moment':
      return text;
    case 'text':
      return withHome(name, text);
  }
}

export function secondsIn(text: string, warn: Warn): number | undefined {
  return wholeNumberIn(text) ?? parseWholeUnits(text, 1000, warn);
}

function wholeNumberIn(text: string): number | undefined {
  // Go allows underscores between digits.
  const digits = text.replace(/(?<=[\da-f])_(?=[\da-f])/gi, '');
  const value = /^[+-]?(\d+|0x[\da-f]+)$/i.test(digits) ? Number(digits) : Number.NaN;
  return Number.isSafeInteger(value) ? value : undefined;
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
