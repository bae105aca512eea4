/** For every call, the documentation says whether it is compared with a real etcd, and names an existing test. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { WIRE_RPCS } from '@synod/client/test/wire/wire-tables.ts';
import { ROOT } from '../../harness/paths.ts';
import { allSuites } from '../../interop/suite-list.ts';

const DOCUMENT = join(ROOT, 'docs/internals/etcd-comparison.md');
const HEADING = '## Which call is compared where';
const SERVER_TESTS = ['capabilities/keys', 'member'].map((folder) =>
  join(ROOT, 'packages/server/test', folder),
);

/** The cells of the table, without its head. */
function rows(): string[][] {
  const text = readFileSync(DOCUMENT, 'utf8');
  const section = text.slice(text.indexOf(HEADING) + HEADING.length).split(/^#/m)[0]!;
  const lines = section.split('\n').filter((line) => line.startsWith('|'));
  return lines.slice(2).map((line) => line.split('|').slice(1, -1));
}

const quoted = (cell: string): string[] => [...cell.matchAll(/`([^`]+)`/g)].map(([, word]) => word!);

test('each call is in the table once', () => {
  const named = rows().flatMap(([calls]) => quoted(calls!));
  const known = WIRE_RPCS.map(({ path }) =>
    path
      .slice(1)
      .replace(/^\w+\./, '')
      .replace('/', '.'),
  );
  assert.deepEqual(named.toSorted(), known.toSorted());
});

test('the tests that the table names exist', async () => {
  const suites = (await allSuites()).map(({ name }) => name);
  const isServerTest = (name: string) =>
    SERVER_TESTS.some((folder) => existsSync(join(folder, `${name}.test.ts`)));
  for (const [, ...cells] of rows())
    for (const name of cells.flatMap(quoted)) assert.ok(suites.includes(name) || isServerTest(name), name);
});
