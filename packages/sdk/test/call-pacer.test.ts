/** The pacing of calls, with a clock that the test sets. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { CallFailure } from '@synod/client/call-failure.ts';
import { DEADLINE_EXCEEDED } from '@synod/network/grpc/client.ts';
import { CallPacer } from '../src/call-pacer.ts';

function paced() {
  const clock = { now: 0, nowMs: () => clock.now };
  const pacer = new CallPacer({ clock, options: { commandTimeoutMs: 5_000 } } as never);
  const sent: { name: string; resolve(answer?: unknown): void; reject(error: unknown): void }[] = [];
  const begin = (lane: string, count: number, bytes = 0) =>
    Array.from({ length: count }, (_, at) =>
      pacer
        .run(
          { lane, operations: 1, bytes },
          () => new Promise((resolve, reject) => sent.push({ name: `${lane} ${at}`, resolve, reject })),
        )
        .then(
          () => 'ok',
          (error) => error.code ?? 'unknown',
        ),
    );
  return { clock, sent, begin };
}

test('calls leave in their order, and wait for as long as their lane moves', async () => {
  const { clock, sent, begin } = paced();
  const ends = begin('put', 5_000);
  assert.equal(sent.length, 1_024);
  for (const call of sent) {
    clock.now += 4_000;
    call.resolve();
    await Promise.resolve();
  }
  assert.deepEqual(new Set(await Promise.all(ends)), new Set(['ok']));
  assert.ok(sent.every(({ name }, at) => name === `put ${at}`));
});

test('without answers, the calls that wait fail as not sent', async () => {
  const { clock, sent, begin } = paced();
  const ends = begin('put', 5_000);
  clock.now = 5_000;
  for (const call of sent) call.reject(new CallFailure('call', DEADLINE_EXCEEDED));
  const counts = Object.groupBy(await Promise.all(ends), (end) => end);
  assert.deepEqual(
    [sent.length, counts['unknown']!.length, counts['TIMEOUT']!.length],
    [1_024, 1_024, 3_976],
  );
});

test('many quiet lanes leave a busy one the rest of the window', () => {
  const { sent, begin } = paced();
  for (let lane = 0; lane < 200; lane++) begin(`queue ${lane}`, 1);
  begin('busy', 5_000);
  assert.equal(sent.length, 1_024);
});

test('a lane that hangs leaves others their share, and large calls count by their size', async () => {
  const { sent, begin } = paced();
  begin('hangs', 5_000);
  begin('heartbeat', 1);
  begin('large', 9, 2 ** 20);
  await nextTurn();
  assert.deepEqual(
    sent.slice(1_024).map(({ name }) => name),
    ['heartbeat 0', 'large 0', 'large 1'],
  );
});
