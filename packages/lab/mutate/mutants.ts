/** Finds the mechanical changes of one source file, and rewrites the file so that each can be switched on while it runs. */
import { type ESTree, parseSync } from 'vite';

export interface Mutant {
  /** The number that the rewritten code passes to `mutation()`. */
  readonly id: number;
  readonly file: string;
  readonly line: number;
  /** The function and the change. It is unique in the file, and stays the same when lines move. */
  readonly name: string;
}

const OTHER_COMPARISON: Readonly<Record<string, string>> = {
  '<': '<=',
  '<=': '<',
  '>': '>=',
  '>=': '>',
  '===': '!==',
  '!==': '===',
};
const OTHER_LOGIC: Readonly<Record<string, string>> = { '&&': '||', '||': '&&' };
const OTHER_EXTREME: Readonly<Record<string, string>> = { 'Math.min': 'Math.max', 'Math.max': 'Math.min' };
const EXITS = new Set(['ReturnStatement', 'ThrowStatement', 'ContinueStatement', 'BreakStatement']);
/** A weaker assertion changes nothing in a correct program. */
const ASSERTION = /^(assert|unreachable)\(/;
const QUOTED_LENGTH_MAX = 90;

/**
 * The rewritten code calls `mutation(id, original, changed)` at each place, and goes on with the value that it returns.
 * @param mutants gets the mutants of the file. The position of each is its id
 */
export function instrument(file: string, source: string, mutants: Mutant[]): string {
  const { program, errors } = parseSync(file, source, { preserveParens: true });
  if (errors[0]) throw new Error(`${file} has a syntax error: ${errors[0].message}`);
  const uses = new Map<string, number>();
  const textOf = ({ start, end }: ESTree.Span): string => source.slice(start, end);
  const quote = (node: ESTree.Span): string => shortened(textOf(node).replace(/\s+/g, ' '));

  function rewrite(node: ESTree.Node, outerScope: string): string {
    const scope = declaredName(node, outerScope) ?? outerScope;
    const inner = (child: ESTree.Node): string => rewrite(child, scope);
    const add = (change: string): number => {
      const name = `${scope}: ${change}`;
      const use = (uses.get(name) ?? 0) + 1;
      uses.set(name, use);
      const line = source.slice(0, node.start).split('\n').length;
      return mutants.push({ id: mutants.length, file, line, name: use > 1 ? `${name} (${use})` : name }) - 1;
    };
    if (ASSERTION.test(textOf(node))) return textOf(node);
    if (node.type === 'BinaryExpression' && node.operator in OTHER_COMPARISON) {
      const other = OTHER_COMPARISON[node.operator];
      const id = add(`${quote(node.left)} [${node.operator} → ${other}] ${quote(node.right)}`);
      return `((l, r) => mutation(${id}, l ${node.operator} r, l ${other} r))(${inner(node.left)}, ${inner(node.right)})`;
    }
    if (node.type === 'LogicalExpression' && node.operator in OTHER_LOGIC) {
      const other = OTHER_LOGIC[node.operator];
      const id = add(`${quote(node.left)} [${node.operator} → ${other}] ${quote(node.right)}`);
      const decides = node.operator === '&&' ? '!l, !!l' : '!!l, !l';
      return `((l, r) => (mutation(${id}, ${decides}) ? l : r()))(${inner(node.left)}, () => (${inner(node.right)}))`;
    }
    if (node.type === 'CallExpression' && textOf(node.callee) in OTHER_EXTREME) {
      const callee = textOf(node.callee);
      const other = OTHER_EXTREME[callee];
      const id = add(`[${callee} → ${other}](${node.arguments.map(quote).join(', ')})`);
      return `((...all) => mutation(${id}, ${callee}(...all), ${other}(...all)))(${node.arguments.map(inner).join()})`;
    }
    if (node.type === 'IfStatement') {
      // Without its guard, the code after an early exit always runs, and so does any other conditional code.
      const forced = !exits(node.consequent);
      const id = add(`if (${quote(node.test)}) [→ ${forced}]`);
      const otherwise = node.alternate ? ` else ${inner(node.alternate)}` : '';
      return `if (mutation(${id}, !!(${inner(node.test)}), ${forced})) ${inner(node.consequent)}${otherwise}`;
    }
    let [rewritten, at] = ['', node.start];
    for (const child of childrenOf(node)) {
      // The key and the value of a shorthand property are the same text.
      if (child.start < at) continue;
      rewritten += source.slice(at, child.start) + inner(child);
      at = child.end;
    }
    return rewritten + source.slice(at, node.end);
  }

  return rewrite(program, '');
}

function declaredName(node: ESTree.Node, scope: string): string | undefined {
  if (node.type === 'FunctionDeclaration') return node.id?.name;
  const isMember = node.type === 'MethodDefinition' || node.type === 'PropertyDefinition';
  if (isMember && node.key.type === 'Identifier') return node.key.name;
  if (node.type === 'VariableDeclarator' && scope === '' && 'name' in node.id) return node.id.name;
  return undefined;
}

function exits(statement: ESTree.Statement): boolean {
  const last = statement.type === 'BlockStatement' ? statement.body.at(-1) : statement;
  return last !== undefined && EXITS.has(last.type);
}

/** In the order of the text. Of two that begin together, the longer comes first. */
function childrenOf(node: ESTree.Node): ESTree.Node[] {
  return Object.values(node)
    .flat()
    .filter((value): value is ESTree.Node => typeof value?.type === 'string')
    .sort((a, b) => a.start - b.start || b.end - a.end);
}

function shortened(text: string): string {
  return text.length > QUOTED_LENGTH_MAX ? `${text.slice(0, QUOTED_LENGTH_MAX)}…` : text;
}
