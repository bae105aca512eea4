/** The planted bugs and the small limits edit the source by its text. These tests fail when that text changes. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { PLANTED_BUGS, SMALL_LIMITS } from '../../crash-images/source-edits.ts';
import { DRILL_BUGS } from '../../drill/plant.ts';
import { ROOT } from '../../harness/paths.ts';
import { POSTGRES_BUGS } from '../../interop/postgres/plant.ts';
import { SHOP_BUGS } from '../../interop/sdk/orders/planted.ts';

const sources = globSync(['packages/*/src/**/*.ts', 'examples/*/*.ts'], { cwd: ROOT });

for (const [name, edits] of Object.entries({
  PLANTED_BUGS,
  SMALL_LIMITS,
  DRILL_BUGS,
  POSTGRES_BUGS,
  SHOP_BUGS,
}))
  test(`each edit of ${name} finds its text`, () => {
    for (const { file, find } of Object.values(edits)) {
      const paths = sources.filter((path) => pathToFileURL(join(ROOT, path)).href.endsWith(file));
      assert.ok(paths.length > 0, `no source file ends with ${file}`);
      for (const path of paths) {
        const source = readFileSync(join(ROOT, path), 'utf8');
        assert.ok(source.replace(find, '') !== source, `${path} no longer contains ${find}`);
      }
    }
  });
