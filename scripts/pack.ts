/**
 * `npm run pack:client` and `npm run pack:consensus`: build a part of `synod` as a package without the server and its dependencies, and
 * pack it. The first argument names the part, and the others go to `npm pack`.
 */
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bundleClient, bundleConsensus, CONSENSUS_LIBRARIES, LIBRARIES } from './build.ts';
import { declarePackageTypes } from './declarations.ts';

interface Part {
  readonly description: string;
  /** The folder in packages/ whose dependencies and README the package has. */
  readonly workspace: string;
  /** Entry point → source. Each has a name that `synod` has too. */
  readonly libraries: Readonly<Record<string, string>>;
  bundle(outdir: string): Promise<void>;
}

const PARTS: Readonly<Record<string, Part>> = {
  client: {
    description: 'The client library of Synod, without the server',
    workspace: 'sdk',
    libraries: { index: LIBRARIES['index']! },
    bundle: bundleClient,
  },
  consensus: {
    description: "Replicates an application's own state over Raft or Multi-Paxos, without Synod's server",
    workspace: 'library',
    libraries: CONSENSUS_LIBRARIES,
    bundle: bundleConsensus,
  },
};

const root = join(import.meta.dirname, '..');

const manifestOf = (directory: string) => JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));

function partManifest(name: string, { description, workspace, libraries }: Part): object {
  const whole = manifestOf(root);
  const pick = (from: Record<string, unknown>, keys: readonly string[]) =>
    Object.fromEntries(keys.map((key) => [key, from[key]]));
  const subpaths = Object.keys(libraries).filter((library) => library !== 'index');
  const { dependencies } = manifestOf(join(root, 'packages', workspace));
  return {
    name,
    description,
    ...pick(whole, ['version', 'private', 'license', 'type', 'engines', 'main', 'types']),
    typesVersions: { '*': pick(whole.typesVersions['*'], subpaths) },
    exports: pick(whole.exports, ['.', ...subpaths.map((path) => `./${path}`), './package.json']),
    dependencies: pick(
      dependencies,
      Object.keys(dependencies).filter((dependency) => !dependency.startsWith('@synod/')),
    ),
  };
}

const [partName = '', ...packArguments] = process.argv.slice(2);
const part = PARTS[partName];
if (part === undefined) throw new Error(`The first argument must be ${Object.keys(PARTS).join(' or ')}.`);
const name = `synod-${partName}`;
// Several tests may pack at once, so each run builds in a folder of its own.
mkdirSync(join(root, '.cache'), { recursive: true });
const home = mkdtempSync(join(root, '.cache', `${name}-`));
process.once('exit', () => rmSync(home, { recursive: true, force: true }));
await part.bundle(join(home, 'dist'));
declarePackageTypes(part.libraries, join(home, 'dist'));
writeFileSync(join(home, 'package.json'), `${JSON.stringify(partManifest(name, part), undefined, 2)}\n`);
copyFileSync(join(root, 'LICENSE'), join(home, 'LICENSE'));
copyFileSync(join(root, 'packages', part.workspace, 'README.md'), join(home, 'README.md'));
process.exitCode = spawnSync('npm', ['pack', home, ...packArguments], { stdio: 'inherit' }).status ?? 1;
