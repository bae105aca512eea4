/** `npm start`: runs `synod dev` from a build of the present sources, which starts faster and needs less memory than they do. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { releaseCommit } from '../packages/server/src/base/release/release-commit.ts';
import { cachedBuild } from './cached-build.ts';

const root = join(import.meta.dirname, '..');

const program = await cachedBuild({
  root,
  sources: ['packages/*/src', 'scripts', 'package.json', 'package-lock.json'],
  salt: `${root} ${releaseCommit()}`,
  build: async (directory) => (await import('./build.ts')).bundleForClone(directory),
}).then(
  (directory) => join(directory, 'dist/synod.js'),
  ({ message }: Error) => {
    process.stderr.write(`Synod runs from its sources, because it could not be built: ${message}\n`);
    return join(root, 'packages/server/src/synod.js');
  },
);
process.argv.splice(1, 1, program, 'dev');
await import(pathToFileURL(program).href);
