/** Writes the types of the package's entry points as `.d.ts` files, which need nothing but each other. */
import { spawnSync } from 'node:child_process';
import { existsSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');

/** What the types need of the language, also in a project with an older `target`. */
const LIBS = ['es2022.error', 'esnext.disposable'].map((lib) => `/// <reference lib="${lib}" />\n`).join('');

/** `@synod/client/watcher.ts` → the file in packages/. */
export function sourceOf(specifier: string): string {
  const [, name, file = 'index.ts'] = /^@synod\/([^/]+)(?:\/(.+))?$/.exec(specifier)!;
  return join(root, 'packages', name!, 'src', file);
}

/**
 * Writes a `.d.ts` and a `.d.cts` for each library into `directory`, and those of the files that it needs into `directory/types`.
 * @param libraries entry point → source
 */
export function declareTypes(libraries: Readonly<Record<string, string>>, directory: string): void {
  const types = join(directory, 'types');
  const sources = Object.values(libraries).map((path) => join(root, path));
  compile(sources, types);
  const needed = new Set<string>();
  for (const path of sources) linkTypes(types, declarationOf(types, path), needed);
  for (const path of globSync('**/*.d.ts', { cwd: types }))
    if (!needed.has(join(types, path))) rmSync(join(types, path));
  for (const [name, path] of Object.entries(libraries)) {
    const target = relative(directory, declarationOf(types, join(root, path))).replace(/\.d\.ts$/, '.js');
    for (const extension of ['d.ts', 'd.cts'])
      writeFileSync(join(directory, `${name}.${extension}`), `${LIBS}export * from './${target}';\n`);
  }
}

/** Writes the types as `declareTypes` does, in the form that every kind of project can use. */
export function declarePackageTypes(libraries: Readonly<Record<string, string>>, directory: string): void {
  declareTypes(libraries, directory);
  const types = join(directory, 'types');
  // Both kinds of module may import the types of CommonJS, so one set serves both.
  writeFileSync(join(types, 'package.json'), '{ "type": "commonjs" }\n');
  // With a private member or a unique symbol, a type of `synod` would not fit the same type of `synod-client`.
  for (const name of globSync('**/*.d.ts', { cwd: types })) {
    const text = readFileSync(join(types, name), 'utf8')
      .replace(/^ +(#private;|private (?!constructor).*;)\n/gm, '')
      .replace(/declare const (\w+): unique symbol/g, "declare const $1: 'synod.$1'");
    writeFileSync(join(types, name), text);
  }
}

function compile(sources: readonly string[], types: string): void {
  const packages = globSync('packages/*/src', { cwd: root }).map((path) => path.split('/')[1]!);
  const paths = Object.fromEntries(
    packages.flatMap((name) => [
      [`@synod/${name}`, [join(root, `packages/${name}/src/index.ts`)]],
      [`@synod/${name}/*`, [join(root, `packages/${name}/src/*`)]],
    ]),
  );
  const settings = join(types, 'tsconfig.json');
  mkdirSync(types, { recursive: true });
  writeFileSync(
    settings,
    JSON.stringify({
      extends: join(root, 'tsconfig.base.json'),
      compilerOptions: {
        noEmit: false,
        // `npm run check` checks the types. Here that would take half of the build's time.
        noCheck: true,
        declaration: true,
        emitDeclarationOnly: true,
        stripInternal: true,
        rootDir: join(root, 'packages'),
        outDir: types,
        lib: ['ES2024', 'ESNext.Array', 'ESNext.Disposable'],
        types: ['node'],
        paths,
      },
      files: sources,
    }),
  );
  const compiler = spawnSync(join(root, 'node_modules', '.bin', 'tsc'), ['-p', settings], {
    encoding: 'utf8',
  });
  rmSync(settings);
  if (compiler.status !== 0) throw new Error(`tsc failed:\n${compiler.stdout}${compiler.stderr}`);
}

function declarationOf(types: string, source: string): string {
  return join(types, relative(join(root, 'packages'), source)).replace(/\.ts$/, '.d.ts');
}

/** Makes the imports of a file relative, and does the same for the imported files. */
function linkTypes(types: string, path: string, done: Set<string>): void {
  if (done.has(path)) return;
  done.add(path);
  const text = readFileSync(path, 'utf8');
  const linked = text.replace(
    /(from |import\()(['"])(@synod\/|\.)([^'"]+)\2/g,
    (_all, before, quote, start, rest) => {
      const specifier = `${start}${rest}`;
      const target = specifier.startsWith('@synod/')
        ? declarationOf(types, sourceOf(specifier))
        : join(dirname(path), specifier).replace(/\.ts$/, '.d.ts');
      if (!existsSync(target)) throw new Error(`${path} needs ${specifier}, which has no types`);
      linkTypes(types, target, done);
      const way = relative(dirname(path), target).replace(/\.d\.ts$/, '.js');
      return `${before}${quote}${way.startsWith('.') ? way : `./${way}`}${quote}`;
    },
  );
  writeFileSync(path, linked);
}
