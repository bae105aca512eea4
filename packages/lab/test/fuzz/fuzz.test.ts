/** The short run of the fuzzer, and proof that its engine finds each kind of bug. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fuzz, judgeResult, judgeWithCost } from '../../fuzz/engine.ts';
import { type FuzzTarget, roundTrip, sameInPieces } from '../../fuzz/fuzz-target.ts';
import { TARGETS } from '../../fuzz/target-list.ts';

const PLAN = { seed: 1, inputs: 1_000, limitsCost: false };

for (const [name, target] of Object.entries(TARGETS))
  test(`${name} accepts its samples and survives their mutations`, async () => {
    for (const sample of target.samples) assert.equal(judgeResult(target, Buffer.from(sample)), 'accepted');
    const { finding, accepted } = await fuzz(target, PLAN);
    assert.equal(finding, undefined, `${finding?.error}\nagain: npm run fuzz -- ${name}`);
    assert.ok(accepted > 0);
  });

/** Inputs that once broke a parser. */
const REGRESSIONS: readonly (readonly [target: string, input: string, verdict: string])[] = [
  ['regular-expression', '(){9999}{9999}{9999}', 'accepted'],
  ['regular-expression', `a${'+'.repeat(4_000)}`, 'refused'],
  ['regular-expression', `[${'a'.repeat(60_000)}]`, 'refused'],
  ['regular-expression', '(?i)\\x{ffffff}', 'refused'],
  ['regular-expression', '[[:valueOf:]]', 'refused'],
  ['consul-filter', 'Up == constructor', 'refused'],
  ['gateway-stream', '[0007199254740993]', 'refused'],
  ['gateway-stream', '{9007199254740993:1}', 'refused'],
  ['go-values', `${'1'.repeat(400)}s`, 'refused'],
  ['stored-rows', '\x02\x02\x00\x02\x03\x00', 'refused'],
  ['backup-blocks', '{"format":"synod backup","version":{"toString":0}}\n', 'refused'],
];

for (const [name, input, verdict] of REGRESSIONS)
  test(`${name}: ${JSON.stringify(input.slice(0, 40))} is ${verdict}`, () => {
    assert.equal(judgeResult(TARGETS[name]!, Buffer.from(input)), verdict);
  });

const planted = (check: FuzzTarget['check']): FuzzTarget => ({
  samples: ['one two'],
  refusal: SyntaxError,
  check,
});

test('an undeclared error is found and shrunk, the same with the same seed', async () => {
  const target = planted((input) => decodeURIComponent(input.toString()));
  const report = await fuzz(target, PLAN);
  assert.equal(report.finding?.input.toString(), '%');
  assert.deepEqual(await fuzz(target, PLAN), report);
});

test('a lossy codec is found, and a parser that depends on where its input is cut', async () => {
  for (const check of [
    roundTrip(String, (text) => Buffer.from(text, 'latin1')),
    (input: Buffer) => sameInPieces(input, (pieces) => pieces.join('')),
  ])
    assert.equal((await fuzz(planted(check), PLAN)).finding?.error.name, 'AssertionError');
});

test('an endless loop is stopped', async () => {
  const endless = planted(() => {
    for (;;);
  });
  assert.match(String((await fuzz(endless, { ...PLAN, timeoutMs: 50 })).finding?.error), /no result/);
});

test('too much memory or processor time for a short input is found', () => {
  const kept: Buffer[] = [];
  const allocate = (): number => kept.push(Buffer.allocUnsafe(2 ** 29));
  const spin = (): void => {
    for (
      const [before, beganMs] = [process.cpuUsage(), Date.now()];
      process.cpuUsage(before).user < 60_000 || Date.now() - beganMs < 60;
    );
  };
  for (const check of [allocate, spin])
    assert.match(String(judgeWithCost(planted(check), Buffer.of(1))), /too costly/);
});
