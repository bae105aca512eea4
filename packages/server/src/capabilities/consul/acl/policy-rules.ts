/** Parses the rules of a policy. They are written in JSON, or in a small part of HCL: blocks, and attributes with strings. */
import { fromJson } from '../calls/json.ts';
import { JSON_DEPTH_MAX, POLICY_RULES_MAX } from '../calls/limits.ts';

export interface PolicyRule {
  readonly kind: (typeof KINDS)[number];
  readonly name: string;
  readonly isPrefix: boolean;
  readonly level: 'deny' | 'read' | 'write';
}

const KINDS = ['key', 'service', 'node', 'session', 'event', 'operator'] as const;
/** Rules about what members do not serve, or serve to every user. They have no effect. */
const IDLE = /^((agent|query|identity)(_prefix)?|keyring|mesh|peering|acl)$/;

/** A string with the names that lead to it: `key "a" { policy = "read" }` is `read` at key, a, policy. */
interface Setting {
  readonly path: readonly string[];
  readonly value: string;
}

/** @throws SyntaxError */
export function parseRules(text: string): readonly PolicyRule[] {
  const settings = text.trimStart().startsWith('{')
    ? settingsOfJson(fromJson(text), [])
    : settingsOfHcl(text);
  const rules = settings.flatMap(rulesOf);
  if (rules.length > POLICY_RULES_MAX) throw new SyntaxError(`more than ${POLICY_RULES_MAX} rules`);
  return rules;
}

function rulesOf({ path, value }: Setting): readonly PolicyRule[] {
  const [resource = '', name = '', attribute] = path;
  const level = value === 'list' && resource.startsWith('key') ? 'read' : value;
  if (level !== 'deny' && level !== 'read' && level !== 'write')
    throw new SyntaxError(
      `Invalid ${resource} policy: ${JSON.stringify(value)} is none of read, write and deny`,
    );
  if (resource === 'acl' && level !== 'deny')
    throw new SyntaxError('only the policy global-management gives access to tokens and policies');
  if (IDLE.test(resource) || attribute === 'intentions') return [];
  const kind = KINDS.find((one) => one === resource || `${one}_prefix` === resource);
  const isWellFormed = kind === 'operator' ? path.length === 1 : path.length === 3 && attribute === 'policy';
  if (kind === undefined || !isWellFormed)
    throw new SyntaxError(
      `unknown rule ${JSON.stringify(path.join(' '))}: expected one like service "web" { policy = "read" }`,
    );
  return [{ kind, name, isPrefix: kind !== resource, level }];
}

function settingsOfJson(value: unknown, path: readonly string[]): Setting[] {
  if (typeof value === 'string') return [{ path, value }];
  if (Array.isArray(value)) return value.flatMap((item) => settingsOfJson(item, path));
  if (typeof value !== 'object' || value === null)
    throw new SyntaxError(`${path.join('.')} must be a string or an object`);
  return Object.entries(value).flatMap(([name, inner]) => settingsOfJson(inner, [...path, name]));
}

/** What has no meaning comes first. The groups are a string or word, and any other character. */
const TOKEN = /[\s,]+|(?:#|\/\/).*|\/\*[\s\S]*?\*\/|("(?:[^"\\\n]|\\.)*"|[\w-]+)|(.)/gy;

function settingsOfHcl(text: string): Setting[] {
  const settings: Setting[] = [];
  /** The names of each open block. */
  const blocks: string[][] = [];
  const names: string[] = [];
  let isAfterEquals = false;
  for (const { 1: word, 2: mark, index } of text.matchAll(TOKEN)) {
    if (word !== undefined) {
      const value = word.startsWith('"') ? (JSON.parse(word) as string) : word;
      if (isAfterEquals) settings.push({ path: [...blocks.flat(), ...names.splice(0)], value });
      else names.push(value);
    } else if (mark === undefined) continue;
    else if (mark === '{' && names.length > 0 && blocks.flat().length + names.length < JSON_DEPTH_MAX)
      blocks.push(names.splice(0));
    else if (mark === '}' && names.length === 0 && blocks.length > 0) blocks.pop();
    else if (mark !== '=' || names.length === 0 || isAfterEquals)
      throw new SyntaxError(`unexpected ${mark} in line ${text.slice(0, index).split('\n').length}`);
    isAfterEquals = mark === '=';
  }
  if (blocks.length + names.length > 0) throw new SyntaxError('the text ends inside a rule');
  return settings;
}
