/** Runs the tests of examples/sqlite. */
import { join } from 'node:path';
import { ROOT } from '../../harness/paths.ts';

await import(join(ROOT, 'examples/sqlite/sqlite-machine.test.ts'));
