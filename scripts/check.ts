/** `npm run check`: checks types, lint, format and the rules in tidy.test.ts and manual.test.ts. Changes no files; `npm run fix` does. */
import { spawnSync } from 'node:child_process';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const bin = (name: string): string => join(root, 'node_modules', '.bin', name);

const STEPS: readonly (readonly [title: string, command: string, ...args: string[]])[] = [
  ['types: consensus', bin('tsc'), '-p', 'packages/consensus'],
  ['types: consensus tests', bin('tsc'), '-p', 'packages/consensus/test'],
  ['types: coordination', bin('tsc'), '-p', 'packages/coordination'],
  ['types: coordination tests', bin('tsc'), '-p', 'packages/coordination/test'],
  ['types: simulator', bin('tsc'), '-p', 'packages/simulator'],
  ['types: simulator tests', bin('tsc'), '-p', 'packages/simulator/test'],
  ['types: playground', bin('tsc'), '-p', 'packages/playground'],
  ['types: playground tests', bin('tsc'), '-p', 'packages/playground/test'],
  ['types: network', bin('tsc'), '-p', 'packages/network'],
  ['types: client', bin('tsc'), '-p', 'packages/client'],
  ['types: SDK', bin('tsc'), '-p', 'packages/sdk'],
  ['types: dashboard', bin('tsc'), '-p', 'packages/dashboard'],
  ['types: dashboard tests', bin('tsc'), '-p', 'packages/dashboard/test'],
  ['types: runtime, library, server, lab and scripts', bin('tsc'), '-p', 'tsconfig.node.json'],
  ['types: examples', bin('tsc'), '-p', 'examples'],
  ['lint and format', bin('biome'), 'check', '--error-on-warnings', '.'],
  ['reference', process.execPath, 'scripts/reference.ts', '--check'],
  ['tidy', process.execPath, '--test', '--test-reporter=dot', 'scripts/{tidy,manual}.test.ts'],
];

let failed = 0;
for (const [title, command, ...args] of STEPS) {
  const started = performance.now();
  const result = spawnSync(command, args, { cwd: root, encoding: 'utf8' });
  const seconds = ((performance.now() - started) / 1000).toFixed(1);
  const ok = result.status === 0;
  process.stdout.write(`${ok ? 'ok    ' : 'FAILED'}  ${title} (${seconds} s)\n`);
  if (!ok) {
    failed++;
    process.stdout.write(`${result.stdout ?? ''}${result.stderr ?? ''}${result.error?.message ?? ''}\n`);
  }
}
process.exit(failed === 0 ? 0 : 1);
