/**
 * Builds the page. A member in a clone runs this file when a browser first asks for the page: it prints the directory of a build
 * of the present sources, and builds only if there is none.
 */
import { createHash } from 'node:crypto';
import { existsSync, globSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

const root = import.meta.dirname;
const SOURCES = ['*.{html,ts}', 'src/**/*.*', '../theme/*.*', '../../package-lock.json'];
/** The first releases with `light-dark()` and `AbortSignal.any()`. */
const BROWSERS = ['chrome123', 'firefox124', 'safari17.5'];

export async function buildDashboard(outDir: string): Promise<void> {
  const { build } = await import('vite');
  await build({
    root,
    configFile: false,
    // Relative addresses let a proxy serve the page below any path.
    base: './',
    logLevel: 'error',
    // The build of the container image has no links to the workspaces.
    resolve: { alias: { '@synod/theme': join(root, '../theme') } },
    oxc: { jsx: { importSource: 'preact', development: false } },
    build: {
      outDir,
      target: BROWSERS,
      // The content security policy allows no `data:` addresses.
      assetsInlineLimit: 0,
      modulePreload: false,
      license: { fileName: 'licenses.txt' },
    },
  });
}

async function cachedBuild(): Promise<string> {
  const hash = createHash('sha256');
  for (const path of globSync(SOURCES, { cwd: root }).sort())
    hash.update(path).update(readFileSync(join(root, path)));
  const directory = join(root, '../../node_modules/.cache/dashboard', hash.digest('hex').slice(0, 16));
  if (existsSync(directory)) return directory;
  const draft = `${directory}.${process.pid}`;
  try {
    await buildDashboard(draft);
    renameSync(draft, directory);
  } catch (error) {
    rmSync(draft, { recursive: true, force: true });
    // Another member may have finished the same build first.
    if (!existsSync(directory)) throw error;
  }
  return directory;
}

if (process.argv[1] === import.meta.filename) process.stdout.write(await cachedBuild());
