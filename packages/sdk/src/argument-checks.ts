/** Checks of arguments that JavaScript lets pass. An ignored option can remove the condition of a write, or the end of a range. */
import { InvalidError } from './errors.ts';

/** The names of all options of a type. The compiler notices a missing one. */
export type OptionNames<Options> = Readonly<Record<keyof Options, true>>;

/** @param what takes the options, as in `connect()` @throws InvalidError if one of them does not exist */
export function checkOptions(what: string, given: unknown, names: Readonly<Record<string, true>>): void {
  if (typeof given !== 'object' || given === null)
    throw new InvalidError(
      `The options of ${what} are ${given === null ? 'null' : `of type ${typeof given}`}`,
      `Give an object with some of ${Object.keys(names).join(', ')}.`,
    );
  for (const name of Object.keys(given))
    if (!Object.hasOwn(names, name))
      throw new InvalidError(
        `${what} has no option \`${name}\``,
        `Its options are ${Object.keys(names).join(', ')}.`,
      );
}

/** Undefined passes, because it stands for the default. @throws InvalidError */
export function checkChoice(name: string, given: unknown, choices: readonly unknown[]): void {
  if (given !== undefined && !choices.includes(given))
    throw new InvalidError(`\`${name}\` is ${given}`, `Give one of ${choices.join(', ')}.`);
}

/** Undefined passes, because it stands for the default. @throws InvalidError */
export function checkMilliseconds(name: string, given: number | undefined): void {
  if (given !== undefined && !(Number.isFinite(given) && given > 0))
    throw new InvalidError(
      `\`${name}\` is ${shownNumber(given)}`,
      'Give a number of milliseconds, more than 0.',
    );
}

/**
 * The `graceMs` of a method that may also be a listener, as in `process.on('SIGTERM', synod.close.bind(synod))`. So only a plain
 * object counts as options. A number is refused, because it is meant as a grace. @throws InvalidError
 */
export function graceOf(what: string, given: unknown): number | undefined {
  if (typeof given !== 'number' && given?.constructor?.name !== 'Object') return undefined;
  checkOptions(what, given, { graceMs: true });
  const { graceMs } = given as { readonly graceMs?: number };
  if (graceMs !== undefined && !(typeof graceMs === 'number' && graceMs >= 0 && graceMs < 2 ** 31))
    throw new InvalidError(`\`graceMs\` is ${graceMs}`, 'Give a number of milliseconds, from 0 to 24 days.');
  return graceMs;
}

/** JSON.stringify() writes these as `{}`. Their tags also match objects of another realm, as in Jest. */
const EMPTY_IN_JSON: ReadonlySet<unknown> = new Set(['Map', 'Set', 'Promise']);

/** As JSON.stringify(), but refuses values whose content it would drop. @throws InvalidError */
export function toJson(what: string, value: unknown): string {
  const refuse = (problem: string): never => {
    throw new InvalidError(
      `${what} is not JSON: ${problem}`,
      'Use only objects, arrays, texts, finite numbers, true, false and null.',
    );
  };
  const text: string | undefined = JSON.stringify(value, (name, part) => {
    const lost = lostInJson(part);
    return lost === undefined ? part : refuse(`${name === '' ? 'it' : `\`${name}\``} is ${lost}`);
  });
  return text ?? refuse(`it is of type ${typeof value}`);
}

function lostInJson(value: unknown): string | undefined {
  if (typeof value === 'number') return Number.isFinite(value) ? undefined : String(value);
  if (typeof value === 'bigint') return 'a bigint';
  if (typeof value !== 'object' || value === null || !(Symbol.toStringTag in value)) return undefined;
  const tag = value[Symbol.toStringTag];
  return EMPTY_IN_JSON.has(tag) ? `a ${tag}` : undefined;
}

/** Undefined passes, because it stands for the default. @throws InvalidError */
export function checkWhole(name: string, given: number | undefined, min: number, max: number): void {
  if (given !== undefined && !(Number.isInteger(given) && given >= min && given <= max))
    throw new InvalidError(
      `\`${name}\` is ${shownNumber(given)}`,
      `Give a whole number from ${min} to ${max}.`,
    );
}

/** A text from the environment would look like the number that is asked for. */
function shownNumber(given: unknown): string {
  return typeof given === 'string' ? `${given}, as a string` : String(given);
}
