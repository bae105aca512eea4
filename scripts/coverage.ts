/** `npm test -- --coverage`: every process of Node records what it ran, and c8 merges the records into a report. */
import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { installWithNpm } from '../packages/lab/harness/install.ts';
import { ROOT } from './test-tiers.ts';

const C8 = join(ROOT, 'node_modules/.cache/c8');
const REPORT = join(ROOT, '.cache/coverage');
const RECORDS = join(REPORT, 'records');

/** Node passes the variable on to every child, so members, their workers and client commands count too. */
export function startCoverage(): void {
  installWithNpm(C8, { c8: '12.0.0' });
  rmSync(REPORT, { recursive: true, force: true });
  process.env['NODE_V8_COVERAGE'] = RECORDS;
  // V8 counts no branches in code that comes from the cache.
  process.env['NODE_DISABLE_COMPILE_CACHE'] = '1';
}

/** Returns whether the report was written. */
export function reportCoverage(): boolean {
  delete process.env['NODE_V8_COVERAGE'];
  const sources = ['--all', '--src=packages', '--include=packages/*/src/**', '--merge-async'];
  const reports = ['text-summary', 'html', 'lcovonly'].map((name) => `--reporter=${name}`);
  const places = [`--temp-directory=${RECORDS}`, `--reports-dir=${REPORT}`];
  const words = [join(C8, 'node_modules/.bin/c8'), 'report', ...sources, ...reports, ...places];
  if (spawnSync(process.execPath, words, { cwd: ROOT, stdio: 'inherit' }).status !== 0) return false;
  rmSync(RECORDS, { recursive: true });
  console.log(`The report of each file is in ${join(REPORT, 'index.html')}.`);
  return true;
}
