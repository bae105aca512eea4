/** Runs the simulation of examples/sqlite on this tree's source. */
import { join } from 'node:path';
import { ROOT } from '../../harness/paths.ts';
import { resolveExampleImports } from '../../interop/sdk/orders/example-imports.ts';

const example = join(ROOT, 'examples/sqlite');
resolveExampleImports(example);
await import(join(example, 'simulation.test.ts'));
