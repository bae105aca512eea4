/** Builds `synod/cores` from this tree's source, and runs its examples. */
import { join } from 'node:path';
import { test } from 'node:test';
import { tryBareCores } from './bare-cores.ts';
import { bundleCores } from './build.ts';
import { emptyDirectory } from './installed-package.ts';

test('synod/cores is one file with the promised exports, and runs its examples without Node', async (context) => {
  const directory = emptyDirectory(context);
  await bundleCores(directory);
  tryBareCores(join(directory, 'cores.js'));
});
