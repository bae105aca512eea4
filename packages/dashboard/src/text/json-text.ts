/** Lays out JSON. It moves only white space, so large numbers and repeated names stay as they were written. */

export interface JsonPiece {
  readonly text: string;
  readonly kind?: 'name' | 'string' | 'literal';
}

const TOKEN = /"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g;
/** Deeper levels are not indented further. */
const DEPTH_MAX = 20;

/** Undefined: the text is no JSON object or array. */
export function jsonPieces(json: string): JsonPiece[] | undefined {
  if (!/^\s*[{[]/.test(json)) return undefined;
  try {
    JSON.parse(json);
  } catch {
    return undefined;
  }
  let depth = 0;
  const lineAt = (level: number): string => `\n${'  '.repeat(Math.min(level, DEPTH_MAX))}`;
  return json.match(TOKEN)!.map((text, at, tokens): JsonPiece => {
    if (text === '{' || text === '[') return { text: text + lineAt(++depth) };
    if (text === '}' || text === ']') return { text: lineAt(--depth) + text };
    if (text === ',') return { text: text + lineAt(depth) };
    if (text === ':') return { text: ': ' };
    if (text.startsWith('"')) return { text, kind: tokens[at + 1] === ':' ? 'name' : 'string' };
    return { text: text.replace(/\s/g, ''), kind: 'literal' };
  });
}
