/** `npm run check` leaves out the files of examples/orders that need the example's own packages. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROOT } from '../../../harness/paths.ts';
import { ORDERS_EXAMPLE, ORDERS_PACKAGES } from './example-imports.ts';

test('the order service has no type errors', (context) => {
  const copy = mkdtempSync(join(ORDERS_PACKAGES, 'copy-'));
  context.after(() => rmSync(copy, { recursive: true }));
  const files = globSync('*.ts', { cwd: ORDERS_EXAMPLE });
  for (const name of [...files, 'package.json']) cpSync(join(ORDERS_EXAMPLE, name), join(copy, name));
  const settings = { extends: join(ROOT, 'examples/tsconfig.json'), files, include: [] };
  writeFileSync(join(copy, 'tsconfig.json'), JSON.stringify(settings));
  const { status, stdout } = spawnSync(join(ROOT, 'node_modules/.bin/tsc'), ['-p', copy], {
    encoding: 'utf8',
  });
  assert.equal(status, 0, stdout);
});
