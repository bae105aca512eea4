/** Reads the names in the tables of docs/reference/metrics.md. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

const page = readFileSync(new URL('../../../../docs/reference/metrics.md', import.meta.url), 'utf8');

/** The names in the first column under a heading. Rows with an empty second column are skipped. */
export function namesUnder(heading: 'Served' | 'Not served'): readonly string[] {
  const section = page.split(/^## /m).find((text) => text.startsWith(heading));
  assert.ok(section !== undefined, `docs/reference/metrics.md has no "${heading}"`);
  return section.split('\n').flatMap((line) => {
    const [, names = '', words = ''] = line.split('|');
    return words.trim() === '' ? [] : [...names.matchAll(/`([a-z_]+)`/g)].map((match) => match[1]!);
  });
}
