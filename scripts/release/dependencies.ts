/** Which packages of others a release contains: their licences, and the software bill of materials (SBOM). */
import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { run } from './programs.ts';

/** The dashboard's script includes these. All other dependencies are in node_modules. */
const BUNDLED = ['preact', 'uplot'];

const NODE = `node@${process.versions.node}`;
/** The lock file has the npm package that downloads Node. Scanners know Node by these names. */
const NODE_ITSELF = {
  type: 'platform',
  purl: `pkg:generic/${NODE}`,
  cpe: `cpe:2.3:a:nodejs:node.js:${process.versions.node}:*:*:*:*:*:*:*`,
  hashes: undefined,
};

/** NAME@VERSION → directory. */
type Packages = ReadonlyMap<string, string>;

interface Bill {
  readonly metadata: { readonly component: { readonly 'bom-ref': string } };
  readonly components: readonly { readonly 'bom-ref': string }[];
  readonly dependencies: readonly { readonly ref: string; readonly dependsOn: readonly string[] }[];
}

const manifestOf = (directory: string) => JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));

/** @param homes the directories of the archives */
export function shippedPackages(source: string, homes: readonly string[]): Packages {
  const installed = homes.flatMap((cwd) =>
    globSync('**/node_modules/{*,@*/*}/package.json', { cwd }).map((path) => join(cwd, dirname(path))),
  );
  const packages = new Map([[NODE, join(homes[0]!, 'node')]]);
  for (const directory of [
    ...installed,
    ...BUNDLED.map((name) => join(source, 'node_modules', name)),
  ].sort()) {
    const { name, version } = manifestOf(directory);
    packages.set(`${name}@${version}`, directory);
  }
  return packages;
}

/** A package may hold the licences of code that it includes, as lmdb does. */
export function licenceTexts(packages: Packages): string {
  const sections = [...packages.keys()].sort().map((id) => {
    const cwd = packages.get(id)!;
    const texts = globSync('**/*', { cwd, exclude: ['node_modules'] })
      .filter((path) => /(^|\/)(licen[cs]e|notice|copying|copyright)(-\w+)?(\.md|\.txt)?$/i.test(path))
      .sort()
      .map((path) => `--- ${path}\n\n${readFileSync(join(cwd, path), 'utf8').trim()}\n`);
    const { license, author = `the authors of ${id}` } = manifestOf(cwd);
    if (typeof license !== 'string') throw new Error(`${id} names no licence. Replace that dependency.`);
    if (texts.length === 0)
      texts.push(
        `By ${author.name ?? author}. The package has no licence file: see https://spdx.org/licenses/${license}\n`,
      );
    return [`=== ${id} (${license})\n`, ...texts].join('\n');
  });
  return ["Synod's archives contain these packages, each under its own licence.\n", ...sections].join('\n');
}

/** npm's SBOM in the format CycloneDX, without the tools for development, and without what differs between two runs. */
export function billOfMaterials(source: string, packages: Packages, time: Date): string {
  const whole: Bill = JSON.parse(
    run(source, 'npm', 'sbom', '--sbom-format=cyclonedx', '--package-lock-only', '--include=dev'),
  );
  const product = { ...whole.metadata.component, name: 'synod' };
  const isShipped = (id: string): boolean => packages.has(id) || id === product['bom-ref'];
  const components = whole.components
    .filter((component) => isShipped(component['bom-ref']))
    .map((component) => ({
      ...component,
      scope: 'required',
      properties: undefined,
      ...(component['bom-ref'] === NODE && NODE_ITSELF),
    }));
  if (components.length !== packages.size)
    throw new Error('the lock file lacks a shipped package. Run "npm install".');
  const dependencies = whole.dependencies
    .filter(({ ref }) => isShipped(ref))
    .map(({ ref, dependsOn }) => ({ ref, dependsOn: dependsOn.filter(isShipped) }));
  const metadata = { timestamp: time.toISOString(), component: product };
  return `${JSON.stringify({ ...whole, serialNumber: undefined, metadata, components, dependencies }, undefined, 2)}\n`;
}
