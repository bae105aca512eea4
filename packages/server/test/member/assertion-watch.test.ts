/** A failed assertion reaches the log and `synod health`, whoever catches it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assert as assertFact } from '@synod/consensus';
import { HealthChecks } from '../../src/host/health.ts';
import { watchAssertions } from '../../src/member/assertion-watch.ts';
import { findingsOf } from '../../src/services/health/own-findings.ts';

test('an assertion that fails again and again is logged once, and stays a finding', async () => {
  const [checks, stopped] = [new HealthChecks(), new AbortController()];
  const lines: string[] = [];
  watchAssertions({ checks, log: { error: (line: string) => lines.push(line) } as never }, stopped.signal);
  assert.deepEqual(await findingsOf(checks.ofMember), []);
  for (const fact of ['a holds', 'a holds']) assert.throws(() => assertFact(false, fact));
  stopped.abort();
  assert.throws(() => assertFact(false, 'b holds'));
  assert.deepEqual(lines, ['an assertion has failed: it must hold that a holds']);
  assert.match((await findingsOf(checks.ofMember))[0]!.problem, /bug of Synod: it must hold that a holds/);
});
