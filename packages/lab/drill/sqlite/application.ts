/** Installs the packed package, and two versions of examples/sqlite beside it. */
import assert from 'node:assert/strict';
import { cpSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { installWithNpm, succeeds } from '../../harness/install.ts';
import { ROOT } from '../../harness/paths.ts';

type Edit = readonly [file: string, from: string, to: string];

/** It knows no conditions, so it would differ if the new command reached it. */
const VERSION_1: readonly Edit[] = [
  ['sqlite-machine.ts', 'machineVersion = 2', 'machineVersion = 1'],
  ['sqlite-machine.ts', "command.kind === 'executeIf'", 'false'],
];

export const SQLITE_BUGS: Readonly<Record<string, Edit>> = {
  'no-id': ['server.ts', "'idempotency-key'", "'other'"],
  'no-commit': ['sqlite-machine.ts', '; COMMIT; BEGIN', ''],
  'no-version': ['sqlite-machine.ts', '? 2 : 1', '? 1 : 1'],
  leak: [
    'sqlite-machine.ts',
    'return results',
    '(this.kept ??= []).push(Buffer.alloc(2e6, 1)); return results',
  ],
};

export function installApplication(directory: string, bug: Edit | undefined): void {
  assert.ok(
    succeeds(
      ['npm', 'pack', '--ignore-scripts', '--loglevel=error', '--pack-destination', directory],
      'show',
    ),
    'npm pack failed',
  );
  installWithNpm(directory, { synod: `file:${globSync('*.tgz', { cwd: directory })[0]}` });
  for (const [version, edits] of Object.entries({ v1: VERSION_1, v2: [] })) {
    const example = join(ROOT, 'examples/sqlite');
    for (const file of globSync('*.{ts,json}', { cwd: example }))
      cpSync(join(example, file), join(directory, version, file));
    for (const [file, from, to] of bug === undefined ? edits : [...edits, bug]) {
      const path = join(directory, version, file);
      const text = readFileSync(path, 'utf8');
      assert.ok(text.includes(from), `${file} no longer has "${from}". Adapt the drill's edit.`);
      writeFileSync(path, text.replaceAll(from, to));
    }
  }
}
