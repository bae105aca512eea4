/** Parses Consul's configuration files: version 1 of HCL, and JSON, which may have comments and trailing commas here. */
import { JSON_DEPTH_MAX } from '../calls/limits.ts';

export type HclValue = string | number | boolean | null | HclBlock | readonly HclValue[];

export interface HclBlock {
  readonly line: number;
  /** A name may repeat. */
  readonly entries: readonly HclEntry[];
}

export interface HclEntry {
  readonly name: string;
  readonly value: HclValue;
  readonly line: number;
}

export class ProblemInLine extends Error {
  readonly line: number;

  constructor(line: number, message: string) {
    super(message);
    this.line = line;
  }
}

interface Token {
  /** As written. Empty: the end of the file. */
  readonly text: string;
  /** The content, if it is a string. */
  readonly content: string | undefined;
  readonly line: number;
}

const BLANK = /(?<blank>\s+|(?:#|\/\/).*|\/\*[\s\S]*?\*\/)/;
const HEREDOC = /<<(?<dash>-?)(?<end>\w+)\n(?<lines>(?:.*\n)*?)(?<indent>[ \t]*)\k<end>[ \t]*$/;
const STRING = /(?<quoted>"(?:[^"\\\n]|\\.)*")/;
const TOKEN = new RegExp(`${BLANK.source}|${HEREDOC.source}|${STRING.source}|[\\w.+-]+|.`, 'gmy');
const LITERAL = /^(true|false|null|-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?)$/;

/** @throws ProblemInLine */
export function parseConfig(text: string): HclBlock {
  const tokens = tokensOf(text.replace(/\r\n?/g, '\n'));
  let at = 0;
  const skips = (mark: string): boolean => tokens[at]!.text === mark && ++at > 0;

  function expected(what: string): never {
    const { text: found, content, line } = tokens[at]!;
    // A string may be a secret.
    const shown =
      content === undefined
        ? { '': 'the end of the file', '"': 'a string without an end' }[found]
        : 'a string';
    throw new ProblemInLine(line, `expected ${what}, but found ${shown ?? found}`);
  }

  function itemsUntil<Item>(end: string, item: () => Item): Item[] {
    const items: Item[] = [];
    while (!skips(end)) {
      if (tokens[at]!.text === '') expected(end);
      items.push(item());
      skips(',');
    }
    return items;
  }

  function entry(depth: number): HclEntry {
    const { text: word, content, line } = tokens[at]!;
    if (content === undefined && !/^\w/.test(word)) expected('a name');
    at++;
    const name = content ?? word;
    if (skips('=') || skips(':') || tokens[at]!.text === '{') return { name, line, value: value(depth) };
    // `a "b" { … }` is short for `a { b { … } }`.
    const isLabel = tokens.slice(at, at + 3).find((token) => !/^["\w]/.test(token.text))?.text === '{';
    if (!isLabel) expected(`=, : or { after ${name}`);
    return { name, line, value: { line, entries: [entry(depth + 1)] } };
  }

  function value(depth: number): HclValue {
    const { text: word, content, line } = tokens[at]!;
    if (depth > JSON_DEPTH_MAX) expected(`at most ${JSON_DEPTH_MAX} levels`);
    if (skips('{')) return { line, entries: itemsUntil('}', () => entry(depth + 1)) };
    if (skips('[')) return itemsUntil(']', () => value(depth + 1));
    if (content === undefined && !LITERAL.test(word)) expected('a value (text needs double quotes)');
    at++;
    return content ?? JSON.parse(word);
  }

  const isJson = skips('{');
  const entries = itemsUntil(isJson ? '}' : '', () => entry(0));
  if (isJson && !skips('')) expected('the end of the file');
  return { line: 1, entries };
}

function tokensOf(source: string): readonly Token[] {
  const tokens: Token[] = [];
  let line = 1;
  for (const { 0: text, groups } of source.matchAll(TOKEN)) {
    const { blank, quoted, dash, lines, indent } = groups!;
    const heredoc = dash === '-' ? lines!.replace(new RegExp(`^${indent}`, 'gm'), '') : lines;
    if (blank === undefined)
      tokens.push({ text, line, content: quoted === undefined ? heredoc : unquoted(quoted, line) });
    line += text.split('\n').length - 1;
  }
  return [...tokens, { text: '', content: undefined, line: tokens.at(-1)?.line ?? 1 }];
}

function unquoted(text: string, line: number): string {
  try {
    return JSON.parse(text.replaceAll('\t', '\\t'));
  } catch {
    throw new ProblemInLine(
      line,
      'a string has an unknown escape or a control character: write a backslash as \\\\',
    );
  }
}
