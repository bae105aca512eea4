/**
 * Reads a configuration file into the text of each flag. As in etcd, the file is YAML 1.1 or JSON, and upper and lower case in keys
 * are the same. Values can also be written as on the command line: `5s` instead of nanoseconds, `"1000"` instead of `1000`.
 */

import { createRequire } from 'node:module';
import { firstForeignLine, textOfFile } from '@synod/network/files/file-text.ts';
import type * as Yaml from 'yaml';
import { refuse } from '../../base/flags/config-problem.ts';
import type { FlagKind, GivenValue } from '../../base/flags/flag-table.ts';
import { parseWholeNumber, type Warn } from '../../base/values/numbers.ts';
import { closestKey, flagInGroup, IGNORED, isGroup } from './file-groups.ts';
import { type FlagName, flagNamed, isBoolean, type KnownFlags, type StartFlag } from './flags.ts';
import { closestFlag, type GivenFlags } from './given-flags.ts';

/** Scalars stay text, since their meaning depends on the flag. */
type Content = string | null | readonly Content[] | { readonly [key: string]: Content };

interface Setting {
  /** In lower case. */
  readonly key: string;
  readonly group: string | undefined;
  readonly value: Content;
}

/** @param warn called for each ignored key, as in etcd */
export function flagsOfFile(
  known: KnownFlags,
  file: string | Uint8Array,
  path: string,
  warn: Warn,
): GivenFlags {
  const values = new Map<FlagName, GivenValue>();
  const mistyped: string[] = [];
  for (const { key, group, value } of settingsOf(file, path, warn)) {
    const name = group === undefined ? flagNamed(known, key) : flagInGroup(group, key);
    const where = group === undefined ? path : `${group} of ${path}`;
    if (name === undefined) {
      const meant = group === undefined ? closestFlag(known, key) : closestKey(group, key);
      const hint = flagNamed(known, key) === undefined ? '' : ': it counts only if it is not indented';
      if (meant === undefined) warn(`unknown key "${key}" in ${where} is ignored${hint}`);
      else mistyped.push(`unknown key "${key}" in ${where}. Did you mean ${meant}?`);
    } else if (name === 'config-file') refuse(`${path}: a configuration file cannot name another one`);
    else if (name !== IGNORED && !isEmpty(value)) {
      const hasOlderName = group === undefined && key !== name;
      // If a flag is given under its old and its current name, the current one counts.
      if (hasOlderName && values.has(name)) continue;
      const given = {
        text: textOf(known[name], value, `${name} in ${where}`, warn),
        origin: `${key} in ${where}`,
        hasOlderName,
      };
      const former = values.get(name);
      if (former !== undefined && former.text !== given.text && former.hasOlderName !== true)
        warn(`${former.origin} is ignored, because ${given.origin} comes later and says otherwise`);
      values.set(name, given);
    }
  }
  if (mistyped.length > 0) refuse(mistyped.join(' '));
  if (values.size === 0)
    refuse(
      `${path} has no settings, so this member would begin a new cluster. Give flags such as "name: m1", not indented, or leave out --config-file.`,
    );
  return values;
}

function* settingsOf(file: string | Uint8Array, path: string, warn: Warn): Generator<Setting> {
  const content = contentOf(file, path, warn);
  if (content === null) return;
  if (typeof content === 'string' && /(^|\s)ETCD_\w+=/.test(content))
    refuse(`${path} has variables, not YAML: give them to the process, as with EnvironmentFile= in its unit`);
  if (!isMapping(content)) refuse(`${path} must hold flags and their values, such as "name: m1"`);
  for (const [givenKey, value] of Object.entries(content)) {
    const key = givenKey.toLowerCase();
    if (!isGroup(key)) yield { key, group: undefined, value };
    else if (isMapping(value))
      for (const [inner, innerValue] of flattened(value))
        yield { key: inner.toLowerCase(), group: key, value: innerValue };
    else if (value !== null) refuse(`${path}: ${key} must hold flags and their values`);
  }
}

