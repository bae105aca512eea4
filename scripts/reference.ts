/**
 * `npm run reference`: writes a page in docs/reference for each entry point of the package, from its types and comments. The text after
 * `@example` becomes a block of code. With `--check` it writes nothing, and fails if a page is not up to date.
 */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  isClassDeclaration,
  isExpressionWithTypeArguments,
  isInterfaceDeclaration,
  isPropertyDeclaration,
  isPropertySignatureDeclaration,
  isTypeAliasDeclaration,
  isTypeLiteralNode,
  isTypeReferenceNode,
  isVariableDeclaration,
  type Node,
  type NodeArray,
} from 'typescript/unstable/ast';
import {
  API,
  type Checker,
  type Project,
  SymbolFlags,
  type Symbol as TypeSymbol,
} from 'typescript/unstable/sync';
import { LIBRARIES } from './build.ts';
import { declareTypes } from './declarations.ts';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const pages = join(root, 'docs', 'reference');
/** Below node_modules, so that the types of libraries are found. */
const scratch = join(root, 'node_modules', '.cache', 'reference');

/** The pages that introduce each entry point. */
const GUIDES: Readonly<Record<string, string>> = {
  synod: '[Client library](../use/sdk.md)',
  consensus: '[State of your own](../use/replicated-state.md)',
  cores: '[The consensus cores](../use/cores.md)',
  embedded: '[A member inside your application](../use/embedded.md)',
  testing:
    '[Tests with a simulated cluster](../use/testing.md) and [Test a replicated machine](../use/replicated-testing.md)',
};

/** A documented name: an export, or a type that one needs. */
interface Entry {
  readonly name: string;
  /** Several for an overloaded function. */
  readonly declarations: readonly Node[];
}

/** All entries from one source file, which has one subject. */
interface Subject {
  readonly title: string;
  readonly entries: Entry[];
}

/** The page that describes each name, by the name and the file of its declaration. */
type Homes = Map<string, string>;

class Page {
  private readonly checker: Checker;
  private readonly project: Project;
  private readonly name: string;
  private readonly exported: readonly Entry[];
  private readonly homes: Homes;
  private readonly described = new Map<string, Entry>();
  /** Names that other pages describe. */
  private readonly foreign = new Map<string, string>();

  constructor(project: Project, library: string, homes: Homes) {
    this.project = project;
    this.checker = project.checker;
    this.name = library === 'index' ? 'synod' : library;
    this.homes = homes;
    const file = project.program.getSourceFile(join(scratch, `${library}.d.ts`))!;
    this.exported = this.checker
      .getExportsOfModule(this.checker.getSymbolAtLocation(file)!)
      .map((symbol) => this.entryOf(symbol));
    for (const entry of this.exported)
      if (!homes.has(keyOf(entry))) homes.set(keyOf(entry), `${this.name}.md`);
  }

  get path(): string {
    return join(pages, `${this.name}.md`);
  }

  text(): string {
    // Functions first, each followed by the types that it needs.
    const isValue = ({ declarations: [node] }: Entry) => !isTypeLike(node!);
    for (const entry of this.exported.filter(isValue)) this.describe(entry);
    for (const entry of this.exported) this.describe(entry);
    const subjects = this.subjects();
    const contents = subjects.map(({ title, entries }) => {
      const links = entries.map(({ name }) => `[\`${name}\`](#${name.toLowerCase()})`);
      return `| ${title} | ${links.join(', ')} |`;
    });
    const elsewhere = [...this.foreign].map(([name, page]) => `[\`${name}\`](${page}#${name.toLowerCase()})`);
    const sections = subjects.flatMap(({ entries }) => entries.map((one) => this.section(one)));
    return `# Reference: \`${this.name === 'synod' ? 'synod' : `synod/${this.name}`}\`

For an introduction, see ${GUIDES[this.name]}.
\`npm run reference\` makes this page from the types and comments in the source. All properties are read-only.

| subject | names |
|---|---|
${contents.join('\n')}
${elsewhere.length === 0 ? '' : `| Other pages | ${elsewhere.join(', ')} |\n`}
${sections.join('\n\n')}
`;
  }

  private entryOf(symbol: TypeSymbol): Entry {
    const target = symbol.flags & SymbolFlags.Alias ? this.checker.getAliasedSymbol(symbol) : symbol;
    return { name: symbol.name, declarations: target.declarations.map((one) => one.resolve(this.project)!) };
  }

