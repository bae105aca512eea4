/** The verdicts of mutation testing on a toy package, and the engine's lists of harmless mutants. */
import assert from 'node:assert/strict';
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { keyOf, readHarmless } from '../../mutate/harmless.ts';
import { Trial } from '../../mutate/trial.ts';

const SOURCE = `
export function halvings(size: number): number {
  if (size > 1000) throw new Error('too large');
  let count = 0;
  for (let left = size; left > 0; left >>= 1) count++;
  return Math.min(count, 8);
}
export const isSmall = (size: number): boolean => size < 2 && size !== 0;
`;
const TESTS = `
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { halvings, isSmall } from '../src/toy.ts';
test('halvings', () => assert.equal(halvings(4), 3));
test('isSmall', () => assert.equal(isSmall(1), true));
`;

function toyPackage(t: TestContext) {
  const root = mkdtempSync(join(tmpdir(), 'synod-mutate-'));
  t.after(() => rmSync(root, { recursive: true }));
  const testFile = join(root, 'test/toy.test.ts');
  for (const folder of ['src', 'test']) mkdirSync(join(root, folder));
  writeFileSync(join(root, 'src/toy.ts'), SOURCE);
  writeFileSync(testFile, TESTS);
  const run = async (): Promise<Record<string, string>> => {
    const trial = new Trial(join(root, 'src'));
    const verdicts: Record<string, string> = {};
    await trial.run(trial.mutants, {
      testFiles: [testFile],
      directory: join(root, 'verdicts'),
      jobs: 1,
      onVerdict: ({ name }, verdict) => Object.assign(verdicts, { [name]: verdict }),
    });
    return verdicts;
  };
  return { root, run, addTest: (text: string) => appendFileSync(testFile, `${text}\n`) };
}

test('a mutant is killed by a wrong result or an endless loop, and a new test changes its verdict', async (t) => {
  const { run, addTest } = toyPackage(t);
  assert.deepEqual(await run(), {
    'halvings: if (size > 1000) [→ false]': 'unreached',
    'halvings: size [> → >=] 1000': 'unreached',
    'halvings: left [> → >=] 0': 'killed',
    'halvings: [Math.min → Math.max](count, 8)': 'killed',
    'isSmall: size < 2 [&& → ||] size !== 0': 'survived',
    'isSmall: size [< → <=] 2': 'unreached',
    'isSmall: size [!== → ===] 0': 'killed',
  });
  addTest("test('0 is not small', () => assert.equal(isSmall(0), false));");
  assert.equal((await run())['isSmall: size < 2 [&& → ||] size !== 0'], 'killed');
});

test('a second run takes its verdicts from the first, and runs no test', async (t) => {
  const { root, run, addTest } = toyPackage(t);
  const witness = join(root, 'witness');
  writeFileSync(witness, '');
  addTest(`(await import('node:fs')).statSync(${JSON.stringify(witness)});`);
  const first = await run();
  rmSync(witness);
  assert.deepEqual(await run(), first);
});

test('a test that fails without a mutant kills none, and ends the run', async (t) => {
  const { run, addTest } = toyPackage(t);
  addTest("test('broken', () => assert.equal(halvings(4), 0));");
  await assert.rejects(run(), /toy.test.ts fails without a mutant/);
});

test('every mutant that is listed as harmless exists', () => {
  const engine = join(import.meta.dirname, '../../../consensus');
  const existing = new Set(new Trial(join(engine, 'src')).mutants.map(keyOf));
  const listed = readHarmless(join(engine, 'test/harmless-mutants')).map(keyOf);
  assert.deepEqual(
    listed.filter((key) => !existing.has(key)),
    [],
    'See docs/internals/mutation.md',
  );
});