/** Null if the file is empty. */
function contentOf(file: string | Uint8Array, path: string, warn: Warn): Content {
  const text = typeof file === 'string' ? file : textOfFile(file);
  if (text === undefined)
    refuse(
      `${path} is neither UTF-8 nor UTF-16 (line ${firstForeignLine(file as Uint8Array)}). Save it as UTF-8.`,
    );
  if (/\p{Cc}/u.test(text.replace(/[\t\r\n]/g, ''))) refuse(`${path} is not YAML: it has control characters`);
  // Loaded only here: the library has seventy files.
  const yaml = createRequire(import.meta.url)('yaml') as typeof Yaml;
  const lineCounter = new yaml.LineCounter();
  const documents = yaml.parseAllDocuments(text.replace(/\r\n?/g, '\n'), {
    lineCounter,
    version: '1.1',
    schema: 'failsafe',
    customTags: (tags) => [...tags, 'null'],
    merge: true,
    uniqueKeys: false,
    logLevel: 'error',
  });
  const [error] = documents.flatMap(({ errors }) => errors);
  if (error !== undefined) refuse(`${path} is not YAML: ${error.message.split('\n')[0]}${hintOf(text)}`);
  const lineOf = ({ range }: Pick<Yaml.Node, 'range'>): number => lineCounter.linePos(range?.[0] ?? 0).line;
  const [document, second] = documents.filter(
    ({ contents }) => contents !== null && !(yaml.isScalar(contents) && contents.value === null),
  );
  if (second !== undefined)
    refuse(
      `${path} has a second document, from line ${lineOf(second)}. Remove the --- between them, or one of them.`,
    );
  for (const { key, former, isBlock } of repeatedKeys(yaml, document)) {
    const twice = `${path} has ${key.value} twice, in lines ${lineOf(former)} and ${lineOf(key)}`;
    if (isBlock) refuse(`${twice}. Join the two blocks.`);
    warn(`${twice}: only the second counts`);
  }
  try {
    return (document?.toJS() as Content | undefined) ?? null;
  } catch (reason) {
    refuse(`${path} is not YAML: ${(reason as Error).message}`);
  }
}

interface RepeatedKey {
  readonly key: Yaml.Scalar;
  readonly former: Yaml.Scalar;
  /** The later block would replace all settings of the former. */
  readonly isBlock: boolean;
}

function repeatedKeys(yaml: typeof Yaml, document: Yaml.Document | undefined): RepeatedKey[] {
  const repeated: RepeatedKey[] = [];
  yaml.visit(document ?? null, {
    Pair(place, { key }, ancestors) {
      const map = ancestors.at(-1);
      // The value of the merge key `<<` is no text.
      if (!yaml.isMap(map) || !yaml.isScalar(key) || typeof key.value !== 'string') return;
      const former = map.items
        .slice(0, Number(place))
        .findLast((other) => yaml.isScalar(other.key) && other.key.value === key.value);
      if (former !== undefined)
        repeated.push({
          key,
          former: former.key as Yaml.Scalar,
          isBlock: yaml.isMap(former.value) || yaml.isAlias(former.value),
        });
    },
  });
  return repeated;
}

/** Points out a no-break space, which looks like a blank and often comes from web pages and word processors. */
function hintOf(text: string): string {
  const line = text.split('\n').findIndex((one) => one.includes('\u00a0')) + 1;
  return line === 0 ? '' : ` Line ${line} has a no-break space: type a blank in its place.`;
}

/** `{client: {auth: {username: u}}}` as `client.auth.username: u`. */
function flattened(value: Readonly<Record<string, Content>>, path = ''): [string, Content][] {
  return Object.entries(value).flatMap(([key, inner]) =>
    isMapping(inner) ? flattened(inner, `${path}${key}.`) : [[`${path}${key}`, inner]],
  );
}

function isMapping(value: Content): value is Readonly<Record<string, Content>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** An empty value counts as not given. */
function isEmpty(value: Content): boolean {
  return value === null || value === '';
}

/** Programs write large numbers with an exponent: `8.589934592e+09`. */
const DECIMAL = /^[+-]?\d+(\.\d*)?(e[+-]?\d+)?$/i;
const NUMERIC: readonly FlagKind[] = ['count', 'size', 'duration', 'milliseconds', 'seconds'];
const YES = /^(y|yes|on)$/i;
const NO = /^(n|no|off)$/i;

function textOf(flag: StartFlag, value: Content, origin: string, warn: Warn): string {
  if (Array.isArray(value)) return value.filter((one) => !isEmpty(one)).join(',');
  if (typeof value !== 'string') refuse(`${origin} must be a single value or a list`);
  if (isBoolean(flag)) return YES.test(value) ? 'true' : NO.test(value) ? 'false' : value;
  if (flag.status !== 'works' || flag.ownForms !== undefined || !NUMERIC.includes(flag.kind)) return value;
  const whole = parseWholeNumber(value) ?? (DECIMAL.test(value) ? Number(value) : Number.NaN);
  if (!Number.isSafeInteger(whole)) return value;
  if (flag.kind !== 'duration') return `${whole}`;
  if (whole > 0 && whole < 1e6)
    warn(`${origin}: ${value} has no unit. Write ${whole}ns, as it is read here and by etcd, or ${whole}s`);
  return `${whole}ns`;
}
