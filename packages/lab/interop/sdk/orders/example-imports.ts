/** Lets examples/orders run where it lies: `synod` is this tree's source, and its other packages come from the cache. */
import { readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { installWithNpm } from '../../../harness/install.ts';
import { CACHE, ROOT } from '../../../harness/paths.ts';

export const ORDERS_EXAMPLE = join(ROOT, 'examples/orders');
export const ORDERS_PACKAGES = join(CACHE, 'orders');

const SOURCES: Readonly<Record<string, string>> = {
  synod: join(ROOT, 'packages/sdk/src/index.ts'),
  'synod/testing': join(ROOT, 'packages/entries/src/testing.ts'),
};

export function installExamplePackages(): void {
  const { dependencies, devDependencies } = JSON.parse(
    readFileSync(join(ORDERS_EXAMPLE, 'package.json'), 'utf8'),
  );
  const { synod: _, ...packages } = { ...dependencies, ...devDependencies };
  installWithNpm(ORDERS_PACKAGES, packages);
}

/** Applies to the modules that are imported afterwards. */
export function resolveExampleImports(directory = ORDERS_EXAMPLE): void {
  const example = pathToFileURL(`${directory}/`).href;
  const parentURL = pathToFileURL(join(ORDERS_PACKAGES, 'package.json')).href;
  registerHooks({
    resolve(name, context, next) {
      if (!context.parentURL?.startsWith(example) || name.startsWith('.')) return next(name, context);
      const source = SOURCES[name];
      return next(source === undefined ? name : pathToFileURL(source).href, { ...context, parentURL });
    },
  });
}