  /** Adds an entry to the page, then the types that it needs. */
  private describe(entry: Entry): void {
    const key = keyOf(entry);
    if (this.described.has(key)) return;
    const home = this.homes.get(key);
    if (home !== undefined && home !== `${this.name}.md`) {
      this.foreign.set(entry.name, home);
      return;
    }
    this.described.set(key, entry);
    for (const node of entry.declarations) this.describeNeeds(node);
  }

  private describeNeeds(node: Node): void {
    if (isHidden(node) || isPrivate(node)) return;
    if (isTypeReferenceNode(node) || isExpressionWithTypeArguments(node)) {
      const symbol = this.checker.getSymbolAtLocation(
        isTypeReferenceNode(node) ? node.typeName : node.expression,
      );
      const entry = symbol === undefined ? undefined : this.entryOf(symbol);
      const [declaration] = entry?.declarations ?? [];
      if (declaration !== undefined && isTypeLike(declaration) && isOurs(declaration)) this.describe(entry!);
    }
    node.forEachChild((child) => this.describeNeeds(child));
  }

  private subjects(): Subject[] {
    const subjects = new Map<string, Subject>();
    for (const entry of this.described.values()) {
      const path = entry.declarations[0]!.getSourceFile().fileName;
      const subject = subjects.get(path) ?? { title: titleOf(path), entries: [] };
      subjects.set(path, subject);
      subject.entries.push(entry);
    }
    const place = ({ declarations: [node] }: Entry): number => (isTypeLike(node!) ? node!.pos : -1);
    for (const { entries } of subjects.values()) entries.sort((one, other) => place(one) - place(other));
    return [...subjects.values()];
  }

  private section({ name, declarations }: Entry): string {
    const [first] = declarations as [Node];
    const lines = [`## \`${name}\``, ''];
    if (isClassDeclaration(first) || isInterfaceDeclaration(first)) {
      const parents = (first.heritageClauses ?? [])
        .flatMap((clause) => clause.types)
        .map((type) => oneLine(type.getText()))
        .filter((type) => !/^(Async|Error$)/.test(type))
        .map((type) => `\`${type}\``);
      const inherited = parents.length === 0 ? '' : ` Extends ${parents.join(' and ')}.`;
      lines.push(`${this.comment(first)}${inherited}`.trim(), '', ...this.members(first.members, ''));
    } else if (isVariableDeclaration(first) && first.type !== undefined && isTypeLiteralNode(first.type)) {
      lines.push(this.comment(first), '', ...this.members(first.type.members, ''));
    } else {
      const text = declarations.map((node) => declared(node.getText()));
      lines.push('```ts', ...text, '```', '', this.comment(first), ...this.examples(first, ''));
    }
    return lines
      .join('\n')
      .replace(/\n{3,}/g, '\n\n')
      .trim();
  }

  private members(members: NodeArray<Node>, indent: string): string[] {
    return withoutClutter([...members]).flatMap((member) => {
      const text = oneLine(member.getText());
      const isProperty = isPropertyDeclaration(member) || isPropertySignatureDeclaration(member);
      const inner = isProperty && member.type !== undefined && isTypeLiteralNode(member.type);
      const comment =
        this.comment(member) || (text.startsWith('[Symbol.asyncDispose]') ? 'For `await using`.' : '');
      const signature = inner ? `${text.slice(0, text.indexOf('{'))}{ … }` : text;
      return [
        `${indent}- \`${withoutNoise(signature)}\`${comment === '' ? '' : '\\'}`,
        ...(comment === '' ? [] : [`${indent}  ${comment}`]),
        ...this.examples(member, `${indent}  `),
        ...(inner ? this.members((member.type as { members: NodeArray<Node> }).members, `${indent}  `) : []),
      ];
    });
  }

  /** The comment of a declaration, with what it returns and throws. */
  private comment(node: Node): string {
    const symbol = this.symbolOf(node);
    if (symbol === undefined) return '';
    return [
      oneLine(this.checker.getDocumentationCommentOfSymbol(symbol)),
      ...this.tags(node, 'returns').map((text) => `Returns ${oneLine(text)}.`),
      ...this.tags(node, 'throws').map((text) => `Throws ${oneLine(text)}.`),
    ]
      .join(' ')
      .trim();
  }

