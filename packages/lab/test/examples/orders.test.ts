/** Runs the tests of examples/orders on this tree's source. */
import { join } from 'node:path';
import { ORDERS_EXAMPLE, resolveExampleImports } from '../../interop/sdk/orders/example-imports.ts';

resolveExampleImports();
await import(join(ORDERS_EXAMPLE, 'shop.test.ts'));
