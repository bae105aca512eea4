/**
 * `npm run pack:client`: builds the package `synod-client`, the client library without the server and its dependencies, and packs it.
 * Arguments go to `npm pack`.
 */
import { spawnSync } from 'node:child_process';
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bundleClient, LIBRARIES } from './build.ts';
import { declarePackageTypes } from './declarations.ts';

const root = join(import.meta.dirname, '..');
const home = join(root, '.cache', 'synod-client');

const manifestOf = (directory: string) => JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));

function clientManifest(): object {
  const whole = manifestOf(root);
  const same = ['version', 'private', 'license', 'type', 'engines', 'main', 'types'];
  const { dependencies } = manifestOf(join(root, 'packages', 'sdk'));
  return {
    name: 'synod-client',
    description: 'The client library of Synod, without the server',
    ...Object.fromEntries(same.map((field) => [field, whole[field]])),
    exports: { '.': whole.exports['.'], './package.json': './package.json' },
    dependencies: Object.fromEntries(
      Object.entries(dependencies).filter(([name]) => !name.startsWith('@synod/')),
    ),
  };
}

rmSync(home, { recursive: true, force: true });
await bundleClient(join(home, 'dist'));
declarePackageTypes({ index: LIBRARIES['index']! }, join(home, 'dist'));
writeFileSync(join(home, 'package.json'), `${JSON.stringify(clientManifest(), undefined, 2)}\n`);
copyFileSync(join(root, 'LICENSE'), join(home, 'LICENSE'));
process.exitCode =
  spawnSync('npm', ['pack', home, ...process.argv.slice(2)], { stdio: 'inherit' }).status ?? 1;
