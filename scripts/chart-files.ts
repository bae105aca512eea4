/**
 * `npm run chart-files`: writes what the Helm chart's templates know of the flags and of their own defaults.
 * `deploy-files.test.ts` fails if a file is not up to date.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { CAPABILITIES } from '../packages/server/src/capabilities/list.ts';
import { REFUSED_FLAGS } from '../packages/server/src/cli/managed/assemble.ts';
import { MANAGED_OPTIONS } from '../packages/server/src/cli/managed/managed-help.ts';
import {
  flagNamed,
  flagsWith,
  OLDER_NAMES,
  type StartFlag,
  scopeOf,
} from '../packages/server/src/member/config/flags.ts';
import { LIVE_SETTINGS } from '../packages/server/src/member/managed/cluster-settings.ts';

const CHART = join(import.meta.dirname, '../deploy/helm/synod');

/** The pattern is Go's. It must match all that a member takes, so it matches some more. */
type Form = readonly [description: string, pattern: string];

/** The content of each file, by its path. */
export function chartFiles(): Map<string, unknown> {
  return new Map([
    [join(CHART, 'files/flags.json'), flagsOfSets()],
    [join(CHART, 'files/defaults.json'), parse(readFileSync(join(CHART, 'values.yaml'), 'utf8'))],
  ]);
}

/** `taken` has the description of each flag's values, and `forms` the pattern for each description. */
function flagsOfSets() {
  const known = flagsWith(CAPABILITIES);
  const declared: Readonly<Record<string, StartFlag>> = { ...known, ...LIVE_SETTINGS };
  const names = [...Object.keys({ ...declared, ...MANAGED_OPTIONS.assemble }), ...OLDER_NAMES.keys()].sort();
  const [taken, forms]: [Record<string, string>, Record<string, string>] = [{}, {}];
  const refused: string[] = [];
  for (const name of names) {
    const current = flagNamed(known, name) ?? name;
    const form = formOf(declared[current]);
    if (REFUSED_FLAGS.test(current) || scopeOf(known, current) === 'reserved') refused.push(name);
    else taken[name] = form?.[0] ?? '';
    if (form !== undefined && name in taken) forms[form[0]] = form[1];
  }
  return { taken, forms, refused };
}

function formOf(flag: StartFlag | undefined): Form | undefined {
  if (flag?.status !== 'works') return undefined;
  const { kind, choices, ownForms } = flag;
  if (choices !== undefined) return [`one of ${choices.join(', ')}`, `(?i)${choices.join('|')}`];
  if (kind === 'boolean') return ['true or false', '(?i)^\\s*([01tf]|true|false)\\s*$'];
  if (kind === 'count') return ['a whole number', '(?i)^\\s*[-+]?\\d[\\da-fox_]*\\s*$'];
  if (kind === 'size') return ['a size, such as 8GiB', '\\d'];
  if (kind !== 'duration' && kind !== 'milliseconds' && kind !== 'seconds') return undefined;
  return ownForms?.test('never') ? ['a duration or never', '\\d|never'] : ['a duration, such as 5m', '\\d'];
}

if (process.argv[1] === import.meta.filename)
  for (const [path, content] of chartFiles()) writeFileSync(path, `${JSON.stringify(content, null, 2)}\n`);
