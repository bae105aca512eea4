/** The rule for queues accepts good histories and names the fault of bad ones (docs/internals/spec/nemesis.md). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Delivery, DeliveryRule } from '../../nemesis/verdict/delivery-rule.ts';
import { Findings } from '../../nemesis/verdict/findings.ts';

const [FIRST, SECOND] = ['q.fifo/1', 'q.fifo/2'];
const RIGHT = Number.NEGATIVE_INFINITY;

/** A receive that takes 10 ms, and hides the message for a second. */
const at = (calledAtMs: number, body = FIRST, id = body): Delivery => ({
  body,
  id,
  calledAtMs,
  returnedAtMs: calledAtMs + 10,
  hiddenMs: 1_000,
});

/** The first message is acknowledged, and the second is not. A deletion is of the first, and is answered at 1,200 ms. */
type Step = Delivery | 'deleting' | 'deleted' | 'drained';

const CASES: readonly (readonly [
  title: string,
  steps: Step[],
  fault: RegExp,
  clocksWrongUntilMs?: number,
])[] = [
  [
    'a message may return after its timeout',
    [at(100), at(1_090), 'deleting', 'deleted', at(1_300, SECOND), 'drained'],
    /^$/,
  ],
  ['a deletion without an answer may have worked', [at(100), 'deleting', 'drained'], /^$/],
  ['a deletion without an answer may have failed', [at(100), 'deleting', at(5_000)], /^$/],
  ['a receive may overlap a deletion', [at(100), 'deleting', 'deleted', at(1_150)], /^$/],
  ['an acknowledged message is not lost', [at(100), 'drained'], /1 was acknowledged, and is lost$/],
  ['a deleted message does not come back', [at(100), 'deleting', 'deleted', at(5_000)], /is back/],
  ['a message is not invented', [at(100, 'other')], /nobody sent/],
  ['a message is not doubled', [at(100), at(5_000, FIRST, 'twin')], /doubled/],
  ['a message stays hidden', [at(100), at(1_000)], /while it was hidden/],
  ['a message does not overtake', [at(100), at(200, SECOND)], /overtaken/],
  ['a wrong clock may end timeouts and deduplication', [at(100), at(200), at(300, FIRST, 'twin')], /^$/, 150],
  ['a wrong clock brings no message back', [at(100), 'deleting', 'deleted', at(5_000)], /is back/, 9_000],
];

for (const [title, steps, fault, clocksWrongUntilMs = RIGHT] of CASES)
  test(title, () => {
    const findings = new Findings();
    const rule = new DeliveryRule({ findings, clocksWrongUntilMs });
    rule.sending(FIRST, 0);
    rule.sent(FIRST);
    rule.sending(SECOND, 50, FIRST);
    for (const step of steps)
      if (step === 'deleting') rule.deleting(at(100));
      else if (step === 'deleted') rule.deleted(at(100), 1_200);
      else if (step === 'drained') rule.drained();
      else rule.received('a client', step);
    assert.match(findings.violations.map(({ detail }) => detail).join(), fault);
  });
