/**
 * `npm run build`: builds the package `synod` in dist/ as JavaScript with types and source maps. Node does not run TypeScript
 * under node_modules, and a member starts faster from a few large files than from hundreds of small ones.
 */
import { createHash } from 'node:crypto';
import {
  chmodSync,
  copyFileSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { type BuildOptions, build, type Plugin, stop } from 'esbuild';
import { buildDashboard } from '../packages/dashboard/build.ts';
import { releaseCommit } from '../packages/server/src/base/release/release-commit.ts';
import { declarePackageTypes, sourceOf } from './declarations.ts';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const out = join(root, 'dist');

/** Entry points of the package, with types. */
export const LIBRARIES: Readonly<Record<string, string>> = {
  index: 'packages/sdk/src/index.ts',
  consensus: 'packages/library/src/index.ts',
  cores: 'packages/consensus/src/standalone/cores.ts',
  embedded: 'packages/server/src/embedded/open-member.ts',
  testing: 'packages/entries/src/testing.ts',
};

/** Entry points of the package `synod-consensus`. */
export const CONSENSUS_LIBRARIES = {
  index: LIBRARIES['consensus']!,
  cores: LIBRARIES['cores']!,
  testing: 'packages/library/src/simulation/testing.ts',
};

/** These start threads or load files of other packages at run time, so they cannot be part of an application's bundle. */
const NEVER_BUNDLED = ['embedded', 'testing'];

/** Classes that all entry points share, so that `instanceof` works. */
const ERRORS = 'packages/sdk/src/errors.ts';

const START = 'packages/server/src/cli/start.ts';

/** Name in dist/ → source. */
const ENTRIES = {
  consensus: LIBRARIES['consensus']!,
  ...Object.fromEntries(NEVER_BUNDLED.map((name) => [`${name}-code`, LIBRARIES[name]!])),
  synod: 'packages/server/src/synod.js',
  'backup-worker': 'packages/server/src/services/backup/taking/backup-worker.ts',
  'file-worker': 'packages/server/src/capabilities/files/file-worker.ts',
  'member-worker': 'packages/server/src/member-worker.ts',
  'sim-worker': 'packages/server/src/cli/sim/worker.ts',
  'password-worker': 'packages/server/src/base/passwords/password-worker.ts',
};

/** Sources that locate another file at run time: the path in the source, and the path in dist/. */
const PLACES: Readonly<Record<string, readonly [source: string, built: string]>> = {
  'dev-member.ts': ['../../synod.js', './synod.js'],
  'rehearsal.ts': ['../../../synod.js', './synod.js'],
  'run-tasks.ts': ['./worker.ts', './sim-worker.js'],
  'worker-process.ts': ['../../member-worker.ts', './member-worker.js'],
  'page-files.ts': ['../../../../../dashboard/', './dashboard/'],
  'main-help.ts': ['../../../../docs', '../docs'],
  'release-version.ts': ['../../../package.json', '../package.json'],
};

/** `import` of a module of Node loads everything that it offers, for `node:fs` also streams and promises. This loads what is used. */
const lazyBuiltins: Plugin = {
  name: 'lazy builtins',
  setup(builder) {
    // With `import()`, the stand-in would become a file of its own, which has only a default export.
    builder.onResolve({ filter: /^node:/ }, ({ path, kind }) =>
      kind === 'dynamic-import' ? { path, external: true } : { path, namespace: 'builtin' },
    );
    builder.onLoad({ filter: /./, namespace: 'builtin' }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule('${path}');`,
    }));
  },
};

/** A member never runs a capability's commands. With them, the code that both use would be split into more files. */
const withoutCommands: Plugin = {
  name: 'without commands',
  setup(builder) {
    builder.onResolve({ filter: /^\.\/commands\// }, ({ path, kind }) =>
      kind === 'dynamic-import' ? { path, external: true } : undefined,
    );
  },
};

const workspace: Plugin = {
  name: 'workspace',
  setup(builder) {
    builder.onResolve({ filter: /\/(errors|start)\.ts$/ }, ({ path, resolveDir, kind }) => {
      const file = path.startsWith('@synod/') ? sourceOf(path) : join(resolveDir, path);
      const isShared = kind !== 'entry-point' && [ERRORS, START].includes(relative(root, file));
      return isShared ? { path: `./${basename(file, '.ts')}.js`, external: true } : undefined;
    });
    // Every other import without a path is a dependency, which npm installs.
    builder.onResolve({ filter: /^[^./]/ }, ({ path, kind }) =>
      kind === 'entry-point' || path.startsWith('@synod/') ? undefined : { path, external: true },
    );
    builder.onLoad({ filter: new RegExp(`/(${Object.keys(PLACES).join('|')})$`) }, ({ path }) => {
      const [source, built] = PLACES[basename(path)]!;
      const text = readFileSync(path, 'utf8');
      if (!text.includes(`new URL('${source}'`)) throw new Error(`${path} no longer names ${source}`);
      return { contents: text.replace(`new URL('${source}'`, `new URL('${built}'`), loader: 'ts' };
    });
  },
};

const OPTIONS: BuildOptions = {
  absWorkingDir: root,
  // A file that a plugin resolves loses its tsconfig.json. The output would depend on which import of the file comes first.
  alias: Object.fromEntries(
    readdirSync(join(root, 'packages')).map((name) => [`@synod/${name}`, `./packages/${name}/src`]),
  ),
  bundle: true,
  chunkNames: 'chunk-[hash]',
  format: 'esm',
  platform: 'node',
  target: 'node22',
  // The build of a container sees no git history, and is given the commit.
  define: { BUILT_COMMIT: JSON.stringify(process.env['SYNOD_COMMIT'] || releaseCommit()) },
  sourcemap: true,
  sourcesContent: false,
  logLevel: 'warning',
};

/**
 * The client library is one file beside its errors. If it shared code with the rest, it would load thirty small files, which takes Node
 * longer than running them.
 */
export async function bundleClient(outdir: string): Promise<void> {
  const entryPoints = { index: LIBRARIES['index']! };
  await build({ ...OPTIONS, outdir, entryPoints, plugins: [lazyBuiltins, workspace] });
  await bundleErrors(outdir);
}

/** Source maps would make this package a quarter larger. */
export async function bundleConsensus(outdir: string): Promise<void> {
  const { cores: _, ...entryPoints } = CONSENSUS_LIBRARIES;
  await build({ ...OPTIONS, outdir, entryPoints, splitting: true, sourcemap: false, plugins: [workspace] });
  await bundleCores(outdir, { sourcemap: false });
  await bundleErrors(outdir);
}

async function bundleErrors(outdir: string): Promise<void> {
  const stdin = { contents: await sharedErrors(), resolveDir: root, sourcefile: 'shared-errors.js' };
  await build({ ...OPTIONS, outdir, stdin, entryNames: 'errors' });
}

/** The cores are one file for any platform. An import of one of Node's modules fails this build. */
export async function bundleCores(outdir: string, options: BuildOptions = {}): Promise<void> {
  const entryPoints = { cores: LIBRARIES['cores']! };
  await build({ ...OPTIONS, ...options, outdir, entryPoints, platform: 'neutral', target: 'es2023' });
}

/**
 * A process may have several copies of the errors: in `synod`, `synod-client`, `synod-consensus` and a bundle. All copies with the
 * same source export the classes of the one that was loaded first.
 */
async function sharedErrors(): Promise<string> {
  const path = join(root, ERRORS);
  const names = Object.keys(await import(pathToFileURL(path).href));
  const hash = createHash('sha256').update(readFileSync(path)).digest('hex').slice(0, 16);
  return `import * as own from './${ERRORS}';
    export const { ${names.join(', ')} } = (globalThis[Symbol.for('synod.errors.${hash}')] ??= own);`;
}

/** Writes an entry point that first checks whether it is in a bundle. The check is a module, because imports run before statements. */
function refuseBundling(name: string): void {
  const check = `${name}-not-bundled.js`;
  const message =
    `synod/${name} cannot be part of a bundle, because it loads other files at run time. ` +
    'Leave the package out (esbuild: --external:synod), and install it where the bundle runs.';
  writeFileSync(
    join(out, check),
    `if (!import.meta.url?.includes('/${check}')) throw new Error('${message}');\n`,
  );
  writeFileSync(join(out, `${name}.js`), `import './${check}';\nexport * from './${name}-code.js';\n`);
}

async function bundleServer(outdir: string): Promise<void> {
  // A member is one file too, except for the parts that it may not need.
  const member = { entryPoints: { start: START }, chunkNames: 'start-[hash]', splitting: true };
  await Promise.all([
    build({ ...OPTIONS, outdir, entryPoints: ENTRIES, splitting: true, plugins: [workspace] }),
    build({ ...OPTIONS, outdir, ...member, plugins: [lazyBuiltins, withoutCommands, workspace] }),
    bundleClient(outdir),
  ]);
  chmodSync(join(outdir, 'synod.js'), 0o755);
}

/** The command as the package has it. The dashboard is built when a browser first asks for it. */
export async function bundleForClone(directory: string): Promise<void> {
  await bundleServer(join(directory, 'dist')).finally(stop);
  copyFileSync(join(root, 'package.json'), join(directory, 'package.json'));
  symlinkSync(join(root, 'packages/dashboard'), join(directory, 'dist/dashboard'));
  symlinkSync(join(root, 'docs'), join(directory, 'docs'));
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  rmSync(out, { recursive: true, force: true });
  await bundleServer(out);
  for (const name of NEVER_BUNDLED) refuseBundling(name);
  await bundleCores(out);
  await buildDashboard(join(out, 'dashboard'));
  declarePackageTypes(LIBRARIES, out);
}