  /** The lines of a block of code for each example. */
  private examples(node: Node, indent: string): string[] {
    return this.tags(node, 'example').flatMap((code) => [
      '',
      ...['```ts', ...code.trim().split('\n'), '```'].map((line) => `${indent}${line}`.trimEnd()),
      '',
    ]);
  }

  /** The text of each tag with this name in the comment of a declaration. */
  private tags(node: Node, name: string): string[] {
    const symbol = this.symbolOf(node);
    const tags = symbol === undefined ? [] : this.checker.getJsDocTagsOfSymbol(symbol);
    return tags.filter((tag) => tag.name === name).map(({ text = '' }) => text);
  }

  private symbolOf(node: Node): TypeSymbol | undefined {
    return this.checker.getSymbolAtLocation((node as { readonly name?: Node }).name ?? node);
  }
}

/** Leaves out private members, an error's `name`, and an overload such as `close()` beside `close(options?)`. */
function withoutClutter(members: readonly Node[]): Node[] {
  const texts = members.map((member) => oneLine(member.getText()));
  return members.filter((member) => {
    const text = oneLine(member.getText());
    const [, bare] = /^(\w+)\(\):/.exec(text) ?? [];
    if (bare !== undefined && texts.some((other) => other.startsWith(`${bare}(options?`))) return false;
    return !isPrivate(member) && !/^(#private;|constructor\(\);|readonly name = )/.test(text);
  });
}

function keyOf({ name, declarations }: Entry): string {
  return `${name} ${declarations[0]!.getSourceFile().fileName}`;
}

function isTypeLike(node: Node): boolean {
  return isClassDeclaration(node) || isInterfaceDeclaration(node) || isTypeAliasDeclaration(node);
}

/** Types of other packages are about the wire or the state, not about the library. */
function isOurs(node: Node): boolean {
  return /\/types\/(sdk|runtime|library|server)\//.test(node.getSourceFile().fileName);
}

function isPrivate(node: Node): boolean {
  return /^(private|protected) /.test(node.getText());
}

/** Parts of the types that only the package itself uses have the tag `@hidden`. */
function isHidden(node: Node): boolean {
  return /@hidden\b/.test(node.getFullText().slice(0, node.getStart() - node.getFullStart()));
}

/** `stored-value.d.ts` → `Stored value`. */
function titleOf(path: string): string {
  const words = /([^/]+)\.d\.ts$/.exec(path)![1]!.replaceAll('-', ' ');
  return words.charAt(0).toUpperCase() + words.slice(1);
}

function oneLine(text: string): string {
  return text.replace(/\s+/g, ' ').trim();
}

function withoutNoise(signature: string): string {
  return signature
    .replace(/\breadonly (?=\w+\??:)/g, '')
    .replace(/^get (\w+)\(\)/, '$1')
    .replace(/;$/, '');
}

function declared(text: string): string {
  return text.replace(/^export (declare )?/, '').replace(/\breadonly (?=\w+\??:)/g, '');
}

rmSync(scratch, { recursive: true, force: true });
declareTypes(LIBRARIES, scratch);
const settings = join(scratch, 'tsconfig.json');
const files = Object.keys(LIBRARIES).map((name) => `${name}.d.ts`);
const compilerOptions = { module: 'nodenext', target: 'es2024', types: ['node'], skipLibCheck: true };
writeFileSync(settings, JSON.stringify({ compilerOptions, files }));
const compiler = new API({ cwd: scratch });
const project = compiler.updateSnapshot({ openProjects: [settings] }).getProject(settings)!;
const homes: Homes = new Map();
const outdated = Object.keys(LIBRARIES)
  .map((library) => new Page(project, library, homes))
  .map((page) => ({ path: page.path, text: page.text() }))
  .filter(({ path, text }) => !existsSync(path) || readFileSync(path, 'utf8') !== text);
compiler.close();
rmSync(scratch, { recursive: true, force: true });
if (!process.argv.includes('--check')) {
  mkdirSync(pages, { recursive: true });
  for (const { path, text } of outdated) writeFileSync(path, text);
} else if (outdated.length > 0) {
  const paths = outdated.map(({ path }) => path).join(', ');
  process.stderr.write(`${paths}: not up to date. Run \`npm run reference\`, and commit what it writes.\n`);
  process.exitCode = 1;
}
